/* Reads the first rows of the files, the same number from each. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/containers/sets.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "data/raw/convert/raw_convert.h"

/* Of more files an even choice is looked at; each gives at least some rows. */
enum { MAX_FILES = 32, LEAST_ROWS = 1000 };

struct head_reader {
    struct data_cfg data; /* of one file, without a limit of bad rows */
    struct raw_columns all; /* of all files; only read if there are joins */
    uint64_t quota;       /* rows of a file */
    struct bad_rows bad;
    uint64_t bytes_read, bytes_all;
    const char **names; /* [n] the wanted columns that the file has */
    size_t *index;      /* [n] of each among all wanted columns */
    size_t n;
    struct raw_field *fields; /* [all wanted columns] */
};

/* The index of the i-th of n files that are spread evenly from the first to the last. */
static size_t spread(size_t i, size_t n, size_t n_files)
{
    return n > 1 ? i * (n_files - 1) / (n - 1) : 0;
}

/* Whether the key of join j is neither in the main rows nor in an earlier join that has its key. */
static bool lacks_key(const struct data_cfg *data, const struct raw_columns *known, int j)
{
    size_t i = 0;
    while (i < known->n && strcmp(known->names[i], data->joins[j].key.text) != 0) i++;
    if (i == known->n || known->owner[i] >= j) return true;
    return known->owner[i] >= 0 && lacks_key(data, known, known->owner[i]);
}

/* Adds the names of the columns. all: the columns of all files together, or NULL. A side table's
 * columns are left out if other files have its key, but these do not. */
static enum status read_names(const struct data_cfg *data, const struct raw_columns *all,
                              struct text_set *names, struct error *err)
{
    struct raw_columns known;
    enum status st = ST_OK;
    bool joinable = true;
    TRY(raw_columns_read(data, &data->train, &known, err));
    for (size_t i = 0; i < known.n && st == ST_OK; i++) {
        int j = known.owner[i];
        if (!i || j != known.owner[i - 1])
            joinable = j < 0 || !all || !lacks_key(data, &known, j) || lacks_key(data, all, j);
        if (joinable && text_set_add(names, raw_text_of(known.names[i])) == SET_NONE)
            st = mem_error(err, "column names", known.n);
    }
    raw_columns_close(&known);
    return st;
}

/* Formats whose rows name their values need not have every column in every file. */
static enum status may_lack_columns(const struct source_cfg *source, bool *may, struct error *err)
{
    struct raw_form form;
    TRY(raw_convert_form(source, source->files.v, source->files.n, &form, err));
    *may = form.parquet || source_names_values(source->format);
    return ST_OK;
}

/* Restricts r->names to the columns that the current file has. */
static enum status drop_absent(struct head_reader *r, struct error *err)
{
    struct text_set known = {0};
    bool may_lack = false;
    size_t kept = 0;
    enum status st = read_names(&r->data, r->all.n ? &r->all : NULL, &known, err);
    if (st == ST_OK) st = may_lack_columns(&r->data.train, &may_lack, err);
    for (size_t i = 0; i < r->n && st == ST_OK; i++) {
        if (text_set_find(&known, raw_text_of(r->names[i])) != SET_NONE) {
            r->index[kept] = r->index[i];
            r->names[kept++] = r->names[i];
        } else if (!may_lack) {
            error_set(err, ST_DATA, "%s: has no column '%s', which an earlier file has",
                      r->data.train.files.v[0], r->names[i]);
            st = error_hint(err, ST_DATA, "make the draft from files that have only the columns "
                                          "common to all, and add the others to data.train afterwards");
        }
    }
    r->n = kept;
    text_set_close(&known);
    return st;
}

static enum status open_file(struct head_reader *r, const struct guess_head *h, struct raw **raw,
                             struct error *err)
{
    const struct source_cfg *source = &r->data.train;
    r->n = h->n_columns;
    for (size_t i = 0; i < r->n; i++) {
        r->names[i] = h->columns[i];
        r->index[i] = i;
        r->fields[i] = (struct raw_field){0};
    }
    enum status st = raw_open(&r->data, source, r->names, NULL, r->n, &r->bad, raw, err);
    if (st != ST_USAGE) return st;
    TRY(drop_absent(r, err));
    return raw_open(&r->data, source, r->names, NULL, r->n, &r->bad, raw, err);
}

static enum status visit(struct head_reader *r, const struct guess_head *h,
                         const struct raw_row *row, struct error *err)
{
    struct raw_row all = *row;
    if (r->n < h->n_columns) {
        for (size_t i = 0; i < r->n; i++) r->fields[r->index[i]] = row->fields[i];
        all.fields = r->fields;
    }
    return h->visit(h->arg, &all, err);
}

/* A file without lines is skipped, because it has no header line either. */
static enum status has_lines(const struct source_cfg *source, bool *has, struct error *err)
{
    struct raw_form form;
    const char *text, *file = source->files.v[0];
    TRY(raw_convert_form(source, &file, 1, &form, err));
    *has = true;
    if (form.parquet) return ST_OK;
    TRY(raw_convert_path(&form, file, &text, err));
    return guess_has_lines(text, file, source->encoding, has, err);
}

static enum status read_file(struct head_reader *r, const char **file,
                             struct guess_head *h, struct error *err)
{
    struct source_cfg *source = &r->data.train;
    source->files.v = file;
    source->files.n = 1;
    uint64_t counted = raw_convert_bytes(source, *file), done, total;
    struct raw *raw;
    const struct raw_row *row = NULL;
    enum status st;
    bool has;
    TRY(has_lines(source, &has, err));
    if (!has) return ST_OK;
    TRY(open_file(r, h, &raw, err));
    uint64_t n = 0;
    for (; (st = raw_next(raw, &row, err)) == ST_OK && row && n < r->quota; n++)
        if ((st = visit(r, h, row, err)) != ST_OK) break;
    h->n_rows += n;
    h->whole &= !row;
    raw_progress(raw, &done, &total);
    r->bytes_read += done;
    r->bytes_all += total - counted; /* the text of a file may only now be made */
    raw_close(raw);
    return st;
}

/* If a chosen file has no rows, the next one that has some is read instead. */
static enum status read_files(struct head_reader *r, const char **files, size_t n_files,
                              struct guess_head *h, struct error *err)
{
    bool reads_all = n_files < MAX_FILES || h->most_rows == GUESS_ALL_ROWS;
    size_t n_chosen = reads_all ? n_files : MAX_FILES, next = 0;
    r->quota = h->most_rows / n_chosen;
    if (r->quota < LEAST_ROWS && n_chosen > 1) r->quota = LEAST_ROWS;
    for (size_t i = 0; i < n_files; i++)
        r->bytes_all += raw_convert_bytes(&r->data.train, files[i]);
    h->n_rows = 0;
    h->whole = true;
    for (size_t i = 0; i < n_chosen; i++) {
        size_t chosen = spread(i, n_chosen, n_files);
        if (chosen < next) continue;
        h->whole &= chosen == next;
        next = chosen;
        for (uint64_t before = h->n_rows; next < n_files && h->n_rows == before;)
            TRY(read_file(r, &files[next++], h, err));
    }
    return ST_OK;
}

enum status guess_head(const struct data_cfg *data, struct guess_head *h,
                       struct error *err)
{
    struct head_reader r = {.data = *data};
    struct arena arena = {0};
    const char **files;
    size_t n_files;
    r.data.bad_rows_max = 1e18;
    bad_rows_init(&r.bad, &r.data);
    TRY(raw_expand(&data->train, &files, &n_files, err));
    ARENA_ARRAY(&arena, r.names, h->n_columns);
    ARENA_ARRAY(&arena, r.index, h->n_columns);
    ARENA_ARRAY(&arena, r.fields, h->n_columns);
    enum status st = arena_status(&arena, "columns", err);
    if (st == ST_OK && data->n_joins && n_files > 1)
        st = raw_columns_read(data, &data->train, &r.all, err);
    if (st == ST_OK) st = read_files(&r, files, n_files, h, err);
    raw_columns_close(&r.all);
    arena_close(&arena);
    mem_free(files);
    memcpy(h->first_bad, r.bad.shown[0], sizeof h->first_bad);
    h->n_bad = r.bad.n_bad;
    h->all_rows = (double)h->n_rows;
    if (!h->whole && r.bytes_read > 0 && r.bytes_read < r.bytes_all)
        h->all_rows *= (double)r.bytes_all / (double)r.bytes_read;
    return st;
}

/* ---- columns that only later files have ---- */

enum status guess_compare_headers(const struct source_cfg *source, struct error *err)
{
    struct data_cfg data = {.train = *source};
    struct text_set names = {0};
    const char **files;
    size_t n_files;
    data.train.columns = (struct list_cfg){0};
    TRY(raw_expand(source, &files, &n_files, err));
    enum status st = n_files > 1 ? read_names(&data, NULL, &names, err) : ST_OK;
    size_t n_first = names.n, n_chosen = n_files < MAX_FILES ? n_files : MAX_FILES;
    /* read_names() adds to `names`, so the loop ends at the first file with a new column. */
    for (size_t i = 1; i < n_chosen && st == ST_OK && names.n == n_first; i++) {
        data.train.files = (struct list_cfg){.v = &files[spread(i, n_chosen, n_files)], .n = 1};
        /* A file that cannot be read is reported when its rows are. */
        if (read_names(&data, NULL, &names, NULL) != ST_OK || names.n == n_first) continue;
        struct text name = text_set_get(&names, n_first);
        log_line(LOG_WARN, "init",
                 "%s has the column '%.*s'%s, which the first file lacks; the draft uses only "
                 "the columns of the first file",
                 data.train.files.v[0], (int)name.n, name.s, names.n > n_first + 1 ? " and others" : "");
    }
    text_set_close(&names);
    mem_free(files);
    return st;
}

/* How the files are written: JSON Lines, lines whose values carry names, or csv. Judged by the
 * first lines of one file. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "cli/init/sniff/guess_reader.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "common/config/check/command.h"
#include "data/raw/raw.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/parquet/raw_parquet.h"

/* Members of the first rows' objects are the columns. */
static enum status take_json(struct guess *g, struct source_cfg *source,
                             struct first_lines *l, const struct guess_request *q,
                             struct error *err)
{
    struct raw_columns found;
    source->format = SOURCE_JSONL;
    source->header = false;
    if (!source->features) TRY(guess_mappings(g, source, l, q, err));
    TRY(raw_columns_read(&(struct data_cfg){0}, source, &found, err));
    enum status st = guess_copy_list(g, found.names, found.n, &source->columns, err);
    raw_columns_close(&found);
    return st;
}

/* Parquet needs no format in the draft, so csv files of the same table may follow. */
static enum status take_parquet(struct guess *g, struct source_cfg *source, const char *const *files,
                                size_t n_files, struct first_lines *l,
                                const struct guess_request *q, struct error *err)
{
    TRY(raw_parquet_sample_maps(files, n_files, MAX_LINES, &l->text, err));
    for (size_t at = 0; at < l->text.n; at += l->v[l->n++].n + 1)
        l->v[l->n] = (struct text){l->text.text + at, strcspn(l->text.text + at, "\n")};
    TRY(take_json(g, source, l, q, err));
    source->format = SOURCE_CSV;
    source->delimiter = ",";
    source->header = true;
    return ST_OK;
}

static enum status read_lines(const struct raw_form *form, const char *file, enum encoding other,
                              struct source_cfg *source, struct first_lines *l,
                              struct error *err)
{
    const char *text;
    TRY(raw_convert_path(form, file, &text, err));
    return guess_lines(text, file, other, source, l, err);
}

/* Reads the first file with enough lines to show its format, or else the longest one. Spark and
 * Hive write parts that are empty, or have only a header line. Sets form->first to it. */
static enum status read_sample(struct raw_form *form, const char *const *files, size_t n_files,
                               enum encoding other, struct source_cfg *source, struct first_lines *l,
                               struct error *err)
{
    enum { ENOUGH = 8 };
    size_t best = 0, most = 0;
    for (size_t i = 0; i < n_files && most < ENOUGH; i++) {
        TRY(read_lines(form, files[i], other, source, l, err));
        if (l->n <= most) continue;
        best = i;
        most = l->n;
    }
    form->first = files[best];
    if (!most)
        return error_set(err, ST_NOINPUT, "%s: the file is empty%s", files[0],
                         n_files > 1 ? ", and so are all the others" : "");
    return most < ENOUGH ? read_lines(form, files[best], other, source, l, err) : ST_OK;
}

static enum status take_text(struct guess *g, struct source_cfg *source, const char *path,
                             struct first_lines *l, const struct guess_request *q, bool *clean,
                             struct error *err)
{
    bool taken;
    guess_json_comments(l, source);
    TRY(guess_refuse_json(l, path, err));
    if (l->v[0].n && l->v[0].s[0] == '{') return take_json(g, source, l, q, err);
    TRY(guess_sparse(g, source, l, q, path, &taken, err));
    if (taken) return ST_OK;
    guess_title_lines(l, q, source);
    return guess_table(g, source, l, q, path, clean, err);
}

enum status guess_source(struct guess *g, struct source_cfg *source,
                         const struct guess_request *q, bool *clean, struct error *err)
{
    const char **files;
    size_t n_files;
    struct raw_form form;
    TRY(raw_expand(source, &files, &n_files, err));
    struct first_lines *l = mem_zeroed(1, sizeof *l);
    enum status st = l ? raw_convert_form(source, files, n_files, &form, err)
                       : mem_error(err, "lines", sizeof *l);
    *clean = true;
    if (st == ST_OK && form.parquet) {
        st = take_parquet(g, source, files, n_files, l, q, err);
    } else if (st == ST_OK) {
        st = read_sample(&form, files, n_files, q->encoding, source, l, err);
        if (st == ST_OK) st = take_text(g, source, form.first, l, q, clean, err);
    }
    if (l) buffer_close(&l->text);
    if (l) buffer_close(&l->escaped);
    mem_free(l);
    mem_free(files);
    return st;
}

static bool same_names(const struct list_cfg *a, const struct list_cfg *b)
{
    if (a->n != b->n) return false;
    for (size_t i = 0; i < a->n; i++)
        if (strcmp(a->v[i], b->v[i]) != 0) return false;
    return true;
}

/* Training and evaluation files may differ in whether they have a header line;
 * the names are then listed once. */
static enum status join_layouts(struct guess *g, bool clean, bool eval_clean,
                                struct error *err)
{
    struct source_cfg *train = &g->data.train, *eval = &g->data.eval;
    bool by_name = clean && eval_clean;
    bool is_alike = train->format == eval->format && !strcmp(train->delimiter, eval->delimiter);
    if (!is_alike && !(by_name && train->header && eval->header))
        return error_set(err, ST_DATA,
                         "the training file %s and the evaluation file %s differ in "
                         "format or delimiter",
                         train->files.v[0], eval->files.v[0]);
    if (source_is_sparse(train->format)) return ST_OK;
    /* The longest line of the first ones says how many columns there are. */
    bool is_short = train->short_rows || eval->short_rows;
    train->short_rows = eval->short_rows = is_short;
    if (is_short && train->columns.n < eval->columns.n)
        train->columns = eval->columns;
    else if (is_short)
        eval->columns = train->columns;
    if (!by_name && train->columns.n != eval->columns.n)
        return error_set(
            err, ST_DATA,
            "the training file %s has %zu columns, but the evaluation file %s has %zu",
            train->files.v[0], train->columns.n, eval->files.v[0], eval->columns.n);
    if (!by_name && train->header && eval->header &&
        !same_names(&train->columns, &eval->columns))
        return error_set(
            err, ST_DATA,
            "the training file %s and the evaluation file %s have different column names",
            train->files.v[0], eval->files.v[0]);
    g->names_listed = !by_name;
    if (!train->header) train->columns = eval->columns;
    eval->trim = train->trim;
    eval->quotes = train->quotes;
    eval->backslash |= train->backslash;
    return ST_OK;
}

static enum status read_names(const struct data_cfg *data, struct text_set *names, struct error *err)
{
    struct raw_columns known;
    enum status st = ST_OK;
    TRY(raw_columns_read(data, &data->train, &known, err));
    for (size_t i = 0; i < known.n && st == ST_OK; i++)
        if (text_set_add(names, raw_text_of(known.names[i])) == SET_NONE) st = guess_no_memory(err);
    raw_columns_close(&known);
    return st;
}

enum status guess_compare_headers(const struct source_cfg *source, struct error *err)
{
    struct data_cfg data = {.train = *source};
    struct text_set names = {0};
    const char **files;
    size_t n_files;
    data.train.columns = (struct list_cfg){0};
    TRY(raw_expand(source, &files, &n_files, err));
    enum status st = n_files > 1 ? read_names(&data, &names, err) : ST_OK;
    size_t n_first = names.n, n_chosen = n_files < GUESS_MOST_HEADERS ? n_files : GUESS_MOST_HEADERS;
    /* read_names() adds to `names`, so the loop ends at the first file with a new column. */
    for (size_t i = 1; i < n_chosen && st == ST_OK && names.n == n_first; i++) {
        data.train.files = (struct list_cfg){.v = &files[row_sample_spread(i, n_chosen, n_files)], .n = 1};
        /* A file that cannot be read is reported when its rows are. */
        if (read_names(&data, &names, NULL) != ST_OK || names.n == n_first) continue;
        struct text name = text_set_get(&names, n_first);
        log_line(LOG_WARN, "init",
                 "%s has the column '%.*s'%s, which the first file lacks; the draft uses only "
                 "the columns of the first file, and those that --label names",
                 data.train.files.v[0], (int)name.n, name.s, names.n > n_first + 1 ? " and others" : "");
    }
    text_set_close(&names);
    mem_free(files);
    return st;
}

enum status guess_take_files(struct guess *g, const struct guess_request *q, struct error *err)
{
    struct source_cfg *train = &g->data.train, *eval = &g->data.eval;
    if (q->command)
        TRY(command_split(g->arena, q->command, (struct origin){0}, "--command",
                          &train->command, err));
    if (source_command_takes_file(train)) eval->command = train->command;
    if (q->files.n) TRY(guess_copy_list(g, q->files.v, q->files.n, &train->files, err));
    if (q->eval.n) TRY(guess_copy_list(g, q->eval.v, q->eval.n, &eval->files, err));
    return command_check(train, "--command", err);
}

static enum status look_at_rows(struct guess *g, const struct guess_request *q,
                                struct error *err)
{
    struct source_cfg *train = &g->data.train, *eval = &g->data.eval;
    train->delimiter = "";
    train->skip_empty_rows = true;
    *eval = *train;
    TRY(guess_take_files(g, q, err));
    bool clean, eval_clean = true;
    TRY(guess_source(g, train, q, &clean, err));
    g->names_listed = !clean;
    eval->features = train->features;
    eval->n_features = train->n_features;
    if (q->eval.n) {
        TRY(guess_source(g, eval, q, &eval_clean, err));
        TRY(join_layouts(g, clean, eval_clean, err));
    }
    if (source_is_sparse(train->format)) return ST_OK;
    if (!g->names_listed && train->header) {
        if (q->eval.n) TRY(guess_leave_to_reader(g, eval, train->columns, err));
        return guess_leave_to_reader(g, train, train->columns, err);
    }
    if (!g->names_listed) train->columns = (struct list_cfg){0};
    eval->columns = train->columns;
    return ST_OK;
}

enum status guess_layout(struct guess *g, const struct guess_request *q,
                         struct error *err)
{
    TRY(look_at_rows(g, q, err));
    return guess_joins(g, q, err);
}

/* Learns the form of the earlier ids, and counts the new ones that have it. */
#include "worker/guard/spelling.h"

#include <string.h>

#include "common/base/smaller.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/raw.h"

enum {
    MOST_PREFIX = 32,
    MORE_DIGITS = 2 /* digits by which serial numbers may grow or differ */
};
static const double LEAST_ALIKE = 0.75;

struct form {
    size_t n_ids, shortest, longest;
    char prefix[MOST_PREFIX]; /* the common prefix of all earlier ids, up to its first digit */
    size_t n_prefix;
    bool has_kind[256];
    size_t n_tried, n_alike; /* new ids examined; those of them that are spelt like the earlier ids */
};

/* Returns a character's kind. Digits, small letters, capitals and all beyond ASCII are one kind each. */
static unsigned char kind_of(char c)
{
    if (c >= '0' && c <= '9') return '0';
    if (c >= 'a' && c <= 'z') return 'a';
    if (c >= 'A' && c <= 'Z') return 'A';
    return (unsigned char)c < 0x80 ? (unsigned char)c : 0x80;
}

static void learn_id(struct form *f, struct text id)
{
    if (!f->n_ids++) {
        f->shortest = id.n;
        f->n_prefix = smaller(id.n, MOST_PREFIX);
        memcpy(f->prefix, id.s, f->n_prefix);
    }
    size_t n = 0, most = smaller(id.n, f->n_prefix);
    while (n < most && id.s[n] == f->prefix[n] && kind_of(id.s[n]) != '0') n++;
    f->n_prefix = n;
    f->shortest = smaller(f->shortest, id.n);
    if (id.n > f->longest) f->longest = id.n;
    for (size_t i = 0; i < id.n; i++) f->has_kind[kind_of(id.s[i])] = true;
}

static void try_id(struct form *f, struct text id)
{
    bool is_alike = id.n + MORE_DIGITS >= f->shortest && id.n <= f->longest + MORE_DIGITS;
    is_alike = is_alike && id.n >= f->n_prefix && !memcmp(id.s, f->prefix, f->n_prefix);
    for (size_t i = 0; is_alike && i < id.n; i++) is_alike = f->has_kind[kind_of(id.s[i])];
    f->n_tried++;
    f->n_alike += is_alike;
}

struct id_reader {
    struct data_cfg data; /* a copy of the data settings, without joins and counters */
    const char *column;
    void (*take)(struct form *f, struct text id);
    struct form form;
};

static enum status read_entry(struct id_reader *r, const struct file_entry *e, struct error *err)
{
    char pattern[2 * PATH_MAX];
    const struct log_file file = log_file_of_entry(e);
    struct source_cfg source = r->data.train;
    struct bad_rows ignored = {.max = INFINITY};
    struct raw *raw;
    TRY(log_file_check(&file, err));
    log_file_pattern(e->path, pattern);
    source.files = (struct list_cfg){.v = (const char *[]){pattern}, .n = 1};
    source.cache = NULL;
    TRY(raw_open(&r->data, &source, &r->column, NULL, 1, &ignored, &raw, err));
    enum status st = ST_OK;
    for (uint64_t i = 0; i < e->first_row + e->rows; i++) {
        const struct raw_row *row;
        st = raw_next(raw, &row, err);
        if (st != ST_OK || !row) break;
        if (i >= e->first_row)
            for (size_t k = 0; k < row->fields->n; k++)
                if (row->fields->v[k].n) r->take(&r->form, row->fields->v[k]);
    }
    raw_close(raw);
    return st;
}

/* Reads the ids of these files. A file that cannot be read gives none. */
static void read_entries(struct id_reader *r, struct file_entries files)
{
    struct error why;
    for (size_t i = 0; i < files.n; i++)
        if (files.v[i].rows && read_entry(r, &files.v[i], &why) == ST_STOPPED) return;
}

enum spelling spelling_compare(const struct data_cfg *data, const char *column, struct file_entries earlier,
                               struct file_entries now)
{
    struct id_reader r = {.data = *data, .column = column, .take = learn_id};
    r.data.n_joins = r.data.n_counters = 0;
    read_entries(&r, earlier);
    r.take = try_id;
    if (r.form.n_ids) read_entries(&r, now);
    if (!r.form.n_tried) return SPELLING_UNKNOWN;
    bool is_alike = (double)r.form.n_alike >= LEAST_ALIKE * (double)r.form.n_tried;
    return is_alike ? SPELLING_SAME : SPELLING_CHANGED;
}

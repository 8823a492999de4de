/* Narrows the candidates in steps of growing cost: by partition and rows, by the start of the text, and by all of
 * it. Each step refines a file's key, and a file whose key is unique drops out. */
#include "data/prepared/identity/copied_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/parallel.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/listing/former_paths.h"
#include "data/raw/listing/left_out.h"
#include "data/raw/raw_path.h"

#define WHAT "the comparison of the files"

struct candidate {
    const char *path;
    size_t index;
    uint64_t key;
    bool is_kept, is_out;
};

static int by_key(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    if (x->is_out != y->is_out) return x->is_out - y->is_out;
    if (x->key != y->key) return x->key < y->key ? -1 : 1;
    if (x->is_kept != y->is_kept) return y->is_kept - x->is_kept;
    const size_t x_length = strlen(x->path), y_length = strlen(y->path);
    if (x_length != y_length) return x_length < y_length ? -1 : 1;
    return (x->index > y->index) - (x->index < y->index);
}

/* Keeps the candidates that share their key with another, sorted with each original before its copies, and returns their number. */
static size_t keep_alike(struct candidate *v, size_t n)
{
    size_t kept = 0;
    qsort(v, n, sizeof *v, by_key);
    while (n && v[n - 1].is_out) n--;
    for (size_t i = 0; i < n; i++)
        if ((kept && v[kept - 1].key == v[i].key) || (i + 1 < n && v[i + 1].key == v[i].key)) v[kept++] = v[i];
    return kept;
}

static enum status add_partition(struct candidate *c, struct error *err)
{
    struct raw_names columns = {0};
    const enum status st = raw_path_names(c->path, &columns, err);
    for (size_t i = 0; st == ST_OK && i < columns.n; i++) {
        char value[RAW_PATH_TEXT];
        const int n = raw_path_value(c->path, columns.v[i], value);
        c->key = hash_pair(c->key, hash_id(columns.v[i], strlen(columns.v[i])));
        if (n >= 0) c->key = hash_bytes(value, (size_t)n, c->key);
    }
    raw_names_close(&columns);
    return st;
}

static enum status add_head(void *candidates, UNUSED size_t thread, size_t i, struct error *err)
{
    struct candidate *c = (struct candidate *)candidates + i;
    uint64_t heads[LOG_FILE_HEADS];
    size_t n;
    const enum status st = log_file_heads(c->path, heads, &n, err);
    c->is_out = st != ST_OK;
    if (st == ST_OK) c->key = hash_pair(c->key, heads[n - 1]);
    return st == ST_NOMEM ? st : ST_OK;
}

static enum status add_text(void *candidates, UNUSED size_t thread, size_t i, struct error *err)
{
    struct candidate *c = (struct candidate *)candidates + i;
    uint64_t hash;
    bool has_lines;
    const enum status st = log_file_hash_text(c->path, &hash, &has_lines, err);
    c->is_out = st != ST_OK || !has_lines;
    c->key = hash_pair(c->key, hash);
    return st == ST_NOMEM ? st : ST_OK;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct copied_file *)a)->path, ((const struct copied_file *)b)->path);
}

static enum status find(struct candidate *v, size_t n, size_t threads, struct copied_files *out, struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        v[i].is_out |= !strcmp(v[i].path, SOURCE_STREAM);
        TRY(add_partition(&v[i], err));
    }
    n = keep_alike(v, n);
    if (n) TRY(parallel_for(threads, n, add_head, v, err));
    n = keep_alike(v, n);
    if (n) TRY(parallel_for(threads, n, add_text, v, err));
    n = keep_alike(v, n);
    out->v = mem_array(n + 1, sizeof *out->v);
    if (!out->v) return mem_error(err, WHAT, n * sizeof *out->v);
    for (size_t i = 0, first = 0; i < n; i++) {
        if (v[i].key != v[first].key) first = i;
        /* A path that is listed twice cannot be left out once. */
        if (!v[i].is_kept && strcmp(v[i].path, v[first].path) != 0)
            out->v[out->n++] = (struct copied_file){v[i].path, v[first].path};
    }
    qsort(out->v, out->n, sizeof *out->v, by_path);
    return ST_OK;
}

enum status copied_files_among(const char *const *paths, const bool *is_kept, size_t n, size_t threads,
                               struct copied_files *out, struct error *err)
{
    struct candidate *v = mem_array(n + 1, sizeof *v);
    *out = (struct copied_files){0};
    if (!v) return mem_error(err, WHAT, n * sizeof *v);
    for (size_t i = 0; i < n; i++) v[i] = (struct candidate){.path = paths[i], .index = i, .is_kept = is_kept[i]};
    const enum status st = find(v, n, threads, out, err);
    mem_free(v);
    return st;
}

enum status copied_files_of(const struct dataset *d, struct copied_files *out, struct error *err)
{
    const struct inputs *in = &d->inputs;
    const bool is_counted = !d->spec.one_pass;
    struct candidate *v = mem_array(in->n_files + 1, sizeof *v);
    *out = (struct copied_files){0};
    if (!v) return mem_error(err, WHAT, in->n_files * sizeof *v);
    for (size_t i = 0; i < in->n_files; i++) v[i] = (struct candidate){.path = in->files[i].path, .index = i};
    for (size_t i = 0; is_counted && i < in->n_ranges; i++) v[in->ranges[i].file].key += d->segments[i].n_rows;
    for (size_t i = 0; i < in->n_files; i++) v[i].is_out = is_counted && !v[i].key;
    const enum status st = find(v, in->n_files, d->spec.threads, out, err);
    mem_free(v);
    return st;
}

enum status copied_files_leave_out_of(const struct source_cfg *source, const struct copied_files *copies,
                                      struct error *err)
{
    struct buffer list = {0};
    if (!copies->n) return ST_OK;
    buffer_puts(&list, left_out_list());
    for (size_t i = 0; i < copies->n; i++) left_out_append(&list, source, copies->v[i].path);
    const enum status st = list.failed ? mem_error(err, WHAT, list.n) : left_out_set(list.text, err);
    buffer_close(&list);
    return st;
}

enum status copied_files_leave_out(const struct settings *s, const struct copied_files *copies, struct error *err)
{
    const struct data_cfg *data = &s->data;
    enum { N_SOURCES = 3 };
    const struct source_cfg *sources[N_SOURCES] = {&data->train, &data->valid.source,
                                                   s->holdout ? &s->holdout->data.eval : &data->eval};
    for (size_t k = 0; k < N_SOURCES; k++)
        if (former_patterns_are_same(&sources[k]->files, &data->train.files))
            TRY(copied_files_leave_out_of(sources[k], copies, err));
    return ST_OK;
}

void copied_files_warn(const char *key, const struct copied_files *copies)
{
    char count[64] = "";
    if (!copies->n) return;
    if (copies->n > 1) snprintf(count, sizeof count, " (the first of %zu such copies)", copies->n);
    log_line(LOG_WARN, "data", "%s: %s is a copy of %s, so it is left out%s", key, copies->v->path, copies->v->original,
             count);
}

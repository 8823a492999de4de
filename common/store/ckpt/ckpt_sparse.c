/* Writing a server's file of a checkpoint. */
#include "common/store/ckpt/ckpt_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/store/ckpt/ckpt_sparse.h"
#include "common/store/ckpt/list_writer.h"

struct writer {
    struct threads *pool; /* or NULL */
    struct list_writer *file;
    const struct ckpt_row_source *source;
    void (*progress)(void *, uint64_t);
    void *progress_arg;
    uint64_t bytes; /* handed over so far */
    struct ckpt_file_info *info;
    struct range buckets;
    float *scratch;
    struct ckpt_removed removed; /* from the table at hand: [n_passed, n) are to come */
    size_t n_passed;
    uint64_t *gone; /* of those before, the ones that did not come back */
    size_t n_gone;
};

uint64_t ckpt_padding_bytes(const struct ckpt_table *tables, size_t n_tables, size_t n_files,
                            uint64_t row_bytes)
{
    enum {
        DATASET_BYTES = 4096, /* its header and the root of HDF5's list of its chunks */
        INDEX_SHARE = 64      /* the file's index has at most this part of the rows' bytes */
    };
    uint64_t heads = 0, chunks = 0;
    for (size_t t = 0; t < n_tables; t++) {
        struct ckpt_column c[CKPT_COLUMNS];
        for (size_t i = 0, n = ckpt_columns(&tables[t], c); i < n; i++) {
            heads += n_files * DATASET_BYTES;
            chunks += n_files * ckpt_column_bytes(&c[i]) * list_writer_chunk_rows(c, n);
        }
    }
    /* Only a dataset that has filled a chunk has chunks at all. */
    return heads + (chunks < row_bytes ? chunks : row_bytes) + row_bytes / INDEX_SHARE;
}

/* Our own bugs, caught before they are committed. */
static enum status check_rows(const struct ckpt_table *t, const struct ckpt_rows *rows,
                              struct ckpt_order *order, struct error *err)
{
    size_t at = ckpt_order_check(order, rows->keys, rows->n);
    if (at < rows->n)
        return error_set(err, ST_INTERNAL,
                         "table %s: key %016" PRIx64
                         " is out of order or belongs to another server",
                         t->name, rows->keys[at]);
    bool finite =
        ckpt_find_nonfinite(rows->weights, rows->n * t->dim) == rows->n * t->dim;
    for (size_t i = 0; i < t->n_slots; i++) {
        size_t n = rows->n * t->slot_width[i];
        finite = finite && ckpt_find_nonfinite(rows->slots[i], n) == n;
    }
    if (!finite)
        return error_set(err, ST_INTERNAL,
                         "table %s: a value is infinite or not a number", t->name);
    return ST_OK;
}

/* ---- what an incremental checkpoint has besides rows ---- */

static enum status begin_removed(struct writer *w, const struct ckpt_table *t, size_t index,
                                 struct error *err)
{
    if (!w->source->removed) return ST_OK;
    w->removed = (struct ckpt_removed){0};
    w->n_passed = w->n_gone = 0;
    TRY(w->source->removed(w->source->arg, index, &w->removed, err));
    w->gone = mem_array(w->removed.n + 1, sizeof *w->gone);
    return w->gone ? ST_OK : mem_error(err, t->name, w->removed.n * sizeof *w->gone);
}

/* Removed keys before this one are gone for good; the same key has come back. */
static void pass_removed(struct writer *w, const uint64_t *key)
{
    const uint64_t *keys = w->removed.keys;
    for (; w->n_passed < w->removed.n; w->n_passed++) {
        uint64_t k = keys[w->n_passed];
        if (key && partition_before(*key, k)) return;
        bool again = w->n_gone && w->gone[w->n_gone - 1] == k;
        if (!again && !(key && *key == k)) w->gone[w->n_gone++] = k;
    }
}

static enum status end_removed(struct writer *w, const struct ckpt_table *t, struct error *err)
{
    struct ckpt_column keys[CKPT_COLUMNS], removed;
    if (!w->source->removed) return ST_OK;
    pass_removed(w, NULL);
    ckpt_digest_removed(&w->info->digest, t, w->gone, w->n_gone);
    if (!ckpt_columns(t, keys) || !ckpt_removed_column(t, &removed))
        return error_set(err, ST_CANTCREATE, "table %s: the name is too long", t->name);
    TRY(h5_set_u64(list_writer_h5(w->file), keys[0].name, CKPT_TABLE_ROWS, w->removed.table_rows, err));
    list_writer_begin(w->file, &removed, 1, w->n_gone);
    TRY(list_writer_append(w->file, (const void *const[]){w->gone}, w->n_gone, err));
    return list_writer_end(w->file, err);
}

/* ---- the rows of a table ---- */

/* The stages of a chunk share nothing that they change, so they may run at once. */
struct table_rows {
    struct writer *w;
    const struct ckpt_table *table;
    size_t index;
    struct ckpt_order order;
    struct ckpt_rows rows, next;
    enum status status[CKPT_SPARSE_THREADS]; /* by stage */
    struct error why[CKPT_SPARSE_THREADS];
};

static enum status digest_chunk(struct table_rows *t, struct error *err)
{
    struct writer *w = t->w;
    const struct ckpt_rows *rows = &t->rows;
    TRY(check_rows(t->table, rows, &t->order, err));
    for (size_t i = 0; i < rows->n && w->n_passed < w->removed.n; i++) pass_removed(w, &rows->keys[i]);
    ckpt_digest_rows(&w->info->digest, t->table, rows, w->scratch);
    return ST_OK;
}

static enum status append_chunk(struct table_rows *t, struct error *err)
{
    const struct ckpt_rows *rows = &t->rows;
    const void *parts[CKPT_COLUMNS] = {rows->keys,    rows->last_step, rows->count,
                                       rows->weights, rows->slots[0],  rows->slots[1]};
    return list_writer_append(t->w->file, parts, rows->n, err);
}

static enum status fetch_chunk(struct table_rows *t, struct error *err)
{
    t->next = (struct ckpt_rows){0};
    return t->w->source->next(t->w->source->arg, t->index, &t->next, err);
}

static enum status (*const STAGES[CKPT_SPARSE_THREADS])(struct table_rows *, struct error *) = {
    digest_chunk, append_chunk, fetch_chunk};

/* The caller fetches, because a source may hold a lock from one call to the next. */
static void run_stage(void *arg, size_t thread)
{
    struct table_rows *t = arg;
    const size_t stage = CKPT_SPARSE_THREADS - 1 - thread;
    t->status[stage] = STAGES[stage](t, &t->why[stage]);
}

static enum status write_chunk(struct table_rows *t, struct error *err)
{
    struct writer *w = t->w;
    t->rows = t->next;
    if (w->pool) threads_run(w->pool, "save", run_stage, t);
    for (size_t i = 0; i < CKPT_SPARSE_THREADS; i++) {
        if (!w->pool) t->status[i] = STAGES[i](t, &t->why[i]);
        if (t->status[i] != ST_OK && err) *err = t->why[i];
        TRY(t->status[i]);
    }
    w->info->rows += t->rows.n;
    w->bytes += t->rows.n * (3 * sizeof(uint64_t) + ckpt_row_floats(t->table) * sizeof(float));
    if (w->progress) w->progress(w->progress_arg, w->bytes);
    return ST_OK;
}

static enum status write_rows(struct writer *w, const struct ckpt_table *t, size_t index,
                              struct error *err)
{
    const struct ckpt_row_source *source = w->source;
    struct ckpt_column columns[CKPT_COLUMNS];
    struct table_rows rows = {.w = w, .table = t, .index = index, .order.buckets = w->buckets};
    size_t n_columns = ckpt_columns(t, columns);
    uint64_t most_rows = 0;
    if (n_columns == 0)
        return error_set(err, ST_CANTCREATE, "table %s: the name is too long", t->name);
    if (source->count) TRY(source->count(source->arg, index, &most_rows, err));
    list_writer_begin(w->file, columns, n_columns, most_rows);
    TRY(fetch_chunk(&rows, err));
    while (rows.next.n) TRY(write_chunk(&rows, err));
    return list_writer_end(w->file, err);
}

static enum status write_table(struct writer *w, const struct ckpt_table *t, size_t index,
                               struct error *err)
{
    TRY(begin_removed(w, t, index, err));
    enum status st = write_rows(w, t, index, err);
    if (st == ST_OK) st = end_removed(w, t, err);
    mem_free(w->gone);
    w->gone = NULL;
    return st;
}

static enum status write_tables(struct writer *w, size_t index, size_t n_servers,
                                const struct ckpt_table *tables, size_t n_tables,
                                struct error *err)
{
    struct h5 *h5 = list_writer_h5(w->file);
    TRY(ckpt_mark_file(h5, ckpt_sparse_format(w->source->removed ? "" : NULL), err));
    TRY(h5_set_u64(h5, "", "server", index, err));
    TRY(h5_set_u64(h5, "", "n_servers", n_servers, err));
    TRY(h5_set_u64(h5, "", "bucket_first", w->buckets.first, err));
    TRY(h5_set_u64(h5, "", "bucket_end", w->buckets.end, err));
    for (size_t t = 0; t < n_tables; t++) TRY(write_table(w, &tables[t], t, err));
    return list_writer_finish(w->file, w->info, err);
}

static enum status make_scratch(const struct ckpt_table *tables, size_t n_tables,
                                float **out, struct error *err)
{
    size_t most = 0;
    for (size_t t = 0; t < n_tables; t++)
        if (ckpt_row_floats(&tables[t]) > most) most = ckpt_row_floats(&tables[t]);
    *out = mem_array(most, sizeof **out);
    return *out ? ST_OK : mem_error(err, "row buffer", most * sizeof **out);
}

enum status ckpt_sparse_write(const char *temp, size_t index, size_t n_servers,
                              const struct ckpt_table *tables, size_t n_tables,
                              const struct ckpt_row_source *source,
                              struct ckpt_file_info *info, struct error *err)
{
    return ckpt_sparse_write_on(NULL, temp, index, n_servers, tables, n_tables, source,
                                NULL, NULL, info, err);
}

enum status ckpt_sparse_write_on(struct threads *pool, const char *temp, size_t index,
                                 size_t n_servers, const struct ckpt_table *tables,
                                 size_t n_tables, const struct ckpt_row_source *source,
                                 void (*progress)(void *, uint64_t), void *progress_arg,
                                 struct ckpt_file_info *info, struct error *err)
{
    char path[CKPT_PATH];
    *info = (struct ckpt_file_info){0};
    manifest_sparse_name(index, n_servers, info->name);
    TRY(manifest_path(temp, info->name, path, sizeof path, err));
    struct writer w = {.pool = pool,
                       .source = source,
                       .progress = progress,
                       .progress_arg = progress_arg,
                       .info = info,
                       .buckets = partition_buckets(index, n_servers)};
    TRY(make_scratch(tables, n_tables, &w.scratch, err));
    enum status st = list_writer_create(path, &w.file, err);
    if (st == ST_OK) st = write_tables(&w, index, n_servers, tables, n_tables, err);
    list_writer_destroy(w.file);
    mem_free(w.scratch);
    return st;
}

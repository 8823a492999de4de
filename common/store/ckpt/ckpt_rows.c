/* Reading the rows of a checkpoint's own files, some at a time. */
#include "common/store/ckpt/ckpt_internal.h"

#include <inttypes.h>
#include <string.h>

enum { BUFFER_BYTES = 32 << 20 };

/* Rows of one table in the files of one checkpoint, bases left out. */
struct ckpt_reader {
    struct ckpt *ckpt;
    size_t table, file, end_file; /* files [file, end_file) are still to come */
    struct range buckets;         /* asked for */
    enum ckpt_part part;
    size_t most; /* rows at a time */

    /* The open file, or NULL. */
    struct h5 *h5;
    struct ckpt_span span; /* what is read of it */
    char path[CKPT_PATH];
    struct ckpt_order order;
    struct h5_data *columns[CKPT_COLUMNS];
    void *buffers[CKPT_COLUMNS];
    size_t n_columns, rows, chunk, at;
    float *scratch; /* a row, where rows are summed; else NULL */
    struct digest sum;
};

static const struct ckpt_table *table_of(const struct ckpt_reader *r)
{
    return &ckpt_manifest(r->ckpt)->tables[r->table];
}

static void close_file(struct ckpt_reader *r)
{
    for (size_t i = 0; i < CKPT_COLUMNS; i++) {
        h5_data_close(r->columns[i]);
        mem_free(r->buffers[i]);
        r->columns[i] = NULL;
        r->buffers[i] = NULL;
    }
    if (r->h5) ckpt_file_give(r->ckpt, r->span.file);
    mem_free(r->scratch);
    r->scratch = NULL;
    r->h5 = NULL;
    r->sum = (struct digest){0};
}

static enum status open_column(struct ckpt_reader *r, const struct ckpt_column *c, size_t i,
                               struct error *err)
{
    TRY(h5_data_open(r->h5, c->name, c->type, &r->columns[i], err));
    size_t rows = h5_data_rows(r->columns[i]), cols = h5_data_cols(r->columns[i]);
    if (rows != r->rows || cols != c->cols)
        return error_set(err, ST_NOINPUT,
                         "%s: dataset %s: the shape is [%zu, %zu], but the manifest says [%zu, "
                         "%zu]",
                         r->path, c->name, rows, cols, r->rows, c->cols);
    r->buffers[i] = mem_array(r->chunk * (c->cols ? c->cols : 1), dtype_bytes(c->type));
    return r->buffers[i] ? ST_OK
                         : mem_error(err, c->name, r->chunk * dtype_bytes(c->type));
}

static enum status open_columns(struct ckpt_reader *r, struct error *err)
{
    struct ckpt_column columns[CKPT_COLUMNS];
    const struct ckpt_table *t = table_of(r);
    size_t row = 3 * sizeof(uint64_t) + ckpt_row_floats(t) * sizeof(float);
    r->chunk = BUFFER_BYTES / row;
    if (r->chunk > r->most) r->chunk = r->most;
    if (r->chunk == 0) r->chunk = 1;
    if (r->chunk > r->rows) r->chunk = r->rows;
    r->n_columns = ckpt_columns(t, columns);
    if (r->n_columns == 0)
        return error_set(err, ST_NOINPUT, "%s: table %s: the name is too long", r->path, t->name);
    if (r->part != CKPT_ROWS) r->n_columns = r->part == CKPT_USES ? 3 : 1;
    if (r->part == CKPT_REMOVED) ckpt_removed_column(t, &columns[0]);
    for (size_t i = 0; i < r->n_columns; i++) TRY(open_column(r, &columns[i], i, err));
    return ST_OK;
}

/* First row whose bucket is not below `bucket`. */
static enum status lower_bound(struct ckpt_reader *r, size_t bucket, size_t *out,
                               struct error *err)
{
    size_t first = 0, end = r->rows;
    while (first < end) {
        size_t middle = first + (end - first) / 2;
        uint64_t key;
        TRY(h5_data_read(r->columns[0], middle, 1, &key, err));
        if (partition_bucket(key) < bucket)
            first = middle + 1;
        else
            end = middle;
    }
    *out = first;
    return ST_OK;
}

static enum status open_file(struct ckpt_reader *r, size_t file, struct error *err)
{
    const struct manifest *m = ckpt_manifest(r->ckpt);
    const struct manifest_file *mf = &m->files[file];
    TRY(manifest_path(ckpt_path(r->ckpt), mf->info.name, r->path, sizeof r->path, err));
    TRY(ckpt_file_take(r->ckpt, file, &r->h5, err));
    r->span = (struct ckpt_span){file, r->table, r->part, r->buckets};
    r->order = (struct ckpt_order){.buckets = mf->buckets};
    r->rows = r->part == CKPT_REMOVED ? mf->removed[r->table] : mf->rows[r->table];
    r->at = 0;
    TRY(open_columns(r, err));
    if (ckpt_file_lacks(r->ckpt, &r->span)) {
        r->scratch = mem_array(ckpt_row_floats(table_of(r)), sizeof *r->scratch);
        if (!r->scratch) return mem_error(err, "row buffer", ckpt_row_floats(table_of(r)));
    }
    return r->buckets.first > mf->buckets.first ? lower_bound(r, r->buckets.first, &r->at, err) : ST_OK;
}

static enum status read_chunk(struct ckpt_reader *r, struct ckpt_rows *rows, struct error *err)
{
    size_t most = r->chunk - r->at % r->chunk; /* whole chunks of the file are read fastest */
    size_t n = r->rows - r->at < most ? r->rows - r->at : most;
    TRY(h5_data_read(r->columns[0], r->at, n, r->buffers[0], err));
    const uint64_t *keys = r->buffers[0];
    size_t wrong = ckpt_order_check(&r->order, keys, n);
    if (wrong < n)
        return error_set(err, ST_NOINPUT,
                         "%s: table %s: row %zu: key %016" PRIx64 " is out of order, is a "
                         "duplicate, or belongs to another server",
                         r->path, table_of(r)->name, r->at + wrong, keys[wrong]);
    while (n && partition_bucket(keys[n - 1]) >= r->buckets.end) n--;
    for (size_t i = 1; i < r->n_columns && n; i++)
        TRY(h5_data_read(r->columns[i], r->at, n, r->buffers[i], err));
    r->at = n < most ? r->rows : r->at + n;
    *rows = (struct ckpt_rows){.n = n,
                               .keys = keys,
                               .last_step = r->buffers[1],
                               .count = r->buffers[2],
                               .weights = r->buffers[3],
                               .slots = {r->buffers[4], r->buffers[5]}};
    if (r->scratch && r->part == CKPT_ROWS) ckpt_digest_rows(&r->sum, table_of(r), rows, r->scratch);
    if (r->scratch && r->part == CKPT_REMOVED) ckpt_digest_removed(&r->sum, table_of(r), keys, n);
    return ST_OK;
}

/* Files hold ascending bucket ranges, so one after the other is in order. */
static bool has_rows(const struct ckpt_reader *r, size_t file)
{
    const struct manifest_file *f = &ckpt_manifest(r->ckpt)->files[file];
    uint64_t n = r->part == CKPT_REMOVED ? f->removed[r->table] : f->rows[r->table];
    return n && f->buckets.first < r->buckets.end && f->buckets.end > r->buckets.first;
}

enum status ckpt_reader_next(struct ckpt_reader *r, struct ckpt_rows *rows, struct error *err)
{
    for (;;) {
        *rows = (struct ckpt_rows){0};
        if (r->h5 && r->at < r->rows) {
            TRY(read_chunk(r, rows, err));
            if (rows->n) return ST_OK;
        }
        if (r->scratch) ckpt_file_add(r->ckpt, &r->span, &r->sum);
        close_file(r);
        while (r->file < r->end_file && !has_rows(r, r->file)) r->file++;
        if (r->file == r->end_file) return ST_OK;
        TRY(open_file(r, r->file++, err));
    }
}

enum status ckpt_reader_open(struct ckpt *c, struct range files, size_t table,
                             struct range buckets, enum ckpt_part part,
                             struct ckpt_reader **out, struct error *err)
{
    struct ckpt_reader *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, ckpt_path(c), sizeof *r);
    r->ckpt = c;
    r->table = table;
    r->file = files.first;
    r->end_file = files.end;
    r->buckets = buckets;
    r->part = part;
    r->most = CKPT_CHUNK_ROWS;
    *out = r;
    return ST_OK;
}

void ckpt_reader_limit(struct ckpt_reader *r, size_t rows)
{
    r->most = rows;
}

void ckpt_reader_close(struct ckpt_reader *r)
{
    if (!r) return;
    close_file(r);
    mem_free(r);
}

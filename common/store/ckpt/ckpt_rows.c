/* Reading the rows of a checkpoint's own files, some at a time. A file with an index is read
 * piece by piece (piece_scan.h), and an older one through the HDF5 library. */
#include "common/store/ckpt/ckpt_internal.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/store/ckpt/piece_scan.h"

enum {
    BUFFER_BYTES = 32 << 20,
    RUN_ROWS = 2048, /* of an indexed file: they stay in the cache until they are used */
    WEIGHTS_COLUMN = 3
};

/* Rows of one table in the files of one checkpoint, bases left out. */
struct ckpt_reader {
    struct ckpt *ckpt;
    size_t table, file, end_file; /* files [file, end_file) are still to come */
    struct range buckets;         /* asked for */
    enum ckpt_part part;
    size_t most;          /* rows at a time */
    const uint64_t *keys; /* [n_keys] that are still wanted; NULL: all */
    size_t n_keys;
    bool through_hdf5; /* even if the files have an index */

    size_t n_columns, widths[CKPT_COLUMNS];
    void *buffers[CKPT_COLUMNS]; /* NULL for the columns that are not read */
    size_t capacity;             /* in rows */

    /* The open file: one of `h5` and `scan.file`, or neither. */
    struct h5 *h5;
    struct piece_scan scan;
    size_t open_file; /* its number */
    char path[CKPT_PATH];
    struct ckpt_order order;
    struct h5_data *columns[CKPT_COLUMNS];
    size_t rows, chunk, at;
};

static const struct ckpt_table *table_of(const struct ckpt_reader *r)
{
    return &ckpt_manifest(r->ckpt)->tables[r->table];
}

static void close_file(struct ckpt_reader *r)
{
    for (size_t i = 0; i < CKPT_COLUMNS; i++) {
        h5_data_close(r->columns[i]);
        r->columns[i] = NULL;
    }
    if (r->h5 || r->scan.file) ckpt_file_give(r->ckpt, r->open_file);
    r->h5 = NULL;
    r->scan.file = NULL;
    r->rows = r->at = 0;
}

/* ---- columns ---- */

static bool reads_column(const struct ckpt_reader *r, size_t i)
{
    if (i >= r->n_columns) return false;
    if (i == 0 || r->part == CKPT_ROWS) return true;
    if (r->part == CKPT_USES) return i < WEIGHTS_COLUMN;
    return r->part == CKPT_WEIGHTS && i == WEIGHTS_COLUMN;
}

static enum status list_columns(struct ckpt_reader *r, struct ckpt_column columns[CKPT_COLUMNS],
                                struct error *err)
{
    const struct ckpt_table *t = table_of(r);
    r->n_columns = r->part == CKPT_REMOVED ? ckpt_removed_column(t, columns) : ckpt_columns(t, columns);
    if (r->n_columns == 0)
        return error_set(err, ST_NOINPUT, "%s: table %s: the name is too long", r->path, t->name);
    for (size_t i = 0; i < r->n_columns; i++) r->widths[i] = ckpt_column_bytes(&columns[i]);
    return ST_OK;
}

/* Sets r->chunk to whole pieces of at most so many rows, and makes buffers for them. */
static enum status make_buffers(struct ckpt_reader *r, size_t most, struct error *err)
{
    size_t row = 3 * sizeof(uint64_t) + ckpt_row_floats(table_of(r)) * sizeof(float);
    size_t pieces = smaller(BUFFER_BYTES / row, most) / PIECE_ROWS;
    r->chunk = (pieces ? pieces : 1) * PIECE_ROWS;
    size_t rows = smaller(r->chunk, r->rows);
    if (rows <= r->capacity) return ST_OK;
    for (size_t i = 0; i < r->n_columns; i++) {
        if (!reads_column(r, i)) continue;
        mem_free(r->buffers[i]);
        r->buffers[i] = mem_array(rows, r->widths[i]);
        if (!r->buffers[i]) return mem_error(err, r->path, rows * r->widths[i]);
    }
    r->capacity = rows;
    return ST_OK;
}

static struct ckpt_rows buffered(const struct ckpt_reader *r, size_t first, size_t end)
{
    const void *v[CKPT_COLUMNS] = {0};
    for (size_t i = 0; i < CKPT_COLUMNS; i++)
        if (r->buffers[i]) v[i] = (const char *)r->buffers[i] + first * r->widths[i];
    return (struct ckpt_rows){end - first, v[0], v[1], v[2], v[3], {v[4], v[5]}};
}

/* The buffers hold n rows, which begin with row `at` of the file. */
static enum status check_order(struct ckpt_reader *r, size_t at, size_t n, struct error *err)
{
    const uint64_t *keys = r->buffers[0];
    size_t wrong = ckpt_order_check(&r->order, keys, n);
    if (wrong == n) return ST_OK;
    return error_set(err, ST_NOINPUT,
                     "%s: table %s: row %zu: key %016" PRIx64 " is out of order, is a "
                     "duplicate, or belongs to another server",
                     r->path, table_of(r)->name, at + wrong, keys[wrong]);
}

/* Moves the wanted ones of the n buffered rows to the front. */
static struct ckpt_rows keep_wanted(struct ckpt_reader *r, size_t n)
{
    const uint64_t *keys = r->buffers[0];
    size_t kept = 0;
    for (size_t at = 0; r->n_keys; r->keys++, r->n_keys--) {
        at += piece_keys_before(keys + at, n - at, *r->keys);
        if (at == n) break;
        if (keys[at] != *r->keys) continue;
        for (size_t i = 0; i < r->n_columns; i++) {
            char *column = r->buffers[i];
            if (column) memmove(column + kept * r->widths[i], column + at * r->widths[i], r->widths[i]);
        }
        kept++;
        at++;
    }
    return buffered(r, 0, kept);
}

/* ---- a file with an index ---- */

static enum status find_list(struct ckpt_reader *r, struct error *err)
{
    const struct sparse_index *index = indexed_file_index(r->scan.file);
    size_t per_table = ckpt_meta(r->ckpt)->base ? 2 : 1;
    bool fits = index->n_lists == per_table * ckpt_n_tables(r->ckpt);
    if (fits) {
        const struct row_list *l = &index->lists[per_table * r->table + (r->part == CKPT_REMOVED)];
        fits = l->rows == r->rows && l->n_columns == r->n_columns;
        for (size_t i = 0; fits && i < r->n_columns; i++) fits = l->widths[i] == r->widths[i];
        r->scan.list = l;
    }
    if (fits) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: table %s: the file's index does not match the manifest",
                     r->path, table_of(r)->name);
}

static enum status open_indexed(struct ckpt_reader *r, struct error *err)
{
    struct piece_scan *s = &r->scan;
    TRY(ckpt_file_take_indexed(r->ckpt, r->open_file, &s->file, err));
    TRY(find_list(r, err));
    TRY(make_buffers(r, smaller(r->most, RUN_ROWS), err));
    s->run_pieces = r->chunk / PIECE_ROWS;
    s->columns = 0;
    for (size_t i = 0; i < r->n_columns; i++) s->columns |= (unsigned)reads_column(r, i) << i;
    s->read = (struct piece_cursor){row_list_pieces(s->list, r->buckets), r->keys, 0};
    if (r->keys) s->read.n_keys = partition_lower(r->keys, r->n_keys, r->order.buckets.end);
    s->prefetched = s->read;
    return ST_OK;
}

static enum status read_indexed(struct ckpt_reader *r, struct ckpt_rows *rows, struct error *err)
{
    struct range run;
    TRY(piece_scan_next(&r->scan, r->buffers, &run, err));
    const uint64_t *keys = r->buffers[0];
    size_t n = run.end - run.first;
    r->at = n ? run.end : r->rows;
    if (r->keys) {
        *rows = keep_wanted(r, n);
        return ST_OK;
    }
    TRY(check_order(r, run.first, n, err));
    for (size_t i = 0; i < n; i += PIECE_ROWS)
        if (keys[i] != row_list_first_key(r->scan.list, (run.first + i) / PIECE_ROWS))
            return error_set(err, ST_NOINPUT, "%s: table %s: row %zu: the file's index has another key",
                             r->path, table_of(r)->name, run.first + i);
    *rows = buffered(r, partition_lower(keys, n, r->buckets.first), partition_lower(keys, n, r->buckets.end));
    return ST_OK;
}

/* ---- a file that is read through HDF5 ---- */

static enum status open_column(struct ckpt_reader *r, const struct ckpt_column *c, size_t i,
                               struct error *err)
{
    TRY(h5_data_open(r->h5, c->name, c->type, &r->columns[i], err));
    size_t rows = h5_data_rows(r->columns[i]), cols = h5_data_cols(r->columns[i]);
    if (rows == r->rows && cols == c->cols) return ST_OK;
    return error_set(err, ST_NOINPUT,
                     "%s: dataset %s: the shape is [%zu, %zu], but the manifest says [%zu, "
                     "%zu]",
                     r->path, c->name, rows, cols, r->rows, c->cols);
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

static enum status open_hdf5(struct ckpt_reader *r, const struct ckpt_column *columns,
                             struct error *err)
{
    TRY(ckpt_file_take(r->ckpt, r->open_file, &r->h5, err));
    for (size_t i = 0; i < r->n_columns; i++)
        if (reads_column(r, i)) TRY(open_column(r, &columns[i], i, err));
    TRY(make_buffers(r, r->most, err));
    return r->buckets.first > r->order.buckets.first ? lower_bound(r, r->buckets.first, &r->at, err)
                                                     : ST_OK;
}

static enum status read_hdf5(struct ckpt_reader *r, struct ckpt_rows *rows, struct error *err)
{
    size_t most = r->chunk - r->at % r->chunk; /* whole chunks of the file are read fastest */
    size_t n = smaller(r->rows - r->at, most);
    TRY(h5_data_read(r->columns[0], r->at, n, r->buffers[0], err));
    TRY(check_order(r, r->at, n, err));
    n = partition_lower(r->buffers[0], n, r->buckets.end);
    for (size_t i = 1; i < r->n_columns && n; i++)
        if (r->columns[i]) TRY(h5_data_read(r->columns[i], r->at, n, r->buffers[i], err));
    r->at = n < most ? r->rows : r->at + n;
    *rows = buffered(r, 0, n);
    if (r->keys) *rows = keep_wanted(r, n);
    return ST_OK;
}

/* ---- the files in turn ---- */

static enum status open_file(struct ckpt_reader *r, size_t file, struct error *err)
{
    const struct manifest_file *mf = &ckpt_manifest(r->ckpt)->files[file];
    struct ckpt_column columns[CKPT_COLUMNS];
    TRY(manifest_path(ckpt_path(r->ckpt), mf->info.name, r->path, sizeof r->path, err));
    r->open_file = file;
    r->order = (struct ckpt_order){.buckets = mf->buckets};
    r->rows = r->part == CKPT_REMOVED ? mf->removed[r->table] : mf->rows[r->table];
    TRY(list_columns(r, columns, err));
    return mf->indexed && !r->through_hdf5 ? open_indexed(r, err) : open_hdf5(r, columns, err);
}

/* Files hold ascending bucket ranges, so one after the other is in order. */
static bool has_rows(const struct ckpt_reader *r, size_t file)
{
    const struct manifest_file *f = &ckpt_manifest(r->ckpt)->files[file];
    uint64_t n = r->part == CKPT_REMOVED ? f->removed[r->table] : f->rows[r->table];
    if (r->keys && partition_lower(r->keys, r->n_keys, f->buckets.first) ==
                       partition_lower(r->keys, r->n_keys, f->buckets.end))
        return false;
    return n && f->buckets.first < r->buckets.end && f->buckets.end > r->buckets.first;
}

enum status ckpt_reader_next(struct ckpt_reader *r, struct ckpt_rows *rows, struct error *err)
{
    for (;;) {
        *rows = (struct ckpt_rows){0};
        while (r->at < r->rows) {
            TRY(r->h5 ? read_hdf5(r, rows, err) : read_indexed(r, rows, err));
            if (rows->n) return ST_OK;
        }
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

void ckpt_reader_select(struct ckpt_reader *r, const uint64_t *keys, size_t n)
{
    r->keys = keys;
    r->n_keys = n;
}

void ckpt_reader_use_hdf5(struct ckpt_reader *r)
{
    r->through_hdf5 = true;
}

void ckpt_reader_close(struct ckpt_reader *r)
{
    if (!r) return;
    close_file(r);
    for (size_t i = 0; i < CKPT_COLUMNS; i++) mem_free(r->buffers[i]);
    mem_free(r);
}

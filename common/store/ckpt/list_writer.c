/* A list of rows that fits the writer's buffers becomes contiguous HDF5 datasets. A longer one gets chunked
 * datasets, which grow as its rows come (list_writer.h). */
#include "common/store/ckpt/list_writer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/os/full_io.h"
#include "common/base/smaller.h"
#include "common/store/ckpt/indexed_file.h"

enum {
    BUFFER_BYTES = 1 << 20, /* the size of the write buffer for the widest column; narrower ones need less */
    MOST_BUFFER_ROWS = 8192,
    MOST_CHUNK_BYTES = 16 << 20,
    DIRECT_ROWS = 1024,        /* shorter runs of rows are buffered, to save system calls */
    WRITEBACK_BYTES = 8 << 20, /* bytes written between two calls of start_writeback() */
    CACHED_BYTES = 32 << 20    /* so much of a file stays in the page cache */
};

struct words {
    uint64_t *v;
    size_t n, capacity;
};

struct open_list {
    const struct ckpt_column *columns;
    size_t n_columns;
    uint64_t widths[CKPT_COLUMNS];
    size_t rows, chunk_rows; /* the rows written so far; the rows in each HDF5 chunk, or 0 until that is chosen */
    struct h5_data *data[CKPT_COLUMNS]; /* each column's HDF5 dataset, if the list has chunks */
    struct words offsets, pieces;       /* to index: HDF5 chunk offsets; a key and checksums per PIECE_ROWS rows */
    char *buffers[CKPT_COLUMNS];
    size_t n_buffered, capacity; /* the rows in the buffers, and the room for them */
};

struct list_writer {
    const char *path;
    struct h5 *h5;
    int fd;
    uint64_t dirty_bytes;  /* bytes written since writeback was last requested */
    uint64_t cached_bytes; /* bytes written since the page cache was last released */
    struct words index;
    size_t n_lists;
    struct open_list list;
};

static enum status add_words(struct words *to, const uint64_t *v, size_t n, struct error *err)
{
    if (!n) return ST_OK;
    TRY(ARRAY_NEED(to->v, to->capacity, to->n + n, "the index of a sparse file", err));
    memcpy(to->v + to->n, v, n * sizeof *v);
    to->n += n;
    return ST_OK;
}

static enum status write_at(struct list_writer *w, uint64_t offset, const void *from, size_t bytes, struct error *err)
{
    if (full_write(w->fd, from, bytes, offset) < bytes) return file_error(ST_IO, err, "cannot write it", w->path);
    w->dirty_bytes += bytes;
    w->cached_bytes += bytes;
    return ST_OK;
}

/* Drops the written pages from the page cache, since a large checkpoint is seldom read again soon. That spares the
 * cached training data, and the next write reuses the pages, which is faster than taking untouched memory. */
static void release_cache(const struct list_writer *w)
{
    (void)posix_fadvise(w->fd, 0, 0, POSIX_FADV_DONTNEED);
}

/* ---- the file ---- */

enum status list_writer_create(const char *path, struct list_writer **out, struct error *err)
{
    struct list_writer *w = mem_alloc(sizeof *w);
    if (!w) return mem_error(err, path, sizeof *w);
    *w = (struct list_writer){.path = path, .fd = -1};
    enum status st = h5_create(path, &w->h5, err);
    if (st == ST_OK) w->fd = open(path, O_RDWR | O_CLOEXEC);
    if (st == ST_OK && w->fd < 0) st = file_error(ST_CANTCREATE, err, "cannot open it", path);
    if (st == ST_OK)
        *out = w;
    else
        list_writer_destroy(w);
    return st;
}

static void close_list(struct open_list *l)
{
    for (size_t i = 0; i < l->n_columns; i++) {
        h5_data_close(l->data[i]);
        mem_free(l->buffers[i]);
    }
    mem_free(l->offsets.v);
    mem_free(l->pieces.v);
    *l = (struct open_list){0};
}

void list_writer_destroy(struct list_writer *w)
{
    if (!w) return;
    close_list(&w->list);
    enum status closed = h5_close(w->h5, NULL);
    (void)closed; /* ignored: if the file was still open, an earlier failure has been reported */
    if (w->fd >= 0) close(w->fd);
    mem_free(w->index.v);
    mem_free(w);
}

struct h5 *list_writer_h5(struct list_writer *w)
{
    return w->h5;
}

/* Appends the trailer of the file's index. It includes a checksum of all bytes that are not row data, such as HDF5's
 * metadata, so it can be computed only after HDF5 has finished writing. */
static enum status complete_index(struct list_writer *w, uint64_t offset, struct error *err)
{
    const uint64_t tail[TAIL_WORDS] = {
        [TAIL_LISTS] = w->n_lists, [TAIL_LENGTH] = w->index.n + TAIL_WORDS, [TAIL_MAGIC] = SPARSE_INDEX_MAGIC};
    struct sparse_index index;
    TRY(add_words(&w->index, tail, TAIL_WORDS, err));
    TRY(sparse_index_parse(w->index.v, w->index.n, offset, w->path, &index, err));
    uint64_t *check = &w->index.v[w->index.n - TAIL_WORDS + TAIL_REST_CHECK];
    enum status st = indexed_file_hash_rest(w->fd, w->path, &index, check, err);
    sparse_index_close(&index);
    return st;
}

enum status list_writer_finish(struct list_writer *w, struct ckpt_file_info *info, struct error *err)
{
    struct h5 *h5 = w->h5;
    const size_t bytes = (w->index.n + TAIL_WORDS) * sizeof *w->index.v;
    uint64_t offset = 0;
    TRY(h5_reserve_end(h5, bytes, &offset, err));
    w->h5 = NULL;
    TRY(h5_close(h5, err));
    TRY(file_size(w->path, &info->bytes, err));
    if (info->bytes != offset + bytes)
        return error_set(err, ST_IO, "%s: the file does not end with the room for its index", w->path);
    TRY(complete_index(w, offset, err));
    TRY(write_at(w, offset, w->index.v, bytes, err));
    bytes_sha256(w->index.v, bytes, info->sha256);
    TRY(file_fsync(w->path, err));
    if (info->bytes > CACHED_BYTES) release_cache(w);
    return ST_OK;
}

/* ---- a list ---- */

/* Returns the largest multiple of PIECE_ROWS rows whose widest column fits into so many bytes, but at least
 * PIECE_ROWS. */
static size_t rows_within(const struct ckpt_column *columns, size_t n, size_t bytes)
{
    size_t widest = 1;
    for (size_t i = 0; i < n; i++)
        if (ckpt_column_bytes(&columns[i]) > widest) widest = ckpt_column_bytes(&columns[i]);
    size_t pieces = bytes / widest / PIECE_ROWS;
    return (pieces ? pieces : 1) * PIECE_ROWS;
}

size_t list_writer_chunk_rows(const struct ckpt_column *columns, size_t n)
{
    return smaller(rows_within(columns, n, BUFFER_BYTES), MOST_BUFFER_ROWS);
}

/* Returns the rows of each HDF5 chunk, for a list of so many rows. All chunks are of equal size, chosen so that the
 * last one is nearly full. */
static size_t fitted_chunk_rows(const struct open_list *l, uint64_t rows)
{
    size_t most = rows_within(l->columns, l->n_columns, MOST_CHUNK_BYTES);
    size_t n_chunks = (rows + most - 1) / most, least = (rows + n_chunks - 1) / n_chunks;
    return (least + PIECE_ROWS - 1) / PIECE_ROWS * PIECE_ROWS;
}

void list_writer_begin(struct list_writer *w, const struct ckpt_column *columns, size_t n, uint64_t most_rows)
{
    struct open_list *l = &w->list;
    assert(!l->columns && n > 0 && n <= CKPT_COLUMNS);
    l->columns = columns;
    l->n_columns = n;
    l->capacity = list_writer_chunk_rows(columns, n);
    for (size_t i = 0; i < n; i++) l->widths[i] = ckpt_column_bytes(&columns[i]);
    if (most_rows > l->capacity) l->chunk_rows = fitted_chunk_rows(l, most_rows);
}

static enum status add_chunk(struct list_writer *w, struct error *err)
{
    struct open_list *l = &w->list;
    uint64_t offsets[CKPT_COLUMNS];
    if (w->cached_bytes > CACHED_BYTES) {
        release_cache(w); /* safe here, since no page before the new HDF5 chunk will be written again */
        w->cached_bytes = 0;
    }
    for (size_t i = 0; i < l->n_columns; i++) {
        const struct ckpt_column *c = &l->columns[i];
        if (!l->data[i])
            TRY(h5_data_create_unwritten(w->h5, c->name, c->type, c->cols, l->chunk_rows, &l->data[i], err));
        TRY(h5_data_grow(l->data[i], l->rows + 1, &offsets[i], err));
    }
    return add_words(&l->offsets, offsets, l->n_columns, err);
}

/* Creates contiguous HDF5 datasets for a list so short that all its rows are still in the write buffers. */
static enum status add_only_chunk(struct list_writer *w, struct error *err)
{
    struct open_list *l = &w->list;
    uint64_t offsets[CKPT_COLUMNS];
    for (size_t i = 0; i < l->n_columns; i++) {
        const struct ckpt_column *c = &l->columns[i];
        TRY(h5_reserve(w->h5, c->name, c->type, l->n_buffered, c->cols, &offsets[i], err));
    }
    l->chunk_rows = l->n_buffered ? l->n_buffered : 1;
    return add_words(&l->offsets, offsets, l->n_buffered ? l->n_columns : 0, err);
}

static enum status add_checks(struct open_list *l, const void *const *values, struct range rows, struct error *err)
{
    for (size_t first = rows.first; first < rows.end; first += PIECE_ROWS) {
        size_t n = smaller(PIECE_ROWS, rows.end - first);
        uint64_t piece[1 + CKPT_COLUMNS] = {((const uint64_t *)values[0])[first]};
        for (size_t i = 0; i < l->n_columns; i++)
            piece[1 + i] = hash_bytes((const char *)values[i] + first * l->widths[i], n * l->widths[i], 0);
        TRY(add_words(&l->pieces, piece, 1 + l->n_columns, err));
    }
    return ST_OK;
}

/* Asks the kernel to begin writing to the disk, which would otherwise be idle until the file is synced. */
static void start_writeback(struct list_writer *w)
{
    if (w->dirty_bytes < WRITEBACK_BYTES) return;
    (void)sync_file_range(w->fd, 0, 0, SYNC_FILE_RANGE_WRITE); /* fsync reports errors */
    w->dirty_bytes = 0;
}

/* Writes the rows in the range `rows` of each column values[i] to the file. Checksums cover PIECE_ROWS rows each, so
 * every call but a list's last must write a multiple of that many rows. */
static enum status write_rows(struct list_writer *w, const void *const *values, struct range rows, struct error *err)
{
    struct open_list *l = &w->list;
    assert(l->rows % PIECE_ROWS == 0 || rows.first == rows.end);
    TRY(add_checks(l, values, rows, err));
    for (size_t n; rows.first < rows.end; rows.first += n, l->rows += n) {
        size_t chunk = l->rows / l->chunk_rows, before = l->rows % l->chunk_rows;
        n = smaller(rows.end - rows.first, l->chunk_rows - before);
        if (l->offsets.n == chunk * l->n_columns) TRY(add_chunk(w, err));
        const uint64_t *offsets = l->offsets.v + chunk * l->n_columns;
        for (size_t i = 0; i < l->n_columns; i++)
            TRY(write_at(w, offsets[i] + before * l->widths[i], (const char *)values[i] + rows.first * l->widths[i],
                         n * l->widths[i], err));
    }
    start_writeback(w);
    return ST_OK;
}

static enum status write_buffers(struct list_writer *w, struct error *err)
{
    struct open_list *l = &w->list;
    const void *values[CKPT_COLUMNS];
    const struct range rows = {0, l->n_buffered};
    for (size_t i = 0; i < CKPT_COLUMNS; i++) values[i] = l->buffers[i];
    l->n_buffered = 0;
    return write_rows(w, values, rows, err);
}

static enum status buffer_rows(struct list_writer *w, const void *const *values, struct range rows, struct error *err)
{
    struct open_list *l = &w->list;
    for (size_t i = 0; i < l->n_columns; i++) {
        size_t width = l->widths[i];
        if (!l->buffers[i]) l->buffers[i] = mem_array(l->capacity, width);
        if (!l->buffers[i]) return mem_error(err, l->columns[i].name, l->capacity * width);
        memcpy(l->buffers[i] + l->n_buffered * width, (const char *)values[i] + rows.first * width,
               (rows.end - rows.first) * width);
    }
    l->n_buffered += rows.end - rows.first;
    if (l->n_buffered < l->capacity) return ST_OK;
    if (!l->chunk_rows) l->chunk_rows = l->capacity;
    return write_buffers(w, err);
}

enum status list_writer_append(struct list_writer *w, const void *const *values, size_t rows, struct error *err)
{
    const struct open_list *l = &w->list;
    for (size_t first = 0, n; first < rows; first += n) {
        n = rows - first;
        if (l->chunk_rows && !l->n_buffered && n >= DIRECT_ROWS) {
            n -= n % PIECE_ROWS;
            TRY(write_rows(w, values, (struct range){first, first + n}, err));
        } else {
            n = smaller(n, l->capacity - l->n_buffered);
            TRY(buffer_rows(w, values, (struct range){first, first + n}, err));
        }
    }
    return ST_OK;
}

enum status list_writer_end(struct list_writer *w, struct error *err)
{
    struct open_list *l = &w->list;
    if (!l->rows) TRY(add_only_chunk(w, err));
    TRY(write_buffers(w, err));
    for (size_t i = 0; i < l->n_columns && l->data[i]; i++) TRY(h5_data_grow(l->data[i], l->rows, NULL, err));
    const uint64_t head[] = {l->rows, l->n_columns, l->chunk_rows};
    TRY(add_words(&w->index, head, sizeof head / sizeof *head, err));
    TRY(add_words(&w->index, l->widths, l->n_columns, err));
    TRY(add_words(&w->index, l->offsets.v, l->offsets.n, err));
    TRY(add_words(&w->index, l->pieces.v, l->pieces.n, err));
    w->n_lists++;
    close_list(l);
    return ST_OK;
}

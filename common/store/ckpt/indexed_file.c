/* Verified reads of a sparse file, by pread() and without a lock (indexed_file.h). */
#include "common/store/ckpt/indexed_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/full_io.h"
#include "common/base/os/shared_file.h"
#include "common/base/smaller.h"

enum {
    BUFFER_BYTES = 256 << 10,  /* the buffer for bytes that are read only to be checked */
    PREFETCH_BYTES = 512 << 10 /* Linux ignores the end of a much longer request */
};

struct indexed_file {
    int fd; /* -1 after indexed_file_suspend() */
    uint64_t *words;
    struct sparse_index index;
    _Atomic uint8_t *verified; /* [index.n_pieces] for each piece of rows, a bit for each verified column */
    char path[];
};

static enum status has_changed(const char *path, const char *why, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: changed after it was written (%s)", path, why);
}

static enum status read_extent(int fd, const char *path, struct extent e, void *out, struct error *err)
{
    ssize_t got = full_read(fd, out, e.bytes, e.offset);
    if (got < 0) return file_error(ST_IO, err, "cannot read it", path);
    if ((uint64_t)got < e.bytes) return has_changed(path, "it ends too early", err);
    return ST_OK;
}

/* ---- opening ---- */

static enum status find_index(const struct indexed_file *f, struct extent *out, struct error *err)
{
    static const char missing[] = "it does not end with the index of its rows";
    uint64_t tail[TAIL_WORDS], bytes;
    TRY(file_size(f->path, &bytes, err));
    if (bytes < sizeof tail) return has_changed(f->path, missing, err);
    const struct extent end = {bytes - sizeof tail, sizeof tail};
    TRY(read_extent(f->fd, f->path, end, tail, err));
    /* Limits the index's length, since a damaged length must not look like a lack of memory. An index takes about 1
     * % of the file, apart from the entries of empty tables. */
    uint64_t most_words = smaller(bytes, bytes / 32 + (16 << 20)) / sizeof *tail;
    if (tail[TAIL_MAGIC] != SPARSE_INDEX_MAGIC || tail[TAIL_LENGTH] > most_words)
        return has_changed(f->path, missing, err);
    out->bytes = tail[TAIL_LENGTH] * sizeof *tail;
    out->offset = bytes - out->bytes;
    return ST_OK;
}

static enum status read_index(struct indexed_file *f, const char sha256[SHA256_HEX], struct error *err)
{
    struct extent e = {0, 0};
    char found[SHA256_HEX];
    TRY(find_index(f, &e, err));
    f->words = mem_alloc(e.bytes);
    if (!f->words) return mem_error(err, f->path, e.bytes);
    TRY(read_extent(f->fd, f->path, e, f->words, err));
    bytes_sha256(f->words, e.bytes, found);
    if (strcmp(found, sha256) != 0) return has_changed(f->path, "its index's SHA-256 does not match the manifest", err);
    TRY(sparse_index_parse(f->words, e.bytes / sizeof *f->words, e.offset, f->path, &f->index, err));
    f->verified = mem_zeroed(f->index.n_pieces, sizeof *f->verified);
    return f->verified ? ST_OK : mem_error(err, f->path, f->index.n_pieces);
}

enum status indexed_file_open(const char *path, const char sha256[SHA256_HEX], struct indexed_file **out,
                              struct error *err)
{
    size_t n = strlen(path) + 1;
    struct indexed_file *f = mem_zeroed(1, sizeof *f + n);
    if (!f) return mem_error(err, path, sizeof *f + n);
    memcpy(f->path, path, n);
    enum status st = indexed_file_resume(f, err);
    if (st == ST_OK) st = read_index(f, sha256, err);
    if (st == ST_OK)
        *out = f;
    else
        indexed_file_close(f);
    return st;
}

enum status indexed_file_resume(struct indexed_file *f, struct error *err)
{
    f->fd = shared_file_open(f->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    return f->fd < 0 ? file_error(ST_NOINPUT, err, "cannot open it", f->path) : ST_OK;
}

void indexed_file_suspend(struct indexed_file *f)
{
    if (f->fd >= 0) close(f->fd);
    f->fd = -1;
}

void indexed_file_close(struct indexed_file *f)
{
    if (!f) return;
    indexed_file_suspend(f);
    sparse_index_close(&f->index);
    mem_free((void *)f->verified);
    mem_free(f->words);
    mem_free(f);
}

const struct sparse_index *indexed_file_index(const struct indexed_file *f)
{
    return &f->index;
}

/* ---- reading ---- */

static enum status verify_piece(struct indexed_file *f, const struct row_list *l, size_t column, size_t piece,
                                const void *values, struct error *err)
{
    const struct range rows = row_list_rows(l, (struct range){piece, piece + 1});
    const struct extent e = row_list_extent(l, column, rows);
    if (hash_bytes(values, e.bytes, 0) != row_list_check(l, piece, column))
        return error_set(err, ST_NOINPUT,
                         "%s: changed after it was written "
                         "(the %zu bytes at offset %zu do not match their check)",
                         f->path, (size_t)e.bytes, (size_t)e.offset);
    atomic_fetch_or_explicit(&f->verified[l->first_piece + piece], (uint8_t)(1U << column), memory_order_relaxed);
    return ST_OK;
}

enum status indexed_file_read(struct indexed_file *f, const struct row_list *l, size_t column, struct range pieces,
                              void *out, struct error *err)
{
    char *to = out;
    for (struct range rows = row_list_rows(l, pieces); rows.first < rows.end;) {
        const struct extent e = row_list_extent(l, column, rows);
        TRY(read_extent(f->fd, f->path, e, to, err));
        to += e.bytes;
        rows.first += e.bytes / l->widths[column];
    }
    for (size_t piece = pieces.first; piece < pieces.end; piece++) {
        size_t at = (piece - pieces.first) * PIECE_ROWS * l->widths[column];
        TRY(verify_piece(f, l, column, piece, (char *)out + at, err));
    }
    return ST_OK;
}

void indexed_file_prefetch(const struct indexed_file *f, const struct row_list *l, size_t column, struct range pieces)
{
    for (struct range rows = row_list_rows(l, pieces); rows.first < rows.end;) {
        const struct extent e = row_list_extent(l, column, rows);
        for (uint64_t at = 0; at < e.bytes; at += PREFETCH_BYTES)
            (void)posix_fadvise(f->fd, (off_t)(e.offset + at), (off_t)smaller(e.bytes - at, PREFETCH_BYTES),
                                POSIX_FADV_WILLNEED);
        rows.first += e.bytes / l->widths[column];
    }
}

/* ---- checking what nobody has read ---- */

static enum status hash_extents(int fd, const char *path, const struct extent *v, size_t n, struct hash_stream *hash,
                                struct error *err)
{
    char *buffer = mem_alloc(BUFFER_BYTES);
    enum status st = buffer ? ST_OK : mem_error(err, path, BUFFER_BYTES);
    for (const struct extent *e = v; e < v + n; e++)
        for (uint64_t at = 0; at < e->bytes && st == ST_OK; at += BUFFER_BYTES) {
            const struct extent part = {e->offset + at, smaller(e->bytes - at, BUFFER_BYTES)};
            st = read_extent(fd, path, part, buffer, err);
            if (st == ST_OK) hash_stream_add(hash, buffer, part.bytes);
        }
    mem_free(buffer);
    return st;
}

enum status indexed_file_hash_rest(int fd, const char *path, const struct sparse_index *index, uint64_t *check,
                                   struct error *err)
{
    struct extent *rest;
    size_t n;
    TRY(sparse_index_rest(index, &rest, &n, err));
    struct hash_stream *hash = hash_stream_create();
    enum status st = hash ? hash_extents(fd, path, rest, n, hash, err) : mem_error(err, path, 0);
    if (st == ST_OK) *check = hash_stream_value(hash);
    hash_stream_destroy(hash);
    mem_free(rest);
    return st;
}

static bool are_verified(const struct indexed_file *f, const struct row_list *l, size_t column, struct range pieces)
{
    for (size_t piece = pieces.first; piece < pieces.end; piece++)
        if (!(f->verified[l->first_piece + piece] >> column & 1)) return false;
    return true;
}

static enum status check_column(struct indexed_file *f, const struct row_list *l, size_t column, struct error *err)
{
    if (are_verified(f, l, column, (struct range){0, l->n_pieces})) return ST_OK;
    size_t step = BUFFER_BYTES / PIECE_ROWS / l->widths[column] + 1;
    size_t bytes = smaller(step * PIECE_ROWS, l->rows) * l->widths[column];
    void *buffer = mem_alloc(bytes);
    enum status st = buffer ? ST_OK : mem_error(err, f->path, bytes);
    for (size_t first = 0; first < l->n_pieces && st == ST_OK; first += step) {
        const struct range pieces = {first, smaller(first + step, l->n_pieces)};
        if (!are_verified(f, l, column, pieces)) st = indexed_file_read(f, l, column, pieces, buffer, err);
    }
    mem_free(buffer);
    return st;
}

static enum status check_between_rows(const struct indexed_file *f, struct error *err)
{
    uint64_t check = 0;
    TRY(indexed_file_hash_rest(f->fd, f->path, &f->index, &check, err));
    if (check == f->index.rest_check) return ST_OK;
    return has_changed(f->path, "the bytes between its rows do not match their check", err);
}

enum status indexed_file_check_rest(struct indexed_file *f, struct error *err)
{
    const struct sparse_index *index = &f->index;
    for (const struct row_list *l = index->lists; l < index->lists + index->n_lists; l++)
        for (size_t column = 0; column < l->n_columns; column++) TRY(check_column(f, l, column, err));
    return check_between_rows(f, err);
}

enum status indexed_file_check_between_rows(const char *path, const char sha256[SHA256_HEX], struct error *err)
{
    struct indexed_file *f;
    TRY(indexed_file_open(path, sha256, &f, err));
    enum status st = check_between_rows(f, err);
    indexed_file_close(f);
    return st;
}

enum status indexed_file_check(const char *path, const char sha256[SHA256_HEX], struct error *err)
{
    struct indexed_file *f;
    TRY(indexed_file_open(path, sha256, &f, err));
    enum status st = indexed_file_check_rest(f, err);
    indexed_file_close(f);
    return st;
}

enum status indexed_file_explain_cut(const char *path, uint64_t bytes, struct error *err)
{
    enum { END_ADDRESS = 28 }; /* the byte at which an HDF5 superblock (version 3) stores where the data ends */
    uint64_t hdf5_end = 0, last_word = 0;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return ST_OK;
    const bool is_read = full_read(fd, &hdf5_end, sizeof hdf5_end, END_ADDRESS) > 0 &&
                         full_read(fd, &last_word, sizeof last_word, bytes - sizeof last_word) > 0;
    close(fd);
    if (!is_read || hdf5_end != bytes || last_word == SPARSE_INDEX_MAGIC) return ST_OK;
    has_changed(path,
                "an HDF5 program has opened it for writing, as h5py's mode r+ does, "
                "and has cut off the index of its rows",
                err);
    return error_hint(err, ST_NOINPUT, "restore the file from a backup, and open checkpoints only for reading");
}

/* Writes and reads the rows of a dataset. Large whole chunks bypass the library's filter:
 * their checksum is computed here, and the file gets the same bytes either way.
 * Contiguous values are read straight from the file. */
#include "common/store/h5/h5_internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include <hdf5.h>

#include "common/base/mem.h"
#include "common/base/os/full_io.h"
#include "common/store/h5/fletcher.h"

enum { DIRECT_BYTES = 16 << 10 }; /* chunks from this size on bypass HDF5's filter */

/* Writes the rows [first, first + rows) from `from`, or reads them into `to`, through the library. */
static herr_t transfer_rows(const struct h5_data *d, size_t first, size_t rows, const void *from, void *to)
{
    if (to && rows == d->rows) return H5Dread(d->id, h5_memory_type(d->type), H5S_ALL, H5S_ALL, d->file->transfer, to);
    hsize_t start[2] = {first, 0}, count[2] = {rows, d->cols};
    hid_t type = h5_memory_type(d->type), file = H5Dget_space(d->id);
    hid_t memory = H5Screate_simple(d->cols ? 2 : 1, count, NULL);
    herr_t done = -1;
    if (file >= 0 && memory >= 0 && H5Sselect_hyperslab(file, H5S_SELECT_SET, start, NULL, count, NULL) >= 0)
        done = from ? H5Dwrite(d->id, type, memory, file, H5P_DEFAULT, from)
                    : H5Dread(d->id, type, memory, file, d->file->transfer, to);
    h5_done_with(memory);
    h5_done_with(file);
    return done;
}

static herr_t write_chunk(const struct h5_data *d, size_t first, const void *from)
{
    const hsize_t start[2] = {first, 0};
    size_t bytes = d->chunk_rows * h5_row_bytes(d);
    uint32_t sum = fletcher32(from, bytes);
    memcpy(mempcpy(d->file->chunk, from, bytes), &sum, sizeof sum);
    return H5Dwrite_chunk(d->id, H5P_DEFAULT, 0, start, bytes + sizeof sum, d->file->chunk);
}

/* Reads a whole chunk, and verifies its checksum here. One that is not as expected is left to the library, which
 * says what is wrong. */
static herr_t read_chunk(const struct h5_data *d, size_t first, void *to)
{
    const struct h5 *f = d->file;
    hsize_t start[2] = {first, 0}, stored = 0;
    size_t bytes = d->chunk_rows * h5_row_bytes(d);
    uint32_t skipped_filters, sum;
    if (H5Dget_chunk_storage_size(d->id, start, &stored) < 0) return -1;
    if (stored == bytes + sizeof sum) {
        if (H5Dread_chunk(d->id, H5P_DEFAULT, start, &skipped_filters, f->chunk) < 0) return -1;
        memcpy(to, f->chunk, bytes);
        memcpy(&sum, f->chunk + bytes, sizeof sum);
        if (f->transfer != H5P_DEFAULT || sum == fletcher32(f->chunk, bytes)) return 0;
    }
    return transfer_rows(d, first, d->chunk_rows, NULL, to);
}

static bool is_direct(const struct h5_data *d, size_t rows)
{
    return rows >= d->chunk_rows && d->chunk_rows * h5_row_bytes(d) >= DIRECT_BYTES;
}

/* Allocates the buffer that transfer() needs for so many rows. */
static enum status reserve_chunk(const struct h5_data *d, size_t rows, struct error *err)
{
    struct h5 *f = d->file;
    size_t bytes = d->chunk_rows * h5_row_bytes(d) + sizeof(uint32_t);
    if (!is_direct(d, rows) || bytes <= f->max_chunk) return ST_OK;
    mem_free(f->chunk);
    f->chunk = mem_alloc(bytes);
    f->max_chunk = f->chunk ? bytes : 0;
    return f->chunk ? ST_OK : mem_error(err, d->name, bytes);
}

/* Writes or reads rows like transfer_rows(), but large whole chunks bypass the library's filter. */
static herr_t transfer(const struct h5_data *d, size_t first, size_t rows, const char *from, char *to)
{
    if (!is_direct(d, rows)) return transfer_rows(d, first, rows, from, to);
    assert(from || to);
    herr_t done = 0;
    for (size_t n, end = first + rows; first < end && done >= 0; first += n) {
        n = d->chunk_rows - first % d->chunk_rows;
        if (n > end - first) n = end - first;
        if (n < d->chunk_rows)
            done = transfer_rows(d, first, n, from, to);
        else
            done = from ? write_chunk(d, first, from) : read_chunk(d, first, to);
        if (from)
            from += n * h5_row_bytes(d);
        else
            to += n * h5_row_bytes(d);
    }
    return done;
}

static enum status data_append(struct h5_data *d, const void *values, size_t rows, struct error *err)
{
    if (rows == 0) return ST_OK;
    TRY(reserve_chunk(d, rows, err));
    hsize_t size[2] = {d->rows + rows, d->cols};
    if ((!d->fixed && H5Dset_extent(d->id, size) < 0) || transfer(d, d->rows, rows, values, NULL) < 0)
        return h5_fail(d->file, ST_IO, err, "dataset %s: cannot write rows %zu to %zu", d->name, d->rows,
                       d->rows + rows);
    d->rows += rows;
    return ST_OK;
}

enum status h5_data_append(struct h5_data *d, const void *values, size_t rows, struct error *err)
{
    h5_enter();
    return h5_leave(data_append(d, values, rows, err));
}

static enum status read_contiguous(const struct h5_data *d, size_t first, size_t rows, void *out, struct error *err)
{
    const size_t row = h5_row_bytes(d);
    const ssize_t n = full_read(d->file->fd, out, rows * row, d->offset + first * row);
    if (n == (ssize_t)(rows * row)) return ST_OK;
    const int why = n < 0 ? errno : 0;
    return error_set(err, h5_read_status(why), "%s: dataset %s: cannot read rows %zu to %zu: %s", d->file->path,
                     d->name, first, first + rows, why ? strerror(why) : "the file is truncated");
}

static enum status data_read(struct h5_data *d, size_t first, size_t rows, void *out, struct error *err)
{
    if (first > d->rows || rows > d->rows - first)
        return error_set(err, ST_NOINPUT, "%s: dataset %s: rows %zu to %zu were requested, but it has only %zu",
                         d->file->path, d->name, first, first + rows, d->rows);
    if (d->offset) return read_contiguous(d, first, rows, out, err);
    TRY(reserve_chunk(d, rows, err));
    if (rows && transfer(d, first, rows, NULL, out) < 0)
        return h5_fail(d->file, ST_NOINPUT, err, "dataset %s: cannot read rows %zu to %zu", d->name, first,
                       first + rows);
    return ST_OK;
}

enum status h5_data_read(struct h5_data *d, size_t first, size_t rows, void *out, struct error *err)
{
    h5_enter();
    return h5_leave(data_read(d, first, rows, out, err));
}

/* Creates and opens datasets. A dataset that was opened for reading has one of our types
 * and layouts, and the file really stores as many bytes as its shape claims. */
#include "common/store/h5/h5_internal.h"

#include <assert.h>
#include <string.h>

#include <hdf5.h>

#include "common/base/mem.h"

enum { CHUNK_BYTES = 1 << 20 };

size_t h5_row_bytes(const struct h5_data *d)
{
    return dtype_bytes(d->type) * (d->cols ? d->cols : 1);
}

static struct h5_data *data_new(struct h5 *f, const char *name)
{
    size_t n = strlen(name) + 1;
    struct h5_data *d = mem_zeroed(1, sizeof *d + n);
    if (!d) return NULL;
    d->file = f;
    d->id = H5I_INVALID_HID;
    memcpy(d->name, name, n);
    return d;
}

/* Returns an HDF5 access property list with a cache of two chunks. Whole ones are evicted first, since rows are
 * streamed in order. */
static hid_t data_access(size_t chunk_bytes)
{
    hid_t p = H5Pcreate(H5P_DATASET_ACCESS);
    if (p >= 0 && H5Pset_chunk_cache(p, 101, 2 * chunk_bytes + 4096, 1.0) < 0) {
        H5Pclose(p);
        return H5I_INVALID_HID;
    }
    return p;
}

/* Makes the property lists for a new dataset with these chunks, in f->made. */
static bool make_lists(struct h5 *f, int rank, const hsize_t chunk[2], size_t chunk_bytes)
{
    if (f->made.rank == rank && f->made.chunk[0] == chunk[0] && f->made.chunk[1] == chunk[1]) return true;
    h5_forget_made(f);
    hid_t creation = h5_plain_creation_list(H5P_DATASET_CREATE), access = data_access(chunk_bytes);
    if (creation >= 0 && access >= 0 && H5Pset_chunk(creation, rank, chunk) >= 0 && H5Pset_fletcher32(creation) >= 0) {
        f->made.creation = creation;
        f->made.access = access;
        f->made.chunk[0] = chunk[0];
        f->made.chunk[1] = chunk[1];
        f->made.rank = rank;
        return true;
    }
    h5_done_with(creation);
    h5_done_with(access);
    return false;
}

/* Creates a chunked dataset. `rows` are those that it will have, which makes a smaller file; 0 = any number. */
static hid_t create_dataset(struct h5_data *d, hid_t group, const char *name, size_t rows, size_t chunk_rows)
{
    size_t width = d->cols ? d->cols : 1;
    int rank = d->cols ? 2 : 1;
    hsize_t size[2] = {rows, width}, most[2] = {rows ? rows : H5S_UNLIMITED, width}, chunk[2] = {chunk_rows, width};
    hid_t space = H5Screate_simple(rank, size, most);
    hid_t id = H5I_INVALID_HID;
    struct h5 *f = d->file;
    if (space >= 0 && make_lists(f, rank, chunk, chunk_rows * h5_row_bytes(d)))
        id = H5Dcreate2(group, name, h5_file_type(d->type), space, H5P_DEFAULT, f->made.creation, f->made.access);
    h5_done_with(space);
    return id;
}

/* Makes the group of a new dataset if need be. *last is the dataset's name within it. */
static enum status enter_group(struct h5 *f, const char *name, hid_t *group, const char **last, struct error *err)
{
    *group = H5I_INVALID_HID;
    *last = h5_name_ok(name) ? h5_go_to(f, name, group) : name;
    if (*group >= 0) return ST_OK;
    TRY(h5_make_parents(f, name, err));
    *last = h5_go_to(f, name, group);
    return ST_OK;
}

static enum status data_create(struct h5 *f, const char *name, enum dtype type, size_t cols, size_t all_rows,
                               size_t chunk_rows, struct h5_data **out, struct error *err)
{
    hid_t group;
    const char *last;
    TRY(enter_group(f, name, &group, &last, err));
    struct h5_data *d = data_new(f, name);
    if (!d) return mem_error(err, name, sizeof *d);
    d->type = type;
    d->cols = cols;
    size_t rows = CHUNK_BYTES / h5_row_bytes(d);
    if (chunk_rows) rows = chunk_rows;
    d->fixed = all_rows > 0;
    d->chunk_rows = rows ? rows : 1;
    d->id = create_dataset(d, group, last, all_rows, d->chunk_rows);
    if (d->id < 0) {
        enum status st = h5_fail(f, ST_IO, err, "dataset %s: cannot create it", name);
        mem_free(d);
        return st;
    }
    *out = d;
    return ST_OK;
}

enum status h5_data_create(struct h5 *f, const char *name, enum dtype type, size_t cols, size_t chunk_rows,
                           struct h5_data **out, struct error *err)
{
    h5_enter();
    return h5_leave(data_create(f, name, type, cols, 0, chunk_rows, out, err));
}

enum status h5_data_create_full(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols,
                                size_t chunk_rows, struct h5_data **out, struct error *err)
{
    h5_enter();
    return h5_leave(data_create(f, name, type, cols, rows, chunk_rows, out, err));
}

/* Returns the HDF5 property list for creating contiguous datasets, whose headers keep no room for attributes. */
static hid_t contiguous_list(void)
{
    const hid_t p = h5_plain_creation_list(H5P_DATASET_CREATE);
    if (p < 0 || (H5Pset_dset_no_attrs_hint(p, true) >= 0 && H5Pset_alloc_time(p, H5D_ALLOC_TIME_EARLY) >= 0 &&
                  H5Pset_fill_time(p, H5D_FILL_TIME_NEVER) >= 0))
        return p;
    h5_done_with(p);
    return H5I_INVALID_HID;
}

enum status h5_write_contiguous(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols,
                                const void *values, struct error *err)
{
    hid_t group;
    const char *last;
    h5_enter();
    enum status st = enter_group(f, name, &group, &last, err);
    if (st != ST_OK) return h5_leave(st);
    if (f->contiguous < 0) f->contiguous = contiguous_list();
    const hsize_t size[2] = {rows, cols};
    const hid_t space = H5Screate_simple(cols ? 2 : 1, size, NULL);
    const hid_t id = H5Dcreate2(group, last, h5_file_type(type), space, H5P_DEFAULT, f->contiguous, H5P_DEFAULT);
    if (id < 0)
        st = h5_fail(f, ST_IO, err, "dataset %s: cannot create it", name);
    else if (rows && H5Dwrite(id, h5_memory_type(type), H5S_ALL, H5S_ALL, H5P_DEFAULT, values) < 0)
        st = h5_fail(f, ST_IO, err, "dataset %s: cannot write rows 0 to %zu", name, rows);
    if (id >= 0 && H5Dclose(id) < 0 && st == ST_OK) st = h5_fail(f, ST_IO, err, "dataset %s: cannot write", name);
    H5Sclose(space);
    return h5_leave(st);
}

/* Creates an HDF5 dataset whose space in the file is allocated at once, but not initialised. Without chunk_rows it
 * is contiguous. */
static hid_t create_unwritten(const struct h5_data *d, hid_t group, const char *name)
{
    int rank = d->cols ? 2 : 1;
    const hsize_t size[2] = {d->rows, d->cols}, chunk[2] = {d->chunk_rows, d->cols},
                  most[2] = {d->chunk_rows ? H5S_UNLIMITED : d->rows, d->cols};
    hid_t space = H5Screate_simple(rank, size, most), id = H5I_INVALID_HID;
    hid_t creation = h5_plain_creation_list(H5P_DATASET_CREATE);
    if (space >= 0 && creation >= 0 && (!d->chunk_rows || H5Pset_chunk(creation, rank, chunk) >= 0) &&
        H5Pset_alloc_time(creation, H5D_ALLOC_TIME_EARLY) >= 0 && H5Pset_fill_time(creation, H5D_FILL_TIME_NEVER) >= 0)
        id = H5Dcreate2(group, name, h5_file_type(d->type), space, H5P_DEFAULT, creation, H5P_DEFAULT);
    h5_done_with(creation);
    h5_done_with(space);
    return id;
}

static enum status place_unwritten(struct h5_data *d, const char *name, struct error *err)
{
    hid_t group;
    const char *last;
    TRY(enter_group(d->file, name, &group, &last, err));
    d->id = create_unwritten(d, group, last);
    if (d->id >= 0) return ST_OK;
    return h5_fail(d->file, ST_IO, err, "dataset %s: cannot create it", name);
}

enum status h5_reserve(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols, uint64_t *offset,
                       struct error *err)
{
    struct h5_data d = {.file = f, .type = type, .rows = rows, .cols = cols};
    h5_enter();
    enum status st = place_unwritten(&d, name, err);
    if (st != ST_OK) return h5_leave(st);
    *offset = rows ? H5Dget_offset(d.id) : 0;
    if (H5Dclose(d.id) < 0 || *offset == HADDR_UNDEF)
        st = h5_fail(f, ST_IO, err, "dataset %s: cannot make room for its rows", name);
    return h5_leave(st);
}

enum status h5_data_create_unwritten(struct h5 *f, const char *name, enum dtype type, size_t cols, size_t chunk_rows,
                                     struct h5_data **out, struct error *err)
{
    assert(chunk_rows > 0);
    struct h5_data *d = data_new(f, name);
    if (!d) return mem_error(err, name, sizeof *d);
    d->type = type;
    d->cols = cols;
    d->chunk_rows = chunk_rows;
    h5_enter();
    enum status st = h5_leave(place_unwritten(d, name, err));
    if (st == ST_OK)
        *out = d;
    else
        mem_free(d);
    return st;
}

enum status h5_data_grow(struct h5_data *d, size_t rows, uint64_t *offset, struct error *err)
{
    assert(rows > 0 && rows >= d->rows); /* the dataset must not shrink, or HDF5 would write fill values */
    const hsize_t size[2] = {rows, d->cols};
    const hsize_t last_chunk[2] = {(rows - 1) / d->chunk_rows * d->chunk_rows, 0};
    haddr_t address = 0;
    hsize_t bytes;
    unsigned skipped_filters;
    h5_enter();
    if (H5Dset_extent(d->id, size) < 0 ||
        (offset && H5Dget_chunk_info_by_coord(d->id, last_chunk, &skipped_filters, &address, &bytes) < 0) ||
        address == HADDR_UNDEF)
        return h5_leave(h5_fail(d->file, ST_IO, err, "dataset %s: cannot make room for its rows", d->name));
    d->rows = rows;
    if (offset) *offset = address;
    return h5_leave(ST_OK);
}

/* Returns the bytes that a dataset of this shape must take in the file. Chunks are stored whole, each with its
 * checksum. It is 0 if the dataset has a layout or a filter that mtps never writes. */
static uint64_t expected_storage(hid_t creation, const hsize_t *size, int rank, size_t element)
{
    assert(rank == 1 || rank == 2); /* read_shape() has refused any other rank */
    hsize_t chunk[2] = {1, 1};
    uint64_t n = 1, per_chunk = element;
    H5D_layout_t layout = H5Pget_layout(creation);
    int n_filters = H5Pget_nfilters(creation);
    if (H5Pget_external_count(creation) != 0 || n_filters < 0 || n_filters > 1) return 0;
    if (layout == H5D_CONTIGUOUS && n_filters == 0) {
        for (int i = 0; i < rank; i++)
            if (__builtin_mul_overflow(n, size[i], &n)) return 0;
        return __builtin_mul_overflow(n, element, &n) ? 0 : n;
    }
    if (layout != H5D_CHUNKED || H5Pget_chunk(creation, rank, chunk) != rank) return 0;
    if (n_filters == 1) {
        unsigned flags, config;
        size_t n_values = 0;
        if (H5Pget_filter2(creation, 0, &flags, &n_values, NULL, 0, NULL, &config) != H5Z_FILTER_FLETCHER32) return 0;
    }
    for (int i = 0; i < rank; i++) {
        uint64_t count = size[i] / chunk[i] + (size[i] % chunk[i] != 0);
        if (__builtin_mul_overflow(n, count, &n) || __builtin_mul_overflow(per_chunk, chunk[i], &per_chunk)) return 0;
    }
    if (n_filters) per_chunk += 4;
    return __builtin_mul_overflow(n, per_chunk, &n) ? 0 : n;
}

/* The offset of a contiguous dataset whose values all lie within the file, or else 0. */
static uint64_t contiguous_offset(const struct h5_data *d)
{
    const uint64_t offset = H5Dget_offset(d->id), end = d->file->bytes;
    uint64_t bytes;
    if (offset > end || __builtin_mul_overflow(d->rows, d->cols ? d->cols : 1, &bytes) ||
        __builtin_mul_overflow(bytes, dtype_bytes(d->type), &bytes))
        return 0;
    return bytes <= end - offset && bytes == H5Dget_storage_size(d->id) ? offset : 0;
}

/* Checks a dataset's extents against what is really stored, before anybody allocates for them. */
static enum status check_storage(struct h5_data *d, const hsize_t *size, int rank, struct error *err)
{
    /* A contiguous dataset needs no further check. Its values are read straight from the file, without HDF5, so no
     * filter or external file that it names is ever used. */
    d->offset = contiguous_offset(d);
    if (d->offset) return ST_OK;
    hid_t creation = H5Dget_create_plist(d->id);
    uint64_t expected = expected_storage(creation, size, rank, dtype_bytes(d->type));
    bool empty = size[0] == 0;
    hsize_t chunk[2] = {0, 0};
    if (expected && H5Pget_nfilters(creation) == 1 && H5Pget_chunk(creation, rank, chunk) == rank &&
        chunk[1] == d->cols)
        d->chunk_rows = chunk[0];
    H5Pclose(creation);
    if (expected == 0 && !empty)
        return h5_fail(d->file, ST_NOINPUT, err,
                       "dataset %s: unsupported storage layout; "
                       "expected contiguous, or chunked with only the Fletcher32 filter",
                       d->name);
    uint64_t stored = H5Dget_storage_size(d->id);
    if (!empty && (stored != expected || stored > d->file->bytes))
        return h5_fail(d->file, ST_NOINPUT, err, "dataset %s: its shape needs %llu bytes, but the file stores %llu",
                       d->name, (unsigned long long)expected, (unsigned long long)stored);
    return ST_OK;
}

static enum status read_shape(struct h5_data *d, hsize_t size[2], int *rank, struct error *err)
{
    hid_t space = H5Dget_space(d->id), type = H5Dget_type(d->id);
    *rank = H5Sget_simple_extent_type(space) == H5S_SIMPLE ? H5Sget_simple_extent_ndims(space) : -1;
    if (*rank == 1 || *rank == 2) H5Sget_simple_extent_dims(space, size, NULL);
    d->type = h5_type_of(type);
    H5Tclose(type);
    H5Sclose(space);
    if (*rank != 1 && *rank != 2)
        return h5_fail(d->file, ST_NOINPUT, err, "dataset %s: expected 1 or 2 dimensions", d->name);
    if (d->type == DTYPE_COUNT)
        return h5_fail(d->file, ST_NOINPUT, err,
                       "dataset %s: its type is not u8, u32, u64, i64, f32 or f64 (little-endian)", d->name);
    if (*rank == 2 && size[1] == 0) return h5_fail(d->file, ST_NOINPUT, err, "dataset %s: no columns", d->name);
    d->rows = size[0];
    d->cols = *rank == 2 ? size[1] : 0;
    return ST_OK;
}

static enum status data_fill(struct h5_data *d, hid_t id, struct error *err)
{
    hsize_t size[2] = {0, 0};
    int rank = 0;
    d->id = id;
    TRY(read_shape(d, size, &rank, err));
    /* The stored size is not checked in a file that this process is writing, since its data may still be in HDF5's
     * cache. */
    return d->file->writing ? ST_OK : check_storage(d, size, rank, err);
}

enum status h5_data_adopt(struct h5 *f, hid_t id, const char *name, struct h5_data **out, struct error *err)
{
    struct h5_data *d = data_new(f, name);
    const enum status st = d ? data_fill(d, id, err) : mem_error(err, name, sizeof *d);
    if (st == ST_OK) {
        *out = d;
        return ST_OK;
    }
    H5Dclose(id);
    mem_free(d);
    return st;
}

static enum status data_open(struct h5 *f, const char *name, struct h5_data **out, struct error *err)
{
    hid_t group = H5I_INVALID_HID;
    const char *last = h5_name_ok(name) ? h5_go_to(f, name, &group) : name;
    if (group < 0 || !h5_has_link(group, last)) {
        error_set(err, ST_NOINPUT, "%s: dataset %s: missing", f->path, name);
        return ST_NOINPUT;
    }
    if (f->reading < 0) f->reading = data_access(CHUNK_BYTES);
    const hid_t id = H5Dopen2(group, last, f->reading);
    if (id >= 0) return h5_data_adopt(f, id, name, out, err);
    const enum status st = h5_fail(f, ST_NOINPUT, err, "dataset %s: not a dataset that can be opened", name);
    assert(st != ST_OK);
    return st;
}

static void data_close(struct h5_data *d)
{
    struct h5 *f = d->file;
    /* Closing writes the dataset's chunks; one that cannot be written is reported by h5_close. H5Dflush would look
     * through the metadata of all datasets of the file. */
    if (H5Dclose(d->id) < 0) h5_fail(f, ST_IO, NULL, "dataset %s: cannot write", d->name);
    mem_free(d);
}

static enum status data_open_as(struct h5 *f, const char *name, enum dtype type, struct h5_data **out,
                                struct error *err)
{
    struct h5_data *d = NULL;
    TRY(data_open(f, name, &d, err));
    if (d->type != type) {
        enum dtype found = d->type;
        data_close(d);
        return error_set(err, ST_NOINPUT, "%s: dataset %s: expected %s, found %s", f->path, name, dtype_name(type),
                         dtype_name(found));
    }
    *out = d;
    return ST_OK;
}

enum status h5_data_open(struct h5 *f, const char *name, enum dtype type, struct h5_data **out, struct error *err)
{
    h5_enter();
    return h5_leave(data_open_as(f, name, type, out, err));
}

void h5_data_close(struct h5_data *d)
{
    if (!d) return;
    h5_enter();
    data_close(d);
    h5_leave(ST_OK);
}

size_t h5_data_rows(const struct h5_data *d)
{
    return d->rows;
}

size_t h5_data_cols(const struct h5_data *d)
{
    return d->cols;
}

enum status h5_describe(struct h5 *f, const char *name, enum dtype *type, size_t *rows, size_t *cols, struct error *err)
{
    h5_enter();
    struct h5_data *d = NULL;
    enum status st = data_open(f, name, &d, err);
    if (st != ST_OK) return h5_leave(st);
    *type = d->type;
    *rows = d->rows;
    *cols = d->cols;
    data_close(d);
    return h5_leave(ST_OK);
}

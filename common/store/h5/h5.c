#include "common/store/h5/h5.h"

#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <hdf5.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/memory_use.h"
#include "common/store/h5/fletcher.h"
#include "common/store/h5/h5_names.h"
#include "common/store/h5/h5_why.h"

enum {
    CHUNK_BYTES = 1 << 20,
    WORK_BYTES = 8 << 20, /* the library may crash, or blame the file, if it cannot get about this much */
    DIRECT_BYTES = 16 << 10, /* whole chunks from this size on bypass the library's filter */
    TEXT_LIMIT = 60 * 1024 /* an attribute must fit its object's header (64 KiB) */
};

struct h5 {
    hid_t id;
    hid_t reading;             /* how datasets are opened; made with the first */
    hid_t transfer;            /* how they are read */
    hid_t group;               /* the one used last: long names are looked up once a group */
    char group_name[H5_NAME_LIMIT];
    struct h5_names names;     /* of all datasets when it was opened, sorted */
    struct {                   /* how the last dataset was made: the next one may be alike */
        hid_t creation, access;
        hsize_t chunk[2];
        int rank; /* 0: none was */
    } made;
    uint64_t bytes; /* of the file when it was opened */
    char *chunk;    /* [max_chunk] one with its checksum, as it is stored */
    size_t max_chunk;
    bool writing;
    char why[1400]; /* the first write that failed; empty = none */
    int why_system; /* its errno, or 0 */
    char path[];
};

struct h5_data {
    struct h5 *file;
    hid_t id;
    enum dtype type;
    size_t rows, cols; /* cols 0 = one-dimensional */
    size_t chunk_rows; /* 0 unless chunks hold whole rows and a checksum */
    bool fixed;        /* has its final size from the start */
    char name[];
};

/* The library keeps global state and is not thread-safe, so one lock guards it. */
static pthread_mutex_t library_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t library_once = PTHREAD_ONCE_INIT;

static void library_setup(void)
{
    /* Its exit handler crashes after a failed write (disk full). */
    H5dont_atexit();
    unsetenv("HDF5_USE_FILE_LOCKING"); /* it would overrule access_list() */
    H5open();
    H5PLset_loading_state(0);
}

static void enter(void)
{
    static _Thread_local bool quiet; /* each thread has errors of its own, and would print them */
    pthread_once(&library_once, library_setup);
    pthread_mutex_lock(&library_lock);
    if (!quiet) H5Eset_auto2(H5E_DEFAULT, NULL, NULL);
    quiet = true;
    H5Eclear2(H5E_DEFAULT);
}

static enum status leave(enum status st)
{
    pthread_mutex_unlock(&library_lock);
    return st;
}

/* ---- errors: the library's stack as "outermost: innermost" ---- */

static herr_t stack_entry(unsigned n, const H5E_error2_t *e, void *arg)
{
    h5_why_add(arg, n, e->desc);
    return 0;
}

/* The storage failed, not what it holds. */
static bool is_storage(int why)
{
    return why == EIO || why == ESTALE || why == ETIMEDOUT || why == EREMOTEIO || why == ENXIO;
}

/* Text "PATH: fmt: cause"; a failed write is also kept in the file. ST_NOINPUT becomes ST_IO
 * where the file could not be read. */
static enum status PRINTF_LIKE(4, 5)
    fail(struct h5 *f, enum status st, struct error *err, const char *fmt, ...)
{
    char text[512], cause[800];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    struct h5_why why = {.system = 0};
    H5Ewalk2(H5E_DEFAULT, H5E_WALK_DOWNWARD, stack_entry, &why);
    H5Eclear2(H5E_DEFAULT);
    h5_why_text(&why, cause, sizeof cause);
    if (f->writing && !f->why[0]) {
        snprintf(f->why, sizeof f->why, "%s%s", text, cause);
        f->why_system = why.system;
    }
    if (!memory_use_can_map(WORK_BYTES)) return mem_error(err, f->path, WORK_BYTES);
    if (st == ST_NOINPUT && is_storage(why.system)) st = ST_IO;
    error_set(err, st, "%s: %s%s", f->path, text, cause);
    return file_hint(err, st, why.system);
}

/* Closes an object and keeps the stack: any other call would clear it. */
static void done_with(hid_t id)
{
    hid_t kept = H5Eget_current_stack();
    H5Idec_ref(id);
    H5Eset_current_stack(kept);
}

/* ---- types ---- */

/* The library's names stand for numbers that are known only when it runs. */
static hid_t file_type(enum dtype t)
{
    const hid_t types[DTYPE_COUNT] = {H5T_STD_U8LE,  H5T_STD_U32LE,  H5T_STD_U64LE,
                                      H5T_STD_I64LE, H5T_IEEE_F32LE, H5T_IEEE_F64LE};
    return types[t];
}

static hid_t memory_type(enum dtype t)
{
    const hid_t types[DTYPE_COUNT] = {H5T_NATIVE_UINT8,  H5T_NATIVE_UINT32,
                                      H5T_NATIVE_UINT64, H5T_NATIVE_INT64,
                                      H5T_NATIVE_FLOAT,  H5T_NATIVE_DOUBLE};
    return types[t];
}

/* DTYPE_COUNT when the stored type is none of ours. */
static enum dtype type_of(hid_t type)
{
    for (enum dtype t = 0; t < DTYPE_COUNT; t++)
        if (H5Tequal(type, file_type(t)) > 0) return t;
    return DTYPE_COUNT;
}

/* ---- files ---- */

static hid_t access_list(void)
{
    hid_t p = H5Pcreate(H5P_FILE_ACCESS);
    /* Locks fail on some network file systems; a run has its own lock (file.h)
     * and a new file is created exclusively. */
    if (p >= 0 && (H5Pset_libver_bounds(p, H5F_LIBVER_V110, H5F_LIBVER_V110) < 0 ||
                   H5Pset_file_locking(p, 0, 1) < 0 ||
                   H5Pset_fclose_degree(p, H5F_CLOSE_STRONG) < 0)) {
        H5Pclose(p);
        return H5I_INVALID_HID;
    }
    return p;
}

static struct h5 *file_new(const char *path, bool writing)
{
    size_t n = strlen(path) + 1;
    struct h5 *f = mem_zeroed(1, sizeof *f + n);
    if (!f) return NULL;
    f->id = f->group = f->reading = H5I_INVALID_HID;
    f->transfer = H5P_DEFAULT;
    f->writing = writing;
    memcpy(f->path, path, n);
    return f;
}

/* Times are not stored: equal contents give equal bytes. */
static hid_t plain_creation_list(hid_t class)
{
    hid_t p = H5Pcreate(class);
    if (p >= 0 && H5Pset_obj_track_times(p, 0) < 0) {
        H5Pclose(p);
        return H5I_INVALID_HID;
    }
    return p;
}

static enum status create_file(const char *path, bool over, struct h5 **out, struct error *err)
{
    if (!memory_use_can_map(WORK_BYTES)) return mem_error(err, path, WORK_BYTES);
    enter();
    struct h5 *f = file_new(path, true);
    if (!f) return leave(mem_error(err, path, sizeof *f));
    hid_t access = access_list(), creation = plain_creation_list(H5P_FILE_CREATE);
    if (access >= 0 && creation >= 0)
        f->id = H5Fcreate(path, over ? H5F_ACC_TRUNC : H5F_ACC_EXCL, creation, access);
    enum status st =
        f->id < 0 ? fail(f, ST_CANTCREATE, err, "cannot create the file") : ST_OK;
    H5Pclose(access);
    H5Pclose(creation);
    if (st != ST_OK)
        mem_free(f);
    else
        *out = f;
    return leave(st);
}

enum status h5_create(const char *path, struct h5 **out, struct error *err)
{
    return create_file(path, false, out, err);
}

enum status h5_create_over(const char *path, struct h5 **out, struct error *err)
{
    return create_file(path, true, out, err);
}

struct link_check {
    struct h5 *file;
    struct error *err;
    enum status st;
};

/* Only hard links to groups and datasets, each object reached by one name. */
static herr_t check_link(hid_t group, const char *name, const H5L_info_t *info, void *arg)
{
    struct link_check *c = arg;
    if (info->type != H5L_TYPE_HARD) {
        c->st = fail(c->file, ST_NOINPUT, c->err, "\"%s\" is not a hard link", name);
        return -1;
    }
    H5O_info_t object;
    if (H5Oget_info_by_name2(group, name, &object, H5O_INFO_BASIC, H5P_DEFAULT) < 0) {
        c->st = fail(c->file, ST_NOINPUT, c->err, "\"%s\" cannot be read", name);
        return -1;
    }
    if ((object.type != H5O_TYPE_GROUP && object.type != H5O_TYPE_DATASET) ||
        object.rc != 1) {
        c->st = fail(c->file, ST_NOINPUT, c->err,
                     "\"%s\" is not a plain group or dataset with exactly one link", name);
        return -1;
    }
    if (object.type == H5O_TYPE_DATASET && !h5_names_add(&c->file->names, "", name)) {
        c->st = mem_error(c->err, c->file->path, c->file->names.n);
        return -1;
    }
    return 0;
}

static enum status open_checked(struct h5 *f, struct error *err)
{
    struct stat s;
    if (stat(f->path, &s) || !S_ISREG(s.st_mode))
        return error_set(err, ST_NOINPUT, "%s: no such file", f->path);
    f->bytes = (uint64_t)s.st_size;
    hid_t access = access_list();
    if (access >= 0) f->id = H5Fopen(f->path, H5F_ACC_RDONLY, access);
    done_with(access);
    if (f->id < 0) return fail(f, ST_NOINPUT, err, "not a complete HDF5 file");
    struct link_check check = {f, err, ST_OK};
    if (H5Lvisit(f->id, H5_INDEX_NAME, H5_ITER_NATIVE, check_link, &check) >= 0) {
        h5_names_sort(&f->names);
        return ST_OK;
    }
    if (check.st == ST_OK)
        check.st = fail(f, ST_NOINPUT, err, "cannot list the contents");
    H5Fclose(f->id);
    h5_names_free(&f->names);
    return check.st;
}

enum status h5_open(const char *path, struct h5 **out, struct error *err)
{
    if (!memory_use_can_map(WORK_BYTES)) return mem_error(err, path, WORK_BYTES);
    enter();
    struct h5 *f = file_new(path, false);
    if (!f) return leave(mem_error(err, path, sizeof *f));
    enum status st = open_checked(f, err);
    if (st != ST_OK)
        mem_free(f);
    else
        *out = f;
    return leave(st);
}

void h5_trust(struct h5 *f)
{
    enter();
    hid_t p = H5Pcreate(H5P_DATASET_XFER);
    if (p >= 0 && H5Pset_edc_check(p, H5Z_DISABLE_EDC) < 0) H5Pclose(p);
    else if (p >= 0) f->transfer = p;
    leave(ST_OK);
}

static void forget_made(struct h5 *f)
{
    if (!f->made.rank) return;
    H5Pclose(f->made.creation);
    H5Pclose(f->made.access);
    f->made.rank = 0;
}

static void leave_group(struct h5 *f)
{
    if (f->group >= 0) H5Gclose(f->group);
    f->group = H5I_INVALID_HID;
}

enum status h5_close(struct h5 *f, struct error *err)
{
    if (!f) return ST_OK;
    enter();
    enum status st = ST_OK;
    leave_group(f);
    h5_names_free(&f->names);
    forget_made(f);
    if (f->reading >= 0) H5Pclose(f->reading);
    if (f->transfer != H5P_DEFAULT) H5Pclose(f->transfer);
    if (f->writing && H5Fflush(f->id, H5F_SCOPE_LOCAL) < 0)
        st = fail(f, ST_IO, err, "cannot write the file");
    if (H5Fclose(f->id) < 0 && f->writing && st == ST_OK)
        st = fail(f, ST_IO, err, "cannot close the file");
    if (f->why[0] && st == ST_OK) st = ST_IO;
    if (st != ST_OK && f->why[0]) {
        error_set(err, st, "%s: %s", f->path, f->why);
        file_hint(err, st, f->why_system);
    }
    H5Eclear2(H5E_DEFAULT);
    mem_free(f->chunk);
    mem_free(f);
    return leave(st);
}

/* ---- names ---- */

/* Is there a link of this name in a group? Keeps the library's errors. */
static bool has_link(hid_t group, const char *name)
{
    hid_t kept = H5Eget_current_stack();
    bool found = H5Lexists(group, name, H5P_DEFAULT) > 0;
    H5Eset_current_stack(kept);
    return found;
}

static bool name_exists(const struct h5 *f, const char *name)
{
    char part[H5_NAME_LIMIT];
    if (!h5_name_ok(name)) return false;
    for (size_t n = 0; (n = h5_name_prefix(name, n, part));)
        if (!has_link(f->id, part)) return false;
    return has_link(f->id, name);
}

static enum status make_group(struct h5 *f, const char *name, struct error *err)
{
    if (name_exists(f, name)) return ST_OK;
    hid_t creation = plain_creation_list(H5P_GROUP_CREATE);
    hid_t group = H5Gcreate2(f->id, name, H5P_DEFAULT, creation, H5P_DEFAULT);
    done_with(creation);
    if (group < 0 || H5Gclose(group) < 0)
        return fail(f, ST_IO, err, "cannot create group %s", name);
    return ST_OK;
}

/* Makes the groups that lead to name. */
static enum status make_parents(struct h5 *f, const char *name, struct error *err)
{
    char part[H5_NAME_LIMIT];
    if (!h5_name_ok(name))
        return error_set(err, ST_IO, "%s: \"%s\" is not a usable name", f->path, name);
    for (size_t n = 0; (n = h5_name_prefix(name, n, part));)
        TRY(make_group(f, part, err));
    return ST_OK;
}

/* Goes to the group of a usable name, if it is there; gives the name's last part. */
static const char *go_to(struct h5 *f, const char *name, hid_t *group)
{
    const char *slash = strrchr(name, '/');
    size_t n = slash ? (size_t)(slash - name) : 0;
    *group = f->id;
    if (!slash) return name;
    if (f->group < 0 || strlen(f->group_name) != n || memcmp(f->group_name, name, n) != 0) {
        leave_group(f);
        memcpy(f->group_name, name, n);
        f->group_name[n] = '\0';
        if (name_exists(f, f->group_name))
            f->group = H5Gopen2(f->id, f->group_name, H5P_DEFAULT);
    }
    *group = f->group;
    return slash + 1;
}

/* ---- datasets ---- */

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

static size_t row_bytes(const struct h5_data *d)
{
    return dtype_bytes(d->type) * (d->cols ? d->cols : 1);
}

/* A cache of two chunks, whole ones evicted first: rows are streamed in order. */
static hid_t data_access(size_t chunk_bytes)
{
    hid_t p = H5Pcreate(H5P_DATASET_ACCESS);
    if (p >= 0 && H5Pset_chunk_cache(p, 101, 2 * chunk_bytes + 4096, 1.0) < 0) {
        H5Pclose(p);
        return H5I_INVALID_HID;
    }
    return p;
}

/* Lists for a new dataset with these chunks, in f->made. */
static bool make_lists(struct h5 *f, int rank, const hsize_t chunk[2], size_t chunk_bytes)
{
    if (f->made.rank == rank && f->made.chunk[0] == chunk[0] && f->made.chunk[1] == chunk[1])
        return true;
    forget_made(f);
    hid_t creation = plain_creation_list(H5P_DATASET_CREATE), access = data_access(chunk_bytes);
    if (creation >= 0 && access >= 0 && H5Pset_chunk(creation, rank, chunk) >= 0 &&
        H5Pset_fletcher32(creation) >= 0) {
        f->made.creation = creation;
        f->made.access = access;
        f->made.chunk[0] = chunk[0];
        f->made.chunk[1] = chunk[1];
        f->made.rank = rank;
        return true;
    }
    done_with(creation);
    done_with(access);
    return false;
}

/* rows: those that it will have, which makes a smaller file; 0 = any number. */
static hid_t create_dataset(struct h5_data *d, hid_t group, const char *name, size_t rows,
                            size_t chunk_rows)
{
    size_t width = d->cols ? d->cols : 1;
    int rank = d->cols ? 2 : 1;
    hsize_t size[2] = {rows, width}, most[2] = {rows ? rows : H5S_UNLIMITED, width},
            chunk[2] = {chunk_rows, width};
    hid_t space = H5Screate_simple(rank, size, most);
    hid_t id = H5I_INVALID_HID;
    struct h5 *f = d->file;
    if (space >= 0 && make_lists(f, rank, chunk, chunk_rows * row_bytes(d)))
        id = H5Dcreate2(group, name, file_type(d->type), space, H5P_DEFAULT, f->made.creation,
                        f->made.access);
    done_with(space);
    return id;
}

static enum status data_create(struct h5 *f, const char *name, enum dtype type,
                               size_t cols, size_t all_rows, size_t chunk_rows,
                               struct h5_data **out, struct error *err)
{
    hid_t group = H5I_INVALID_HID;
    const char *last = h5_name_ok(name) ? go_to(f, name, &group) : name;
    if (group < 0) {
        TRY(make_parents(f, name, err));
        last = go_to(f, name, &group);
    }
    struct h5_data *d = data_new(f, name);
    if (!d) return mem_error(err, name, sizeof *d);
    d->type = type;
    d->cols = cols;
    size_t rows = CHUNK_BYTES / row_bytes(d);
    if (chunk_rows) rows = chunk_rows;
    d->fixed = all_rows > 0;
    d->chunk_rows = rows ? rows : 1;
    d->id = create_dataset(d, group, last, all_rows, d->chunk_rows);
    if (d->id < 0) {
        enum status st = fail(f, ST_IO, err, "dataset %s: cannot create it", name);
        mem_free(d);
        return st;
    }
    *out = d;
    return ST_OK;
}

enum status h5_data_create(struct h5 *f, const char *name, enum dtype type, size_t cols,
                           size_t chunk_rows, struct h5_data **out, struct error *err)
{
    enter();
    return leave(data_create(f, name, type, cols, 0, chunk_rows, out, err));
}

enum status h5_data_create_full(struct h5 *f, const char *name, enum dtype type, size_t rows,
                                size_t cols, size_t chunk_rows, struct h5_data **out,
                                struct error *err)
{
    enter();
    return leave(data_create(f, name, type, cols, rows, chunk_rows, out, err));
}

/* Bytes that all elements must take in the file; 0 when the layout or a filter
 * is none of ours. Chunks are stored whole, each with its checksum. */
static uint64_t expected_storage(hid_t creation, const hsize_t *size, int rank,
                                 size_t element)
{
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
        if (H5Pget_filter2(creation, 0, &flags, &n_values, NULL, 0, NULL, &config) !=
            H5Z_FILTER_FLETCHER32)
            return 0;
    }
    for (int i = 0; i < rank; i++) {
        uint64_t count = size[i] / chunk[i] + (size[i] % chunk[i] != 0);
        if (__builtin_mul_overflow(n, count, &n) ||
            __builtin_mul_overflow(per_chunk, chunk[i], &per_chunk))
            return 0;
    }
    if (n_filters) per_chunk += 4;
    return __builtin_mul_overflow(n, per_chunk, &n) ? 0 : n;
}

/* Extents against what is really stored, before anybody allocates for them. */
static enum status check_storage(struct h5_data *d, const hsize_t *size, int rank,
                                 struct error *err)
{
    hid_t creation = H5Dget_create_plist(d->id);
    uint64_t expected = expected_storage(creation, size, rank, dtype_bytes(d->type));
    bool empty = size[0] == 0;
    hsize_t chunk[2] = {0, 0};
    if (expected && H5Pget_nfilters(creation) == 1 && H5Pget_chunk(creation, rank, chunk) == rank &&
        chunk[1] == d->cols)
        d->chunk_rows = chunk[0];
    H5Pclose(creation);
    if (expected == 0 && !empty)
        return fail(d->file, ST_NOINPUT, err,
                    "dataset %s: unsupported storage layout; expected contiguous, or chunked with "
                    "only the Fletcher32 filter",
                    d->name);
    uint64_t stored = H5Dget_storage_size(d->id);
    if (!empty && (stored != expected || stored > d->file->bytes))
        return fail(d->file, ST_NOINPUT, err,
                    "dataset %s: its shape needs %llu bytes, but the file stores %llu",
                    d->name, (unsigned long long)expected, (unsigned long long)stored);
    return ST_OK;
}

static enum status read_shape(struct h5_data *d, hsize_t size[2], int *rank,
                              struct error *err)
{
    hid_t space = H5Dget_space(d->id), type = H5Dget_type(d->id);
    *rank = H5Sget_simple_extent_type(space) == H5S_SIMPLE
                ? H5Sget_simple_extent_ndims(space)
                : -1;
    if (*rank == 1 || *rank == 2) H5Sget_simple_extent_dims(space, size, NULL);
    d->type = type_of(type);
    H5Tclose(type);
    H5Sclose(space);
    if (*rank != 1 && *rank != 2)
        return fail(d->file, ST_NOINPUT, err, "dataset %s: expected 1 or 2 dimensions",
                    d->name);
    if (d->type == DTYPE_COUNT)
        return fail(
            d->file, ST_NOINPUT, err,
            "dataset %s: its type is not u8, u32, u64, i64, f32 or f64 (little-endian)",
            d->name);
    if (*rank == 2 && size[1] == 0)
        return fail(d->file, ST_NOINPUT, err, "dataset %s: no columns", d->name);
    d->rows = size[0];
    d->cols = *rank == 2 ? size[1] : 0;
    return ST_OK;
}

static enum status data_fill(struct h5_data *d, hid_t group, const char *name,
                             struct error *err)
{
    hsize_t size[2] = {0, 0};
    int rank = 0;
    struct h5 *f = d->file;
    if (f->reading < 0) f->reading = data_access(CHUNK_BYTES);
    d->id = H5Dopen2(group, name, f->reading);
    if (d->id < 0)
        return fail(f, ST_NOINPUT, err, "dataset %s: not a dataset that can be opened",
                    d->name);
    TRY(read_shape(d, size, &rank, err));
    /* What this process is writing may still be in the library's cache. */
    return f->writing ? ST_OK : check_storage(d, size, rank, err);
}

static enum status data_open(struct h5 *f, const char *name, struct h5_data **out,
                             struct error *err)
{
    hid_t group = H5I_INVALID_HID;
    const char *last = h5_name_ok(name) ? go_to(f, name, &group) : name;
    if (group < 0 || !has_link(group, last))
        return error_set(err, ST_NOINPUT, "%s: dataset %s: missing", f->path, name);
    struct h5_data *d = data_new(f, name);
    if (!d) return mem_error(err, name, sizeof *d);
    enum status st = data_fill(d, group, last, err);
    if (st == ST_OK) {
        *out = d;
        return ST_OK;
    }
    if (d->id >= 0) H5Dclose(d->id);
    mem_free(d);
    return st;
}

static void data_close(struct h5_data *d)
{
    struct h5 *f = d->file;
    /* Writes its chunks; one that cannot be written is reported by h5_close. H5Dflush would look
     * through the metadata of all datasets of the file. */
    if (H5Dclose(d->id) < 0) fail(f, ST_IO, NULL, "dataset %s: cannot write", d->name);
    mem_free(d);
}

static enum status data_open_as(struct h5 *f, const char *name, enum dtype type,
                                struct h5_data **out, struct error *err)
{
    struct h5_data *d;
    TRY(data_open(f, name, &d, err));
    if (d->type != type) {
        enum dtype found = d->type;
        data_close(d);
        return error_set(err, ST_NOINPUT, "%s: dataset %s: expected %s, found %s",
                         f->path, name, dtype_name(type), dtype_name(found));
    }
    *out = d;
    return ST_OK;
}

enum status h5_data_open(struct h5 *f, const char *name, enum dtype type,
                         struct h5_data **out, struct error *err)
{
    enter();
    return leave(data_open_as(f, name, type, out, err));
}

enum status h5_data_open_any(struct h5 *f, const char *name, enum dtype *type,
                             struct h5_data **out, struct error *err)
{
    enter();
    enum status st = data_open(f, name, out, err);
    if (st == ST_OK) *type = (*out)->type;
    return leave(st);
}

void h5_data_close(struct h5_data *d)
{
    if (!d) return;
    enter();
    data_close(d);
    leave(ST_OK);
}

size_t h5_data_rows(const struct h5_data *d)
{
    return d->rows;
}

size_t h5_data_cols(const struct h5_data *d)
{
    return d->cols;
}

/* Rows [first, first + rows): into the file from `from`, or out of it to `to`. */
static herr_t transfer_rows(const struct h5_data *d, size_t first, size_t rows,
                            const void *from, void *to)
{
    hsize_t start[2] = {first, 0}, count[2] = {rows, d->cols};
    hid_t type = memory_type(d->type), file = H5Dget_space(d->id);
    hid_t memory = H5Screate_simple(d->cols ? 2 : 1, count, NULL);
    herr_t done = -1;
    if (file >= 0 && memory >= 0 &&
        H5Sselect_hyperslab(file, H5S_SELECT_SET, start, NULL, count, NULL) >= 0)
        done = from ? H5Dwrite(d->id, type, memory, file, H5P_DEFAULT, from)
                    : H5Dread(d->id, type, memory, file, d->file->transfer, to);
    done_with(memory);
    done_with(file);
    return done;
}

static herr_t write_chunk(const struct h5_data *d, size_t first, const void *from)
{
    const hsize_t start[2] = {first, 0};
    size_t bytes = d->chunk_rows * row_bytes(d);
    uint32_t sum = fletcher32(from, bytes);
    memcpy(mempcpy(d->file->chunk, from, bytes), &sum, sizeof sum);
    return H5Dwrite_chunk(d->id, H5P_DEFAULT, 0, start, bytes + sizeof sum, d->file->chunk);
}

/* A chunk that is not as expected is left to the library, which says what is wrong. */
static herr_t read_chunk(const struct h5_data *d, size_t first, void *to)
{
    const struct h5 *f = d->file;
    hsize_t start[2] = {first, 0}, stored = 0;
    size_t bytes = d->chunk_rows * row_bytes(d);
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
    return rows >= d->chunk_rows && d->chunk_rows * row_bytes(d) >= DIRECT_BYTES;
}

/* Before transfer() of so many rows. */
static enum status reserve_chunk(const struct h5_data *d, size_t rows, struct error *err)
{
    struct h5 *f = d->file;
    size_t bytes = d->chunk_rows * row_bytes(d) + sizeof(uint32_t);
    if (!is_direct(d, rows) || bytes <= f->max_chunk) return ST_OK;
    mem_free(f->chunk);
    f->chunk = mem_alloc(bytes);
    f->max_chunk = f->chunk ? bytes : 0;
    return f->chunk ? ST_OK : mem_error(err, d->name, bytes);
}

/* As transfer_rows(). */
static herr_t transfer(const struct h5_data *d, size_t first, size_t rows, const char *from, char *to)
{
    if (!is_direct(d, rows)) return transfer_rows(d, first, rows, from, to);
    herr_t done = 0;
    for (size_t n, end = first + rows; first < end && done >= 0; first += n) {
        n = d->chunk_rows - first % d->chunk_rows;
        if (n > end - first) n = end - first;
        if (n < d->chunk_rows) done = transfer_rows(d, first, n, from, to);
        else done = from ? write_chunk(d, first, from) : read_chunk(d, first, to);
        if (from) from += n * row_bytes(d);
        else to += n * row_bytes(d);
    }
    return done;
}

static enum status data_append(struct h5_data *d, const void *values, size_t rows,
                               struct error *err)
{
    if (rows == 0) return ST_OK;
    TRY(reserve_chunk(d, rows, err));
    hsize_t size[2] = {d->rows + rows, d->cols};
    if ((!d->fixed && H5Dset_extent(d->id, size) < 0) ||
        transfer(d, d->rows, rows, values, NULL) < 0)
        return fail(d->file, ST_IO, err, "dataset %s: cannot write rows %zu to %zu",
                    d->name, d->rows, d->rows + rows);
    d->rows += rows;
    return ST_OK;
}

enum status h5_data_append(struct h5_data *d, const void *values, size_t rows,
                           struct error *err)
{
    enter();
    return leave(data_append(d, values, rows, err));
}

static enum status data_read(struct h5_data *d, size_t first, size_t rows, void *out,
                             struct error *err)
{
    if (first > d->rows || rows > d->rows - first)
        return error_set(err, ST_NOINPUT,
                         "%s: dataset %s: rows %zu to %zu were requested, but it has only %zu",
                         d->file->path, d->name, first, first + rows, d->rows);
    TRY(reserve_chunk(d, rows, err));
    if (rows && transfer(d, first, rows, NULL, out) < 0)
        return fail(d->file, ST_NOINPUT, err, "dataset %s: cannot read rows %zu to %zu",
                    d->name, first, first + rows);
    return ST_OK;
}

enum status h5_data_read(struct h5_data *d, size_t first, size_t rows, void *out,
                         struct error *err)
{
    enter();
    return leave(data_read(d, first, rows, out, err));
}

enum status h5_describe(struct h5 *f, const char *name, enum dtype *type, size_t *rows,
                        size_t *cols, struct error *err)
{
    enter();
    struct h5_data *d;
    enum status st = data_open(f, name, &d, err);
    if (st != ST_OK) return leave(st);
    *type = d->type;
    *rows = d->rows;
    *cols = d->cols;
    data_close(d);
    return leave(ST_OK);
}

/* ---- attributes ---- */

static enum status attribute_write(struct h5 *f, const char *object, const char *name,
                                   hid_t type, const void *value, struct error *err)
{
    if (*object) {
        TRY(make_parents(f, object, err));
        TRY(make_group(f, object, err)); /* only when there is no such object yet */
    }
    const char *where = *object ? object : "/";
    hid_t space = H5Screate(H5S_SCALAR);
    hid_t a = H5Acreate_by_name(f->id, where, name, type, space, H5P_DEFAULT, H5P_DEFAULT,
                                H5P_DEFAULT);
    bool done = a >= 0 && H5Awrite(a, type, value) >= 0;
    if (!done) fail(f, ST_IO, err, "attribute %s of %s: cannot write it", name, where);
    if (a >= 0) H5Aclose(a);
    H5Sclose(space);
    return done ? ST_OK : ST_IO;
}

/* Opens a scalar attribute; *type must be closed with it. */
static enum status attribute_open(struct h5 *f, const char *object, const char *name,
                                  hid_t *a, hid_t *type, struct error *err)
{
    const char *where = *object ? object : "/";
    if (*object && !name_exists(f, object))
        return error_set(err, ST_NOINPUT, "%s: %s: missing", f->path, object);
    if (H5Aexists_by_name(f->id, where, name, H5P_DEFAULT) <= 0)
        return fail(f, ST_NOINPUT, err, "attribute %s of %s: missing", name, where);
    *a = H5Aopen_by_name(f->id, where, name, H5P_DEFAULT, H5P_DEFAULT);
    if (*a < 0)
        return fail(f, ST_NOINPUT, err, "attribute %s of %s: cannot open it", name,
                    where);
    *type = H5Aget_type(*a);
    hid_t space = H5Aget_space(*a);
    bool scalar = H5Sget_simple_extent_type(space) == H5S_SCALAR;
    H5Sclose(space);
    if (scalar) return ST_OK;
    H5Tclose(*type);
    H5Aclose(*a);
    return fail(f, ST_NOINPUT, err, "attribute %s of %s: expected a single value", name, where);
}

static enum status attribute_read(struct h5 *f, const char *object, const char *name,
                                  enum dtype expected, void *value, struct error *err)
{
    hid_t a, type;
    TRY(attribute_open(f, object, name, &a, &type, err));
    bool same = type_of(type) == expected;
    bool done = same && H5Aread(a, memory_type(expected), value) >= 0;
    done_with(type);
    done_with(a);
    if (done) return ST_OK;
    return fail(f, ST_NOINPUT, err, "attribute %s of %s: cannot be read as %s", name,
                *object ? object : "/", dtype_name(expected));
}

enum status h5_set_u64(struct h5 *f, const char *object, const char *name, uint64_t v,
                       struct error *err)
{
    enter();
    return leave(attribute_write(f, object, name, H5T_STD_U64LE, &v, err));
}

enum status h5_get_u64(struct h5 *f, const char *object, const char *name, uint64_t *v,
                       struct error *err)
{
    enter();
    return leave(attribute_read(f, object, name, DTYPE_U64, v, err));
}

enum status h5_set_text(struct h5 *f, const char *object, const char *name, const char *v,
                        struct error *err)
{
    size_t n = strlen(v) + 1;
    if (n > TEXT_LIMIT)
        return error_set(err, ST_IO,
                         "%s: attribute %s: %zu bytes are too long for an attribute",
                         f->path, name, n);
    enter();
    hid_t type = H5Tcopy(H5T_C_S1);
    enum status st;
    if (type < 0 || H5Tset_size(type, n) < 0 || H5Tset_cset(type, H5T_CSET_UTF8) < 0)
        st = fail(f, ST_IO, err, "attribute %s: cannot create its HDF5 type", name);
    else
        st = attribute_write(f, object, name, type, v, err);
    H5Tclose(type);
    return leave(st);
}

static enum status text_read(hid_t a, hid_t type, const char *name, char **v,
                             struct h5 *f, struct error *err)
{
    size_t n = H5Tget_size(type);
    if (H5Tget_class(type) != H5T_STRING || H5Tis_variable_str(type) != 0 || n == 0 ||
        n > TEXT_LIMIT)
        return fail(f, ST_NOINPUT, err, "attribute %s: not a fixed-length string", name);
    char *text = mem_zeroed(n + 1, 1);
    if (!text) return mem_error(err, name, n + 1);
    if (H5Aread(a, type, text) < 0) {
        mem_free(text);
        return fail(f, ST_NOINPUT, err, "attribute %s: cannot read it", name);
    }
    *v = text;
    return ST_OK;
}

enum status h5_get_text(struct h5 *f, const char *object, const char *name, char **v,
                        struct error *err)
{
    enter();
    hid_t a, type;
    enum status st = attribute_open(f, object, name, &a, &type, err);
    if (st != ST_OK) return leave(st);
    st = text_read(a, type, name, v, f, err);
    H5Tclose(type);
    H5Aclose(a);
    return leave(st);
}

enum status h5_visit(struct h5 *f, const char *group,
                     enum status (*visit)(void *arg, const char *name, struct error *err),
                     void *arg, struct error *err)
{
    size_t n = strlen(group);
    enum status st = ST_OK;
    for (size_t i = 0; i < f->names.n && st == ST_OK; i++) {
        const char *name = f->names.v[i];
        if (!n || (!strncmp(name, group, n) && name[n] == '/')) st = visit(arg, name, err);
    }
    return st;
}

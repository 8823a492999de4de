/* The HDF5 library as a whole: its setup, the lock around it, its errors and its types.
 * The library never prints; each of its failures becomes one line through h5_fail(). */
#include "common/store/h5/h5_internal.h"

#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <hdf5.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/memory_use.h"
#include "common/store/h5/h5_why.h"

/* The library keeps global state and is not thread-safe, so one lock guards it. */
static pthread_mutex_t library_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t library_once = PTHREAD_ONCE_INIT;

/* HDF5's ids of the data types. They are looked up once, because each use of HDF5's macro for a type is a call that
 * takes a lock. */
static struct h5_types {
    hid_t file[DTYPE_COUNT], memory[DTYPE_COUNT];
} types;

static void library_setup(void)
{
    /* The library's exit handler crashes after a failed write (disk full). */
    H5dont_atexit();
    /* This variable could turn on HDF5's file locks, which access_list() turns off. */
    unsetenv("HDF5_USE_FILE_LOCKING");
    H5open();
    H5PLset_loading_state(0);
    types =
        (struct h5_types){{H5T_STD_U8LE, H5T_STD_U32LE, H5T_STD_U64LE, H5T_STD_I64LE, H5T_IEEE_F32LE, H5T_IEEE_F64LE},
                          {H5T_NATIVE_UINT8, H5T_NATIVE_UINT32, H5T_NATIVE_UINT64, H5T_NATIVE_INT64, H5T_NATIVE_FLOAT,
                           H5T_NATIVE_DOUBLE}};
}

void h5_enter(void)
{
    static _Thread_local bool quiet; /* HDF5's printing of errors must be turned off in each thread */
    pthread_once(&library_once, library_setup);
    pthread_mutex_lock(&library_lock);
    if (!quiet) H5Eset_auto2(H5E_DEFAULT, NULL, NULL);
    quiet = true;
    H5Eclear2(H5E_DEFAULT);
}

enum status h5_leave(enum status st)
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

/* Whether an errno means that the storage has failed, and not what it holds. */
static bool is_storage(int why)
{
    return why == EIO || why == ESTALE || why == ETIMEDOUT || why == EREMOTEIO || why == ENXIO;
}

enum status h5_read_status(int why)
{
    return is_storage(why) ? ST_IO : ST_NOINPUT;
}

enum status h5_fail(struct h5 *f, enum status st, struct error *err, const char *fmt, ...)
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
    if (!memory_use_can_map(H5_WORK_BYTES)) return mem_error(err, f->path, H5_WORK_BYTES);
    if (st == ST_NOINPUT) st = h5_read_status(why.system);
    error_set(err, st, "%s: %s%s", f->path, text, cause);
    return file_hint(err, st, why.system);
}

void h5_done_with(hid_t id)
{
    hid_t kept = H5Eget_current_stack();
    H5Idec_ref(id);
    H5Eset_current_stack(kept);
}

/* ---- types ---- */

hid_t h5_file_type(enum dtype t)
{
    return types.file[t];
}

hid_t h5_memory_type(enum dtype t)
{
    return types.memory[t];
}

enum dtype h5_type_of(hid_t type)
{
    if (H5Tequal(type, types.file[DTYPE_F32]) > 0) return DTYPE_F32; /* nearly all datasets */
    for (enum dtype t = 0; t < DTYPE_COUNT; t++)
        if (H5Tequal(type, h5_file_type(t)) > 0) return t;
    return DTYPE_COUNT;
}

/* ---- lists of properties ---- */

hid_t h5_plain_creation_list(hid_t class)
{
    hid_t p = H5Pcreate(class);
    if (p >= 0 && H5Pset_obj_track_times(p, 0) < 0) {
        H5Pclose(p);
        return H5I_INVALID_HID;
    }
    return p;
}

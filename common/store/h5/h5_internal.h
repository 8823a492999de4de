/* What the files of this folder share. Nothing outside the folder includes it.
 *
 *   h5_library.c     the lock around the library, its errors and its types
 *   h5.c             files and their groups
 *   h5_data.c        creating and opening datasets
 *   h5_rows.c        writing and reading their rows
 *   h5_walk.c        opening all datasets of a group in one pass
 *   h5_attributes.c  attributes
 *
 * Every call of the library, and of a function below that uses it, lies between h5_enter()
 * and h5_leave(). */
#ifndef MTPS_STORE_H5_H5_INTERNAL_H
#define MTPS_STORE_H5_H5_INTERNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "common/store/h5/h5.h"
#include "common/store/h5/h5_names.h"

/* HDF5's handle, as in hdf5.h, so that this header compiles alone. The compiler checks that they agree. */
typedef int64_t hid_t;

/* The free memory that HDF5 needs, roughly. With less, it may crash, or report a sound file as damaged. */
enum { H5_WORK_BYTES = 8 << 20 };

struct h5 {
    hid_t id;
    hid_t reading;    /* the property list for opening datasets; made with the first */
    hid_t transfer;   /* the property list for reading datasets */
    hid_t contiguous; /* the property list of h5_write_contiguous(); made on first use */
    hid_t group;      /* the HDF5 group used last, kept open so that long names are looked up once a group */
    char group_name[H5_NAME_LIMIT];
    struct h5_names names; /* the sorted names of all datasets when the file was opened */
    struct {               /* the property lists of the last new dataset, reused if the next is alike */
        hid_t creation, access;
        uint64_t chunk[2];
        int rank; /* that dataset's number of dimensions; 0: there are no property lists to reuse */
    } made;
    uint64_t bytes; /* the size of the file when it was opened */
    int fd;         /* the library's descriptor of a file that was opened */
    char *chunk;    /* [max_chunk] one chunk with its checksum, as it is stored */
    size_t max_chunk;
    bool writing;
    char why[1400]; /* the first write that failed; empty = none */
    int why_system; /* the errno of the first failed write, or 0 */
    char path[];
};

struct h5_data {
    struct h5 *file;
    hid_t id;
    enum dtype type;
    size_t rows, cols; /* cols 0 = one-dimensional */
    size_t chunk_rows; /* rows in a chunk; 0 unless chunks hold whole rows and a checksum */
    uint64_t offset;   /* where contiguous values lie in a file that was opened, or 0 */
    bool fixed;        /* the dataset has its final size from the start, and cannot grow */
    char name[];
};

/* ---- the library ---- */

void h5_enter(void);
/* Releases the lock that h5_enter() has taken, and returns st. */
enum status h5_leave(enum status st);
/* Sets the error "PATH: fmt: cause"; a failed write is also kept in the file. ST_NOINPUT becomes ST_IO where the
 * file could not be read. */
enum status h5_fail(struct h5 *f, enum status st, struct error *err, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* The status of a read that has failed with this errno. */
enum status h5_read_status(int why);
/* Closes an object, and keeps the library's stack of errors, which any other call would clear. */
void h5_done_with(hid_t id);
hid_t h5_file_type(enum dtype t);
hid_t h5_memory_type(enum dtype t);
/* Returns the dtype of a stored type, or DTYPE_COUNT if it is none of ours. */
enum dtype h5_type_of(hid_t type);
/* Returns an HDF5 creation property list that stores no times, so that equal contents give equal bytes. */
hid_t h5_plain_creation_list(hid_t class);

/* ---- files and groups ---- */

/* Refuses every H5L_type_t but a hard link. */
enum status h5_check_hard(struct h5 *f, const char *name, int type, struct error *err);
/* Refuses every H5O_type_t but a group or a dataset, and an object with several links. */
enum status h5_check_plain(struct h5 *f, const char *name, int type, unsigned n_links, struct error *err);
/* Closes the HDF5 property lists in f->made. */
void h5_forget_made(struct h5 *f);
/* Is there a link of this name in a group? Keeps the library's errors. */
bool h5_has_link(hid_t group, const char *name);
bool h5_name_exists(const struct h5 *f, const char *name);
/* Creates a group, which becomes f->group. Does nothing if an object of this name exists. */
enum status h5_make_group(struct h5 *f, const char *name, struct error *err);
/* Makes the groups that lead to name. */
enum status h5_make_parents(struct h5 *f, const char *name, struct error *err);
/* Opens the HDF5 group that contains the object `name`, if it exists, and returns the name's last part. The name
 * must pass h5_name_ok(). */
const char *h5_go_to(struct h5 *f, const char *name, hid_t *group);

/* ---- datasets ---- */

size_t h5_row_bytes(const struct h5_data *d);
/* Takes over a dataset that the library has opened, and checks it. A failure closes it. */
enum status h5_data_adopt(struct h5 *f, hid_t id, const char *name, struct h5_data **out, struct error *err);

#endif

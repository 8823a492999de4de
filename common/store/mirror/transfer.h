/* Moves the files of a list between a run directory and an address, several at a time. */
#ifndef MTPS_STORE_MIRROR_TRANSFER_H
#define MTPS_STORE_MIRROR_TRANSFER_H

#include <stdatomic.h>

#include "common/store/mirror/files.h"

/* Lets the caller of a long wait show that it works, and end the wait by an error. */
struct mirror_pulse {
    enum status (*beat)(void *arg,
                        struct error *err); /* shows progress during a wait, which an error ends; may be NULL */
    void *arg;
};

struct transfer {
    const char *run_dir, *address;
    const atomic_bool *stop;   /* ends the transfer soon with an error; may be NULL */
    struct mirror_pulse pulse; /* called in the calling thread, after each of its files */
};

/* Uploads each file to the object that it names. A file that is not uploaded gets NULL as its object. ST_NOINPUT if
 * a file is no longer as it was listed. */
enum status transfer_upload(const struct transfer *t, struct mirror_files *files, struct error *err) MUST_USE;

/* Downloads these files into the run directory, and keeps those that it has already. An object that is missing or
 * damaged is ST_NOINPUT, unless it is of a checkpoint or a pass and `tolerant` is set. Such a file is left out with
 * a warning, since the job can do without it, as after damage on its disk. */
enum status transfer_download(const struct transfer *t, struct mirror_files *files, bool tolerant,
                              struct error *err) MUST_USE;

/* Removes the objects of the list. */
enum status transfer_remove(const struct transfer *t, struct mirror_files *files, struct error *err) MUST_USE;

/* Deletes from the run directory's mirrored folders whatever the sorted list lacks, and always the journal. */
enum status transfer_prune(const char *run_dir, const struct mirror_files *files, struct error *err) MUST_USE;

#endif

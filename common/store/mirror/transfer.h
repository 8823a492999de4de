/* Moves the files of a list between a run directory and an address, several at a time. */
#ifndef MTPS_STORE_MIRROR_TRANSFER_H
#define MTPS_STORE_MIRROR_TRANSFER_H

#include <stdatomic.h>

#include "common/store/mirror/files.h"

/* A callback that is called now and then during a long wait. With it the caller can show that it is still alive, or
 * end the wait by returning an error. */
struct mirror_pulse {
    enum status (*beat)(void *arg,
                        struct error *err); /* called during a wait; an error from it ends the wait; may be NULL */
    void *arg;
};

struct transfer {
    const char *run_dir, *address;
    const atomic_bool *stop;   /* ends the transfer soon with an error; may be NULL */
    struct mirror_pulse pulse; /* a progress callback, called by the calling thread after each file that it moves */
};

/* Uploads each file under the name in its member `object`, which is set to NULL for a file that was not uploaded.
 * ST_NOINPUT if a file has changed since it was listed. */
enum status transfer_upload(const struct transfer *t, struct mirror_files *files, struct error *err) MUST_USE;

/* Downloads these files into the run directory, except those that it has already. A missing or damaged object gives
 * ST_NOINPUT. With `tolerant`, one that belongs to a checkpoint or a pass is skipped with a warning instead, since
 * the job can do without it, just as it could if it were damaged on disk. */
enum status transfer_download(const struct transfer *t, struct mirror_files *files, bool tolerant,
                              struct error *err) MUST_USE;

/* Removes the objects of the list. */
enum status transfer_remove(const struct transfer *t, struct mirror_files *files, struct error *err) MUST_USE;

/* Deletes the files in the run directory's mirrored folders that the sorted list lacks, to prepare for a restore.
 * The journal is always deleted, since the restore writes it anew. */
enum status transfer_prune(const char *run_dir, const struct mirror_files *files, struct error *err) MUST_USE;

#endif

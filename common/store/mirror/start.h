/* Starts a job that has a mirror. The job claims the mirror, so that any earlier job stops writing to it, and finds
 * out whether the mirror or the run directory is newer. Internal to this folder. */
#ifndef MTPS_STORE_MIRROR_START_H
#define MTPS_STORE_MIRROR_START_H

#include "common/store/mirror/index.h"
#include "common/store/mirror/mirror.h"

/* What a job knows of its mirror after taking it over. The texts are in the arena. */
struct mirror_tenure {
    struct arena arena;
    const char *address, *run_dir, *run, *config;
    struct generation generation;
    struct mirror_files inherited; /* the files that the mirror had when it was taken over, sorted */
    bool was_unfinished;           /* the mirror's index said that the run is unfinished */
};

/* Takes a mirror over for this job. Close *out also after a failure. */
enum status mirror_start(const struct mirror_spec *spec, struct mirror_tenure *out, struct error *err) MUST_USE;
/* Writes the run directory's mirror.json, which records that the directory has at least the files that this index of
 * the mirror lists. `restoring` says that they are still being fetched. */
enum status mirror_tenure_mark(const struct mirror_tenure *t, struct index_name index, bool restoring,
                               struct error *err) MUST_USE;
void mirror_tenure_close(struct mirror_tenure *t);

#endif

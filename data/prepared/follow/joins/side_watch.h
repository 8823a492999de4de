/* Notices that an ordinary side table has changed, and decides whether its new contents are
 * fit to be used. docs/spec/follow-rules.md states the rules. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_WATCH_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_WATCH_H

#include <stdatomic.h>

#include "data/prepared/follow/joins/side_trial.h"

/* Watches the files of one side table for new versions. The fields from `n_copies` on are zero at first. */
struct side_watch {
    const struct settings *settings;
    size_t join;
    const char *folder; /* where the side table's files are copied to (copies.h) */
    /* Points to a hash of the names, sizes and times that the side table's files had when a warning last said that
     * they are refused. All watches of one table share it, so that the warning is given only once. */
    _Atomic uint64_t *reported;
    /* To make a new version of the side table, the watch copies only the files that this earlier version has no copy
     * of. NULL stands for the current version. It is set only if the watch writes its copies into a separate folder;
     * the reused copies may still be in the run directory. */
    const struct side_version *held;
    uint64_t seen;     /* hashes the names, sizes and times of the files as the caller last got them */
    uint64_t n_copies; /* how often the watch has begun to copy the side table */
    uint64_t refused;  /* a hash of the files' names, sizes and times when they were last refused */
    bool retries;      /* the table was refused for an I/O error, so it is tried again */
    bool unsettled;    /* the files were still being written at the last check */
    bool is_idle;      /* no rows wait for the check of the side table */
    /* A hash of the files' names, sizes and times when the watch last waited for them to be complete. */
    uint64_t awaited;
    double awaited_since; /* when the files first had the hash `awaited`, by clock_seconds() */
    struct known_rows known;
    uint64_t prepared;       /* identifies the version whose keys side_watch_prepare() has read */
    struct key_set left_out; /* hashes of the bad new files that have been reported */
    /* The hashes of the new files that were refused as additions to the side table. `unfit_with` is the hash of the
     * table's version that they conflict with. Each failed attempt reads the whole table, so they are not tried
     * again as long as the table only gains files. */
    struct key_set unfit;
    char unfit_with[COPY_HASH_TEXT];
    bool lacked_schema; /* set by the caller if it took a version before a schema could check its values */
    uint64_t unusable;  /* the hash of names, sizes and times of a version with bad vectors, or 0 */
};
void side_watch_close(struct side_watch *w);

/* Gives a new version of the side table (mem_free) to replace `current`, or NULL. Both may be NULL. If the files
 * have only just changed, it waits up to follow.settle for them. The values are checked against the schema, unless
 * that is NULL. A refused table is reported once, as a notice. */
enum status side_watch_check(struct side_watch *w, const struct schema *schema, const struct side_version *current,
                             struct side_version **version, struct error *err) MUST_USE;

/* Whether a version of a side table has invalid vectors, so that the job must wait for another version. Call it for
 * the first version that a new model gets. That version could not be checked when it was read, because checking
 * needs the schema, which is built from the table's columns. */
bool side_watch_has_bad_vectors(struct side_watch *w, const struct schema *schema, const struct side_version *version);

/* Reads the keys of a side table's version ahead of time, if it can gain files, so that the next added file is
 * checked without that delay. */
void side_watch_prepare(struct side_watch *w, const struct schema *schema, const struct side_version *version);

/* Whether a side table's new version, with `rows` rows, is so much smaller than the previous one that its file may
 * be truncated. */
bool side_watch_may_be_cut(uint64_t rows_before, uint64_t rows);

/* Returns a name that identifies the contents of a side table's version. A version that only adds a few keys to an
 * earlier one keeps that one's name, and so does not count as changed. A failed allocation is noted in the arena. */
const char *side_watch_name(const struct side_version *v, struct arena *arena);

#endif

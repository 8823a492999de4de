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
    const char *folder; /* where the watch makes its copies (copies.h) */
    /* The state of the files whose refusal has been reported. All watches of one table share it. */
    _Atomic uint64_t *reported;
    /* For a watch with a folder of its own: the version whose copies a new one may share, which may
     * lie in the run directory. NULL: it is the current one. */
    const struct side_version *held;
    uint64_t seen;     /* a state of the files that is passed over like the current one */
    uint64_t n_copies; /* copies that the watch has begun */
    uint64_t refused;  /* the state of the files when they were last refused */
    bool retries;      /* the refusal was for a failed read or write, which may pass */
    bool unsettled;    /* the files were still being written at the last check */
    bool is_idle;      /* no rows wait for the answer */
    /* The state of the files when the watch last waited for them, and since when it has known that state. */
    uint64_t awaited;
    double awaited_since; /* when the watch first saw the state `awaited`, by clock_seconds() */
    struct known_rows known;
    uint64_t prepared;       /* the state of the version of side_watch_prepare() */
    struct key_set left_out; /* the states of the bad uploads that the watch has reported */
    /* The states of the uploads that have failed a trial, and the hash of the version that they do not
     * fit. Each failure reads the whole table, so they are not tried again while it only grows. */
    struct key_set unfit;
    char unfit_with[COPY_HASH_TEXT];
    bool lacked_schema; /* set by the owner when it uses a version without a schema */
    uint64_t unusable;  /* the state of a version with bad vectors, or 0 */
};
void side_watch_close(struct side_watch *w);

/* Gives a new version (mem_free) to replace `current`, or NULL. Both may be NULL. If the files
 * have only just changed, it waits up to follow.settle for them. The values are checked against
 * the schema, unless that is NULL. A table that is refused is a notice, once. */
enum status side_watch_check(struct side_watch *w, const struct schema *schema, const struct side_version *current,
                             struct side_version **version, struct error *err) MUST_USE;

/* Whether a version has bad vectors, so that the job must wait for another. A new model takes its columns from a
 * version whose values nobody could check before there was a schema. */
bool side_watch_has_bad_vectors(struct side_watch *w, const struct schema *schema, const struct side_version *version);

/* Reads the keys of a version that can gain files, so that the next upload need not wait for that. */
void side_watch_prepare(struct side_watch *w, const struct schema *schema, const struct side_version *version);

/* Whether a table has lost so many rows that its export may have broken off. */
bool side_watch_may_be_cut(uint64_t rows_before, uint64_t rows);

/* Names the contents of a version, apart from the few keys by which it extends an earlier one. The
 * arena remembers a failure. */
const char *side_watch_name(const struct side_version *v, struct arena *arena);

#endif

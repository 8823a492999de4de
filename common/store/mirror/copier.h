/* Brings a mirror up to date, in rounds. One thread at a time. Internal to this folder. */
#ifndef MTPS_STORE_MIRROR_COPIER_H
#define MTPS_STORE_MIRROR_COPIER_H

#include "common/store/mirror/haul.h"
#include "common/store/mirror/start.h"

/* The state of copying a run directory to its mirror. The caller sets the members from the first to `arg`. It also
 * sets the member `known`, to the files that the mirror has already. */
struct copier {
    const struct mirror_tenure *tenure;
    const struct lock *lock;
    const atomic_bool *stop;
    const _Atomic enum mirror_training *training;
    /* Callbacks, with `arg`: `wake` when a background upload (haul.h) is over, and `pin` when the checkpoints that
     * must not be deleted yet have changed. */
    void (*wake)(void *arg);
    void (*pin)(void *arg, struct mirror_pins pins);
    void *arg;

    struct mirror_files known; /* the run's files when they were last listed, with the objects that store them */
    bool is_unfinished;        /* the mirror's next index will say that training has not finished */
    uint64_t next_object, next_index;
    struct {
        struct index_name name; /* the mirror's index, its list of files, that was last written and checked */
        uint64_t hash;          /* of the index's text, to skip equal uploads; 0: unknown */
        uint64_t checkpoints;   /* a hash of the checkpoint files that the index lists */
        struct checkpoint_name newest;
        char last_journal[64];
    } index;
    struct {
        struct index_name index;
        uint64_t number, checkpoints; /* the copier's next_index and index.checkpoints as a clean-up began */
    } swept, sweeping;
    struct haul haul;
    enum status haul_status; /* the outcome of the last background upload (haul.h) */
    struct error haul_err;
};

/* How much of the run directory the mirror has after one call of copier_round(). */
enum copier_reach {
    COPIER_WAITS,       /* nothing new is listed yet: a checkpoint must be uploaded first */
    COPIER_HAS_JOURNAL, /* the journal is mirrored; checkpoint uploads or deletions remain */
    COPIER_HAS_ALL
};

/* Notes which files the mirror has already. Call it once, before the first copier_round(). */
void copier_prepare(struct copier *c);
/* Updates the mirror once. It lists the run directory, uploads the files outside checkpoints and an index that lists
 * the mirror's files, and checks that no later job has taken the mirror over. If due, it then starts a background
 * thread that uploads a checkpoint and deletes unused objects. With `tidies`, a single unused object is reason
 * enough for that.
 *
 * ST_BUSY means that the mirror was taken over, and ST_CANTCREATE that it was deleted. Neither is worth a retry. */
enum status copier_round(struct copier *c, bool tidies, enum copier_reach *out, struct error *err) MUST_USE;
/* Closes a copier. It waits for a running upload, which *c->stop ends early. */
void copier_close(struct copier *c);

#endif

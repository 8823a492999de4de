/* Brings a mirror up to date, in rounds. One thread at a time. Internal to this folder. */
#ifndef MTPS_STORE_MIRROR_COPIER_H
#define MTPS_STORE_MIRROR_COPIER_H

#include "common/store/mirror/haul.h"
#include "common/store/mirror/start.h"

/* The state of the copying to a mirror. Its owner sets the first group of members, and `known` to the inherited
 * files. */
struct copier {
    const struct mirror_tenure *tenure;
    const struct lock *lock;
    const atomic_bool *stop;
    const _Atomic enum mirror_training *training;
    /* Callbacks, with `arg`: `wake` when an upload (haul.h) is over, and `pin` when the pinned checkpoints have
     * changed. */
    void (*wake)(void *arg);
    void (*pin)(void *arg, struct mirror_pins pins);
    void *arg;

    struct mirror_files known; /* the run's files at the last scan, with the objects that are stored */
    bool is_unfinished;        /* what the next index will say of the run */
    uint64_t next_object, next_index;
    struct {
        struct index_name name; /* the last index that was written and checked */
        uint64_t hash;          /* a hash of its text; 0 while a later index may have arrived */
        uint64_t checkpoints;   /* a hash of the files of its checkpoints */
        struct checkpoint_name newest;
        char last_journal[64];
    } index;
    struct {
        struct index_name index;
        uint64_t number, checkpoints; /* next_index and index.checkpoints when the sweep began */
    } swept, sweeping;
    struct haul haul;
    enum status haul_status; /* the outcome of the last background upload (haul.h) */
    struct error haul_err;
};

/* What the address had at the end of a round, of what the directory had at its beginning. */
enum copier_reach {
    COPIER_WAITS,       /* a checkpoint must arrive before an index can be written */
    COPIER_HAS_JOURNAL, /* the address has the journal, but lacks checkpoints or has objects to delete */
    COPIER_HAS_ALL
};

/* Notes which files the address has already. Call it once, before the first round. */
void copier_prepare(struct copier *c);
/* Scans the directory, stores its small files and an index, checks the generation, and starts a
 * haul if there is work for one. With `tidies`, every unused object is such work. ST_BUSY and
 * ST_CANTCREATE come from the check, and are final. */
enum status copier_round(struct copier *c, bool tidies, enum copier_reach *out, struct error *err) MUST_USE;
/* Closes a copier. It waits for a running upload, which the stop flag ends. */
void copier_close(struct copier *c);

#endif

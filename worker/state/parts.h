/* Everything that a run remembers beside its weights is a *part* of its state, and each part is a
 * row of one ordered table (parts.c). Four functions walk that table:
 *
 *   state_start      a new run, a resume, a rollback, a replay and a hot start
 *   state_store      a checkpoint
 *   state_describe   the plan of a hot start
 *   state_erase      mtps forget
 *
 * The functions that a row names are in the folder of its feature (part_functions.h). */
#ifndef MTPS_WORKER_STATE_PARTS_H
#define MTPS_WORKER_STATE_PARTS_H

#include "worker/state/arrays.h"

/* Pointers to everything that a run remembers beside its weights. Everything is borrowed. A member is NULL if the
 * run has no such thing, or has not made it yet. */
struct run_parts {
    const struct settings *settings;
    struct carried *carried;
    struct log_state *log;
    struct session *session;
    const struct hot_plan *plan;
    struct train_state *progress;
    const struct calibration *calibration; /* the calibration of the scores, which is stored in checkpoints */
    struct dwa *dwa;
    struct stale_state *stale; /* older parameters for staleness; state_start() makes it, and its caller destroys it */
    struct skew_profile *skew;
    struct verdicts *verdicts;
    struct renewal *renewal;
};

/* The moments, in order, at which a starting run loads parts of its state. Each says who calls state_start(), and
 * which members of struct run_parts that caller sets. */
enum state_moment {
    /* Before the data is opened. The leader calls state_start() with `settings` and `carried`. */
    STATE_BEFORE_DATA,
    /* Before a followed job prepares any pass. Its leader calls state_start() with `settings` and `log`. */
    STATE_BEFORE_INTAKE,
    /* Before the batch size is chosen. All workers call state_start() collectively with `session`, also if they only
     * score. */
    STATE_BEFORE_SHAPE,
    /* After the batch size and lanes are chosen. All workers call state_start() with `session`. */
    STATE_BEFORE_MODEL,
    /* After the model is built. Each worker calls state_start() with `session` and `plan`. */
    STATE_AFTER_MODEL,
    /* While the weights are loaded. The leader calls state_start() with `progress` and `plan`. */
    STATE_WITH_WEIGHTS,
    /* Before the first step. Each worker calls state_start() with `session` and `dwa`. */
    STATE_BEFORE_STEPS,
    /* Before a followed job trains on any pass. Its leader calls state_start() with `session`, `skew`, `verdicts`
     * and `renewal`. */
    STATE_BEFORE_PASSES
};

/* What a run starts from. With neither checkpoint, it starts from scratch. */
struct state_origin {
    struct ckpt *resumed; /* the checkpoint to resume, of the same model; a rollback resumes an older one */
    struct ckpt *hot;     /* the old model of a hot start; it is used only if `resumed` is NULL */
    bool continues_job;   /* `hot` is a followed job's own checkpoint, and the job has a new configuration */
};

/* Sets up the parts of a run's state, such as its counters, that the table in parts.c assigns to this moment of the
 * run's start. Each is loaded from the resumed checkpoint, inherited from a hot start's old model, or begun empty,
 * in the order of that table. */
enum status state_start(enum state_moment moment, struct run_parts *state, struct state_origin origin,
                        struct error *err) MUST_USE;

/* Leader. Fills `out`, which is empty, with the checkpoint arrays of the run's whole state beside its weights.
 * Training may go on while they are written, but no second list may be made until this one is closed. */
enum status state_store(const struct run_parts *state, struct state_arrays *out, struct error *err) MUST_USE;

/* One line in the plan of a hot start. */
struct hot_note {
    const char *name;   /* such as "feature/price", "counter/clicks" or "catalogue" */
    const char *action; /* such as "loaded", "restarted" or "refitted" */
    const char *reason; /* why the action was taken; NULL if there is nothing to say */
    bool warns;         /* shown as a warning, since the user may not expect the action */
};

struct state_notes {
    struct hot_note *v; /* [n] */
    size_t n, capacity;
    struct arena *arena; /* owns the notes and their texts, and remembers a failed allocation */
};
/* Says what a hot start does with each part of the run's state, such as the counters. It needs `session`, with its
 * model, and `plan`. */
enum status state_describe(const struct run_parts *state, struct state_origin origin, struct state_notes *out,
                           struct error *err) MUST_USE;

/* A checkpoint from which ids are being erased (worker/erase/erasure.h). */
struct state_erasing {
    const struct erasure *ids;
    struct ckpt *ckpt;
    struct settings *settings;  /* the checkpoint's settings */
    struct state_arrays arrays; /* the state without the erased ids; it borrows from the checkpoint */
    uint64_t n_groups;          /* how many groups' counter states were removed */
};
/* Erases the ids from all of the run's state beside its weights, into e->arrays. Close those also after a failure. */
enum status state_erase(struct state_erasing *e, struct error *err) MUST_USE;

#endif

/* The functions that store, load and erase each part of a run's state (parts.c), and what they share. Only the table
 * in parts.c calls them, so the core needs no header of an optional subsystem for its state. */
#ifndef MTPS_WORKER_STATE_PART_FUNCTIONS_H
#define MTPS_WORKER_STATE_PART_FUNCTIONS_H

#include "worker/state/parts.h"

/* Adds the checkpoint arrays of one part of a run's state, if the run has that part. */
typedef enum status part_store(const struct run_parts *state, struct state_arrays *out, struct error *err);
/* Initialises one part of a run's state, such as its counters, from a checkpoint whose state has been read. A `load`
 * function does so for a resume, and an `inherit` function for a hot start. The latter is also called for a run from
 * scratch, with `from` NULL. */
typedef enum status part_start(struct run_parts *state, struct ckpt *from, struct error *err);
typedef void part_describe(const struct run_parts *state, struct state_notes *out);
/* Erases ids from one part of a run's state, by replacing or dropping its arrays. */
typedef enum status part_erase(struct state_erasing *e, struct error *err);

void state_note(struct state_notes *to, const char *name, struct hot_note note);

static inline struct hot_note note_loaded(const char *reason)
{
    return (struct hot_note){.action = "loaded", .reason = reason};
}

static inline struct hot_note note_restarted(const char *reason, bool warns)
{
    return (struct hot_note){.action = "restarted", .reason = reason, .warns = warns};
}

/* The counters' states and the erased ids, in worker/counters. */
part_store store_counters;
part_start load_counters, inherit_counters;
part_describe describe_counters;
part_erase erase_counters;

/* A followed job's joins, counters and clock, in worker/follow/log_state.c. */
part_store store_log;
part_start load_log, inherit_log;
part_erase erase_log;

/* The calibration, its histograms and the factors on the scores, in worker/calibrate. */
part_store store_calibration, store_evidence, store_factors;
part_start load_calibration, load_evidence, load_factors, inherit_factors;
part_describe describe_calibration;

/* Which tables are imported, in worker/ckpt/imported_tables.c. */
part_store store_imported;
part_start load_imported, inherit_imported;

/* The task by which requests are ranked, in worker/session/first_task.c. */
part_store store_first_task;
part_start load_first_task, inherit_first_task;

/* What every session stores, such as the features' statistics, in worker/session/session_parts.c. */
part_start load_layout;
part_store store_layout, store_statistics, store_forms, store_rates;
part_start load_statistics, inherit_statistics, load_forms, inherit_forms, load_rates, inherit_rates;

/* The record of learnt rows, in worker/learnt. */
part_store store_learnt;
part_start load_learnt, inherit_learnt;
part_describe describe_learnt;

/* The catalogue and the histories, in worker/retrieval. */
part_store store_items;
part_start load_items, inherit_items;
part_describe describe_items;
part_erase erase_items;

/* The progress of training, in worker/state/train_state.c and worker/hot/hot_start.c. */
part_store store_progress;
part_start load_progress, inherit_progress;
part_describe describe_progress;

/* The balancing of the tasks' losses, and the older parameters that staleness needs, in worker/step. */
part_store store_balance, store_stale;
part_start load_balance, load_stale;
part_erase erase_stale;

/* The guard's state, in worker/follow/verdicts.c. */
part_store store_guard;
part_start load_guard;

/* The statistics by which serving detects skew, in worker/skew_meter.c. */
part_store store_skew;
part_start load_skew;

/* The changes of learning rates in resumes, in worker/resume_changes.c. */
part_store store_rate_changes;

#endif

/* The functions that the table of parts names (parts.c), and what they share. Only the table calls
 * them, so the core includes no header of a feature for its state. */
#ifndef MTPS_WORKER_STATE_PART_FUNCTIONS_H
#define MTPS_WORKER_STATE_PART_FUNCTIONS_H

#include "worker/state/parts.h"

/* Adds the part's arrays, if the run has that part. */
typedef enum status part_store(const struct run_parts *state, struct state_arrays *out, struct error *err);
/* Starts the part from a checkpoint, whose state has been read. An `inherit` function also begins
 * the part of a run from scratch, and then gets NULL. */
typedef enum status part_start(struct run_parts *state, struct ckpt *from, struct error *err);
typedef void part_describe(const struct run_parts *state, struct state_notes *out);
/* Replaces or drops the part's arrays. */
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

/* worker/counters */
part_store store_counters;
part_start load_counters, inherit_counters;
part_describe describe_counters;
part_erase erase_counters;

/* worker/follow/log_state.c */
part_store store_log;
part_start load_log, inherit_log;
part_erase erase_log;

/* worker/calibrate */
part_store store_calibration, store_evidence, store_factors;
part_start load_calibration, load_evidence, load_factors, inherit_factors;
part_describe describe_calibration;

/* worker/ckpt/imported_tables.c */
part_store store_imported;
part_start load_imported, inherit_imported;

/* worker/session/session_parts.c */
part_start load_layout;
part_store store_layout, store_statistics, store_forms, store_rates;
part_start load_statistics, inherit_statistics, load_forms, inherit_forms, load_rates, inherit_rates;

/* worker/learnt */
part_store store_learnt;
part_start load_learnt, inherit_learnt;
part_describe describe_learnt;

/* worker/retrieval */
part_store store_items;
part_start load_items, inherit_items;
part_describe describe_items;
part_erase erase_items;

/* worker/state/train_state.c and worker/hot/hot_start.c */
part_store store_progress;
part_start load_progress, inherit_progress;
part_describe describe_progress;

/* worker/step */
part_store store_balance, store_stale;
part_start load_balance, load_stale;
part_erase erase_stale;

/* worker/follow/verdicts.c */
part_store store_guard;
part_start load_guard;

/* worker/skew_meter.c */
part_store store_skew;
part_start load_skew;

/* worker/resume_changes.c */
part_store store_rate_changes;

#endif

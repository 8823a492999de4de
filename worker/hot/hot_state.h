/* What a hot start takes from the earlier run besides its parameters: the states of counters, the
 * seen items, the catalogue and the erasures (docs/hot-start-rules.md). */
#ifndef MTPS_WORKER_HOT_HOT_STATE_H
#define MTPS_WORKER_HOT_HOT_STATE_H

#include "data/prepared/fit/carried.h"
#include "worker/hot/plan/hot_plan.h"
#include "worker/session/session.h"

/* Leader, before any data is opened. Gives `into`, which is empty, the states and erasures of the
 * checkpoint, which may be NULL. If an earlier release has written it, the states are counted from
 * the files that it names. */
enum status hot_state_inherit(const struct settings *s, struct ckpt *ckpt,
                              struct carried *into, struct error *err) MUST_USE;

/* A line for each part of that state, whose action is "loaded" or "restarted". */
struct hot_state_notes {
    struct hot_note *v;
    size_t n;
};
/* The session has its model. The notes are in the plan's arena. */
enum status hot_state_describe(const struct hot_plan *plan, const struct session *s,
                               struct hot_state_notes *out, struct error *err) MUST_USE;

#endif

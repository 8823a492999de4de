/* Decides which tasks of a hot start learn, so that adding a task harms no other (docs/spec/hot-start-rules.md). An
 * old task overfits on rows that it has learnt, and is ruined by rows that cannot teach it. Leaving its labels out
 * is not enough, since the shared layers would still move. So all tables and tensors that do not belong to a
 * learning task are frozen. */
#ifndef MTPS_WORKER_LEARNT_LEARNERS_H
#define MTPS_WORKER_LEARNT_LEARNERS_H

#include "data/prepared/learnt/verdict.h"
#include "worker/hot/plan/hot_freeze.h"
#include "worker/learnt/repeated_rows.h"
#include "worker/session/session.h"

/* What the checkpoint's record of learnt rows says of the rows that the run trains on. */
struct learner_facts {
    const struct tally *tally;
    const struct learnt_verdict *of_old_tasks;
    uint64_t n_rows;
    uint64_t n_new;     /* rows that the old tasks have not learnt */
    bool is_same_model; /* the model is loaded whole, and has at most gained tasks and features */
    bool is_reordered;  /* the rows are mostly learnt ones, but reordered, so that they look new */
};

/* The tasks (learnt_task_bit()) that the session's hot start adds to a trained model. */
uint64_t learners_added(const struct session *s);

/* Collective. Chooses the tasks that learn. ST_DATA if the rows would ruin a task, and freezing cannot prevent that.
 * The reason is in the settings' arena. */
enum status learners_choose(const struct session *s, const struct learner_facts *f, struct hot_freeze *out,
                            struct error *err) MUST_USE;
/* Checks a hot start that changes the model; only the leader calls it. Fails with ST_DATA if there are new rows, but
 * most rows that an old task would train on were learnt before, unless the user has asked for that. */
enum status learners_check_repeats(const struct session *s, struct repeated_rows r, struct error *err) MUST_USE;
/* Fails with ST_DATA if the labels in a new followed job's first pass would ruin a task, as when nearly all are
 * positive. The guard cannot catch that, since it has no earlier pass to compare with. The session's statistics of
 * the labels must have been computed. */
enum status learners_check_first_pass(const struct session *s, struct error *err) MUST_USE;

#endif

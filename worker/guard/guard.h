/* The guard of a job that follows a log (docs/serve/follow.md). For each pass, in this order:
 *
 *   guard_judge     is the pass sound?               learnt/passes.h, periods.h, profile.h, baseline.h
 *   guard_step      takes training's scores          model/metrics/progressive.h, pass_groups.h
 *   guard_review    is the model fit to be served?   fitness.h
 *
 * The leader holds the state and decides. Verdicts depend only on the passes, the model and the
 * journal, so they are the same on any layout and after any restart. The servers must have applied all
 * steps when a pass is judged or reviewed. */
#ifndef MTPS_WORKER_GUARD_GUARD_H
#define MTPS_WORKER_GUARD_GUARD_H

#include "common/store/records.h"
#include "model/metrics/metric.h"
#include "worker/eval/scorer.h"
#include "worker/guard/baseline.h"
#include "worker/guard/periods.h"
#include "worker/guard/spelling.h"

struct guard;
/* Creates a guard, which every worker has. The spec is copied, and its `data` is not used. */
enum status guard_create(const struct scorer_spec *spec, struct guard **out, struct error *err) MUST_USE;
void guard_destroy(struct guard *g);

/* Packs the leader's state between passes, for checkpoints. */
void guard_pack(const struct guard *g, struct buffer *out);
/* Restores the state of guard_pack() in a new guard. The bytes are aligned to 8. Features and tasks are matched by
 * name and definition. If a hot start has changed the model since, `then` has the settings before it, and otherwise
 * it is NULL. */
enum status guard_unpack(struct guard *g, struct text bytes, const struct settings *then, struct error *err) MUST_USE;

/* Who decides whether a pass is learnt. */
enum guard_order {
    GUARD_DECIDE,
    GUARD_WAS_LEARNT, /* a replay: the journal says that the pass was learnt */
    GUARD_WAS_ASIDE,
    GUARD_ACCEPTED /* the user or a later verdict has accepted a pass that was set aside */
};

/* What the raw files of a pass show. */
struct pass_files {
    /* A callback that tells whether a column's ids are written in the same way as in the pass that was learnt last.
     * It is NULL for a replayed pass, whose journal record has the result in `new_ids`. */
    enum spelling (*spelling)(void *arg, const char *column);
    void *arg;
    struct text_list new_ids;
    bool are_learnt; /* the job was hot-started from a checkpoint that had already learnt these files */
};

/* Collective. Judges whether a pass is fit to be learnt. Every worker gets out->aside, which says to set the pass
 * aside, and only the leader gets the rest of the verdict. out->why may describe a problem even if the pass is
 * learnt. Only the leader needs `from` and `files`. `data` has the pass's rows, from pass_file_open(), and must stay
 * valid until guard_review(). */
enum status guard_judge(struct guard *g, uint64_t pass, struct dataset *data, const struct pass_origin *from,
                        const struct pass_files *files, enum guard_order order, struct verdict *out,
                        struct error *err) MUST_USE;

/* Takes the logits that training computed for one lane in step `step` of `n_steps`, counted
 * within the pass. */
void guard_step(struct guard *g, const struct batch *b, const float *logits, uint64_t step, uint64_t n_steps);

struct review {
    /* [n_tasks] The metrics on the pass's rows, each scored before the model learnt it. */
    const struct metric_result *metrics;
    bool fit;
    /* No served task is outright broken. That is weaker than `fit`, but enough to publish after a rollback. */
    bool sound;
    /* If is_held or is_changed is set, the model is compared with the served version on the next pass's rows. */
    bool is_held;               /* the model is held back: a served task got worse, and has not recovered */
    bool is_changed;            /* a hot start has changed a served task, which has not been judged since */
    char why[VERDICT_TEXT];     /* why the model is worse than the served one, or "" */
    char waiting[VERDICT_TEXT]; /* why a new task is not served yet, or "" */
    const bool *withheld;       /* [n_tasks] new tasks that are not served yet */
    const bool *released;       /* [n_tasks] new tasks that have become fit with this pass */
};

/* Collective. Judges whether the model is fit to be served, after the last step of a pass. The leader gives the
 * comparison of the model before the pass with the served version, or NULL if there was none. */
enum status guard_review(struct guard *g, const struct contest_record *contest, struct error *err) MUST_USE;
/* At the leader: returns the result of the latest guard_review(). After guard_unpack() it lacks the metrics, the
 * texts and `released`. */
const struct review *guard_latest(const struct guard *g);

#endif

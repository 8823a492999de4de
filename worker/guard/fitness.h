/* Decides whether a followed job's model is fit to be served, from its scores on a sample of the newest pass.
 *
 * The sample is scored before training on the pass, which gives the served model's loss on rows that it has not
 * learnt. Two losses of the new model on the same rows are compared with that:
 *
 *   unlearnt   from the scores that training computes in the second half of the pass, each before the row's own
 *              update. This reveals a model that fits its training rows at the cost of others.
 *   learnt     from scoring the sample after the pass. This loss is optimistic, but includes the last update.
 *
 * A pass of one step has no second half. If it changes the scores far more than usual, the model is not served until
 * it has been tested on the next pass, whose rows it has not learnt.
 *
 * After a hot start, and while a model is held back, the model before the pass is not the served one. These two are
 * then compared on the pass's rows as well (worker/follow/contest.h). Losses on different rows are never compared,
 * because a served model ages, and some passes are harder than others. */
#ifndef MTPS_WORKER_GUARD_FITNESS_H
#define MTPS_WORKER_GUARD_FITNESS_H

#include <stdint.h>

#include "worker/judge/evidence.h"

/* Whether a model's loss exceeds that of the served one by more than `tolerance`, beyond what noise explains. With
 * `needs_proof`, less is allowed for noise. */
bool task_falls_short(const struct loss_pair *p, bool needs_proof, double tolerance);

enum task_state {
    TASK_NEW,     /* the task is not served yet */
    TASK_TRUSTED, /* the model before the pass was fit */
    TASK_DOUBTED, /* a hot start has changed the model, so it must match the served one again */
    TASK_HELD     /* the model was worse than the served one */
};

/* What is known about one task. It is plain data; a zeroed struct is a new task. */
struct task_record {
    uint16_t state;
    uint16_t is_unsound;    /* task_is_sound() has found the latest model unusable for this task */
    uint32_t unused;        /* padding that keeps the layout which checkpoints have */
    struct loss_pair skill; /* a new task's loss and that of a constant score, on recent rows */
    double movement;        /* how far recent passes have moved the scores, relative to the loss */
};

/* Resets the guard's record of a task whose labels have changed their meaning. A task that has been served before
 * counts as trusted afterwards, and a new task stays new. */
void task_record_forget(struct task_record *r);

/* The result of comparing the model, as it was before the current pass, with the served version on that pass's rows.
 * It is zeroed if they were not compared. */
struct standing {
    bool has_lost;           /* the model has lost to the served version in some task */
    struct loss_pair losses; /* this task's losses by the model and by the served version */
};

/* Returns whether the model's scores for one task are good enough to be served, and updates the task's record *r.
 * The task's loss may exceed the served version's by the fraction `tolerance`. If the answer is no, `why` gets the
 * reason, worded to follow "task NAME ". No reason is written if the model fails only because `standing` says that
 * it has lost to the served version. */
bool task_is_fit(struct task_record *r, const struct task_evidence *e, struct standing standing, double tolerance,
                 char *why, size_t size);

/* Whether the task is clearly worse after the pass than before it. */
bool task_is_harmed(const struct task_evidence *e, double tolerance);

/* Returns whether a model is as good as the served one in a task. `more` has both models' losses on new rows, and is
 * added to the running sums in `recent`, which decide. If it `needs_proof`, the rows must show that it is as good.
 * Otherwise it only must not be clearly worse. */
bool task_matches(struct loss_pair *recent, const struct loss_pair *more, bool is_recall, bool needs_proof,
                  double tolerance, char *why, size_t size);

#endif

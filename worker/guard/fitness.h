/* Decides whether a model is fit to be served, from the scores of a sample of the newest pass.
 *
 * The sample is scored before the pass, which gives the served model's loss on rows that it
 * has not learnt. The new model is compared with that on the same rows, twice:
 *
 *   unlearnt   by training's own scores in the second half of the pass, before each row's
 *              update. This finds a model that fits its training rows at the cost of others.
 *   learnt     by its scores after the pass. These flatter it, but include the last update.
 *
 * A pass of one step has no second half. If it moves the scores far more than usual, the model
 * waits for the next pass, whose rows it has not learnt.
 *
 * After a hot start, and while a model is held back, the model before the pass is not the served
 * one. Those two are then compared on the pass's rows (worker/follow/contest.h). Nothing is ever
 * compared with a loss on other rows, because a served model ages and passes differ. */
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

/* Resets what the guard knows of a task whose labels have a new meaning. The task stays served if it was. */
void task_record_forget(struct task_record *r);

/* How the model before the pass has fared against the served version. It is zeroed if they were
 * not compared. */
struct standing {
    bool has_lost;           /* the model has lost to the served version in some task */
    struct loss_pair losses; /* this task's losses by the model and by the served version */
};

/* Returns whether the task's scores are fit to be served, and updates *r. If they are not, `why` gets the reason,
 * worded to follow "task NAME ". It gets none if the only reason is `standing`, the comparison with the served
 * version. The loss may exceed that of the served version by the share `tolerance`. */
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

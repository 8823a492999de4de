/* The factors by which the scores of a task add up to its labels (docs/train/losses.md), as checkpoints and bundles
 * store them. worker/calibrate/factor_meter.h measures them. A loss never sees a factor.
 *
 * - A task that learns log(1 + label) predicts a geometric mean, which is far below the mean. Its score is that
 *   prediction times its factor.
 * - The mean score of a binary task stays wherever the last steps have left it. Its factor multiplies the odds, unless
 *   the task has a calibration. */
#ifndef MTPS_MODEL_ASSEMBLE_FACTORS_H
#define MTPS_MODEL_ASSEMBLE_FACTORS_H

#include "model/assemble/calibration.h"

#define FACTOR_PREFIX "factor/" /* followed by a task's name, it names a stored array */

struct factors {
    const struct settings *settings; /* borrowed */
    double *of_task;                 /* [n_tasks] each task's factor; 1 for a task without one */
    double *of_amount;               /* [n_tasks] the same, but 1 for a binary task */
    float *shift;                    /* [n_tasks] the logarithm of a binary task's factor, and otherwise 0 */
    bool has_shift;                  /* some shift has been set */
    bool *exists;                    /* [n_tasks] whether the task has a factor */
    struct named_array *arrays;      /* [n_arrays] views of the factors that exist, to be stored */
    size_t n_arrays;
    struct named_array *of_all; /* [n_tasks] a view of each task's factor; `arrays` lists those that exist */
    struct arena arena;
};

/* Whether the task gets a factor on its amounts, or on its odds. A task with a loss_expression gets neither, because
 * the expression defines what it predicts. */
bool factor_suits_amount(const struct task_cfg *t);
bool factor_suits_odds(const struct settings *s, size_t task);

/* Reads the tasks' factors from a checkpoint or bundle. With a NULL source no task has one. ST_MISMATCH if one is
 * malformed. */
enum status factors_read(const struct settings *s, const struct fit_source *from, struct factors **out,
                         struct error *err) MUST_USE;
void factors_destroy(struct factors *f);
/* Gives a task this factor, which is above 0. */
void factors_set(struct factors *f, size_t task, double factor);

/* The task's score for a prediction of its link function. f may be NULL. */
static inline float factors_apply(const struct factors *f, size_t task, float prediction)
{
    return f ? (float)(f->of_amount[task] * (double)prediction) : prediction;
}

/* Whether factors_shift() may change the task's logit. `c` may be NULL. */
bool factors_move(const struct factors *f, const struct calibration *c, size_t task);
/* Applies the factors on the odds to logits[n_rows, n_tasks], before the calibration `c`. Both may be NULL. They never
 * lift a step of a funnel above the one before it, or farther above it than it was. */
void factors_shift(const struct factors *f, const struct calibration *c, size_t n_rows, float *logits);

/* Returns a task's score in the form in which the loss `judged_by` should judge it. A loss of logarithms would count
 * the task's factor as an error, so for such a loss the factor is divided out. */
float factors_for_loss(const struct factors *f, size_t task, enum loss_kind judged_by, float score);

#endif

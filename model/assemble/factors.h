/* The factors that scale the predictions of regression tasks so that they add up to the labels
 * (docs/train/losses.md), as checkpoints and bundles store them. worker/calibrate/factor_meter.h measures them.
 *
 * A task that learns log(1 + label) predicts a geometric mean, which is far below the mean. Its score is that
 * prediction times its factor. Its logit stays as it is, so a loss never sees the factor. */
#ifndef MTPS_MODEL_ASSEMBLE_FACTORS_H
#define MTPS_MODEL_ASSEMBLE_FACTORS_H

#include "common/base/mem.h"
#include "data/feature/fit.h"

#define FACTOR_PREFIX "factor/" /* followed by a task's name, it names a stored array */

struct factors {
    const struct settings *settings; /* borrowed */
    double *of_task;                 /* [n_tasks] each task's factor; 1 for a task without one */
    bool *exists;                    /* [n_tasks] whether the task has a factor */
    struct named_array *arrays;      /* [n_arrays] views of the factors that exist, to be stored */
    size_t n_arrays;
    struct named_array *of_all; /* [n_tasks] a view of each task's factor; `arrays` lists those that exist */
    struct arena arena;
};

/* Whether the task's loss biases its predictions, so that they need a correcting factor. A task with a
 * loss_expression gets none: the expression defines what it predicts. */
bool factor_suits(const struct task_cfg *t);

/* Reads the tasks' correcting factors from a checkpoint or bundle. With a NULL source no task has one. ST_MISMATCH
 * if one is malformed. */
enum status factors_read(const struct settings *s, const struct fit_source *from, struct factors **out,
                         struct error *err) MUST_USE;
void factors_destroy(struct factors *f);
/* Gives a task this factor, which is above 0. */
void factors_set(struct factors *f, size_t task, double factor);

/* The task's score for a prediction of its link function. f may be NULL. */
static inline float factors_apply(const struct factors *f, size_t task, float prediction)
{
    return f ? (float)(f->of_task[task] * (double)prediction) : prediction;
}

/* Returns a task's score in the form in which the loss `judged_by` should judge it. A loss of logarithms would count
 * the task's correcting factor as an error, so for such a loss the factor is divided out. */
float factors_for_loss(const struct factors *f, size_t task, enum loss_kind judged_by, float score);

#endif

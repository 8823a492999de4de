#include "worker/skip_cause.h"

#include <math.h>
#include <stdio.h>

#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "model/train/loss_formula.h"

/* A logit of this magnitude means that the model has diverged. Even a correct loss_expression may then overflow, so
 * it is not blamed. */
static const double LARGEST_SOUND_LOGIT = 1e6;

/* Tells whether one example's loss or its derivative is not finite, and then fills *out. `at` is the index of the
 * example and task in the batch's labels. */
static bool blame_example(const struct model_task *task, const struct batch *b, size_t at, double logit,
                          struct skip_cause *out)
{
    double label = b->labels[at], slope;
    if (isnan(label) || !(fabs(logit) < LARGEST_SOUND_LOGIT)) return false;
    if (loss_has_duration(task->loss)) label = target_of_label(task->loss, label, (double)b->durations[at]);
    double loss = loss_formula_value(task->formula, task->loss, logit, label, &slope);
    if (isfinite(loss) && isfinite(slope)) return false;
    out->task = task->name;
    snprintf(out->text, sizeof out->text,
             "tasks.%.100s.loss_expression has no finite %s for the label %g and the logit %.3g", task->name,
             isfinite(loss) ? "derivative" : "value", label, logit);
    return true;
}

struct skip_cause skip_cause_find(const struct trainer *t, const struct model *model)
{
    struct skip_cause cause = {0};
    bool has_formula = false;
    for (size_t k = 0; k < model_n_tasks(model); k++) has_formula |= model_task(model, k)->formula != NULL;
    for (size_t lane = 0; has_formula && lane < trainer_n_lanes(t); lane++) {
        const struct batch *b;
        const float *logits = trainer_logits(t, lane, &b);
        for (size_t at = 0; at < b->n_rows * b->n_tasks; at++) {
            const struct model_task *task = model_task(model, at % b->n_tasks);
            if (task->formula && blame_example(task, b, at, (double)logits[at], &cause)) return cause;
        }
    }
    return cause;
}

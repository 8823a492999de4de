/* The factors by which a session scales the predictions of regression tasks (model/assemble/factors.h), and the sums
 * that they come from. */
#ifndef MTPS_WORKER_CALIBRATE_APPLIED_SESSION_FACTORS_H
#define MTPS_WORKER_CALIBRATE_APPLIED_SESSION_FACTORS_H

#include "model/assemble/factors.h"
#include "worker/session/session.h"

/* Weighted sums of a regression task's labels and predictions over sampled rows. The predictions are not yet scaled
 * by the task's correction factor. */
struct amount_sums {
    double labels, predictions;
};

/* The sums whose ratio is the factor that corrects one regression task's predictions. Plain data, which checkpoints
 * store. */
struct factor_sums {
    struct amount_sums earlier; /* the sums of labels and predictions from earlier runs or passes */
    struct amount_sums all;     /* `earlier` plus the current run or pass; labels / predictions is the factor */
};

/* Whether training measures the factor that corrects a regression task's predictions. It does not if the task's loss
 * needs no correction, or if the run resumes a checkpoint that was trained without measuring such factors. */
static inline bool session_measures_factor(const struct session *s, size_t task)
{
    return s->factor_sums && factor_suits(&s->spec.settings->tasks[task]);
}

/* Gives the session a checkpoint's correction factors for regression tasks. */
enum status session_read_factors(struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Collective. Gives all workers the leader's correction factors for regression tasks. */
enum status session_share_factors(struct session *s, struct error *err) MUST_USE;

#endif

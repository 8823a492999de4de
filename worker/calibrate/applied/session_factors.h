/* The factors that a session scores with (model/assemble/factors.h), and the sums that they come from. */
#ifndef MTPS_WORKER_CALIBRATE_APPLIED_SESSION_FACTORS_H
#define MTPS_WORKER_CALIBRATE_APPLIED_SESSION_FACTORS_H

#include "model/assemble/factors.h"
#include "worker/session/session.h"

/* Weighted sums over sampled rows. The predictions lack the factor. */
struct amount_sums {
    double labels, predictions;
};

/* The sums behind one task's factor. Plain data, which checkpoints store. */
struct factor_sums {
    struct amount_sums earlier; /* of the runs or passes before the current one */
    struct amount_sums all;     /* with the current run's or pass's rows; they give the factor */
};

/* Whether training measures the task's factor. It does unless the loss calls for none, or the run
 * resumes a checkpoint that was trained without measuring it. */
static inline bool session_measures_factor(const struct session *s, size_t task)
{
    return s->factor_sums && factor_suits(&s->spec.settings->tasks[task]);
}

/* The session gets the factors of a checkpoint. */
enum status session_read_factors(struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Collective. All workers get the leader's factors. */
enum status session_share_factors(struct session *s, struct error *err) MUST_USE;

#endif

/* The factors on the scores of a session's tasks (model/assemble/factors.h), and the sums that they come from. */
#ifndef MTPS_WORKER_CALIBRATE_APPLIED_SESSION_FACTORS_H
#define MTPS_WORKER_CALIBRATE_APPLIED_SESSION_FACTORS_H

#include "model/assemble/factors.h"
#include "worker/session/session.h"

/* Weighted sums of a regression task's labels and predictions over sampled rows. The predictions are not yet scaled
 * by the task's correction factor. */
struct amount_sums {
    double labels, predictions;
};

/* What the factor on a binary task's odds rests on. */
struct odds_basis {
    double past;           /* the positive labels behind the factor before this run or pass; 0: it gets a new one */
    double earlier_mean;   /* the mean score that the model before this run or pass gives its rows; 0: not measured */
    double positives;      /* the positive labels behind the present factor */
    double earlier_factor; /* the factor before this run or pass, which the scores that a source teaches lack */
};

/* What one task's factor comes from. Plain data, which checkpoints store. */
struct factor_sums {
    union {
        struct {
            struct amount_sums earlier; /* the sums of labels and predictions from earlier runs or passes */
            struct amount_sums all;     /* `earlier` plus the current run or pass; labels / predictions is the factor */
        };
        struct odds_basis odds;
    };
};

/* Whether training measures a factor on the task's amounts. It does not if the task's loss needs no correction, or if
 * the run resumes a checkpoint that was trained without measuring factors. */
static inline bool session_measures_factor(const struct session *s, size_t task)
{
    return s->factor_sums && factor_suits_amount(&s->spec.settings->tasks[task]);
}

/* Gives the session a checkpoint's factors. */
enum status session_read_factors(struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Lets each binary task that a hot start does not leave intact get a new factor, since its own was measured for other
 * weights. */
enum status session_review_factors(struct session *s, const struct hot_plan *plan, struct error *err) MUST_USE;
/* Collective. Gives all workers the leader's factors. */
enum status session_share_factors(struct session *s, struct error *err) MUST_USE;

#endif

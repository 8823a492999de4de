/* The losses of a task under two models on the same rows, and what they prove. The guard of a
 * followed job (worker/guard/fitness.h) and the comparison of two versions (judge.h) both decide by
 * these rules. All of it is arithmetic on its arguments, so a replay comes to the same verdicts. */
#ifndef MTPS_WORKER_JUDGE_EVIDENCE_H
#define MTPS_WORKER_JUDGE_EVIDENCE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/store/records.h"
#include "model/model.h"

enum { EVIDENCE_LEAST_ROWS = 20 }; /* rows or users that any verdict needs */

/* One labelled row of one task, with the logits that the compared models have given it. */
struct scored_row {
    float target, weight; /* as common/math/target.h defines them */
    /* The row's logits: `before` by the served model, or the model that is compared in its place; `late` by the new
     * model during training, just before it learnt the row, or NaN; and `after` by the finished new model. */
    float before, late, after;
};

struct task_evidence {
    bool finite;               /* all of the new model's scores are finite */
    struct loss_pair unlearnt; /* the new model's losses on rows just before it learnt them; the served model's */
    struct loss_pair learnt;   /* the losses of the new model and of the served one */
    struct loss_pair skill;    /* the losses of the model on rows that it had not learnt, and of a constant */
    struct loss_pair worth;    /* the losses of the new model and of a constant */
    double agreement;          /* the correlation of the new model's scores with the targets, as a z-score */
    /* Sums over the rows, which show whether predictions are too high or too low: of the labels, of the served
     * model's predictions (`before`), and of the new model's (`after`). `variance` is that of after - labels. All
     * are 0 if they were not measured. */
    double labels, before, after, variance;
    double movement;       /* how far the two models' scores differ, as the log loss that such noise would add */
    bool has_equal_labels; /* all labels are 0, or all are 1 in a binary task; only judge.h measures it */
    bool is_recall;        /* a retrieval task: the loss pairs hold recalls (loss_pair_add_recalls()) */
};

/* ---- losses ---- */

/* Converts a predicted score back to the model's raw output (logit). For a task with a duration, the score is a
 * share of that duration. A score outside the range of the task's loss, such as a probability of 0, is first moved
 * just inside it. */
double task_logit(const struct model_task *task, double score);
/* What training minimises, without the row's weight. */
double task_loss(const struct model_task *task, double logit, const struct scored_row *r);
/* The logit of the mean of n targets. */
double task_constant_logit(const struct model_task *task, double mean, double n);
/* Returns the cap on how much worse one row's loss may count under the new model than under the earlier one. For a
 * log loss, it is a constant number of nats. Other losses have no natural unit, so their cap is a multiple of the
 * earlier model's mean loss, `losses` / n. */
double task_most_harm(const struct model_task *task, double losses, double n);
/* Adds one row's losses under two models' logits to the pair. The own loss counts as worse than the other by at most
 * `most`. Without that cap, the few huge losses of a diverged model would inflate the variance so much that the
 * difference would pass for noise. */
void loss_pair_add(struct loss_pair *p, const struct model_task *task, const struct scored_row *r, double own_logit,
                   double other_logit, double most);
/* Adds the recalls that two rankers have for one user. A higher recall is better, unlike a loss, so the two are
 * stored swapped. */
void loss_pair_add_recalls(struct loss_pair *p, double own, double other);
/* The mean loss or recall of the first model and of the second; 0 without rows. */
double loss_pair_own(const struct loss_pair *p, bool is_recall);
double loss_pair_other(const struct loss_pair *p, bool is_recall);
/* Returns the standard deviation of the difference between the two models' losses (own - other). */
double loss_pair_deviation(const struct loss_pair *p);

/* Adds a row's label and the two models' predictions to their sums in `e` (labels, before, after and variance).
 * These show whether a model's mean prediction matches the mean label. */
void task_evidence_add_level(struct task_evidence *e, const struct model_task *task, const struct scored_row *r);
/* Computes the evidence on the new model from a small sample of scored rows. The sums of labels and predictions are
 * measured only for a binary task. */
void task_evidence_of(const struct model_task *task, const struct scored_row *rows, size_t n,
                      struct task_evidence *out);

/* ---- what they prove ---- */

/* By how many standard deviations a difference must exceed 0. */
enum certainty {
    CERTAIN_FOR_PROOF = 2, /* when a model must show that it is as good as the served one */
    CERTAIN_DAILY = 3,     /* once a day: five tasks then give about two false alarms a year */
    CERTAIN_ALWAYS = 4     /* for a test that is repeated all day */
};

/* Whether the first model's loss exceeds the second's by more than the share `tolerance` of the latter, and by more
 * than noise explains. False if there are too few rows. */
bool loss_pair_exceeds(const struct loss_pair *p, double tolerance, enum certainty c);

/* Returns the share by which the new model's loss may exceed the served model's. That is usually guard.tolerance.
 * But for a rare label, a model may beat a constant by less than that, so one that had forgotten everything would
 * pass. The result is therefore at most 10 * guard.tolerance (a fifth by default) of the served model's gain over a
 * constant. */
double task_tolerance(const struct task_evidence *e, double tolerance);

/* Whether the sum of the new model's predictions is more than `factor` times too high or too low, compared with the
 * sum of the labels, and the gap is too large to be chance. */
bool task_is_off_by(const struct task_evidence *e, double factor);
/* Whether the new model's predictions differ from the labels beyond noise and by a factor of 1.5, as no sound
 * model's do on sound rows. */
bool task_is_biased(const struct task_evidence *e);

/* The least that is asked of any model: finite scores that are neither upside down nor clearly
 * worse than a constant. */
bool task_is_sound(const struct task_evidence *e, double tolerance);

#endif

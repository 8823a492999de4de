/* Compares a new model with the served one in one task, for followed jobs, `mtps eval --against` and
 * `mtps retrain`. The callers score the rows, and this turns the scores into evidence (evidence.h).
 *
 * Both models are measured by the new one's loss, on its labels. Their predictions have the unit of
 * the label, so the served model may have been trained with another loss.
 *
 * Two kinds of rows are left out, because a few of them would decide the result: those whose label is
 * a placeholder, as in training, and *odd* ones. Rows are odd if they are at most 1 in 100 of those
 * with a label other than 0, and each has a larger weighted loss than all ordinary rows together.
 *
 * The rows are visited several times. The sums are exact, so threads and workers may divide the rows
 * in any way:
 *
 *   struct judging j = {.task = task, .limits = limits, .has_served = true};
 *   do {
 *       struct judge_tally all = {0};
 *       ... judge_add(&j, row, &all) for each row, or judge_merge() of such tallies ...
 *   } while (judge_end_visit(&j, &all));
 *   ... j.evidence ... */
#ifndef MTPS_WORKER_JUDGE_JUDGE_H
#define MTPS_WORKER_JUDGE_JUDGE_H

#include "common/math/exact_sum.h"
#include "data/feature/fit.h"
#include "worker/judge/evidence.h"

struct judged_row {
    float label, weight, duration; /* as in row_labels.h; a label of NaN is absent */
    float candidate, served;       /* the new and the served model's score, after factors_for_loss() */
    float stands_for;              /* how many rows this one represents: above 1 if rows are sampled (sample.h) */
};

enum { JUDGE_SUMS = 22, JUDGE_MAGNITUDES = 256 };

/* The sums of one sweep over some rows, for comparing two models. Plain data, which may be sent. A zeroed struct has
 * no rows. */
struct judge_tally {
    uint64_t magnitudes[JUDGE_MAGNITUDES];
    struct exact_sum sums[JUDGE_SUMS];
};

/* How well each model orders the labels of a binary task, as an estimate of 2 AUC - 1. All are 0 if that is unknown. */
struct label_signal {
    double candidate, served, standard_error;
};

struct judging {
    const struct model_task *task;   /* the task as the new model defines it; its loss judges both models */
    const struct fit_limits *limits; /* the limits of the task's labels, or NULL */
    bool has_served;                 /* false: the task is new, and is compared only with a constant prediction */
    /* The share of the labels that has arrived (arrival.h), by which all predictions are scaled; 0 stands for 1. */
    double arrived;
    struct task_evidence evidence; /* the result: both models' losses */
    struct label_signal signal;    /* the result: how well each model orders the labels */
    /* The comparison reads the rows several times. These members hold the number of the current sweep, and what the
     * earlier ones have found. */
    size_t visit;
    double odd_loss, constant, most_harm, mean_logit, mean_target;
    bool has_levels;
};

/* Adds a row to a tally of the current sweep over the rows. Thread-safe. */
void judge_add(const struct judging *j, const struct judged_row *row, struct judge_tally *to);
void judge_merge(struct judge_tally *to, const struct judge_tally *more);
/* Ends one sweep over the rows, given the sums of all of them, and returns whether the rows must be read again. */
bool judge_end_visit(struct judging *j, const struct judge_tally *all);

/* Compares the two models on rows that one thread has, making all sweeps over them at once. */
void judge_rows(struct judging *j, const struct judged_row *rows, size_t n);

/* Whether the task's loss is lowest for predicting the mean target. */
bool judge_predicts_mean(const struct model_task *task);
/* Returns the value for judging.arrived, given the share of the task's labels that has arrived. It is 0 if all have,
 * or if the task's predictions cannot be scaled to a share. */
double judge_share_arrived(const struct model_task *task, double share);
/* The name of the measure: "logloss", the loss's own name, or "loss_expression". */
const char *judge_measure(const struct model_task *task);

enum judge_verdict { JUDGE_TOO_FEW, JUDGE_EQUAL_LABELS, JUDGE_OK, JUDGE_WORSE };

/* Returns the verdict of a test that is made once. A new task is compared with a constant. `tolerance` is
 * guard.tolerance. A test whose labels are all 0, or all 1, decides nothing unless scores are not finite, since
 * the more extreme scores would always win. */
enum judge_verdict judge_verdict(const struct task_evidence *e, bool has_served, double tolerance);

/* Whether the labels look as if some had not arrived yet. The new model then ranks the rows correctly, but predicts
 * more than the labels show, while the served model predicts less and so has an unfair advantage. */
bool judge_labels_seem_incomplete(const struct task_evidence *e);

#endif

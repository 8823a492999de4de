/* Successive halving. All cells train for a ninth of their steps, the best third of them up to
 * a third of the steps, and the best third of these to the end. Rounds that are longer than an
 * epoch end at an epoch boundary. Cells are ranked by their metrics on data.valid. Every decision
 * follows from the runs' files, so an interrupted study resumes, and a study with added cells
 * ranks them all again. */
#ifndef MTPS_CLI_COMPARE_HALVING_H
#define MTPS_CLI_COMPARE_HALVING_H

#include "cli/compare/compare.h"

enum { HALVING_ROUNDS = 2, HALVING_KEEP = 3 /* a round keeps one cell in this many */ };

/* Starts a round. Runs that have not reached its last step (compare_run.until) become
 * RUN_WAITING, and the others RUN_PAUSED. With round = HALVING_ROUNDS, all remaining runs wait
 * to be trained to the end. */
enum status halving_begin(struct compare *c, size_t round, struct error *err) MUST_USE;

/* Marks a run as paused at the end of its round, and reads its validation metrics. */
enum status halving_paused(struct compare_run *r, struct error *err) MUST_USE;

/* Whether `cell` is sure to be dropped at the end of this round of halving, because enough other cells already have
 * a better score. */
bool halving_is_beaten(const struct compare *c, size_t round, size_t cell);

/* Ends a round: the runs of all but the best cells become RUN_DROPPED. If a run has not reached
 * the round's last step, it becomes RUN_STOPPED and nothing is decided. */
enum status halving_end(struct compare *c, size_t round, struct error *err) MUST_USE;

/* A cell's score on data.valid after `step` steps; higher is better, and NaN means not measured.
 * It is the mean over the seeds of the metric that train.early_stop monitors, or otherwise of
 * auc (xauc for regression) over the tasks. */
double halving_score(const struct compare *c, size_t cell, uint64_t step);

/* The finished cell with the best final score on data.valid; 0 when none is finished. */
size_t halving_best(const struct compare *c);

/* The steps that were trained, as a fraction of the steps of a full comparison. */
double halving_trained(const struct compare *c);

#endif

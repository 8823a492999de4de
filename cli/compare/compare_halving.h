/* Successive halving: all cells train for a ninth of their steps, the best third of them up to a
 * third, and the best third of these to the end. From the first epoch on rounds end with epochs.
 * Cells are compared by their metrics on data.valid. What was decided follows from the runs' files
 * alone, so that an interrupted study goes on and one with more cells decides anew. */
#ifndef MTPS_CLI_COMPARE_HALVING_H
#define MTPS_CLI_COMPARE_HALVING_H

#include "cli/compare/compare.h"

enum { HALVING_ROUNDS = 2, HALVING_KEEP = 3 /* one of so many */ };

/* Before a round: runs that are not as far yet wait for training up to its last step
 * (compare_run.until), the others are paused. After the rounds (round = HALVING_ROUNDS) all that
 * are left wait for training to the end. */
enum status halving_begin(struct compare *c, size_t round, struct error *err) MUST_USE;

/* During it: a run has paused; reads its metrics. */
enum status halving_paused(struct compare_run *r, struct error *err) MUST_USE;

/* True when so many cells are better already that the rest of the round cannot save this one. */
bool halving_is_beaten(const struct compare *c, size_t round, size_t cell);

/* After it: RUN_DROPPED are the runs of all cells but the best. A run that did not get to the
 * round's last step is RUN_STOPPED; then nothing is decided. */
enum status halving_end(struct compare *c, size_t round, struct error *err) MUST_USE;

/* How good a cell was on data.valid after so many steps: the mean over its seeds of the metric
 * that train.early_stop watches, else of auc (xauc of times) over the tasks; larger is better.
 * NaN: not measured. */
double halving_score(const struct compare *c, size_t cell, uint64_t step);

/* Of the cells whose runs are all done the best on data.valid at their end; 0 when there is none. */
size_t halving_best(const struct compare *c);

/* Share of the steps of all trainings that were made. */
double halving_trained(const struct compare *c);

#endif

/* The loss of always predicting the mean label, which the trials of init should beat. */
#ifndef MTPS_CLI_INIT_TUNE_CONSTANT_LOSS_H
#define MTPS_CLI_INIT_TUNE_CONSTANT_LOSS_H

#include "cli/init/guess.h"

/* Its log loss or RMSE on the inspected rows. A *relative loss* is divided by this, and
 * averaged over the tasks. */
double constant_loss(const struct guess_task *t);

/* Its relative loss on the rows of data.train that meet the condition. That is far from 1
 * if the labels drift or are rare. */
enum status constant_loss_where(struct guess *g, const char *where, double *out,
                                struct error *err) MUST_USE;

/* About the standard error of its relative loss on so many random rows. */
double constant_loss_error(const struct guess *g, double rows);

#endif

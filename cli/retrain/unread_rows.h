/* A retraining with counters need not read the files that earlier runs have learnt, but its checks of the data
 * should cover the whole log. This module makes up rows in place of those files. Their times, and their shares of
 * labelled and positive rows, follow the summary of learnt rows in the checkpoint. */
#ifndef MTPS_CLI_RETRAIN_UNREAD_ROWS_H
#define MTPS_CLI_RETRAIN_UNREAD_ROWS_H

#include "data/prepared/learnt/slots.h"

/* An iterator over synthetic rows that stand in for the files which a retraining does not read again. A zeroed
 * struct has no rows. */
struct unread_rows {
    const struct learnt_slots *record;
    const double *sizes; /* [n_tasks] the label that a positive row gets; `record` only counts such rows */
    uint64_t n;
    /* The iterator's position: the number of rows returned so far, the index of the current time span or file in
     * `record`, and the index of the row within that span or file. */
    uint64_t n_given, slot, row;
};

/* Returns an iterator over synthetic rows for the learnt rows that `record` summarises. It borrows both arguments,
 * so `sizes` may be filled in later. */
struct unread_rows unread_rows_of(const struct learnt_slots *record, const double *sizes);
double unread_rows_positive_share(const struct unread_rows *u, size_t task);
/* Gives the time and the labels of the next row, which must exist, and moves on by `stride` rows. */
double unread_rows_next(struct unread_rows *u, uint64_t stride, float *labels);

#endif

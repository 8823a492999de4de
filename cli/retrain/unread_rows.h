/* Synthetic rows for the files that a run with counters leaves unread, so that the checks of a retraining see the
 * whole log. They have the times, and the shares of labelled and positive rows, that the record of learnt rows has. */
#ifndef MTPS_CLI_RETRAIN_UNREAD_ROWS_H
#define MTPS_CLI_RETRAIN_UNREAD_ROWS_H

#include "data/prepared/learnt/slots.h"

/* An iterator over synthetic rows that stand in for the files which a retraining does not read again. A zeroed
 * struct has no rows. */
struct unread_rows {
    const struct learnt_slots *record;
    const double *sizes; /* by task: the value of a positive label, which `record` lacks */
    uint64_t n;
    uint64_t n_given, slot, row; /* rows given so far; the current time span or file of `record`; the row in it */
};

/* Returns an iterator over synthetic rows for the learnt rows that `record` summarises. It borrows both arguments,
 * so `sizes` may be filled in later. */
struct unread_rows unread_rows_of(const struct learnt_slots *record, const double *sizes);
double unread_rows_positive_share(const struct unread_rows *u, size_t task);
/* Gives the time and the labels of the next row, which must exist, and moves on by `stride` rows. */
double unread_rows_next(struct unread_rows *u, uint64_t stride, float *labels);

#endif

/* The item, the time and the labels of each row of data.eval, and of the last rows of training and validation. One
 * worker reads them alone. */
#ifndef MTPS_WORKER_EVAL_SHOWN_ROWS_H
#define MTPS_WORKER_EVAL_SHOWN_ROWS_H

#include "common/base/containers/sets.h"
#include "data/prepared/rows/shown_columns.h"
#include "worker/session/session.h"

/* The most rows that are read of data.eval, and of each of the training and validation data. */
enum { SHOWN_MOST_MEASURED = 5000000, SHOWN_MOST_EARLIER = 2000000 };

struct shown_row {
    double time;    /* in seconds; -INFINITY if the row has none */
    uint32_t item;  /* an index of `items`; SET_NONE if the row has none */
    uint32_t place; /* the row's index into the labels and weights, where data.eval's rows come first */
};

struct shown_rows {
    struct text_cfg time;
    struct shown_item item;
    struct shown_row *rows; /* [n] sorted by time */
    size_t n, n_measured;
    float *labels, *weights; /* [n, n_scores] */
    uint64_t *groups;        /* [n] each row's data.group, indexed like `labels` */
    struct key_set items;
    struct arena arena;
};

/* Finds which columns hold a row's time and its item, from the first rows of data.eval. out->item.column is NULL if
 * either is not found, or if the rows with one data.group do not look like a list of items shown together. Close
 * `out` also after a failure. */
enum status shown_rows_open(const struct session *s, struct shown_rows *out, struct error *err) MUST_USE;
/* Reads each row's item, time and labels, once shown_rows_open() has found the item's column. */
enum status shown_rows_read(const struct session *s, struct shown_rows *r, struct error *err) MUST_USE;
void shown_rows_close(struct shown_rows *r);

#endif

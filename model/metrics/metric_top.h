/* nDCG@k and recall@k of one group, such as the rows of a user. Rows are ranked by
 * falling score; y_p is the label at rank p, from 1:
 *
 *   DCG@k      sum of y_p / log2(1 + p) over p <= k
 *   nDCG@k     DCG@k / DCG@k of the rows ranked by their labels
 *   recall@k   sum of y_p over p <= k / sum of all labels
 *
 * Rows with equal scores share their ranks: the result is the mean over their orders. A
 * row of weight w takes w ranks, or that part of one. */
#ifndef MTPS_MODEL_METRICS_METRIC_TOP_H
#define MTPS_MODEL_METRICS_METRIC_TOP_H

#include <stdbool.h>
#include <stddef.h>

struct metric_top_row {
    float score;  /* not NaN */
    float label;  /* at least 0 */
    float weight; /* above 0 */
};

struct metric_top {
    size_t k;
    double ndcg, recall;
};

/* Adds the figures of rows[n_rows] to sums[n_sums], each at its k; n_sums <= MOST_TOP_K.
 * Overwrites the rows. False, and nothing is added, when all labels are equal: every
 * order of such a group is as good as any other. */
bool metric_top_add(struct metric_top_row *rows, size_t n_rows, struct metric_top *sums,
                    size_t n_sums);

#endif

/* nDCG@k and recall@k of one group, such as the rows of a user. Rows are ranked by
 * descending score, and y_p is the label at rank p = 1, 2, ...:
 *
 *   DCG@k      sum of y_p / log2(1 + p) over p <= k
 *   nDCG@k     DCG@k / DCG@k of the rows ranked by their labels
 *   recall@k   sum of y_p over p <= k / sum of all labels
 *
 * For rows with equal scores, the result is the mean over all their orders. A row of weight
 * w occupies w ranks, where w may be a fraction. */
#ifndef MTPS_MODEL_METRICS_METRIC_TOP_H
#define MTPS_MODEL_METRICS_METRIC_TOP_H

#include <stdbool.h>
#include <stddef.h>

struct metric_top_row {
    float score;  /* the model's score; never NaN */
    float label;  /* at least 0 */
    float weight; /* above 0 */
};

struct metric_top {
    size_t k;
    double ndcg, recall;
    double ndcg_error, recall_error; /* standard errors, where these are means over groups or users */
};

/* Adds the metrics of rows[n_rows] to each of sums[n_sums], at that sum's k. The rows are
 * overwritten, and n_sums is at most MOST_TOP_K. If all labels are equal, no ranking is
 * better than another, so it adds nothing and returns false. */
bool metric_top_add(struct metric_top_row *rows, size_t n_rows, struct metric_top *sums, size_t n_sums);

#endif

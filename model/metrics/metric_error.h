/* The standard errors of metrics: how much they vary between test sets of the same size.
 *
 * Each variance is the sum of the squared influences of independent units, which are the examples,
 * or the groups for a metric of groups. A unit of weight 3 is one draw with three times the influence,
 * so the scale of the weights does not matter. An error is NaN if there are too few units to give one.
 * Zeroed structs are empty. */
#ifndef MTPS_MODEL_METRICS_METRIC_ERROR_H
#define MTPS_MODEL_METRICS_METRIC_ERROR_H

#include "common/kinds/metric.h"
#include "model/metrics/metric_parts.h"

/* ---- means ---- */

/* Sums of the squared weights times 1, a value, and its square. */
struct metric_moments {
    double weight, value, square;
};

static inline void metric_moments_add(struct metric_moments *m, double squared_weight, double value)
{
    m->weight += squared_weight;
    m->value += squared_weight * value;
    m->square += squared_weight * value * value;
}

void metric_moments_join(struct metric_moments *m, struct metric_moments more);

/* The error of the weighted mean sum / weight. */
double metric_mean_error(struct metric_moments m, double sum, double weight);

/* Returns the standard error of a metric that is computed from a value for each example (`of_example`), such as its
 * loss. `values` and `labels` are the moments of those values and of the labels. `products` is the sum of weight^2 *
 * value * label over the examples. */
double metric_example_error(size_t metric, struct metric_totals totals, struct metric_moments values,
                            struct metric_moments labels, double products);

/* ---- AUC, by DeLong's method ---- */

/* The examples with one score: sums of their weights p as positives and n as negatives, and of the products. */
struct metric_tie {
    uint64_t score;
    double p, n, pp, pn, nn;
};

/* Running sums for the AUC's standard error, over the examples in ascending order of score. For each example, x is
 * the total weight of the negatives with a lower score, and y that of the positives; ties count half. */
struct metric_placements {
    struct metric_tie last; /* the examples with the highest score so far, not yet in the sums below */
    double p, n;
    struct metric_moments x, y;   /* moments of each example's x, weighted by p^2, and of its y, weighted by n^2 */
    double pn, pn_x, pn_y, pn_xy; /* sums of p n, p n x, p n y and p n x y; all 0 if every label is 0 or 1 */
};

/* The sums for the AUC's error over one range of the examples in order of score. The examples with its lowest score,
 * `first`, may tie with the end of the range before. */
struct metric_placed_part {
    struct metric_tie first;
    struct metric_placements rest;
};

/* Computes the sums for the AUC's error over one range of examples. rows[n], n > 0, are sorted by score. */
struct metric_placed_part metric_place(const struct metric_row *rows, size_t n);
void metric_placements_join(struct metric_placements *all, const struct metric_placed_part *next);
double metric_auc_error(struct metric_placements all, double auc);

/* ---- XAUC ---- */

/* Estimates the standard error of the XAUC from a pseudo-random sample of the examples, which is chosen by their
 * positions, and so is the same for any layout. The n_zeros examples with the label 0 are sampled separately from
 * the others, so that rare nonzero labels are represented. Collective; only the leader gets *out. */
enum status metric_xauc_error(const struct metric_share *s, uint64_t n_zeros, double *out, struct error *err) MUST_USE;

#endif

/* Exact metrics of held-out rows. Each member of a team adds the blocks of rows that it has
 * scored, and holds and sorts only its share. The results have the same bits for any number
 * of members (metric_parts.h).
 *
 *   auc      rank sum with mean ranks for ties; a label y in (0, 1) counts as y
 *            positives and 1 - y negatives
 *   logloss  mean of softplus(z) - y z, from logits, in double
 *   pcoc     sum of predictions / sum of labels
 *   gauc     mean of the groups' aucs weighted by their rows; groups with one
 *            class are left out
 *   mae, rmse  of predictions against labels
 *   xauc     share of the pairs of rows with different labels whose predictions are
 *            in the labels' order; equal predictions count one half
 *   gxauc    mean of the groups' xaucs weighted by their rows; groups with one label
 *            are left out
 *   top      means of the groups' nDCG@k and recall@k (metric_top.h), each group counted
 *            once; groups with one label are left out. NaN with a label below 0
 *   lists    means of the groups' aucs and of 1 / the rank of their first positives, each
 *            group counted once; groups with one class are left out
 *   named    gauc, gxauc and nDCG@k again, with the rows in the order of each named score
 *            (docs/serve/ranking.md) in place of that of the predictions
 *   tenths   means of predictions and labels in each tenth of the rows, in order of their
 *            predictions: a calibrated model has equal ones
 *
 * A row counts for a task when its label is present (not NaN) and its weight is not 0. A
 * row of weight w counts as w rows in every figure; `rows` and `positives` are numbers of
 * rows. Values that do not exist (auc of one class or of labels
 * outside [0, 1], xauc of one label, pcoc without positives) are NaN. Not
 * thread-safe. */
#ifndef MTPS_MODEL_METRICS_METRIC_H
#define MTPS_MODEL_METRICS_METRIC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/team.h"
#include "common/config/ranking_limits.h"
#include "common/config/settings.h"
#include "common/kinds/metric.h"
#include "model/metrics/metric_top.h"

enum { METRIC_TENTHS = 10 };

struct metric_named {
    const char *name; /* for the caller to set */
    double gauc, gxauc, ndcg[MOST_TOP_K];
    double gauc_error, gxauc_error, ndcg_error[MOST_TOP_K];
};

struct metric_lists {
    uint64_t n;            /* groups with both classes; with 0, the rest has no meaning */
    double auc, auc_error; /* the mean and its standard error, which one group lacks */
    double mrr;            /* NaN unless every label is 0 or 1 */
};

/* The recalls at the first K of a feed and of a simple list, and the standard error of their difference. */
struct metric_contest {
    double feed, rival, error;
};

/* serve/score/list_recall.h describes these. */
struct metric_repeats {
    double share; /* of the targets; with 0, nothing was measured */
    struct metric_contest buy_again, discover;
};

/* A task on the items that training never saw, beside the cosine of their vectors with the user's
 * (worker/eval/new_items.h). A figure that the task does not have is NaN. */
struct metric_new_items {
    uint64_t rows;         /* of a ranking task; with 0 rows and 0 users, nothing was measured */
    uint64_t users, items; /* of a retrieval task */
    struct metric_order {
        double auc, gauc, xauc, gxauc;
        double recall; /* among new items, for the first K of metrics.top_k */
    } model, cosine;
    double logloss, pcoc;
    double recall_error; /* the standard error of the model's lead */
};

struct metric_result {
    double auc, logloss, pcoc, gauc, mae, rmse, xauc, gxauc;
    double label_mean, label_variance; /* weighted; they describe a constant predictor */
    double positives; /* sum of labels, unweighted */
    uint64_t rows;    /* with a label */
    uint64_t groups;  /* that count in gauc */
    uint64_t gxauc_groups;
    uint64_t ungrouped; /* rows with a label whose group is missing */
    struct metric_top top[MOST_TOP_K]; /* [n_top], as metric_set_top_k asked */
    size_t n_top;
    struct metric_lists lists;
    /* The same groups in the order of their items' recent rates, if the caller measures that. */
    struct metric_item_rate {
        struct metric_lists lists;
        double ndcg[MOST_TOP_K];
        double mrr_error, ndcg_error[MOST_TOP_K];
    } item_rate;
    struct metric_new_items new_items;
    /* Of a retrieval task, whose `top` is over the whole catalogue (worker/eval/recall.h). Any
     * other task has no users. */
    struct metric_retrieval {
        uint64_t users;
        double coverage[MOST_TOP_K];
        struct metric_top popular[MOST_TOP_K];
        double popular_coverage[MOST_TOP_K];
        struct metric_top lately[MOST_TOP_K];
        struct metric_top served[MOST_TOP_K]; /* NaN until a bundle has given the lists */
        double unreachable, seen, unknown;    /* shares of the targets */
        /* The standard errors of the task's lead over the two popular lists, in the recall at the first K. */
        double popular_error, lately_error;
        double served_error; /* that of the served recall itself, if a bundle has given it */
        struct metric_repeats repeats;
    } retrieval;
    struct metric_named named[MOST_NAMED_SCORES]; /* [n_named] */
    size_t n_named;
    struct metric_tenth {
        double prediction, label;
    } tenths[METRIC_TENTHS]; /* of labels in [0, 1]; both 0 with fewer than ten rows */
    double others[MOST_METRICS][MOST_TOP_K]; /* of metrics without a field: see metric_get() */
    double errors[MOST_METRICS][MOST_TOP_K]; /* see metric_get_error() */
};

/* One value of a result: a line of metrics.def, and the index of its K in `top`, or 0. */
struct metric_at {
    size_t metric, top;
};
size_t metric_n_values(const struct metric_result *r, size_t metric); /* n_top or 1 */
double metric_get(const struct metric_result *r, struct metric_at at);
void metric_put(struct metric_result *r, struct metric_at at, double value);
/* The standard error of that value (metric_error.h), or NaN. */
double metric_get_error(const struct metric_result *r, struct metric_at at);
/* The log loss of always predicting the mean label. */
double metric_constant_logloss(double label_mean);
/* A result in which every metric is NaN. */
struct metric_result metric_unmeasured(uint64_t rows);
/* Sets the metrics that a task with this loss does not report to NaN. */
void metric_keep_fitting(struct metric_result *r, enum loss_kind loss);

struct metric; /* rows of all tasks */

enum status metric_create(size_t n_tasks, struct metric **out,
                          struct error *err) MUST_USE;
void metric_destroy(struct metric *m);
/* Asks metric_finalize for `top` at these k, at most MOST_TOP_K. Borrowed. */
void metric_set_top_k(struct metric *m, struct sizes_cfg top_k);
/* Rows with this group key are in no group. Call it before the first block. */
void metric_set_missing_group(struct metric *m, uint64_t key);
/* Spares the tasks after the first n the metrics of groups, which then are NaN. */
void metric_set_grouped_tasks(struct metric *m, size_t n);
/* Asks for the standard errors of auc and xauc in the first n tasks. The other errors cost next to nothing,
 * and are always there. */
void metric_set_error_tasks(struct metric *m, size_t n);
/* Lets metric_finalize use so many threads instead of one. The results have the same bits. */
void metric_set_threads(struct metric *m, size_t n);
/* Asks for the metrics of the first n_tasks tasks under n named scores, which
 * metric_add_named gives. Call it before the first block. */
void metric_set_named(struct metric *m, size_t n, size_t n_tasks);

/* A row block, once. scores (what users see), logits, labels: [n, n_tasks]; weights: the
 * same, at least 0, or NULL (then in all blocks): 1; group: [n] hashes, or NULL when there
 * are no groups (then in all blocks). Copied, unless no row has a label. With NULL for logits,
 * only the metrics of the order are measured. */
enum status metric_add(struct metric *m, uint64_t block, size_t n, const float *scores,
                       const float *logits, const float *labels, const float *weights,
                       const uint64_t *group,
                       struct error *err) MUST_USE;

/* Moves the blocks that another thread has added to a metric with the same settings. Their memory stays
 * with `from`, so destroy that one after metric_finalize. */
enum status metric_take_blocks(struct metric *m, struct metric *from, struct error *err) MUST_USE;

/* Follows metric_add or metric_take_blocks, with the named scores[n, n_named] of the same block. NaN ranks last. */
void metric_add_named(struct metric *m, uint64_t block, const double *named);

/* Rows in the blocks so far. */
uint64_t metric_n_rows(const struct metric *m);
/* Appends the blocks so far, for a member of the same build that finalizes them alone. */
void metric_pack(const struct metric *m, struct buffer *out);
/* Adds the blocks that begin at *bytes, and advances it. */
enum status metric_unpack(struct metric *m, const char **bytes, struct error *err) MUST_USE;

/* Collective; sets out[n_tasks] at every member. A member adds its blocks in any order, but
 * their indices must exceed those of the members before it. ST_INTERNAL if they do not, or
 * if a block was added twice. */
enum status metric_finalize(struct metric *m, const struct team *team,
                            struct metric_result *out, struct error *err) MUST_USE;

#endif

/* The values of a result by the numbers of their metrics (metric.h). */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/kinds/metric_numbers.h"
#include "common/math/fmath.h"
#include "model/metrics/metric.h"

#define FIELD(name) (1 + offsetof(struct metric_result, name))

/* For the metrics that have a named member in struct metric_result, that member's offset. Warnings and the guard
 * read those members. A new metric needs none. */
static const size_t fields[N_METRICS] = {
    [METRIC_auc] = FIELD(auc),
    [METRIC_logloss] = FIELD(logloss),
    [METRIC_pcoc] = FIELD(pcoc),
    [METRIC_gauc] = FIELD(gauc),
    [METRIC_mae] = FIELD(mae),
    [METRIC_rmse] = FIELD(rmse),
    [METRIC_xauc] = FIELD(xauc),
    [METRIC_gxauc] = FIELD(gxauc),
    [METRIC_ndcg] = FIELD(top[0].ndcg),
    [METRIC_recall] = FIELD(top[0].recall),
    [METRIC_list_auc] = FIELD(lists.auc),
    [METRIC_mrr] = FIELD(lists.mrr),
};

static size_t offset_of(struct metric_at at)
{
    assert(at.metric < N_METRICS);
    assert(at.top < (metric_entries[at.metric]->has_k ? MOST_TOP_K : 1));
    if (fields[at.metric]) return fields[at.metric] - 1 + at.top * sizeof(struct metric_top);
    return offsetof(struct metric_result, others) + (at.metric * MOST_TOP_K + at.top) * sizeof(double);
}

size_t metric_n_values(const struct metric_result *r, size_t metric)
{
    return metric_entries[metric]->has_k ? r->n_top : 1;
}

double metric_get(const struct metric_result *r, struct metric_at at)
{
    const bool is_of_lists = at.metric == METRIC_list_auc || at.metric == METRIC_mrr;
    if (is_of_lists && !r->lists.n) return (double)NAN;
    double value;
    memcpy(&value, (const char *)r + offset_of(at), sizeof value);
    return value;
}

void metric_put(struct metric_result *r, struct metric_at at, double value)
{
    memcpy((char *)r + offset_of(at), &value, sizeof value);
}

double metric_get_error(const struct metric_result *r, struct metric_at at)
{
    if (isnan(metric_get(r, at))) return (double)NAN;
    if (at.metric == METRIC_ndcg) return r->top[at.top].ndcg_error;
    if (at.metric == METRIC_recall) return r->top[at.top].recall_error;
    if (at.metric == METRIC_list_auc) return r->lists.auc_error;
    return r->errors[at.metric][at.top];
}

double metric_constant_logloss(double label_mean)
{
    const double p = label_mean;
    return p > 0 && p < 1 ? -p * fmath_log(p) - (1 - p) * fmath_log1p(-p) : 0;
}

static void forget(struct metric_result *r, size_t metric)
{
    const size_t n = metric_entries[metric]->has_k ? MOST_TOP_K : 1;
    for (size_t top = 0; top < n; top++) {
        metric_put(r, (struct metric_at){metric, top}, (double)NAN);
        r->errors[metric][top] = (double)NAN;
    }
}

struct metric_result metric_unmeasured(uint64_t rows)
{
    struct metric_result r = {.rows = rows};
    for (size_t m = 0; m < N_METRICS; m++) forget(&r, m);
    return r;
}

void metric_keep_fitting(struct metric_result *r, enum loss_kind loss)
{
    for (size_t m = 0; m < N_METRICS; m++)
        if (!metric_fits(m, loss)) forget(r, m);
    if (!metric_fits(METRIC_list_auc, loss)) r->lists.n = 0;
}

#include "model/metrics/metric_top.h"

#include <stdlib.h>

#include "common/config/settings.h"
#include "common/math/fmath.h"

/* Ties are ordered too, so that sums do not depend on how qsort works. */
static int by_falling_score(const void *left, const void *right)
{
    const struct metric_top_row *a = left, *b = right;
    if (a->score != b->score) return a->score > b->score ? -1 : 1;
    if (a->label != b->label) return a->label > b->label ? -1 : 1;
    return (a->weight < b->weight) - (a->weight > b->weight);
}

/* Sums of the labels at the first k ranks. */
struct gain {
    double plain, discounted;
};

/* Rank p is the interval [p - 1, p); the label fills [from, to). */
static void add_ranks(struct gain *gain, double label, double from, double to)
{
    for (size_t rank = (size_t)from + 1; from < to; rank++) {
        double end = (double)rank < to ? (double)rank : to;
        gain->plain += label * (end - from);
        gain->discounted += label * (end - from) / fmath_log2((double)rank + 1);
        from = end;
    }
}

static struct gain gain_at(const struct metric_top_row *sorted, size_t n_rows, size_t k)
{
    struct gain gain = {0};
    double from = 0;
    for (size_t i = 0; i < n_rows && from < (double)k;) {
        float score = sorted[i].score;
        double labels = 0, weight = 0;
        for (; i < n_rows && sorted[i].score == score; i++) {
            labels += (double)sorted[i].weight * (double)sorted[i].label;
            weight += (double)sorted[i].weight;
        }
        double to = from + weight < (double)k ? from + weight : (double)k;
        add_ranks(&gain, labels / weight, from, to);
        from = to;
    }
    return gain;
}

bool metric_top_add(struct metric_top_row *rows, size_t n_rows, struct metric_top *sums,
                    size_t n_sums)
{
    bool labels_differ = false;
    for (size_t i = 1; i < n_rows; i++) labels_differ |= rows[i].label != rows[0].label;
    if (!labels_differ) return false;

    struct gain reached[MOST_TOP_K];
    qsort(rows, n_rows, sizeof *rows, by_falling_score);
    for (size_t i = 0; i < n_sums; i++) reached[i] = gain_at(rows, n_rows, sums[i].k);

    double labels = 0;
    for (size_t i = 0; i < n_rows; i++) {
        labels += (double)rows[i].weight * (double)rows[i].label;
        rows[i].score = rows[i].label;
    }
    qsort(rows, n_rows, sizeof *rows, by_falling_score);
    for (size_t i = 0; i < n_sums; i++) {
        struct gain best = gain_at(rows, n_rows, sums[i].k);
        sums[i].ndcg += reached[i].discounted / best.discounted;
        sums[i].recall += reached[i].plain / labels;
    }
    return true;
}

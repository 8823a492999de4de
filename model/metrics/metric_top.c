/* Ranking metrics of one group, with ties and weights as metric_top.h defines them. */
#include "model/metrics/metric_top.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "common/config/settings.h"
#include "common/math/fmath.h"

/* Compares rows by descending score. Ties get a fixed order too, so that the sums do not depend on the qsort in use. */
static int by_descending_score(const void *left, const void *right)
{
    const struct metric_top_row *a = left, *b = right;
    if (a->score != b->score) return a->score > b->score ? -1 : 1;
    if (a->label != b->label) return a->label > b->label ? -1 : 1;
    return (a->weight < b->weight) - (a->weight > b->weight);
}

enum { FEW_ROWS = 32, KNOWN_RANKS = 128 };

/* Sorts rows by descending score. Most groups are too small to repay the calls of qsort(). */
static void sort_rows(struct metric_top_row *rows, size_t n)
{
    if (n > FEW_ROWS) {
        qsort(rows, n, sizeof *rows, by_descending_score);
        return;
    }
    for (size_t i = 1; i < n; i++) {
        const struct metric_top_row row = rows[i];
        size_t to = i;
        for (; to > 0 && by_descending_score(&rows[to - 1], &row) > 0; to--) rows[to] = rows[to - 1];
        rows[to] = row;
    }
}

static double known_discounts[KNOWN_RANKS];

static void find_discounts(void)
{
    for (size_t rank = 0; rank < KNOWN_RANKS; rank++) known_discounts[rank] = fmath_log2((double)rank + 1);
}

static double discount_at(size_t rank)
{
    return rank < KNOWN_RANKS ? known_discounts[rank] : fmath_log2((double)rank + 1);
}

/* The cumulative gain of the first k ranks, without and with the discount. */
struct gain {
    double plain, discounted;
};

/* Adds one label to the cumulative gain, with and without the DCG discount. The label covers the ranks in [from,
 * to), where rank p is the interval [p - 1, p). The bounds may be fractions, since rows have weights. */
static void add_ranks(struct gain *gain, double label, double from, double to)
{
    for (size_t rank = (size_t)from + 1; from < to; rank++) {
        double end = (double)rank < to ? (double)rank : to;
        gain->plain += label * (end - from);
        gain->discounted += label * (end - from) / discount_at(rank);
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
        if (labels != 0) add_ranks(&gain, labels / weight, from, to);
        from = to;
    }
    return gain;
}

bool metric_top_add(struct metric_top_row *rows, size_t n_rows, struct metric_top *sums, size_t n_sums)
{
    assert(n_sums <= MOST_TOP_K);
    bool labels_differ = false;
    for (size_t i = 1; i < n_rows; i++) labels_differ |= rows[i].label != rows[0].label;
    if (!labels_differ) return false;

    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, find_discounts);
    struct gain reached[MOST_TOP_K];
    sort_rows(rows, n_rows);
    for (size_t i = 0; i < n_sums; i++) reached[i] = gain_at(rows, n_rows, sums[i].k);

    double labels = 0;
    for (size_t i = 0; i < n_rows; i++) {
        labels += (double)rows[i].weight * (double)rows[i].label;
        rows[i].score = rows[i].label;
    }
    sort_rows(rows, n_rows);
    for (size_t i = 0; i < n_sums; i++) {
        struct gain ideal = gain_at(rows, n_rows, sums[i].k);
        sums[i].ndcg += reached[i].discounted / ideal.discounted;
        sums[i].recall += reached[i].plain / labels;
    }
    return true;
}

/* Counts pairs of rows with the same item, within two samples and between them. */
#include "worker/guard/demand.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/order.h"
#include "common/base/smaller.h"

/* The threshold for saying that two samples of rows have different popular items. The test counts the pairs of rows,
 * one from each sample, that have the same item. There must be fewer than this share of the number expected if items
 * were equally popular in both samples. */
static const double LEAST_KEPT = 0.6;

void demand_add(struct demand *d, uint64_t item)
{
    d->items[d->n++ % DEMAND_ROWS] = item;
}

void demand_add_all(struct demand *d, const struct demand *more)
{
    for (size_t i = 0; i < smaller(more->n, DEMAND_ROWS); i++) demand_add(d, more->items[i]);
}

static void sort_items(struct demand *d)
{
    d->n = smaller(d->n, DEMAND_ROWS);
    qsort(d->items, d->n, sizeof *d->items, order_u64);
}

/* The pairs of a row of `a` and a row of `b` that have the same item. Both are sorted. */
static double count_pairs(const struct demand *a, const struct demand *b)
{
    size_t pairs = 0, first = 0, end = 0;
    for (size_t i = 0; i < a->n; i++) {
        while (first < b->n && b->items[first] < a->items[i]) first++;
        while (end < b->n && b->items[end] <= a->items[i]) end++;
        pairs += end - first;
    }
    return (double)pairs;
}

/* The chance that two different rows have the same item. */
static double concentration(const struct demand *d)
{
    double n = (double)d->n;
    return (count_pairs(d, d) - n) / (n * (n - 1));
}

bool demand_has_own_favourites(const struct demand *a, const struct demand *b)
{
    struct demand own = *a, other = *b;
    if (own.n < 2 || other.n < 2) return false;
    sort_items(&own);
    sort_items(&other);
    double expected = concentration(&own) * (double)own.n * (double)other.n;
    return count_pairs(&own, &other) + 3 * sqrt(expected) < LEAST_KEPT * expected;
}

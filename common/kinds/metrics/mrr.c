/* The mean reciprocal rank. */
#include <assert.h>
#include <float.h>

#include "common/kinds/metric.h"

/* Returns the expected reciprocal rank of the first positive among `tied` rows with equal scores, if they are put in
 * random order. `ahead` negatives have higher scores. A huge row weight would make the sum very long, so it stops
 * where all further terms add less than 1 / MOST_TERMS. */
static double tied_reciprocal_rank(double ahead, double positives, double tied)
{
    enum { MOST_TERMS = 100000 };
    assert(positives > 0 && positives <= tied);
    double mean = 0, none_yet = 1;
    for (int i = 0; i < MOST_TERMS && none_yet > DBL_EPSILON; i++) {
        double chance = tied - i > positives ? positives / (tied - i) : 1;
        mean += none_yet * chance / (ahead + i + 1);
        none_yet *= 1 - chance;
    }
    return mean;
}

static double of_group(const struct metric_example *ranked, size_t n, UNUSED size_t k)
{
    double ahead = 0;
    for (size_t i = 0; i < n;) {
        const float score = ranked[i].score;
        double positives = 0, tied = 0;
        for (; i < n && ranked[i].score == score; i++) {
            positives += (double)ranked[i].weight * (double)ranked[i].label;
            tied += (double)ranked[i].weight;
        }
        if (positives > 0) return tied_reciprocal_rank(ahead, positives, tied);
        ahead += tied;
    }
    return 0;
}

const struct metric_entry metric_entry_mrr = {
    .help = "The mean of 1 / the rank of a group's first positive row. Higher is "
            "better.",
    .labels = LABELS_BINARY,
    .better = BETTER_HIGHER,
    .by_group = true,
    .needs_classes = true,
    .of_group = of_group,
};

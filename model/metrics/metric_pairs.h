/* Counting pairs of sorted examples. A pair counts the product of its two weights. */
#ifndef MTPS_MODEL_METRICS_METRIC_PAIRS_H
#define MTPS_MODEL_METRICS_METRIC_PAIRS_H

#include "model/metrics/metric_parts.h"

/* Examples with one key. Each has a weight as the upper and one as the lower member of a
 * pair: for AUC these are its weights as a positive and as a negative. */
struct metric_run {
    uint64_t key;
    double upper, lower;
};

/* The pairs of a sequence in ascending order of its keys. Zeroed, it is empty. */
struct metric_pairs {
    struct metric_run last; /* may still grow, and is not yet in the sums below */
    double upper, lower;
    double ascending, tied; /* the upper member's key is greater, or equal */
};

/* Counts the last run. It must be called before the sums are read. */
static inline void metric_pairs_end_run(struct metric_pairs *p)
{
    p->ascending += p->last.upper * p->lower;
    p->tied += p->last.upper * p->last.lower;
    p->upper += p->last.upper;
    p->lower += p->last.lower;
    p->last.upper = p->last.lower = 0;
}

static inline void metric_pairs_add(struct metric_pairs *p, struct metric_run more)
{
    if (more.key != p->last.key) metric_pairs_end_run(p);
    p->last = (struct metric_run){more.key, p->last.upper + more.upper,
                                  p->last.lower + more.lower};
}

/* A stretch of such a sequence. Its first run may continue that of the stretch before. */
struct metric_stretch {
    struct metric_pairs first, rest;
};
enum metric_pairing {
    PAIR_CLASSES, /* a label y makes y of the weight upper, and 1 - y lower */
    PAIR_ALL      /* the whole weight is both */
};
/* rows[n], n > 0, are sorted by metric_key(). */
struct metric_stretch metric_stretch_of(const struct metric_row *rows, size_t n,
                                        enum metric_word major, enum metric_word minor,
                                        enum metric_pairing pairing);
void metric_pairs_join(struct metric_pairs *p, const struct metric_stretch *next);

/* Counts the pairs in which the earlier example has the greater WORD_RANK. Ranks are below
 * n_ranks, and scratch has n_ranks elements. */
double metric_reversed_pairs(const struct metric_row *rows, size_t n, size_t n_ranks,
                             double *scratch);

#endif

#include "model/metrics/metric_pairs.h"

static inline struct metric_run run_of(const struct metric_row *row, uint64_t key,
                                       enum metric_pairing pairing)
{
    double w = (double)row->weight, y = (double)metric_value_of(row->word[WORD_LABEL]);
    if (pairing == PAIR_ALL) return (struct metric_run){key, w, w};
    return (struct metric_run){key, w * y, w * (1 - y)};
}

struct metric_stretch metric_stretch_of(const struct metric_row *rows, size_t n,
                                        enum metric_word major, enum metric_word minor,
                                        enum metric_pairing pairing)
{
    struct metric_pairs first = {0}, rest = {0};
    uint64_t lowest = metric_key(rows, major, minor);
    size_t i = 0;
    for (; i < n && metric_key(&rows[i], major, minor) == lowest; i++)
        metric_pairs_add(&first, run_of(&rows[i], lowest, pairing));
    for (; i < n; i++)
        metric_pairs_add(&rest, run_of(&rows[i], metric_key(&rows[i], major, minor), pairing));
    return (struct metric_stretch){first, rest};
}

void metric_pairs_join(struct metric_pairs *p, const struct metric_stretch *next)
{
    const struct metric_pairs *rest = &next->rest;
    metric_pairs_add(p, next->first.last);
    if (rest->last.upper == 0 && rest->last.lower == 0) return; /* it has one key */
    metric_pairs_end_run(p);
    p->ascending += rest->ascending + rest->upper * p->lower;
    p->tied += rest->tied;
    p->upper += rest->upper;
    p->lower += rest->lower;
    p->last = rest->last;
}

/* The scratch is a Fenwick tree of the weights so far, indexed by descending rank. */
double metric_reversed_pairs(const struct metric_row *rows, size_t n, size_t n_ranks,
                             double *scratch)
{
    double sum = 0;
    memset(scratch, 0, n_ranks * sizeof *scratch);
    for (size_t i = 0; i < n; i++) {
        size_t index = n_ranks - 1 - rows[i].word[WORD_RANK];
        double w = (double)rows[i].weight, greater = 0;
        for (size_t j = index; j > 0; j &= j - 1) greater += scratch[j - 1];
        for (size_t j = index; j < n_ranks; j |= j + 1) scratch[j] += w;
        sum += w * greater;
    }
    return sum;
}

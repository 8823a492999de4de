#include "model/metrics/list_hits.h"

#include <assert.h>
#include <math.h>

#include "common/base/smaller.h"
#include "common/math/fmath.h"

static const double UNIT = 0x1p35; /* the fixed-point integer that stands for 1 */

static double gain_at(size_t rank)
{
    return 1 / fmath_log2((double)rank + 2);
}

struct list_hits list_hits_of(struct judged_list list, size_t k)
{
    struct list_hits hits = {.targets = (double)list.n_targets};
    for (size_t rank = 0; rank < smaller(list.n, k); rank++) {
        if (!list.is_target[rank]) continue;
        hits.found++;
        hits.gain += gain_at(rank);
    }
    if (hits.found == 0) return hits;
    assert(hits.found <= hits.targets);
    double ideal = 0;
    for (size_t rank = 0; rank < smaller(list.n_targets, k); rank++) ideal += gain_at(rank);
    hits.gain *= hits.targets / ideal;
    return hits;
}

void list_hits_add(struct list_hits *sum, struct list_hits more)
{
    sum->targets += more.targets;
    sum->found += more.found;
    sum->gain += more.gain;
}

void user_mean_add(struct user_mean *m, double value)
{
    user_mean_merge(m, (struct user_mean){1, llround(value * UNIT), llround(value * value * UNIT)});
}

void user_mean_merge(struct user_mean *m, struct user_mean other)
{
    m->n += other.n;
    m->sum += other.sum;
    m->squares += other.squares;
}

double user_mean_value(struct user_mean m)
{
    if (!m.n) return NAN;
    return (double)m.sum / (UNIT * (double)m.n);
}

double user_mean_error(struct user_mean m)
{
    if (m.n < 2) return NAN;
    double mean = user_mean_value(m);
    double variance = (double)m.squares / (UNIT * (double)m.n) - mean * mean;
    return sqrt(fmax(variance, 0) / (double)(m.n - 1));
}

void list_means_add(struct list_means *m, struct list_hits user)
{
    if (user.targets == 0) return;
    user_mean_add(&m->recall, user.found / user.targets);
    user_mean_add(&m->ndcg, user.gain / user.targets);
}

void list_means_merge(struct list_means *m, const struct list_means *other)
{
    user_mean_merge(&m->recall, other->recall);
    user_mean_merge(&m->ndcg, other->ndcg);
}

struct metric_top list_means_value(const struct list_means *m, size_t k)
{
    return (struct metric_top){.k = k,
                               .ndcg = user_mean_value(m->ndcg),
                               .recall = user_mean_value(m->recall),
                               .ndcg_error = user_mean_error(m->ndcg),
                               .recall_error = user_mean_error(m->recall)};
}

#include "data/feature/fit_values.h"

#include <float.h>
#include <math.h>

/* ---- bucket boundaries ---- */

struct sorted {
    const float *values;
    const uint64_t *counts;
    size_t n;
};

/* Returns how many examples have the sorted value at *at, and moves *at to the next larger value. */
static double take_value(const struct sorted *s, size_t *at)
{
    uint64_t count = 0;
    float value = s->values[*at];
    do count += s->counts ? s->counts[*at] : 1;
    while (++*at < s->n && s->values[*at] == value);
    return (double)count;
}

/* How a numeric feature's values divide into n frequent ones, which get a bucket each, and rare ones, which share
 * buckets. */
struct frequent {
    double least; /* the number of examples from which a value is frequent */
    size_t n;
    double rare; /* the number of examples whose value is not a frequent one */
};

static struct frequent count_frequent(const struct sorted *s, double least)
{
    struct frequent f = {.least = least};
    for (size_t at = 0; at < s->n;) {
        double count = take_value(s, &at);
        if (count >= least)
            f.n++;
        else
            f.rare += count;
    }
    return f;
}

/* Finds the values that have enough examples to fill a bucket alone. Taking them out
 * leaves fewer examples for each other bucket, so the search repeats until it finds no
 * more. */
static struct frequent find_frequent(const struct sorted *s, size_t buckets)
{
    struct frequent f = count_frequent(s, INFINITY);
    while (f.rare > 0 && f.n < buckets) {
        struct frequent more = count_frequent(s, f.rare / (double)(buckets - f.n));
        if (more.n == f.n) break;
        f = more;
    }
    return f;
}

/* Decides whether a bucket of a numeric feature ends before the next distinct value. The bucket has `filled`
 * examples so far, and the next value has `next`. `buckets` is the number of buckets left, and `rest` describes the
 * values left to place. Both include the current bucket. */
static bool ends_before(const struct frequent *rest, size_t buckets, double filled, double next)
{
    if (buckets <= rest->n) return false;
    size_t spare = buckets - rest->n;
    if (next < rest->least) return filled + next / 2 >= rest->rare / (double)spare;
    /* The next value is frequent enough for a bucket of its own. Ending the current bucket before it spends one of
     * the `spare` buckets, which the rare values share. The last spare bucket is spent only if it has at least half
     * of the remaining examples with rare values. */
    return spare > 1 || 2 * filled >= rest->rare;
}

void fit_choose_boundaries(const float *values, const uint64_t *counts, size_t n, size_t buckets, float *boundaries)
{
    const struct sorted s = {values, counts, n};
    struct frequent rest = find_frequent(&s, buckets);
    size_t chosen = 0;
    double filled = 0;
    bool has_frequent = false;
    for (size_t at = 0; at < n && chosen + 1 < buckets;) {
        float value = values[at];
        double count = take_value(&s, &at);
        if (has_frequent || (filled > 0 && ends_before(&rest, buckets - chosen, filled, count))) {
            boundaries[chosen++] = value;
            rest.rare -= filled;
            rest.n -= has_frequent;
            filled = 0;
        }
        has_frequent = count >= rest.least;
        if (!has_frequent) filled += count;
    }
    float last = chosen ? boundaries[chosen - 1] : n ? values[0] : 0;
    while (chosen + 1 < buckets) boundaries[chosen++] = last;
}

/* ---- constant columns ---- */

bool fit_is_rounding_noise(double low, double high)
{
    double spread = high - low;
    /* A range of 1 or more never counts as rounding noise, however large the values are. A column that counts as
     * constant is not scaled, so differences of that size would reach the model unscaled. */
    return spread < 1 && spread <= 4 * (double)FLT_EPSILON * fmax(fabs(low), fabs(high));
}

static void settle_column(struct fit_column *c, struct fit_observed *o, uint64_t rows)
{
    double low = o->count > 0 ? o->low : c->default_value;
    double high = o->count > 0 ? o->high : c->default_value;
    if (o->count < (double)rows) {
        low = fmin(low, c->default_value);
        high = fmax(high, c->default_value);
    }
    if (fit_is_rounding_noise(low, high)) high = low;
    o->low = low;
    o->high = high;
    /* Finds the transforms whose input is constant. Transforms are monotonic, so it is enough to test whether the
     * column's lowest and highest values become equal. */
    for (size_t t = 0; t < c->cfg->n_transforms; t++) {
        double x = fit_transform_first(c, low, t);
        if (x != fit_transform_first(c, high, t)) continue;
        enum transform_kind kind = c->cfg->transform[t].kind;
        if (kind != TRANSFORM_STANDARDIZE && kind != TRANSFORM_MINMAX) continue;
        c->stat[t][0] = x;
        c->stat[t][1] = kind == TRANSFORM_MINMAX ? x : 0;
    }
}

void fit_settle_constants(struct fit *f, uint64_t rows)
{
    for (size_t k = 0; k < f->schema->n_dense; k++) settle_column(&f->columns[k], &f->observed[k], rows);
}

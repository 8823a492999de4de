#include "worker/calibrate/amount_tally.h"

#include <math.h>

enum {
    OCTAVE_OF_ONE = 48,
    GAP_OCTAVES = 3, /* powers of 2 without any label that set an outlier apart from the rest */
    STRAY_ONE_IN = 100,
    LEAST_POSITIVE = 20, /* among fewer positive labels, none counts as an outlier */
    HANDFUL = 5
};

static size_t octave_of(float label)
{
    const int i = label > 0 ? ilogbf(label) + OCTAVE_OF_ONE : 0;
    return i < 0 ? 0 : i < AMOUNT_OCTAVES ? (size_t)i : AMOUNT_OCTAVES - 1;
}

static void add_total(struct amount_total *to, struct amount_total more)
{
    to->sums.labels += more.sums.labels;
    to->sums.predictions += more.sums.predictions;
    to->n_positive += more.n_positive;
}

void amount_tally_add(struct amount_tally *t, float label, float prediction, float weight)
{
    if (!isfinite(label) || !isfinite(prediction) || !(weight > 0)) return;
    struct amount_octave *o = &t->octaves[octave_of(label)];
    const double weighted = (double)weight * (double)label;
    if (o->total.n_positive == 0 || label < o->lowest) o->lowest = label;
    if (label > o->highest) o->highest = label;
    add_total(&o->total, (struct amount_total){{weighted, (double)weight * (double)prediction}, label > 0});
}

/* Finds where outliers begin among the labels, which are counted by octave (power of 2). Returns the first octave
 * that follows GAP_OCTAVES empty ones and has only a few labels from it on, or AMOUNT_OCTAVES if there is none. */
static size_t find_gap(const struct amount_tally *t)
{
    double n_above = 0;
    for (size_t i = 0; i < AMOUNT_OCTAVES; i++) n_above += t->octaves[i].total.n_positive;
    if (n_above < LEAST_POSITIVE) return AMOUNT_OCTAVES;
    const double few = fmax(n_above / STRAY_ONE_IN, 1);
    for (size_t i = 0, n_empty = 0; i < AMOUNT_OCTAVES; i++) {
        const double n = t->octaves[i].total.n_positive;
        if (n_empty >= GAP_OCTAVES && n_above <= few) return i;
        n_empty = n > 0 ? 0 : n_empty + 1;
        n_above -= n;
    }
    return AMOUNT_OCTAVES;
}

struct amount_total amount_tally_total(const struct amount_tally *t)
{
    const size_t gap = find_gap(t);
    struct amount_total all = {0};
    for (size_t i = 0; i < AMOUNT_OCTAVES; i++) {
        const struct amount_octave *o = &t->octaves[i];
        const bool is_stray = i >= gap && (o->total.n_positive <= HANDFUL || o->lowest == o->highest);
        if (!is_stray) add_total(&all, o->total);
    }
    return all;
}

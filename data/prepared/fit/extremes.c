/* Gaps between magnitudes are measured in bins of one power of two, so a gap of 7 is a factor of 128. */
#include "data/prepared/fit/extremes.h"

#include <assert.h>
#include <math.h>

enum {
    LEAST_VALUES = 100,
    NARROW_GAP = 7, /* a few labels are outliers if a gap of a factor 2^7 separates them from the rest */
    STRAY = 2000,   /* up to one label in so many, or a single one, counts as a stray outlier */
    WIDE_GAP = 13,  /* a label that is 2^13 times above the usual ones is an outlier even if it is frequent */
    MARKED = 4,     /* outliers beyond WIDE_GAP may be up to one in so many labels */
    WIDEST_GAP = 24,
    ROBUST_GAP = 6
};
/* From this size on, a gap of NARROW_GAP powers of two below it makes even a frequent label an outlier. Among watch
 * times in milliseconds, the placeholder 2147483647 has no wider gap below it. */
static const float HUGE_LABEL = 0x1p29f;

void magnitudes_add(struct magnitudes *m, float x)
{
    int bin;
    if (x == 0 || !isfinite(x)) return;
    (void)frexpf(x, &bin);
    assert(bin < MAGNITUDE_BINS);
    m->count[bin > 0 ? bin : 0]++;
}

void magnitudes_merge(struct magnitudes *m, const struct magnitudes *more)
{
    for (int bin = 0; bin < MAGNITUDE_BINS; bin++) m->count[bin] += more->count[bin];
}

static uint64_t count_above(const struct magnitudes *m, int bin)
{
    uint64_t n = 0;
    while (++bin < MAGNITUDE_BINS) n += m->count[bin];
    return n;
}

static uint64_t count_all(const struct magnitudes *m)
{
    return count_above(m, -1);
}

uint64_t magnitudes_from(const struct magnitudes *m, float limit)
{
    return isfinite(limit) ? count_above(m, ilogbf(limit)) : 0;
}

/* Returns the bin of magnitudes at which the bulk of the values ends: the lowest that has at most one in `one_in` of
 * them above it, or a single one. */
static int top_of_bulk(const struct magnitudes *m, uint64_t one_in)
{
    const uint64_t n = count_all(m), most = n > one_in ? n / one_in : 1;
    int bin = 0;
    while (count_above(m, bin) > most) bin++;
    return bin;
}

/* Returns the magnitude from which values are outliers: the end of the first `gap` consecutive empty bins above the
 * bulk of the values. The bulk is all but the largest one in `one_in`. It is INFINITY if there are too few values. */
static float end_of_gap(const struct magnitudes *m, uint64_t one_in, int gap)
{
    if (count_all(m) < LEAST_VALUES) return INFINITY;
    int top = top_of_bulk(m, one_in);
    for (int bin = top + 1; bin < MAGNITUDE_BINS && bin <= top + gap; bin++)
        if (m->count[bin]) top = bin;
    return ldexpf(1, top + gap);
}

float extremes_label_limit(const struct magnitudes *labels)
{
    const float of_any_size = fminf(end_of_gap(labels, STRAY, NARROW_GAP), end_of_gap(labels, MARKED, WIDE_GAP));
    return fminf(of_any_size, fmaxf(end_of_gap(labels, MARKED, NARROW_GAP), HUGE_LABEL));
}

/* A row weight is an outlier only if it exceeds the usual ones by about the number of rows, within WIDE_GAP and
 * WIDEST_GAP powers of two. Weights that balance a rare class are far above the rest too, but none of them outweighs
 * all the other rows together. */
float extremes_weight_limit(const struct magnitudes *weights)
{
    const uint64_t n = count_all(weights);
    int gap = WIDE_GAP;
    while (gap < WIDEST_GAP && n >> gap) gap++;
    return end_of_gap(weights, MARKED, gap);
}

float extremes_robust_limit(const struct magnitudes *labels)
{
    return ldexpf(1, top_of_bulk(labels, MARKED) + ROBUST_GAP);
}

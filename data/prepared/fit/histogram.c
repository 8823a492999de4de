/* A histogram of floats. Each bin holds the values with the same leading bits, and a hash set maps those bits to the
 * bin. */
#include "data/prepared/fit/histogram.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "data/feature/fit_values.h"

enum { LEAST_BINS = 8192, BINS_PER_BUCKET = 32 };

static size_t most_bins(const struct histogram *h)
{
    size_t n = BINS_PER_BUCKET * h->n_buckets;
    return n > LEAST_BINS ? n : LEAST_BINS;
}

/* Whether the roundest value of bin a has fewer decimal digits than that of bin b. Of equally round values the
 * lowest wins, so the order of the rows does not matter. */
static bool is_rounder(const struct histogram_bin *a, const struct histogram_bin *b)
{
    if (a->roundness != b->roundness) return a->roundness > b->roundness;
    return a->round < b->round;
}

/* Merges `more` into its bin. A bin counts two of its values exactly: the lowest, and the one with the fewest
 * decimal digits. When a new value replaces either, that count starts again. */
static bool put(struct histogram *h, struct histogram_bin more)
{
    uint32_t bits;
    size_t n = h->index.n;
    memcpy(&bits, &more.low, sizeof bits);
    if (!ARRAY_RESERVE(h->bins, h->capacity, n + 1)) return false;
    uint32_t i = key_set_add(&h->index, bits >> h->dropped);
    if (i == SET_NONE) return false;
    struct histogram_bin *bin = &h->bins[i];
    if (i == n) {
        *bin = more;
        return true;
    }
    if (more.low < bin->low) {
        bin->low = more.low;
        bin->n_low = 0;
    }
    if (is_rounder(&more, bin)) {
        bin->round = more.round;
        bin->roundness = more.roundness;
        bin->n_round = 0;
    }
    if (more.high > bin->high) bin->high = more.high;
    if (more.low == bin->low) bin->n_low += more.n_low;
    if (more.round == bin->round) bin->n_round += more.n_round;
    bin->count += more.count;
    return true;
}

/* Coarsens the histogram: ignores the lowest `dropped` bits of each float, and merges the bins that then coincide.
 * Bins only move towards the front of the array, so this works in place. */
static bool drop_bits(struct histogram *h, unsigned dropped)
{
    size_t n = h->index.n;
    h->dropped = dropped;
    key_set_clear(&h->index);
    for (size_t i = 0; i < n; i++)
        if (!put(h, h->bins[i])) return false;
    return true;
}

static bool add_bin(struct histogram *h, struct histogram_bin more)
{
    bool ok = put(h, more);
    while (ok && h->index.n > most_bins(h)) ok = drop_bits(h, h->dropped + 1);
    return ok;
}

/* How round a value is: 0 with more than three decimals, and 1 more for each digit fewer. */
static uint32_t roundness(float value)
{
    static const double scales[] = {1e3, 1e2, 1e1, 1, 1e-1, 1e-2, 1e-3};
    uint32_t n = 0;
    while (n < sizeof scales / sizeof *scales && (float)(rint((double)value * scales[n]) / scales[n]) == value) n++;
    return n;
}

bool histogram_add(struct histogram *h, float value, uint64_t count)
{
    if (value == 0) value = 0; /* turns -0 into 0 */
    return add_bin(h, (struct histogram_bin){value, value, value, roundness(value), count, count, count});
}

/* The short form in which the cache keeps a histogram's bin that has a single distinct value, as most have. */
struct single_bin {
    float value;
    uint32_t count;
};

static bool is_single(const struct histogram_bin *bin)
{
    return bin->low == bin->high && bin->count <= UINT32_MAX;
}

void histogram_pack(const struct histogram *h, struct buffer *out)
{
    size_t n = h->index.n, n_single = 0;
    for (size_t i = 0; i < n; i++) n_single += is_single(&h->bins[i]);
    pack_u64(out, h->dropped);
    pack_u64(out, n_single);
    pack_u64(out, n - n_single);
    for (size_t i = 0; i < n; i++) {
        const struct single_bin single = {h->bins[i].low, (uint32_t)h->bins[i].count};
        if (is_single(&h->bins[i])) pack(out, &single, sizeof single);
    }
    for (size_t i = 0; i < n; i++)
        if (!is_single(&h->bins[i])) pack(out, &h->bins[i], sizeof *h->bins);
}

bool histogram_merge(struct histogram *h, struct unpacker *packed)
{
    unsigned dropped = unpack_u64(packed) % 32;
    uint64_t n_single = unpack_u64(packed), n = unpack_u64(packed);
    const struct single_bin *singles = unpack(packed, n_single, sizeof *singles);
    const struct histogram_bin *bins = unpack(packed, n, sizeof *bins);
    bool ok = dropped <= h->dropped || drop_bits(h, dropped);
    for (size_t i = 0; ok && singles && i < n_single; i++) ok = histogram_add(h, singles[i].value, singles[i].count);
    for (size_t i = 0; ok && bins && i < n; i++) ok = add_bin(h, bins[i]);
    return ok;
}

static int compare_bins(const void *a, const void *b)
{
    const struct histogram_bin *x = a, *y = b;
    return (x->low > y->low) - (x->low < y->low);
}

/* Returns how many of a bin's values are neither its lowest nor the one with the fewest decimal digits. The bin
 * counts those two exactly. */
static uint64_t n_others(const struct histogram_bin *bin)
{
    return bin->count - bin->n_low - (bin->round > bin->low ? bin->n_round : 0);
}

/* A weighted sample that stands for the histogram: n values in ascending order, and how often each counts. */
struct points {
    float *values;
    uint64_t *counts;
    size_t n;
};

static void add_point(struct points *p, float value, uint64_t count)
{
    p->values[p->n] = value;
    p->counts[p->n++] = count;
}

/* Appends points that stand for a histogram bin's values to `p`. The bin has exact counts of its lowest value and of
 * the one with the fewest decimal digits, so these become points of their own. Its other values are spread evenly
 * over `parts` points across the bin. */
static void spread_bin(const struct histogram_bin *bin, uint64_t parts, struct points *p)
{
    uint64_t rest = n_others(bin);
    double width = (double)bin->high - (double)bin->low;
    bool round_is_due = bin->round > bin->low;
    add_point(p, bin->low, bin->n_low);
    for (uint64_t i = 0; i < parts; i++) {
        float x = (float)((double)bin->low + width * ((double)i + 0.5) / (double)parts);
        if (round_is_due && x >= bin->round) {
            add_point(p, bin->round, bin->n_round);
            round_is_due = false;
        }
        add_point(p, x, rest / parts + (i < rest % parts));
    }
    if (round_is_due) add_point(p, bin->round, bin->n_round);
}

bool histogram_boundaries(struct histogram *h, float *boundaries)
{
    size_t n_bins = h->index.n, fine = BINS_PER_BUCKET * h->n_buckets;
    uint64_t total = 0;
    for (size_t i = 0; i < n_bins; i++) total += n_others(&h->bins[i]);
    if (n_bins) qsort(h->bins, n_bins, sizeof *h->bins, compare_bins);
    struct points p = {mem_array(3 * n_bins + fine, sizeof *p.values), mem_array(3 * n_bins + fine, sizeof *p.counts),
                       0};
    bool ok = p.values && p.counts;
    for (size_t i = 0; ok && i < n_bins; i++) {
        uint64_t rest = n_others(&h->bins[i]);
        uint64_t parts = rest ? 1 + (uint64_t)((__uint128_t)rest * fine / total) : 0;
        spread_bin(&h->bins[i], parts < rest ? parts : rest, &p);
    }
    if (ok) fit_choose_boundaries(p.values, p.counts, p.n, h->n_buckets, boundaries);
    mem_free(p.values);
    mem_free(p.counts);
    return ok;
}

void histogram_close(struct histogram *h)
{
    key_set_close(&h->index);
    mem_free(h->bins);
}

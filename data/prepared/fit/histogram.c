/* Bins are found by a hash set of their leading bits. */
#include "data/prepared/fit/histogram.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "data/feature/fit_values.h"

enum { LEAST_BINS = 8192, BINS_PER_BUCKET = 32 };

static size_t most_bins(const struct histogram *h)
{
    size_t n = BINS_PER_BUCKET * h->n_buckets;
    return n > LEAST_BINS ? n : LEAST_BINS;
}

static bool put(struct histogram *h, struct histogram_bin more)
{
    uint32_t bits;
    size_t n = h->index.n;
    memcpy(&bits, &more.low, sizeof bits);
    if (!ARRAY_RESERVE(h->bins, h->capacity, n + 1)) return false;
    uint32_t i = key_set_add(&h->index, bits >> h->dropped);
    if (i == SET_NONE) return false;
    struct histogram_bin *bin = &h->bins[i];
    if (i == n) *bin = (struct histogram_bin){.low = more.low, .high = more.high};
    if (more.low < bin->low) {
        bin->low = more.low;
        bin->n_low = 0;
    }
    if (more.high > bin->high) {
        bin->high = more.high;
        bin->n_high = 0;
    }
    if (more.high == bin->high) bin->n_high += more.n_high;
    if (more.low == bin->low) bin->n_low += more.n_low;
    bin->count += more.count;
    return true;
}

/* Bins only move towards the front, so this works in place. */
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

bool histogram_add(struct histogram *h, float value, uint64_t count)
{
    if (value == 0) value = 0; /* not -0 */
    return add_bin(h, (struct histogram_bin){value, value, count, count, count});
}

void histogram_pack(const struct histogram *h, struct buffer *out)
{
    pack_u64(out, h->dropped);
    pack_u64(out, h->index.n);
    pack(out, h->bins, h->index.n * sizeof *h->bins);
}

bool histogram_merge(struct histogram *h, struct unpacker *packed)
{
    unsigned dropped = unpack_u64(packed) % 32;
    uint64_t n = unpack_u64(packed);
    const struct histogram_bin *bins = unpack(packed, n, sizeof *bins);
    bool ok = dropped <= h->dropped || drop_bits(h, dropped);
    for (size_t i = 0; ok && bins && i < n; i++) ok = add_bin(h, bins[i]);
    return ok;
}

static int compare_bins(const void *a, const void *b)
{
    const struct histogram_bin *x = a, *y = b;
    return (x->low > y->low) - (x->low < y->low);
}

static uint64_t count_between_ends(const struct histogram_bin *bin)
{
    return bin->low < bin->high ? bin->count - bin->n_low - bin->n_high : 0;
}

bool histogram_boundaries(struct histogram *h, float *boundaries)
{
    size_t n_bins = h->index.n, fine = BINS_PER_BUCKET * h->n_buckets, n = 0;
    uint64_t total = 0;
    for (size_t i = 0; i < n_bins; i++) total += count_between_ends(&h->bins[i]);
    if (n_bins) qsort(h->bins, n_bins, sizeof *h->bins, compare_bins);
    float *values = mem_array(3 * n_bins + fine, sizeof *values);
    uint64_t *counts = mem_array(3 * n_bins + fine, sizeof *counts);
    bool ok = values && counts;
    for (const struct histogram_bin *bin = h->bins; ok && bin < h->bins + n_bins; bin++) {
        uint64_t rest = count_between_ends(bin);
        uint64_t parts = rest ? 1 + (uint64_t)((__uint128_t)rest * fine / total) : 0;
        double width = (double)bin->high - (double)bin->low;
        if (parts > rest) parts = rest;
        values[n] = bin->low;
        counts[n++] = bin->n_low;
        for (uint64_t i = 0; i < parts; i++) {
            values[n] =
                (float)((double)bin->low + width * ((double)i + 0.5) / (double)parts);
            counts[n++] = rest / parts + (i < rest % parts);
        }
        if (bin->low == bin->high) continue;
        values[n] = bin->high;
        counts[n++] = bin->n_high;
    }
    if (ok) fit_choose_boundaries(values, counts, n, h->n_buckets, boundaries);
    mem_free(values);
    mem_free(counts);
    return ok;
}

void histogram_close(struct histogram *h)
{
    key_set_close(&h->index);
    mem_free(h->bins);
}

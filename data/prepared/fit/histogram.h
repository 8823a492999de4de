/* The distribution of a number, in bounded memory, for the boundaries of buckets.
 *
 * A bin holds the floats that agree in their leading bits. As few bits are dropped as keep
 * the bins within a limit, so up to that many distinct values are counted exactly. The
 * result depends only on the values, not on their order or on how histograms are merged. */
#ifndef MTPS_DATA_PREPARED_FIT_HISTOGRAM_H
#define MTPS_DATA_PREPARED_FIT_HISTOGRAM_H

#include "common/base/containers/sets.h"
#include "data/prepared/rows/packed.h"

/* A bin of a histogram. A frequent value needs a bucket of its own. It is nearly always the lowest of its bin or the
 * one with the fewest decimal digits, such as -1 or 9.99, so these two are counted exactly. */
struct histogram_bin {
    float low, high, round;
    uint32_t roundness; /* higher if `round`, the bin's roundest value, has fewer decimal digits */
    uint64_t count, n_low, n_round;
};

/* The distribution of one number. Set n_buckets, and zero the rest. Functions return false when memory is short. */
struct histogram {
    size_t n_buckets;
    unsigned dropped; /* low bits of a float that bins ignore */
    struct key_set index;
    struct histogram_bin *bins; /* [index.n] */
    size_t capacity;
};

bool histogram_add(struct histogram *h, float value, uint64_t count) MUST_USE;
void histogram_pack(const struct histogram *h, struct buffer *out);
bool histogram_merge(struct histogram *h, struct unpacker *packed) MUST_USE;
/* Gives the buckets' boundaries[n_buckets - 1], as fit_choose_boundaries() would from all the values. The values of
 * a bin that are not counted exactly are taken to be evenly spread. Nothing can be added afterwards. */
bool histogram_boundaries(struct histogram *h, float *boundaries) MUST_USE;
void histogram_close(struct histogram *h);

#endif

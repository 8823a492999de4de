/* Adds up the lanes' gradients of one embedding row, in the order of a fixed binary tree over the lanes
 * (docs/internals/reasons.md). It visits only the lanes that have the row. Workers, relays and servers all add with
 * it. */
#ifndef MTPS_NET_LANE_SUM_H
#define MTPS_NET_LANE_SUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The gradient of one lane, or the sum of a subtree of lanes that begins at that lane. */
struct lane_term {
    uint32_t lane;
    const float *grad; /* [dim] */
};

/* out[dim] = the sum of terms[n], which are in the order of their lanes; n > 0. With bf16, each
 * term and each partial sum is rounded. */
void lane_sum(const struct lane_term *terms, size_t n, size_t dim, bool bf16, float *out);

#endif

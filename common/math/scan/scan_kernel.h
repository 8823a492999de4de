/* The layout of the item vectors that retrieval scans, quantised to int8, and the SIMD loops that read them.
 *
 * A vector is approximated as centre + scale * codes. Items are interleaved in blocks of SCAN_BLOCK, so that a loop
 * reads memory in order, and each SIMD lane sums up one item. A block is
 *
 *   codes   [n_groups, SCAN_BLOCK, SCAN_GROUP]   from -127 to 127
 *   floats  [SCAN_BLOCK]                         32 bits: the scale, above the bias
 *
 * Scale and bias are bfloat16, rounded up. An unused slot of a block has a bias of -inf. */
#ifndef MTPS_MATH_SCAN_SCAN_KERNEL_H
#define MTPS_MATH_SCAN_SCAN_KERNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

enum {
    SCAN_BLOCK = 16,
    SCAN_GROUP = 4,
    SCAN_LINE = SCAN_BLOCK * SCAN_GROUP, /* bytes of SCAN_GROUP codes for each item of a block */
    SCAN_AHEAD = 4096                    /* the prefetch distance in bytes; as much padding follows the last block */
};

/* A query in int8, which gives an upper bound of each item's score: scale * (step * <codes, the item's codes> +
 * slack) + bias. The item passes if its bound is above `floor`. */
struct scan_test {
    const int8_t *codes; /* [n_groups, SCAN_GROUP] the query's int8 codes */
    size_t n_groups;
    int32_t sum; /* the sum of all int8 values in `codes` */
    float step, slack, floor;
};

/* Writes upper bounds of the items' scores to bounds[n_blocks, SCAN_BLOCK], and sets bit i of passed[b] if the bound
 * of item i of block b is above t->floor. */
typedef void scan_run(const struct scan_test *t, const int8_t *blocks, size_t n_blocks, float *bounds,
                      uint16_t *passed);
scan_run scan_run_vnni, scan_run_avx2, scan_run_neon;

struct scan_kernel {
    bool (*is_supported)(void);
    scan_run *run;
};
/* The kernels of the scan. The fastest comes first, and plain C last. A zeroed one ends them. */
extern const struct scan_kernel scan_kernels[];

ALWAYS_INLINE int32_t scan_query_group(const struct scan_test *t, size_t group)
{
    int32_t codes;
    memcpy(&codes, t->codes + group * SCAN_GROUP, sizeof codes);
    return codes;
}

#endif

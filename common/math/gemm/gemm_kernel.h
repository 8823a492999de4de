/* The kernels that implement gemm.h, and what they share. Each sums in the order that OpenBLAS has
 * on some processors, so that a model has the same bits with either. */
#ifndef MTPS_MATH_GEMM_GEMM_KERNEL_H
#define MTPS_MATH_GEMM_GEMM_KERNEL_H

#include "common/math/gemm/gemm.h"

struct gemm_kernel {
    const char *name;
    /* Tells whether the kernel can reproduce the summation order of BLAS for this shape. */
    bool (*supports)(const struct gemm *g);
    /* Returns the number of floats of a packed b[k, n]. */
    size_t (*packed)(size_t k, size_t n);
    void (*run)(const struct gemm *g); /* needs up to 620 KB of stack */
};
extern const struct gemm_kernel gemm_haswell, gemm_skylake, gemm_cooper_lake;

/* Returns the i-th kernel that this processor can run, or NULL after the last. */
const struct gemm_kernel *gemm_kernel_at(size_t i);

/* Returns the size of the next block of a dimension. It is `most`, except that the last two
 * blocks split the remainder evenly. */
static inline size_t gemm_block_size(size_t left, size_t most, size_t multiple)
{
    if (left >= 2 * most) return most;
    return left > most ? (left / 2 + multiple - 1) / multiple * multiple : left;
}

/* Returns the part of g with terms [p, p + k) and columns [j, j + n). The sum of a block starts at 0 and is then
 * added to what the blocks before it left in c. */
struct gemm gemm_block(const struct gemm *g, size_t p, size_t k, size_t j, size_t n);

#endif

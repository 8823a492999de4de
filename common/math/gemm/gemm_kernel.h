/* The kernels behind gemm.h, and what they share. Each sums in the order that OpenBLAS has
 * on some processors, so that a model has the same bits with either. */
#ifndef MTPS_MATH_GEMM_GEMM_KERNEL_H
#define MTPS_MATH_GEMM_GEMM_KERNEL_H

#include "common/math/gemm/gemm.h"

struct gemm_kernel {
    const char *name;
    /* Is the order of BLAS known for these sizes? */
    bool (*takes)(const struct gemm *g);
    /* Floats of a packed b. */
    size_t (*packed)(size_t k, size_t n);
    void (*run)(const struct gemm *g); /* needs up to 620 KB of stack */
};
extern const struct gemm_kernel gemm_haswell, gemm_skylake, gemm_cooper_lake;

/* Number i of the kernels that this processor can run; NULL after the last. */
const struct gemm_kernel *gemm_kernel_at(size_t i);

/* The next block of a dimension: `most`, but the last two blocks share what is left. */
static inline size_t gemm_block_size(size_t left, size_t most, size_t multiple)
{
    if (left >= 2 * most) return most;
    return left > most ? (left / 2 + multiple - 1) / multiple * multiple : left;
}

/* Terms [p, p + k) of columns [j, j + n) of g. The sum of a block starts at 0 and is then
 * added to what the blocks before it left in c. */
struct gemm gemm_block(const struct gemm *g, size_t p, size_t k, size_t j, size_t n);

#endif

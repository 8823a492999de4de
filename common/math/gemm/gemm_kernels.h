/* The implementations of gemm.h, one for each instruction set. All give the same bits. */
#ifndef MTPS_MATH_GEMM_GEMM_KERNELS_H
#define MTPS_MATH_GEMM_GEMM_KERNELS_H

#include "common/math/gemm/gemm.h"

struct gemm_kernels {
    const char *name;
    bool (*runs_here)(void);
    void (*run)(const struct gemm *g); /* computes a product whose m, n and k are not 0 */
    void (*pack)(struct gemm_operand b, size_t k, size_t n, size_t part, size_t n_parts, float *packed);
    void (*pack_rows)(struct gemm_operand b, const size_t *rows, size_t k, size_t n, size_t part, size_t n_parts,
                      float *packed);
};

extern const struct gemm_kernels gemm_kernels_plain;
#if defined(__x86_64__)
extern const struct gemm_kernels gemm_kernels_avx512, gemm_kernels_avx2;
#elif defined(__aarch64__)
extern const struct gemm_kernels gemm_kernels_neon;
#endif
/* All kernels of this build, fastest first. The list ends with NULL. */
extern const struct gemm_kernels *const gemm_kernels_all[];

/* The size of a core's first-level data cache, or 32 KiB if it is smaller or unknown. */
size_t gemm_l1_bytes(void);

#endif

/* Scratch space for large matrix products (gemm.h). With it, a product copies its operands in
 * blocks that fit the caches. Without it, a product is slower, and has the same bits. */
#ifndef MTPS_MATH_GEMM_SCRATCH_H
#define MTPS_MATH_GEMM_SCRATCH_H

enum { GEMM_SCRATCH = 160 * 1024 }; /* floats */

/* Lends scratch[GEMM_SCRATCH], aligned to 64 bytes, to all products of the calling thread.
 * NULL takes it back. */
void gemm_lend_scratch(float *scratch);
/* Returns what the calling thread has lent, or NULL. */
float *gemm_scratch(void);

#endif

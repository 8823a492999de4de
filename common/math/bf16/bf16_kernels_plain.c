/* The bf16 kernels in plain C, for processors without AVX2. */
#include <stdint.h>

#include "common/base/compiler.h"

typedef float v4 LOOSE_VECTOR_OF(16);
typedef uint32_t u4 LOOSE_VECTOR_OF(16);

#define VW 4
#define V v4
#define PAIRS u4
#define LOAD(p) (*(const v4 *)(p))
#define STORE(p, v) (*(v4 *)(p) = (v))
#define LOAD_PAIRS(p) (*(const u4 *)(p))
#define BROADCAST_PAIR(x) ((u4){x, x, x, x})
#define LOW(x) ((v4)((x) << 16))
#define HIGH(x) ((v4)((x)&0xffff0000u))
/* A product of two bf16 is exact, so this gives the same bits as the fused AVX2 kernels. */
#define DOT(s, x, y) ((s) + LOW(x) * LOW(y) + HIGH(x) * HIGH(y))
#define ROWS 2
#define VECTORS 4
#define KERNELS bf16_kernels_plain
#define NAME "plain"
#define RUNS_HERE() true
#include "common/math/bf16/bf16_kernels_vector.inc"

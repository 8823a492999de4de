#include "tests/unit/avx512.h"
#include "tests/unit/avx512_intrinsics.h"

/* NOLINTBEGIN: the kernels' own source, under another name. */
#define bf16_kernels_avx512 avx512_bf16
#include "common/math/bf16_kernels_avx512.c"
/* NOLINTEND */

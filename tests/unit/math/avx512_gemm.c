#include "tests/unit/math/avx512.h"
#include "tests/unit/math/avx512_intrinsics.h"

/* NOLINTBEGIN: the kernels' own source, under another name. */
#define gemm_kernels_avx512 avx512_gemm
#include "common/math/gemm/gemm_kernels_avx512.c"
/* NOLINTEND */

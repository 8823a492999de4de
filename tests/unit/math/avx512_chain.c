#include "tests/unit/math/avx512.h"
#include "tests/unit/math/avx512_intrinsics.h"

/* NOLINTBEGIN: the kernels' own source, under another name. */
#define chain_kernels_avx512 avx512_chain
#include "common/math/chain/chain_kernels_avx512.c"
/* NOLINTEND */

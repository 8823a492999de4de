#include "tests/unit/math/avx512.h"
#include "tests/unit/math/avx512_intrinsics.h"

/* NOLINTBEGIN: the kernels' own source, under another name. */
#define layer1_kernels_avx512 avx512_layer1
#include "model/layer1/layer1_kernels_avx512.c"
/* NOLINTEND */

#include "tests/unit/avx512.h"
#include "tests/unit/avx512_intrinsics.h"

/* NOLINTBEGIN: the kernels' own source, under another name. */
#define layer1_kernels_avx512 avx512_layer1
#include "model/layer1_kernels_avx512.c"
/* NOLINTEND */

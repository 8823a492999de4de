/* The vector kernels of layer 1 with the sizes of AVX-512, in plain C: so that machines
 * without these instructions test the tiles that others run. */
#ifndef MTPS_TESTS_LAYER1_WIDE_H
#define MTPS_TESTS_LAYER1_WIDE_H

#include "model/layer1_kernels.h"

extern const struct layer1_kernels layer1_wide_kernels;

#endif

/* AMX tiles for tests on processors without them. */
#ifndef MTPS_TESTS_UNIT_MATH_BF16_TILES_H
#define MTPS_TESTS_UNIT_MATH_BF16_TILES_H

#include <stdbool.h>

/* From here on the process may execute the tile instructions of bf16_kernels_amx.c, in one thread. */
bool tiles_emulate(void);

#endif

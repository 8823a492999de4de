/* AMX tiles for tests on processors without them. */
#ifndef MTPS_TESTS_UNIT_MATH_BF16_TILES_H
#define MTPS_TESTS_UNIT_MATH_BF16_TILES_H

#include <stdbool.h>
#include <stddef.h>

enum { TILE_ROWS = 16, TILE_ROW_BYTES = 64 };

/* From here on the process may execute the tile instructions of bf16_kernels_amx.c, in one thread. */
bool tiles_emulate(void);

/* A row of one of the calling thread's eight emulated tiles. */
void *tiles_row(int tile, size_t row);
/* Adds the product of the tiles a and b to the tile `to`. */
void tiles_multiply(int to, int a, int b);

#endif

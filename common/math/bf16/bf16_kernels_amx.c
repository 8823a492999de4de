/* The bf16 kernels for Intel AMX. */
#if defined(__x86_64__)
#pragma GCC target("amx-tile,amx-bf16")
#include <cpuid.h>
#include <immintrin.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/math/bf16/bf16_kernels.h"

/* This uses cpuid because __builtin_cpu_supports of gcc 12 does not know AMX. Linux lets a
 * process use tiles only after it has asked; the permission covers all of its threads. */
static bool tiles_here(void)
{
    enum { ARCH_REQ_XCOMP_PERM = 0x1023, XFEATURE_XTILEDATA = 18 };
    const unsigned amx_bf16 = 1u << 22, amx_tile = 1u << 24;
    unsigned a, b, c, d;
    if (!__get_cpuid_count(7, 0, &a, &b, &c, &d)) return false;
    if (!(d & amx_bf16) || !(d & amx_tile)) return false;
    return syscall(SYS_arch_prctl, ARCH_REQ_XCOMP_PERM, XFEATURE_XTILEDATA) == 0;
}

/* All eight tiles get 16 rows of 64 bytes. This must be a constant: gcc 12 assumes that the
 * instruction reads only eight bytes, and would drop stores to the rest of a variable. */
static const struct {
    uint8_t palette, start, reserved[14];
    uint16_t bytes[16];
    uint8_t rows[16];
} config = {.palette = 1,
            .bytes = {64, 64, 64, 64, 64, 64, 64, 64},
            .rows = {16, 16, 16, 16, 16, 16, 16, 16}};
_Static_assert(sizeof config == 64, "LDTILECFG reads 64 bytes");

static void tiles_begin(void)
{
    _tile_loadconfig(&config);
}

static void tiles_end(void)
{
    _tile_release();
}

enum { TILE = 16 /* rows of a tile, and 32-bit words of a row */ };

static void start_sums(const struct bf16_block *t)
{
    if (t->accumulate) {
        const size_t row_c = t->ldc * sizeof *t->c;
        _tile_loadd(0, t->c, row_c);
        _tile_loadd(1, t->c + TILE, row_c);
        _tile_loadd(2, t->c + TILE * t->ldc, row_c);
        _tile_loadd(3, t->c + TILE * t->ldc + TILE, row_c);
    } else {
        _tile_zero(0);
        _tile_zero(1);
        _tile_zero(2);
        _tile_zero(3);
    }
}

/* A block is 2 x 2 tiles of c. A tile of b holds 16 pairs of rows of one panel. */
static void block(const struct bf16_block *t)
{
    const uint32_t *b = t->b;
    float *c = t->c;
    const size_t ldc = t->ldc, row_a = t->lda * sizeof *t->a, row_c = ldc * sizeof *c,
                 row_b = BF16_PANEL * sizeof *b;
    start_sums(t);
    for (size_t p = 0; p < t->depth; p += 2 * TILE, b += TILE * BF16_PANEL) {
        _tile_loadd(4, t->a + p, row_a);
        _tile_loadd(6, b, row_b);
        _tile_dpbf16ps(0, 4, 6);
        _tile_loadd(5, t->a + TILE * t->lda + p, row_a);
        _tile_dpbf16ps(2, 5, 6);
        if (t->one_panel) continue;
        _tile_loadd(7, b + t->ldb, row_b);
        _tile_dpbf16ps(1, 4, 7);
        _tile_dpbf16ps(3, 5, 7);
    }
    _tile_stored(0, c, row_c);
    _tile_stored(1, c + TILE, row_c);
    _tile_stored(2, c + TILE * ldc, row_c);
    _tile_stored(3, c + TILE * ldc + TILE, row_c);
}

const struct bf16_kernels bf16_kernels_amx = {.name = "amx",
                                              .rows = 2 * TILE,
                                              .cols = 2 * TILE,
                                              .depth = 2 * TILE,
                                              .runs_here = tiles_here,
                                              .begin = tiles_begin,
                                              .end = tiles_end,
                                              .block = block};
#else
typedef int bf16_no_amx; /* a file must declare something */
#endif

/* The bf16 kernels for Intel AMX. */
#if defined(__x86_64__)
#pragma GCC target("amx-tile,amx-bf16")
#include <cpuid.h>
#include <errno.h>
#include <immintrin.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/math/bf16/bf16_kernels.h"

/* Whether the processor has AMX. It uses cpuid because __builtin_cpu_supports of gcc 12 does not know AMX. */
static bool has_tiles(void)
{
    const unsigned amx_bf16 = 1u << 22, amx_tile = 1u << 24;
    unsigned a, b, c, d;
    if (!__builtin_cpu_supports("avx512f")) return false; /* AVX-512 is absent, or the user has turned it off */
    if (!__get_cpuid_count(7, 0, &a, &b, &c, &d)) return false;
    return (d & amx_bf16) && (d & amx_tile);
}

/* Asks Linux for permission to use tiles, which then covers all threads of the process. */
static bool tiles_granted(void)
{
    enum { ARCH_REQ_XCOMP_PERM = 0x1023, XFEATURE_XTILEDATA = 18 };
    return syscall(SYS_arch_prctl, ARCH_REQ_XCOMP_PERM, XFEATURE_XTILEDATA) == 0;
}

static bool tiles_here(void)
{
    return has_tiles() && tiles_granted();
}

#define REFUSED(why) "the processor has AMX, but Linux refuses it: " why

static const char *tiles_obstacle(void)
{
    if (!has_tiles() || tiles_granted()) return NULL;
    switch (errno) {
    case EINVAL:
        return REFUSED("AMX needs Linux 5.16 or later");
    case ENOSPC:
        return REFUSED("a library has installed a signal stack that is too small");
    case EOPNOTSUPP:
        return REFUSED("the kernel or the hypervisor has turned AMX off");
    default:
        return REFUSED("a sandbox does not allow arch_prctl");
    }
}

/* All eight tiles get 16 rows of 64 bytes. This must be a constant: gcc 12 assumes that the
 * instruction reads only eight bytes, and would drop stores to the rest of a variable. */
static const struct {
    uint8_t palette, start, reserved[14];
    uint16_t bytes[16];
    uint8_t rows[16];
} config = {.palette = 1, .bytes = {64, 64, 64, 64, 64, 64, 64, 64}, .rows = {16, 16, 16, 16, 16, 16, 16, 16}};
_Static_assert(sizeof config == 64, "LDTILECFG reads 64 bytes");

static void tiles_begin(void)
{
    _tile_loadconfig(&config);
}

static void tiles_end(void)
{
    _tile_release();
}

enum {
    TILE = 16,       /* rows of a tile, and 32-bit words of a row */
    BLOCK = 2 * TILE /* rows and columns of the result that the AMX tiles hold at once */
};

/* Loads a block of partial sums into the AMX tiles 0 to 3. With a row stride `ld` of 0, every row gets the same
 * values. */
static void load_sums(const float *from, size_t ld)
{
    __asm__ volatile("" : : "r"(from) : "memory"); /* gcc 12 does not know that loading an AMX tile reads this memory */
    _tile_loadd(0, from, ld * sizeof *from);
    _tile_loadd(1, from + TILE, ld * sizeof *from);
    _tile_loadd(2, from + TILE * ld, ld * sizeof *from);
    _tile_loadd(3, from + TILE * ld + TILE, ld * sizeof *from);
}

static void store_sums(float *to, size_t ld)
{
    _tile_stored(0, to, ld * sizeof *to);
    _tile_stored(1, to + TILE, ld * sizeof *to);
    _tile_stored(2, to + TILE * ld, ld * sizeof *to);
    _tile_stored(3, to + TILE * ld + TILE, ld * sizeof *to);
}

/* Loads the initial sums of a block of the result into the AMX tiles. A block that is cut off by the result's edge
 * goes through the buffer `sums`. */
static void begin_block(const struct bf16_strip *t, size_t j, size_t n, float *sums)
{
    if (t->start == NULL) {
        _tile_zero(0);
        _tile_zero(1);
        _tile_zero(2);
        _tile_zero(3);
    } else if (t->m == BLOCK && n == BLOCK) {
        load_sums(t->start + j, t->ld_start);
    } else {
        for (size_t i = 0; i < t->m; i++) memcpy(sums + i * BLOCK, t->start + i * t->ld_start + j, n * sizeof *sums);
        load_sums(sums, BLOCK);
    }
}

/* Adds the products for a block of the result to the AMX tiles that hold its sums. A tile of the right matrix holds
 * 16 pairs of rows. */
static void add_terms(const struct bf16_strip *t, size_t j, size_t n)
{
    const uint32_t *b = t->b + j / BF16_PANEL * t->ldb;
    const size_t row_a = t->row_step * sizeof *t->a, row_b = BF16_PANEL * sizeof *b;
    for (size_t p = 0; p < t->depth; p += 2 * TILE, b += TILE * BF16_PANEL) {
        _tile_loadd(4, t->a + p, row_a);
        _tile_loadd(6, b, row_b);
        _tile_dpbf16ps(0, 4, 6);
        _tile_loadd(5, t->a + TILE * t->row_step + p, row_a);
        _tile_dpbf16ps(2, 5, 6);
        if (n <= TILE) continue;
        _tile_loadd(7, b + t->ldb, row_b);
        _tile_dpbf16ps(1, 4, 7);
        _tile_dpbf16ps(3, 5, 7);
    }
}

/* Computes some rows of a matrix product. Sums that need no further step, such as a bias or ReLU, go from the AMX
 * tiles straight to the result. */
static void multiply(const struct bf16_strip *t)
{
    _Alignas(64) float sums[BLOCK * BLOCK];
    const struct bf16_passes *passes = bf16_passes_here();
    const bool plain =
        t->narrow_c == NULL && t->bias == NULL && !t->relu && t->mask.wide == NULL && t->mask.narrow == NULL;
    struct prefetch_rows next_a = t->next_a;
    for (size_t j = 0; j < t->n; j += BLOCK) {
        size_t n = bf16_smaller(t->n - j, BLOCK);
        begin_block(t, j, n, sums);
        bf16_prefetch_results(t, 0, t->m, j, n);
        add_terms(t, j, n);
        prefetch_some(&next_a, t->depth / 2);
        if (plain && t->m == BLOCK && n == BLOCK) {
            store_sums(t->c + j, t->ldc);
        } else {
            store_sums(sums, BLOCK);
            passes->finish(t, j, n, sums, BLOCK);
        }
    }
}

const struct bf16_kernels bf16_kernels_amx = {.name = "amx",
                                              .rows = BLOCK,
                                              .depth = 2 * TILE,
                                              .tiles = true,
                                              .own_order = true,
                                              .runs_here = tiles_here,
                                              .obstacle = tiles_obstacle,
                                              .begin = tiles_begin,
                                              .end = tiles_end,
                                              .multiply = multiply};
#else
typedef int bf16_no_amx; /* a file must declare something */
#endif

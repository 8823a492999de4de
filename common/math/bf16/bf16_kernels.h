/* The inner loops of the bf16 products, of which each instruction set has its own. */
#ifndef MTPS_MATH_BF16_BF16_KERNELS_H
#define MTPS_MATH_BF16_BF16_KERNELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/math/bf16/bf16.h"
#include "common/math/prefetch.h"

enum {
    BF16_PANEL = 16, /* columns in each panel into which the right matrix is packed */
    BF16_DEPTH = 32, /* the rows of the right matrix are padded to a multiple of this */
    BF16_ROWS = 32   /* the most rows of the left matrix that are multiplied at once */
};

/* A matrix that is stored as bf16, or as f32 if `narrow` is NULL. */
struct bf16_source {
    const float *wide;
    const uint16_t *narrow;
    size_t ld;
};

static inline struct bf16_source bf16_source_at(struct bf16_source x, size_t row, size_t col)
{
    if (x.narrow != NULL)
        x.narrow += row * x.ld + col;
    else if (x.wide != NULL)
        x.wide += row * x.ld + col;
    return x;
}

/* A *strip*: some rows of the product c = a b, which a kernel computes in one call. b is packed in panels of
 * BF16_PANEL columns, and panel j starts at b + j * ldb. For every two rows a panel has one word per column, with
 * the first row in the low half. */
struct bf16_strip {
    size_t m, n, depth;
    const uint16_t *a; /* padded to whole tiles; a[i, 2 p] is at i * row_step + p * pair_step */
    size_t row_step, pair_step;
    const uint32_t *b;
    size_t ldb;
    const float *start; /* the values to which the product is added, or NULL; as in struct gemm */
    size_t ld_start;
    const float *bias;
    bool relu;
    struct bf16_source mask; /* the ReLU mask; both pointers are NULL if there is none */
    float *c;
    uint16_t *narrow_c; /* gets the result as bf16 in place of c, unless it is NULL */
    size_t ldc;
    struct prefetch_rows next_a;
};

/* Prefetches the result c and the ReLU mask for a tile of the product, which needs them at its end. */
ALWAYS_INLINE void bf16_prefetch_results(const struct bf16_strip *t, size_t i, size_t rows, size_t j, size_t n)
{
    for (size_t at = i * t->ldc + j; rows > 0; rows--, at += t->ldc) {
        for (size_t q = 0; q < n && t->narrow_c != NULL; q += 32) {
            PREFETCH(t->narrow_c + at + q);
            if (t->mask.narrow != NULL) PREFETCH(t->mask.narrow + at + q);
        }
        for (size_t q = 0; q < n && t->narrow_c == NULL; q += 16) {
            PREFETCH(t->c + at + q);
            if (t->mask.wide != NULL) PREFETCH(t->mask.wide + at + q);
        }
    }
}

/* The packed right matrix of a product while it is written, in panels of BF16_PANEL columns. The pair of rows 2 p
 * and 2 p + 1 in column j of a panel is at p * step + j. */
struct bf16_panels {
    uint32_t *first;
    size_t step, panel_step;
};

/* The loops that convert, pack and store the matrices of a product, for one instruction set. The first three
 * implement bf16.h. */
struct bf16_passes {
    void (*narrow)(size_t rows, size_t n, const float *x, size_t ldx, uint16_t *y, size_t ldy);
    void (*widen)(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *y, size_t ldy);
    void (*sum_rows)(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *sum);
    /* Packs x[rows, n] into panels of BF16_PANEL columns by pairs of rows, padded with zeros to whole pairs and
     * whole panels. */
    void (*pair_rows)(size_t rows, size_t n, struct bf16_source x, struct bf16_panels to);
    /* Writes columns [j, j + n) of the result for the rows that `t` covers. It takes their sums[m, n], and applies
     * the bias, ReLU and mask. */
    void (*finish)(const struct bf16_strip *t, size_t j, size_t n, const float *sums, size_t ld);
};

/* The arguments of bf16_run(). */
struct bf16_product {
    const struct bf16_kernels *kernels;
    const struct gemm *g;
    struct bf16_operands x;
};

/* The rows [i, i + m) and columns [j, j + n) of a product. j is a multiple of BF16_PANEL. */
struct bf16_part {
    size_t i, m, j, n;
};

/* Returns a view of a product's unpacked left matrix that begins at row `row` and column `term`. */
static inline struct bf16_source bf16_a_at(const struct bf16_product *p, size_t row, size_t term)
{
    const struct bf16_source a = {p->g->a.v, p->x.a, p->g->a.ld};
    return p->g->a.trans ? bf16_source_at(a, term, row) : bf16_source_at(a, row, term);
}

/* Returns the kernels' arguments for a block of a product. Their left matrix and their depth are not set yet. */
struct bf16_strip bf16_strip_of(const struct bf16_product *p, struct bf16_part part);
/* Returns what to prefetch of a transposed left matrix: the memory that the block of rows after `part` reads first. */
struct prefetch_rows bf16_next_a(const struct bf16_product *p, struct bf16_part part);
/* Computes a block of a product without skipping zeros. It leaves the thread's scratch space alone. */
void bf16_run_part(const struct bf16_product *p, struct bf16_part part);

struct bf16_kernels {
    const char *name;
    size_t rows, depth; /* the rows and columns of the packed left matrix are padded to multiples of these */
    bool tiles;         /* the kernels need each row of the left matrix contiguous (pair_step 2) */
    bool own_order;     /* the kernels do not add a sum's terms one by one in the order of k */
    bool (*runs_here)(void);
    /* Returns the reason why the system does not let these kernels run although the processor has their
     * instructions, or NULL. The pointer itself may be NULL. */
    const char *(*obstacle)(void);
    /* A thread calls these before its first multiply() of a product, and after its last. May be NULL. */
    void (*begin)(void);
    void (*end)(void);
    void (*multiply)(const struct bf16_strip *t);
    /* Computes a matrix product by skipping the zeros of the left matrix. Returns false, without a result, if that
     * would be no faster than the ordinary kernel. The pointer may be NULL. */
    bool (*skip_zeros)(const struct bf16_product *p);
    const struct bf16_passes *passes; /* loops that convert and pack; NULL: these kernels have none */
};

extern const struct bf16_kernels bf16_kernels_plain;
#if defined(__x86_64__)
extern const struct bf16_kernels bf16_kernels_amx, bf16_kernels_avx512_bf16, bf16_kernels_avx512, bf16_kernels_avx2;
#elif defined(__aarch64__)
extern const struct bf16_kernels bf16_kernels_neon;
#endif
/* All kernels of this build, fastest first. The list ends with NULL. */
extern const struct bf16_kernels *const bf16_kernels_all[];

/* Returns this processor's fastest loops for converting and packing matrices. */
const struct bf16_passes *bf16_passes_here(void);

static inline size_t bf16_round_up(size_t n, size_t multiple)
{
    return (n + multiple - 1) / multiple * multiple;
}

static inline size_t bf16_smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Sets to[i * step + p] to the terms 2 p and 2 p + 1 of row i of a[m, k]. An odd k is padded with
 * a zero. With `trans`, a is given as [k, m]. */
void bf16_pair_terms(bool trans, size_t m, size_t k, struct bf16_source a, size_t step, uint32_t *to);
/* Sets t->a, the left matrix for the kernels, from a[t->m, k]. It is packed into space[BF16_ROWS * t->depth / 2],
 * unless the kernels can read it in place. With `trans`, a is given as [k, m]. */
void bf16_set_rows(const struct bf16_kernels *kernels, bool trans, size_t k, struct bf16_source a, uint32_t *space,
                   struct bf16_strip *t);

/* Tells whether a sample product agrees with plain loops, up to rounding. */
bool bf16_kernels_self_test(const struct bf16_kernels *kernels);

#endif

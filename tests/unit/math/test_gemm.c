/* Fused products: against their definition, and against the bits of BLAS. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/bfloat16.h"
#include "common/base/mem.h"
#include "common/base/rng.h"
#include "common/math/bf16/bf16.h"
#include "common/math/gemm/blas.h"
#include "common/math/gemm/gemm_kernel.h"
#include "common/math/gemm/gemm_zeros.h"

enum { FLOATS = 1 << 20, GAP = 3 };
enum {
    TRANS_A = 1,
    TRANS_B = 2,
    START = 4,
    IN_PLACE = 8,
    BIAS = 16,
    RELU = 32,
    MASK = 64,
    FORMS = 128
};

struct space {
    float numbers[FLOATS], got[FLOATS], want[FLOATS];
    uint32_t packed[FLOATS];
};

static int set_up(void **state)
{
    struct error err;
    struct space *s = *state = mem_alloc(sizeof *s);
    if (s == NULL || blas_setup(&err) != ST_OK) return -1;
    struct rng r = rng_make(3, RNG_TEST, 0);
    for (size_t i = 0; i < FLOATS; i++)
        s->numbers[i] = (float)rng_uniform(&r, i, 0) - 0.5f;
    return 0;
}

static int tear_down(void **state)
{
    mem_free(*state);
    return 0;
}

/* shape: m, n, k. Fills c, with its gaps and one more row. */
static struct gemm product(const struct space *s, const size_t shape[3], unsigned form,
                           float *c)
{
    size_t m = shape[0], n = shape[1], k = shape[2];
    struct gemm g = {
        .m = m,
        .n = n,
        .k = k,
        .a = {s->numbers, (form & TRANS_A ? m : k) + GAP, form & TRANS_A},
        .b = {s->numbers + 101, (form & TRANS_B ? k : n) + GAP, form & TRANS_B},
        .c = c,
        .ldc = n + GAP,
        .bias = form & BIAS ? s->numbers + 202 : NULL,
        .relu = form & RELU,
        .mask = form & MASK ? s->numbers + 303 : NULL};
    if (form & START) g.start = form & IN_PLACE ? c : s->numbers + 404;
    if (form & IN_PLACE) g.ld_start = g.ldc;
    memcpy(c, s->numbers + 505, (m + 1) * g.ldc * sizeof *c);
    return g;
}

static double entry(struct gemm_operand x, size_t row, size_t column)
{
    return (double)x.v[x.trans ? column * x.ld + row : row * x.ld + column];
}

static float definition(const struct gemm *g, size_t i, size_t j)
{
    double sum = g->start != NULL ? (double)g->start[i * g->ld_start + j] : 0;
    for (size_t p = 0; p < g->k; p++) sum += entry(g->a, i, p) * entry(g->b, p, j);
    if (g->bias != NULL) sum += (double)g->bias[j];
    if (g->relu && sum < 0) return 0;
    return g->mask == NULL || g->mask[i * g->ldc + j] > 0 ? (float)sum : 0;
}

/* NaN must be where the definition has it. */
static void check_got(const struct space *s, const struct gemm *g)
{
    for (size_t i = 0; i < (g->m + 1) * g->ldc; i++)
        if (isnan(s->want[i]) ? !isnan(s->got[i])
                              : !(fabsf(s->got[i] - s->want[i]) < 2e-5f))
            fail_msg("%zu x %zu x %zu: place %zu is %g, not %g", g->m, g->n, g->k, i,
                     (double)s->got[i], (double)s->want[i]);
}

static void check_definition(struct space *s, const struct bf16_kernels *bf16,
                             const size_t shape[3], unsigned form)
{
    struct gemm g = product(s, shape, form, s->want);
    for (size_t i = 0; i < g.m; i++)
        for (size_t j = 0; j < g.n; j++) g.c[i * g.ldc + j] = definition(&g, i, j);
    g = product(s, shape, form, s->got);
    gemm_run(&g);
    check_got(s, &g);
    g = product(s, shape, form, s->got);
    bf16_pack(g.b.trans, g.k, g.n, g.b.v, g.b.ld, s->packed);
    bf16_run(bf16, &g, (struct bf16_operands){.b = s->packed});
    check_got(s, &g);
    for (size_t i = 0; gemm_kernel_at(i) != NULL; i++) {
        g = product(s, shape, form, s->got);
        if (!gemm_kernel_at(i)->supports(&g)) continue;
        gemm_kernel_at(i)->run(&g);
        check_got(s, &g);
    }
}

/* On numbers that bf16 holds, so that all ways have one result. */
static void test_every_form_follows_the_definition(void **state)
{
    static const size_t shapes[][3] = {{0, 16, 8},   {4, 0, 8},     {4, 16, 0},
                                       {5, 7, 3},    {4, 16, 8},    {76, 40, 24},
                                       {20, 344, 8}, {16, 24, 648}, {17, 112, 21}};
    struct space *s = *state;
    const struct bf16_kernels *bf16 = bf16_pick(NULL);
    bfloat16_round(FLOATS, s->numbers);
    s->numbers[0] = NAN; /* in the first row of a */
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++)
        for (unsigned form = 0; form < FORMS; form++)
            check_definition(s, bf16, shapes[i], form);
}

static void check_bits(struct space *s, const size_t shape[3], unsigned form)
{
    struct gemm got = product(s, shape, form, s->got),
                want = product(s, shape, form, s->want);
    gemm_run(&got);
    gemm_run_blas(&want);
    assert_memory_equal(s->got, s->want, (got.m + 1) * got.ldc * sizeof(float));
    size_t floats = gemm_cache_floats(got.k, got.n);
    struct gemm_cache cache = {mem_zeroed(floats + 1, sizeof(float)), false};
    for (size_t use = 0; use < 2; use++) {
        got = product(s, shape, form, s->got);
        got.cache = &cache;
        if (cache.filled) got.b.v = s->numbers; /* other numbers, which are not read */
        gemm_run(&got);
        assert_memory_equal(s->got, s->want, (got.m + 1) * got.ldc * sizeof(float));
    }
    assert_true(cache.packed[floats] == 0);
    mem_free(cache.packed);
}

/* Every remainder of tiles and blocks, and sizes next to them that are left to BLAS. */
static void test_results_have_the_bits_of_blas(void **state)
{
    static const size_t sizes[] = {8,   12,  16,  24,  64,  112, 320,
                                   328, 344, 464, 640, 680, 897};
    enum { N = sizeof sizes / sizeof *sizes };
    unsigned form = 0;
    for (size_t m = 1; m <= 36; m += m < 8 ? 1 : 2)
        for (size_t i = 0; i < N * N; i++, form += 37)
            check_bits(*state, (size_t[]){m, sizes[i % N], sizes[i / N]}, form % FORMS);
    check_bits(*state, (size_t[]){8192, 40, 16}, 0);
    check_bits(*state, (size_t[]){9001, 48, 17}, TRANS_A);
}

/* As after a relu, with more rows than are summed together. */
static void test_zeros_of_a_change_no_bit(void **state)
{
    static const size_t rows[] = {32, 36, 128, 132, 256}, terms[] = {64, 72, 320, 648};
    struct space *s = *state;
    unsigned form = 0;
    for (size_t i = 0; i < FLOATS; i++)
        if (fabsf(s->numbers[i]) < 0.3f) s->numbers[i] *= 0;
    s->numbers[0] = NAN;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        for (size_t j = 0; j < sizeof terms / sizeof *terms; j++)
            for (size_t n = 64; n <= 384; n += 64, form += 37) {
                const size_t shape[] = {rows[i], n, terms[j]};
                const struct gemm g = product(s, shape, form % FORMS, s->got);
                if (strcmp(gemm_name(), "avx2") == 0)
                    assert_true(gemm_zeros_worthwhile(&g));
                check_bits(s, shape, form % FORMS);
            }
}

/* Else a kernel that lost the order of sums would only be slow, and pass the tests above. */
static void test_the_fused_kernel_is_chosen_where_it_is_known_to_fit(void **state)
{
    (void)state;
    const char *blas = blas_describe();
    if (strstr(blas, "0.3.21 Zen") || strstr(blas, "0.3.21 Haswell"))
        assert_string_equal(gemm_name(), "avx2");
    else if (strstr(blas, "0.3.21 SkylakeX") || strstr(blas, "0.3.21 Cooperlake"))
        assert_string_equal(gemm_name(), "avx512");
    else
        skip();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_form_follows_the_definition, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_results_have_the_bits_of_blas, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_zeros_of_a_change_no_bit, set_up, tear_down),
        cmocka_unit_test(test_the_fused_kernel_is_chosen_where_it_is_known_to_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

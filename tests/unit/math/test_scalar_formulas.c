/* The CPU computes some formulas in stages over arrays, and the card computes them for one value. Both ways must
 * give the same bits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/philox.h"
#include "common/math/activation_scalar.h"
#include "common/math/row_init.h"
#include "common/math/row_init_scalar.h"
#include "common/math/vec.h"

enum { N = 1001 };

/* Fills x[N] with values from -size to size. */
static void draw(uint32_t sub, double size, float *x)
{
    for (size_t i = 0; i < N; i++) x[i] = (float)(size * (2 * philox_uniform(1, 2, i, sub) - 1));
}

static void test_silu(UNUSED void **state)
{
    float x[N], dy[N], arrays[N], single[N];
    draw(0, 50, x);
    draw(1, 1, dy);
    vec_silu(N, x, arrays);
    for (size_t i = 0; i < N; i++) single[i] = silu_of(x[i]);
    assert_memory_equal(arrays, single, sizeof single);
    vec_silu_backward(N, x, dy, arrays);
    for (size_t i = 0; i < N; i++) single[i] = silu_gradient(x[i], dy[i]);
    assert_memory_equal(arrays, single, sizeof single);
}

static void test_softmax(UNUSED void **state)
{
    enum { WIDTH = 7 };
    float arrays[N], single[N];
    draw(2, 30, arrays);
    draw(2, 30, single);
    vec_softmax_rows(N / WIDTH, WIDTH, arrays, WIDTH);
    for (float *row = single; row < single + N; row += WIDTH) {
        float most = row[0], sum = 0;
        for (size_t j = 0; j < WIDTH; j++) most = fmaxf(most, row[j]);
        for (size_t j = 0; j < WIDTH; j++) sum += row[j] = softmax_term(row[j] - most);
        for (size_t j = 0; j < WIDTH; j++) row[j] /= sum;
    }
    assert_memory_equal(arrays, single, sizeof single);
}

static void test_initial_rows(UNUSED void **state)
{
    const struct rng rng = row_init_rng(7, "user");
    const uint64_t key = UINT64_C(0x123456789abcdef);
    float arrays[N], single[N];
    row_init(&(struct init_cfg){.kind = INIT_NORMAL, .scale = 0.03}, &rng, key, N, arrays);
    for (uint32_t j = 0; j < N; j++) single[j] = row_init_normal(0.03, philox_uniform(rng.seed, rng.stream, key, j));
    assert_memory_equal(arrays, single, sizeof single);
    row_init(&(struct init_cfg){.kind = INIT_UNIFORM, .scale = 0.03}, &rng, key, N, arrays);
    for (uint32_t j = 0; j < N; j++) single[j] = row_init_uniform(0.03, philox_uniform(rng.seed, rng.stream, key, j));
    assert_memory_equal(arrays, single, sizeof single);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_silu),
        cmocka_unit_test(test_softmax),
        cmocka_unit_test(test_initial_rows),
    };
    return cmocka_run_group_tests_name("scalar_formulas", tests, NULL, NULL);
}

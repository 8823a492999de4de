/* common/math/half: all 16-bit floats, and rounding to them. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/bfloat16.h"
#include "common/math/half.h"

/* The value by its definition: sign, exponent, fraction. */
static double value_of(uint16_t h)
{
    int exponent = h >> 10 & 31, fraction = h & 1023;
    double x = exponent ? ldexp(1024 + fraction, exponent - 25) : ldexp(fraction, -24);
    return h & 0x8000 ? -x : x;
}

/* Every finite 16-bit float is what its bits say, and rounds to itself. */
static void test_every_half(void **state)
{
    (void)state;
    for (uint32_t h = 0; h < 65536; h++) {
        float x = half_to_float((uint16_t)h);
        if ((h >> 10 & 31) == 31) {
            assert_true(h & 1023 ? isnan(x) : isinf(x) && (x < 0) == (h > 0x8000));
            continue;
        }
        assert_true((double)x == value_of((uint16_t)h));
        assert_int_equal(half_from_float(x), h);
    }
}

/* Between two neighbours the nearer one is taken, in the middle the even one. */
static void test_rounding(void **state)
{
    (void)state;
    for (uint16_t h = 0; h < 0x7bff; h++) {
        double low = value_of(h), high = value_of((uint16_t)(h + 1)), middle = (low + high) / 2;
        assert_int_equal(half_from_float((float)middle), h & 1 ? h + 1 : h);
        assert_int_equal(half_from_float(nextafterf((float)middle, 0)), h);
        assert_int_equal(half_from_float(nextafterf((float)middle, INFINITY)), h + 1);
    }
}

/* Too large is infinite, too small is zero, NaN stays NaN, signs are kept. */
static void test_edges(void **state)
{
    (void)state;
    assert_int_equal(half_from_float(65519.996f), 0x7bff);
    assert_int_equal(half_from_float(65520.0f), 0x7c00);
    assert_int_equal(half_from_float(-1e30f), 0xfc00);
    assert_int_equal(half_from_float(INFINITY), 0x7c00);
    assert_int_equal(half_from_float(0x1p-25f), 0);
    assert_int_equal(half_from_float(-0.0f), 0x8000);
    assert_true(isnan(half_to_float(half_from_float(NAN))));
}

static float upper_half(uint32_t bits)
{
    uint32_t u = bits << 16;
    float x;
    memcpy(&x, &u, sizeof x);
    return x;
}

/* Every finite bfloat16 is the float whose upper half it is, and stays as it is when rounded. */
static void test_every_bfloat16(void **state)
{
    (void)state;
    for (uint32_t b = 0; b < 65536; b++) {
        const uint16_t bits = (uint16_t)b;
        uint16_t nearest, random;
        float x;
        bfloat16_to_floats(1, &bits, &x);
        if ((b >> 7 & 255) == 255) continue;
        assert_true(x == upper_half(b) && !signbit(x) == !(b >> 15));
        bfloat16_from_floats(1, &x, &nearest);
        bfloat16_stochastic(1, &x, b, &random);
        assert_int_equal(nearest, b);
        assert_int_equal(random, b);
    }
}

/* Between two neighbours the nearer is taken, or each as often as x is near to it: means over many
 * seeds come to x. */
static void test_rounding_to_bfloat16(void **state)
{
    (void)state;
    enum { N = 37, SEEDS = 20000 };
    float x[N];
    uint16_t once[N], again[N];
    double sum[N] = {0};
    for (size_t i = 0; i < N; i++) x[i] = (i % 2 ? -1.0f : 1.0f) * (1.0f + (float)i / N / 128) * 0.37f;
    bfloat16_from_floats(N, x, once);
    for (size_t i = 0; i < N; i++) {
        float down = upper_half((uint32_t)once[i] - 1), at = upper_half(once[i]), up = upper_half(once[i] + 1u);
        assert_true(fabsf(x[i] - at) <= fabsf(x[i] - down) && fabsf(x[i] - at) <= fabsf(x[i] - up));
    }
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        uint64_t mixed = seed * UINT64_C(0x9e3779b97f4a7c15);
        bfloat16_stochastic(N, x, mixed, once);
        bfloat16_stochastic(N, x, mixed, again);
        assert_memory_equal(once, again, sizeof once);
        for (size_t i = 0; i < N; i++) {
            float y = upper_half(once[i]);
            assert_true(fabsf(y - x[i]) < 0x1p-9f); /* a place at 0.37 */
            sum[i] += y;
        }
    }
    for (size_t i = 0; i < N; i++) /* five standard errors */
        assert_true(fabs(sum[i] / SEEDS - x[i]) < 5 * 0x1p-10 / sqrt(SEEDS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_half),
        cmocka_unit_test(test_rounding),
        cmocka_unit_test(test_every_bfloat16),
        cmocka_unit_test(test_rounding_to_bfloat16),
        cmocka_unit_test(test_edges),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

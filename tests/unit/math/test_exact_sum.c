/* common/math/exact_sum, against integer arithmetic. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/rng.h"
#include "common/base/status.h"
#include "common/math/exact_sum.h"

enum { N = 2000, PARTS = 7 };

static void expect_near(double got, double want)
{
    if (got != want && nextafter(got, want) != want) fail_msg("%a is not %a", got, want);
}

/* Terms are integers below 2^83 times a power of two. Neither their order nor the way that
 * parts are merged changes a bit. */
static void test_sums_of_scaled_integers(UNUSED void **state)
{
    for (int scale = -352; scale <= 210; scale += 29) {
        struct rng r = rng_make(1, RNG_TEST, (uint64_t)(scale + 352));
        struct exact_sum forwards = {0}, merged = {0}, parts[PARTS] = {0};
        double x[N];
        uint32_t times[N], order[N];
        __int128_t want = 0;
        for (size_t i = 0; i < N; i++) {
            int64_t mantissa = (int64_t)(rng_u64(&r, i, 0) >> 10) - (INT64_C(1) << 53);
            int shift = (int)(rng_u64(&r, i, 1) % 31);
            times[i] = i ? (uint32_t)(rng_u64(&r, i, 2) >> (32 + i % 32)) : UINT32_MAX;
            x[i] = ldexp((double)mantissa, shift + scale);
            want += (__int128_t)mantissa * (1 << shift) * times[i];
            exact_sum_add(&forwards, x[i], times[i]);
        }
        rng_permutation(&r, N, order);
        for (size_t i = 0; i < N; i++) exact_sum_add(&parts[i % PARTS], x[order[i]], times[order[i]]);
        for (size_t i = PARTS; i-- > 0;) exact_sum_merge(&merged, &parts[i]);
        expect_near(exact_sum_value(&forwards), ldexp((double)want, scale));
        assert_true(exact_sum_value(&merged) == exact_sum_value(&forwards));
    }
}

/* The square of the largest float does not swallow that of the smallest. */
static void test_cancellation(UNUSED void **state)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        struct exact_sum s = {0};
        exact_sum_add_product(&s, FLT_MAX, FLT_MAX, UINT32_MAX);
        exact_sum_add_product(&s, sign * 0x1p-149, 0x1p-149, 3);
        exact_sum_add_product(&s, -FLT_MAX, FLT_MAX, UINT32_MAX);
        assert_true(exact_sum_value(&s) == sign * 0x3p-298);
        exact_sum_add(&s, sign * -0x3p-298, 1);
        assert_true(exact_sum_value(&s) == 0 && !signbit(exact_sum_value(&s)));
    }
}

/* (2^52 + 1) (2^52 - 1) = 2^104 - 1, which no double holds. */
static void test_products_are_not_rounded(UNUSED void **state)
{
    struct exact_sum s = {0};
    exact_sum_add_product(&s, 0x1p52 + 1, 0x1p52 - 1, 5);
    exact_sum_add(&s, -0x1p104, 5);
    assert_true(exact_sum_value(&s) == -5);
}

static void test_terms_out_of_range(UNUSED void **state)
{
    struct exact_sum s = {0};
    exact_sum_add(&s, -0.0, 1);
    exact_sum_add(&s, DBL_TRUE_MIN, 1);
    exact_sum_add(&s, 0x1p-353, 8);
    assert_true(exact_sum_value(&s) == 0);
    exact_sum_add(&s, 0x1.fp-351, 1);
    assert_true(exact_sum_value(&s) == 0x3p-352);
    exact_sum_add(&s, INFINITY, 1);
    assert_true(exact_sum_value(&s) == 0x1p300);
}

/* Merging a sum with its copy doubles it, which stands for 2^60 terms. */
static void test_carries(UNUSED void **state)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        struct exact_sum s = {0};
        exact_sum_add(&s, sign * (0x1p53 - 1), 1);
        for (int i = 1; i <= 60; i++) {
            const struct exact_sum copy = s;
            exact_sum_merge(&s, &copy);
            assert_true(exact_sum_value(&s) == ldexp(sign * (0x1p53 - 1), i));
        }
    }
}

/* n values of offset + 0, 1, 2, 3 have the variance 5/4, however large the offset is. */
static void test_deviations(UNUSED void **state)
{
    static const double offsets[] = {0, -7, 1.7e9, -0x1p50};
    const uint32_t each = 1000000007;
    for (size_t i = 0; i < sizeof offsets / sizeof *offsets; i++) {
        struct exact_sum sum = {0}, squares = {0};
        for (int k = 0; k < 4; k++) {
            exact_sum_add(&sum, offsets[i] + k, each);
            exact_sum_add_product(&squares, offsets[i] + k, offsets[i] + k, each);
        }
        expect_near(exact_sum_deviations(&sum, &squares, 4.0 * each, offsets[i] + 1.5), 5.0 * each);
    }
}

static void test_many_floats_equal_single_additions(UNUSED void **state)
{
    struct rng r = rng_make(1, RNG_TEST, 0);
    for (int scale = -170; scale <= 100; scale += 18) {
        struct exact_sum sum = {0}, squares = {0}, want_sum = {0}, want_squares = {0};
        float x[N];
        uint32_t times[N];
        for (size_t i = 0; i < N; i++) {
            const double mantissa = (double)(rng_u64(&r, i, 0) >> 39) - 0x1p24;
            x[i] = i % 100 ? (float)ldexp(mantissa, scale + (int)(i % 3)) : NAN;
            times[i] = (uint32_t)(rng_u64(&r, i, 1) % (EXACT_SUM_FLOATS / N));
            if (isnan(x[i])) continue;
            exact_sum_add(&want_sum, (double)x[i], times[i]);
            exact_sum_add_product(&want_squares, (double)x[i], (double)x[i], times[i]);
        }
        exact_sum_add_floats(&sum, &squares, x, times, N);
        const double mean = exact_sum_value(&want_sum) / N;
        assert_true(mean != 0 && exact_sum_value(&sum) / N == mean);
        assert_true(exact_sum_value(&squares) == exact_sum_value(&want_squares));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sums_of_scaled_integers),
                                       cmocka_unit_test(test_cancellation),
                                       cmocka_unit_test(test_products_are_not_rounded),
                                       cmocka_unit_test(test_terms_out_of_range),
                                       cmocka_unit_test(test_carries),
                                       cmocka_unit_test(test_many_floats_equal_single_additions),
                                       cmocka_unit_test(test_deviations)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The total of an amount has all its labels, apart from stray ones. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "worker/calibrate/amount_tally.h"

/* 1,000 labels from 1 to 100, which add up to 50,500, and as many zeros. Each is predicted as 1. */
static struct amount_tally usual_rows(void)
{
    struct amount_tally t = {0};
    for (int i = 0; i < 1000; i++) {
        amount_tally_add(&t, (float)(1 + i % 100), 1, 1);
        amount_tally_add(&t, 0, 1, 1);
    }
    return t;
}

static void test_stray_labels(UNUSED void **state)
{
    static const struct {
        int n;
        float first, step;
        double counted;
    } cases[] = {
        {0, 0, 0, 0},           /* no further label */
        {2, 700, 0, 1400},      /* a tail without a gap */
        {1, 4e9f, 0, 0},        /* one huge label */
        {9, 9999, 0, 0},        /* a placeholder */
        {9, 5000, 1, 45036},    /* large orders, which differ */
        {100, 5000, 0, 500000}, /* a common high price */
    };
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct amount_tally t = usual_rows();
        for (int i = 0; i < cases[c].n; i++) amount_tally_add(&t, cases[c].first + (float)i * cases[c].step, 1, 1);
        const struct amount_total total = amount_tally_total(&t);
        assert_true(total.sums.labels == 50500 + cases[c].counted);
        assert_true(total.sums.predictions == 2000 + (cases[c].counted > 0 ? cases[c].n : 0));
    }
}

/* A rare sale is all that its task is about, however far it is from the zeros. */
static void test_rare_sales_count(UNUSED void **state)
{
    struct amount_tally t = {0};
    for (int i = 0; i < 5000; i++) amount_tally_add(&t, i % 100 ? 0 : 499, 0.5f, 1);
    assert_true(amount_tally_total(&t).sums.labels == 50 * 499);
}

static void test_weights_and_absent_labels(UNUSED void **state)
{
    struct amount_tally t = {0};
    amount_tally_add(&t, 4, 2, 3);
    amount_tally_add(&t, NAN, 2, 1);
    amount_tally_add(&t, 4, INFINITY, 1);
    amount_tally_add(&t, 4, 2, 0);
    const struct amount_total total = amount_tally_total(&t);
    assert_true(total.sums.labels == 12 && total.sums.predictions == 6 && total.n_positive == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_stray_labels), cmocka_unit_test(test_rare_sales_count),
                                       cmocka_unit_test(test_weights_and_absent_labels)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

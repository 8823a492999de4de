/* The metrics of training's own scores agree with the exact ones, in any order of the rows. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/rng.h"
#include "model/metrics/progressive.h"

enum { ROWS = 60000, TASKS = 2, CELLS = ROWS * TASKS };
static const struct task_cfg tasks[TASKS] = {{.loss = LOSS_BCE}, {.loss = LOSS_MSE}};
static float logits[CELLS], scores[CELLS], labels[CELLS], weights[CELLS];

static int draw_rows(void **state)
{
    (void)state;
    struct rng r = rng_make(3, RNG_TEST, 0);
    for (size_t i = 0; i < CELLS; i++) {
        double z = i % 500 == 0 ? 40 : 6 * rng_uniform(&r, i, 0) - 4, p = 1 / (1 + exp(-z));
        logits[i] = (float)z;
        scores[i] = (float)(i % TASKS ? z : p);
        labels[i] = i % 7 == 0 ? NAN : i % 11 == 0 ? 0.25f : rng_uniform(&r, i, 1) < p;
        weights[i] = (float)(i % 5) * 0.37f;
    }
    return 0;
}

static void measure(struct progressive *p, bool backwards, struct metric_result *out)
{
    for (size_t i = 0; i < ROWS; i += 100) {
        size_t at = TASKS * (backwards ? ROWS - 100 - i : i);
        progressive_add(p, 100, logits + at, labels + at, weights + at, NULL, NULL);
    }
    assert_int_equal(progressive_take(p, NULL, out, NULL), ST_OK);
}

static void test_results_are_close_to_the_exact_ones(void **state)
{
    (void)state;
    struct metric *m;
    struct progressive *p;
    struct metric_result exact[TASKS], own[TASKS];
    assert_int_equal(metric_create(TASKS, &m, NULL), ST_OK);
    assert_int_equal(metric_add(m, 0, ROWS, scores, logits, labels, weights, NULL, NULL), ST_OK);
    assert_int_equal(metric_finalize(m, NULL, exact, NULL), ST_OK);
    assert_int_equal(progressive_create(tasks, TASKS, &p, NULL), ST_OK);
    measure(p, false, own);
    assert_int_equal(own[0].rows, exact[0].rows);
    assert_true(fabs(own[0].auc - exact[0].auc) < 5e-5);
    assert_true(fabs(own[0].logloss - exact[0].logloss) < 1e-6);
    assert_true(fabs(own[0].pcoc - exact[0].pcoc) < 1e-6);
    assert_true(fabs(own[1].mae - exact[1].mae) < 1e-6);
    assert_true(fabs(own[1].rmse - exact[1].rmse) < 1e-6);
    assert_true(isnan(own[0].mae) && isnan(own[1].auc));
    progressive_destroy(p);
    metric_destroy(m);
}

static void test_results_depend_neither_on_order_nor_on_earlier_passes(void **state)
{
    (void)state;
    struct progressive *p;
    struct metric_result a[TASKS], b[TASKS];
    assert_int_equal(progressive_create(tasks, TASKS, &p, NULL), ST_OK);
    measure(p, false, a);
    measure(p, true, b);
    assert_true(a[0].auc == b[0].auc && a[0].logloss == b[0].logloss);
    assert_true(a[1].rmse == b[1].rmse && a[1].rows == b[1].rows);
    assert_int_equal(progressive_take(p, NULL, a, NULL), ST_OK);
    assert_true(!a[0].rows && isnan(a[0].logloss) && isnan(a[1].rmse));
    progressive_destroy(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_results_are_close_to_the_exact_ones),
        cmocka_unit_test(test_results_depend_neither_on_order_nor_on_earlier_passes),
    };
    return cmocka_run_group_tests_name("progressive", tests, draw_rows, NULL);
}

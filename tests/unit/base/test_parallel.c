/* common/base/parallel: a loop on several threads. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/parallel.h"

enum { N = 500, THREADS = 4, FIRST_BAD = 20 };

struct visits {
    _Atomic int count[N];
    _Atomic bool bad_thread, later_failed;
};

static enum status visit(void *arg, size_t thread, size_t i, UNUSED struct error *err)
{
    struct visits *v = arg;
    if (thread >= THREADS) v->bad_thread = true;
    v->count[i]++;
    return ST_OK;
}

static void test_each_iteration_once(UNUSED void **state)
{
    static const size_t sizes[] = {0, 1, 3, N};
    for (size_t k = 0; k < sizeof sizes / sizeof *sizes; k++) {
        struct visits v = {0};
        assert_int_equal(parallel_for(THREADS, sizes[k], visit, &v, NULL), ST_OK);
        for (size_t i = 0; i < N; i++) assert_int_equal(v.count[i], i < sizes[k]);
        assert_false(v.bad_thread);
    }
    assert_int_equal(parallel_threads(THREADS, 3), 3);
    assert_int_equal(parallel_threads(0, 0), 1);
}

/* The first bad iteration waits until a later one has failed. */
static enum status fail_late(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct visits *v = arg;
    v->count[i]++;
    if (i < FIRST_BAD) return ST_OK;
    while (i == FIRST_BAD && !v->later_failed) sched_yield();
    v->later_failed = true;
    return error_set(err, i == FIRST_BAD ? ST_DATA : ST_IO, "iteration %zu", i);
}

static void test_lowest_failure_wins(UNUSED void **state)
{
    struct visits v = {0};
    struct error err;
    assert_int_equal(parallel_for(THREADS, N, fail_late, &v, &err), ST_DATA);
    assert_string_equal(err.text, "iteration 20");
    assert_int_equal(v.count[FIRST_BAD + THREADS], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_iteration_once),
                                       cmocka_unit_test(test_lowest_failure_wins)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

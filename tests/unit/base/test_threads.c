/* The thread pool. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/threads.h"

static _Atomic unsigned calls[8];

static void count(void *arg, size_t thread)
{
    (void)arg;
    calls[thread]++;
}

/* Each run calls the work once per thread and returns after all have finished. */
static void test_run_calls_every_thread_once(void **state)
{
    (void)state;
    for (size_t n = 1; n <= 4; n++) {
        struct threads *p;
        struct error err;
        assert_int_equal(threads_create(n, &p, &err), ST_OK);
        for (size_t i = 0; i < 8; i++) calls[i] = 0;
        for (unsigned run = 1; run <= 2000; run++) {
            threads_run(p, "count", count, NULL);
            for (size_t i = 0; i < n; i++) assert_int_equal(calls[i], run);
            if (run % 700 == 0) usleep(3000); /* threads fall asleep and are woken again */
        }
        for (size_t i = n; i < 8; i++) assert_int_equal(calls[i], 0);
        threads_destroy(p);
    }
}

struct relay {
    struct threads *pool;
    size_t value[8];
    _Atomic size_t wrong;
};

/* Each thread reads what its neighbour wrote before the barrier. */
static void pass_on(void *arg, size_t thread)
{
    struct relay *r = arg;
    size_t n = threads_size(r->pool);
    for (size_t round = 1; round <= 200; round++) {
        r->value[thread] = round;
        threads_barrier(r->pool, thread, "read");
        r->wrong += r->value[(thread + 1) % n] != round;
        threads_barrier(r->pool, thread, "write");
    }
}

static void test_barriers_separate_phases_and_are_counted(void **state)
{
    (void)state;
    for (size_t n = 1; n <= 8; n += 1 + n / 2) {
        struct relay r = {0};
        struct threads_account a = {0};
        assert_int_equal(threads_create(n, &r.pool, NULL), ST_OK);
        threads_measure(r.pool, &a);
        threads_run(r.pool, "write", pass_on, &r);
        threads_measure(r.pool, NULL);
        threads_run(r.pool, "write", pass_on, &r);
        threads_destroy(r.pool);
        assert_int_equal(r.wrong, 0);
        assert_int_equal(a.n_phases, 2);
        assert_string_equal(a.phases[1].name, "read");
        assert_int_equal(a.phases[0].barriers, 201);
        assert_int_equal(a.phases[1].barriers, 200);
        assert_true(a.phases[1].busiest_s <= a.phases[1].total_s);
        assert_true(a.phases[1].total_s <= (double)n * a.phases[1].busiest_s * (1 + 1e-9));
    }
}

enum { MANY = 300 }; /* three levels of the tree that starts a run */

static void note_sleeps(void *arg, size_t thread)
{
    struct rusage usage;
    getrusage(RUSAGE_THREAD, &usage);
    ((long *)arg)[thread] = usage.ru_nvcsw + 1;
}

static void test_a_run_of_the_first_threads_leaves_the_others_asleep(void **state)
{
    (void)state;
    struct threads *all;
    long before[MANY], after[MANY];
    assert_int_equal(threads_create(MANY, &all, NULL), ST_OK);
    assert_int_equal(threads_size(threads_first(all, 0)), 1);
    assert_int_equal(threads_size(threads_first(threads_first(all, 5), 9)), 5);
    threads_run(all, "before", note_sleeps, before);
    for (size_t run = 0; run < 200; run++) {
        long ran[MANY] = {0};
        const size_t n = 1 + run * 7 % 40;
        threads_run(threads_first(all, n), "some", note_sleeps, ran);
        for (size_t i = 0; i < MANY; i++) assert_int_equal(ran[i] > 0, i < n);
    }
    struct relay r = {.pool = threads_first(all, 3)};
    threads_run(r.pool, "write", pass_on, &r);
    assert_int_equal(r.wrong, 0);
    threads_run(all, "after", note_sleeps, after);
    for (size_t i = 40; i < MANY; i++) assert_in_range(after[i] - before[i], 0, 50);
    threads_destroy(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_run_calls_every_thread_once),
                                       cmocka_unit_test(test_a_run_of_the_first_threads_leaves_the_others_asleep),
                                       cmocka_unit_test(test_barriers_separate_phases_and_are_counted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

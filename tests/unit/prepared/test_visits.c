/* data/prepared/visits: every place sees the pieces in their order, whoever makes the visits. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "data/prepared/write/visits.h"

enum { PLACES = 7, PIECES = 100, THREADS = 4, NEVER = PIECES };

struct work {
    struct visits *visits;
    _Atomic uint64_t next;
    _Atomic bool failed;
    uint64_t fails, fails_at;      /* piece, and the place where it does */
    uint64_t seen[PLACES][PIECES]; /* pieces in the order in which they came */
    size_t n_seen[PLACES];         /* not atomic: one visit of a place at a time */
    enum status result[PIECES];
};

struct piece {
    struct work *work;
    uint64_t index;
};

static enum status make_visit(void *arg, size_t place, struct error *err)
{
    const struct piece *p = arg;
    struct work *w = p->work;
    if (p->index == w->fails && place == w->fails_at)
        return error_set(err, ST_DATA, "piece %d", (int)p->index);
    w->seen[place][w->n_seen[place]++] = p->index;
    /* Some take longer than others. */
    for (uint64_t i = p->index * 31 % 7 * place; i > 0; i--) sched_yield();
    return ST_OK;
}

struct thread {
    struct work *work;
    size_t index;
    pthread_t id;
};

static void *run(void *arg)
{
    const struct thread *t = arg;
    struct work *w = t->work;
    struct error err;
    while (!atomic_load(&w->failed)) {
        struct piece p = {w, atomic_fetch_add(&w->next, 1)};
        if (p.index >= PIECES) break;
        w->result[p.index] = visits_make(w->visits, t->index, p.index, &p, &err);
        if (w->result[p.index] == ST_OK) continue;
        atomic_store(&w->failed, true);
        visits_fail(w->visits, p.index);
    }
    return NULL;
}

static struct work *run_all(size_t n_threads, uint64_t fails, size_t fails_at)
{
    struct work *w = calloc(1, sizeof *w);
    struct thread threads[THREADS];
    w->fails = fails;
    w->fails_at = fails_at;
    assert_int_equal(visits_create(PLACES, n_threads, make_visit, &w->visits, NULL),
                     ST_OK);
    for (size_t i = 0; i < n_threads; i++) {
        threads[i] = (struct thread){.work = w, .index = i};
        assert_int_equal(pthread_create(&threads[i].id, NULL, run, &threads[i]), 0);
    }
    for (size_t i = 0; i < n_threads; i++) pthread_join(threads[i].id, NULL);
    visits_destroy(w->visits);
    return w;
}

static void test_order(void **state)
{
    (void)state;
    for (size_t n = 1; n <= THREADS; n++) {
        struct work *w = run_all(n, NEVER, 0);
        for (size_t place = 0; place < PLACES; place++) {
            assert_int_equal(w->n_seen[place], PIECES);
            for (uint64_t i = 0; i < PIECES; i++) assert_int_equal(w->seen[place][i], i);
        }
        free(w);
    }
}

/* Pieces before it are visited to their end, and those behind it do not pass the place. */
static void test_failure(void **state)
{
    (void)state;
    for (size_t n = 1; n <= THREADS; n++)
        for (size_t at = 0; at < PLACES; at++) {
            struct work *w = run_all(n, 50 + at, at);
            assert_int_equal(w->result[50 + at], ST_DATA);
            for (size_t place = 0; place < PLACES; place++)
                assert_true(w->n_seen[place] >= 50 + at);
            assert_int_equal(w->n_seen[at], 50 + at);
            for (uint64_t i = 0; i < PIECES; i++)
                if (i != 50 + at) assert_int_equal(w->result[i], ST_OK);
            free(w);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_order),
        cmocka_unit_test(test_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* worker/eval/row_cache: a pull through it gives what a pull without it gives. */
#include "worker/eval/row_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/failing.h"

enum { N_TABLES = 4, MOST_KEYS = 50, MOST_DIM = 16 };
static const size_t dim[N_TABLES] = {1, 16, 1, 3};

static float weight(size_t table, uint64_t key, size_t column)
{
    return (float)(1 + column + MOST_DIM * (table + N_TABLES * key));
}

/* Pulls the keys [first, first + n) of every table, checks their rows, and counts misses. */
static size_t pull(struct row_cache *c, uint64_t first, size_t n)
{
    uint64_t list[MOST_KEYS];
    float space[N_TABLES][MOST_KEYS * MOST_DIM] = {0}, *rows[N_TABLES];
    struct wire_keys keys[N_TABLES];
    struct row_misses misses;
    size_t n_missed = 0;
    for (size_t i = 0; i < n; i++) list[i] = first + i;
    for (size_t t = 0; t < N_TABLES; t++) {
        keys[t] = (struct wire_keys){n, list};
        rows[t] = space[t];
    }
    assert_int_equal(row_cache_find(c, keys, rows, &misses, NULL), ST_OK);
    for (size_t t = 0; t < N_TABLES; t++) {
        const struct wire_keys *missed = &misses.keys[t];
        n_missed += missed->n;
        for (size_t i = 1; i < missed->n; i++)
            assert_true(missed->keys[i - 1] < missed->keys[i]); /* the order is kept */
        for (size_t i = 0; i < missed->n * dim[t]; i++)
            misses.rows[t][i] = weight(t, missed->keys[i / dim[t]], i % dim[t]);
    }
    row_cache_fill(c, rows);
    for (size_t t = 0; t < N_TABLES; t++)
        for (size_t i = 0; i < n * dim[t]; i++)
            assert_true(rows[t][i] == weight(t, list[i / dim[t]], i % dim[t]));
    return n_missed;
}

/* Key 0 looks like an empty slot, and all tables have the same keys. */
static void rows_are_right_in_a_cache_of_any_size(void **state)
{
    (void)state;
    for (size_t bytes = 0; bytes < 100000; bytes = 5 * bytes + 100) {
        struct row_cache *c;
        assert_int_equal(row_cache_create(N_TABLES, dim, bytes, &c, NULL), ST_OK);
        assert_int_equal(pull(c, 0, 1), N_TABLES);
        for (size_t i = 0; i < 200; i++) pull(c, i * 7 % 90, i % (MOST_KEYS + 1));
        row_cache_destroy(c);
    }
}

static void a_row_is_pulled_once_where_there_is_room(void **state)
{
    (void)state;
    struct row_cache *c;
    assert_int_equal(row_cache_create(N_TABLES, dim, 1 << 22, &c, NULL), ST_OK);
    assert_int_equal(pull(c, 0, 10), 10 * N_TABLES);
    assert_int_equal(pull(c, 0, 10), 0);
    assert_int_equal(pull(c, 7, 5), 2 * N_TABLES);
    row_cache_destroy(c);
}

static enum status create_and_find(void)
{
    float space[MOST_DIM], *rows = space;
    const struct wire_keys keys = {1, &(uint64_t){5}};
    struct row_misses misses;
    struct row_cache *c;
    TRY(row_cache_create(1, dim, 1000, &c, NULL));
    enum status st = row_cache_find(c, &keys, &rows, &misses, NULL);
    row_cache_destroy(c);
    return st;
}

static void a_lack_of_memory_leaves_nothing(void **state)
{
    (void)state;
    EACH_ALLOCATION_FAILS(create_and_find());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_are_right_in_a_cache_of_any_size),
        cmocka_unit_test(a_row_is_pulled_once_where_there_is_room),
        cmocka_unit_test(a_lack_of_memory_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

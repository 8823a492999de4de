#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/base/rng.h"
#include "ps/table/table.h"
#include "ps/table/table_move.h"

static const struct table_shape shape = {.name = "user",
                                         .dim = 4,
                                         .n_state = 4,
                                         .initial_state = 0.5f,
                                         .init = {.kind = INIT_NORMAL, .scale = 0.01},
                                         .seed = 42};

static struct table *make(const struct table_shape *s)
{
    struct table *t;
    assert_int_equal(table_create(s, &t, NULL), ST_OK);
    return t;
}

static struct row *find_one(const struct table *t, uint64_t key)
{
    struct row *r;
    table_find(t, 1, &key, &r);
    return r;
}

static void set_usage(struct table *t, struct row *r, uint64_t last_step, uint64_t count)
{
    assert_int_equal(table_set_usage(t, r, (struct row_usage){last_step, count}, NULL), ST_OK);
}

/* 200,000 operations on a small key space agree with a plain array of flags. */
static void test_agrees_with_a_plain_map(void **state)
{
    (void)state;
    enum { SPACE = 30000 };
    struct table *t = make(&shape);
    uint64_t *expected = mem_zeroed(SPACE, sizeof *expected);
    struct rng rng = rng_make(1, RNG_TEST, 0);
    size_t n = 0;
    for (uint64_t i = 0; i < 200000; i++) {
        uint64_t x = rng_u64(&rng, i, 0) % SPACE, key = hash_mix(x);
        struct row *r = find_one(t, key);
        assert_int_equal(r != NULL, expected[x] != 0);
        if (!r) {
            assert_int_equal(table_insert(t, key, NULL, &r, NULL), ST_OK);
            n++;
        }
        assert_int_equal(r->key, key);
        assert_int_equal(table_usage(t, r).count, expected[x]);
        set_usage(t, r, 0, ++expected[x]);
    }
    assert_int_equal(table_rows(t), n);
    mem_free(expected);
    table_destroy(t);
}

static int by_half(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Many rows: some keys share half of their hash, which is all that the index knows of them.
 * A row of 16 weights with AdaGrad takes at most 160 bytes. */
static void test_many_rows(void **state)
{
    (void)state;
    enum { ROWS = 6 * 65536 - 64 };
    struct table_shape large = shape;
    large.dim = large.n_state = 16;
    struct table *t = make(&large);
    size_t n_same = 0;
    struct row *r;
    uint32_t *half = mem_array(ROWS, sizeof *half);
    assert_non_null(half);
    for (uint64_t key = 0; key < ROWS; key++) {
        half[key] = (uint32_t)hash_mix(key);
        assert_null(find_one(t, key));
        assert_int_equal(table_insert(t, key, NULL, &r, NULL), ST_OK);
        set_usage(t, r, 0, key);
    }
    qsort(half, ROWS, sizeof *half, by_half);
    for (size_t i = 1; i < ROWS; i++) n_same += half[i - 1] == half[i];
    mem_free(half);
    assert_true(n_same > 3);
    assert_true(table_bytes(t) <= 160 * (uint64_t)ROWS);
    for (uint64_t key = 0; key < ROWS; key += 2)
        assert_int_equal(table_remove(t, key, NULL), ST_OK);
    assert_int_equal(table_rows(t), ROWS / 2);
    for (uint64_t key = 0; key < ROWS; key++) {
        r = find_one(t, key);
        assert_int_equal(r != NULL, key % 2);
        if (r) assert_int_equal(table_usage(t, r).count, key);
    }
    table_destroy(t);
}

/* The index is emptiest right after it has grown. Even then a row and its part of the index
 * stay within the documented bytes, and the estimate is within 3 bytes. */
static void test_bytes_of_a_row(void **state)
{
    (void)state;
    const struct {
        size_t dim, n_state, most;
        bool bf16;
    } cases[] = {{16, 16, 160, false}, {16, 1, 68, true}, {1, 1, 40, false}, {0, 0, 32, false}};
    const float weights[16] = {0};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct table_shape s = {
            .name = "user", .dim = cases[i].dim, .n_state = cases[i].n_state, .bf16 = cases[i].bf16};
        struct table *t = make(&s);
        struct row *r;
        for (uint64_t n = 1; n <= 300000; n++) {
            assert_int_equal(table_insert(t, n, weights, &r, NULL), ST_OK);
            if (n < 100000 || n % 10000) continue;
            assert_in_range(table_bytes(t), (table_shape_row_bytes(&s) - 3) * n, cases[i].most * n);
        }
        assert_int_equal(table_shape_row_bytes(&s) + 3, cases[i].most);
        table_destroy(t);
    }
}

/* Steps and counts keep all 64 bits: on both sides of 2^32, when they shrink again, when their
 * row moves into a gap, and when it moves to another shard. */
static void test_usage_has_64_bits(void **state)
{
    (void)state;
    const uint64_t x[] = {0, UINT32_MAX - 1, UINT32_MAX, (uint64_t)UINT32_MAX + 1, UINT64_MAX};
    enum { N = sizeof x / sizeof *x, ROWS = N * N };
    struct table *t = make(&shape), *other = make(&shape);
    struct row *r;
    for (uint64_t round = 0; round < ROWS; round++) {
        for (uint64_t k = 0; k < ROWS; k++) {
            assert_int_equal(table_insert(t, k, NULL, &r, NULL), ST_OK);
            set_usage(t, r, x[(k + round) % N], x[(k + round) / N % N]);
        }
        assert_int_equal(table_remove(t, round, NULL), ST_OK);
        table_clear(other);
        for (uint64_t k = 0; k < ROWS; k++) {
            if (k == round) continue;
            r = find_one(t, k);
            assert_int_equal(table_adopt(other, r, table_usage(t, r), NULL, NULL), ST_OK);
            const struct row_usage usage = table_usage(other, find_one(other, k));
            assert_int_equal(usage.last_step, x[(k + round) % N]);
            assert_int_equal(usage.count, x[(k + round) / N % N]);
        }
    }
    table_destroy(t);
    table_destroy(other);
}

/* A large count needs memory. Without it the row stays as it was, and a removed row leaves its
 * memory to the next. */
static void test_memory_of_large_counts(void **state)
{
    (void)state;
    struct table *t = make(&shape);
    const struct row_usage large = {4, UINT64_C(1) << 40};
    struct row *r;
    assert_int_equal(table_insert(t, 0, NULL, &r, NULL), ST_OK);
    set_usage(t, r, 3, 7);
    mem_fail_at(1);
    assert_int_equal(table_set_usage(t, r, large, NULL), ST_NOMEM);
    mem_fail_at(0);
    assert_true(table_usage(t, r).last_step == 3 && table_usage(t, r).count == 7);
    set_usage(t, r, large.last_step, large.count);
    const uint64_t bytes = table_bytes(t);
    for (uint64_t key = 1; key < 1000; key++) {
        assert_int_equal(table_remove(t, key - 1, NULL), ST_OK);
        assert_int_equal(table_insert(t, key, NULL, &r, NULL), ST_OK);
        set_usage(t, r, large.last_step, large.count);
    }
    assert_int_equal(table_bytes(t), bytes);
    table_destroy(t);
}

/* With max_rows a table has 95 to 100 % of them once more have come, and those that came last. */

static void test_holds_so_many_rows(void **state)
{
    (void)state;
    enum { MOST = 200000, STEP = 1000 };
    struct table_shape limited = shape;
    limited.max_rows = MOST;
    struct table *t = make(&limited);
    uint64_t evicted = 0, key = 0;
    struct row *r;
    for (uint64_t step = 0; key < 3 * MOST; step++) {
        for (size_t i = 0; i < STEP; i++) {
            assert_int_equal(table_insert(t, ++key, NULL, &r, NULL), ST_OK);
            set_usage(t, r, step, 0);
        }
        assert_int_equal(table_evict(t, &evicted, NULL), ST_OK);
        assert_int_equal(table_rows(t) + evicted, key);
        assert_true(table_rows(t) <= MOST && (key < 2 * MOST || table_rows(t) >= MOST / 20 * 19));
    }
    size_t old = 0; /* each of 1,024 ranges keeps its newest: about the newest of all */
    for (uint64_t k = 1; k <= key; k++) old += find_one(t, k) && k + MOST * 5 / 4 < key;
    assert_true(old < MOST / 100);
    for (uint64_t k = key - MOST / 2; k <= key; k++) assert_non_null(find_one(t, k));
    table_destroy(t);
}

/* Inserting and removing at random agrees with a plain array of counts: rows of others
 * stay, whatever is taken out from between them. Rows without weights have 16 bytes. */
static void test_removal_agrees_with_a_plain_map(void **state)
{
    (void)state;
    enum { SPACE = 700 };
    const struct table_shape shapes[] = {shape, {.name = "keys", .seed = 1}};
    for (size_t s = 0; s < 2; s++) {
        struct table *t = make(&shapes[s]);
        uint64_t expected[SPACE] = {0};
        struct rng rng = rng_make(2, RNG_TEST, s);
        size_t n = 0;
        for (uint64_t i = 0; i < 100000; i++) {
            uint64_t x = rng_u64(&rng, i, 0) % SPACE, key = hash_mix(x);
            struct row *r = find_one(t, key);
            assert_int_equal(r ? table_usage(t, r).count : 0, expected[x]);
            if (!r) {
                assert_int_equal(table_insert(t, key, NULL, &r, NULL), ST_OK);
                expected[x] = (i + 1) << (i % 2 * 32); /* half of them need 64 bits */
                set_usage(t, r, 0, expected[x]);
                n++;
            } else {
                assert_int_equal(table_remove(t, key, NULL), ST_OK);
                expected[x] = 0;
                n--;
            }
            assert_int_equal(table_remove(t, hash_mix(x + SPACE), NULL), ST_OK); /* never there */
            assert_int_equal(table_rows(t), n);
        }
        for (uint64_t x = 0; x < SPACE; x++) {
            const struct row *r = find_one(t, hash_mix(x));
            assert_int_equal(r ? table_usage(t, r).count : 0, expected[x]);
            assert_true(!r || r->key == hash_mix(x));
        }
        struct row *first, *second;
        table_clear(t);
        assert_int_equal(table_insert(t, 1, NULL, &first, NULL), ST_OK);
        assert_int_equal(table_insert(t, 2, NULL, &second, NULL), ST_OK);
        assert_int_equal((char *)second - (char *)first, s ? 16 : 48);
        table_destroy(t);
    }
}

/* Rows never move: a pointer stays good while the table grows. */
static void test_rows_stay_where_they_are(void **state)
{
    (void)state;
    struct table *t = make(&shape);
    struct row *first, *r;
    assert_int_equal(table_insert(t, 7, NULL, &first, NULL), ST_OK);
    for (uint64_t k = 100; k < 20000; k++)
        assert_int_equal(table_insert(t, k, NULL, &r, NULL), ST_OK);
    assert_ptr_equal(find_one(t, 7), first);
    assert_int_equal((uintptr_t)r % 16, 0);
    table_destroy(t);
}

/* The extreme keys are keys like any other. */
static void test_extreme_keys(void **state)
{
    (void)state;
    struct table *t = make(&shape);
    const uint64_t keys[3] = {0, 1, UINT64_MAX};
    struct row *r;
    for (size_t i = 0; i < 3; i++) {
        assert_null(find_one(t, keys[i]));
        assert_int_equal(table_insert(t, keys[i], NULL, &r, NULL), ST_OK);
        assert_ptr_equal(find_one(t, keys[i]), r);
    }
    struct row *again;
    assert_int_equal(table_insert(t, UINT64_MAX, NULL, &again, NULL), ST_OK);
    assert_ptr_equal(again, r);
    assert_int_equal(table_rows(t), 3);
    table_destroy(t);
}

/* A row is born with the weights that table_initial gives, the initial state and
 * no count; they depend on seed, table name and key, not on the order of births. */
static void test_birth_is_a_function_of_the_key(void **state)
{
    (void)state;
    struct table *a = make(&shape), *b = make(&shape);
    struct table_shape other = shape;
    other.name = "item";
    struct table *c = make(&other);
    float w[4], v[4];
    struct row *r;
    for (uint64_t k = 0; k < 500; k++)
        assert_int_equal(table_insert(a, k, NULL, &r, NULL), ST_OK);
    for (uint64_t k = 500; k--;)
        assert_int_equal(table_insert(b, k, NULL, &r, NULL), ST_OK);
    for (uint64_t k = 0; k < 500; k++) {
        const struct row *x = find_one(a, k), *y = find_one(b, k);
        assert_memory_equal(x->values, y->values, 8 * sizeof(float));
        table_initial(b, k, w);
        assert_memory_equal(x->values, w, sizeof w);
        assert_true(x->values[4] == 0.5f && x->values[7] == 0.5f);
        assert_int_equal(table_usage(a, x).count + table_usage(a, x).last_step, 0);
    }
    table_initial(c, 499, v);
    table_initial(a, 499, w);
    assert_memory_not_equal(v, w, sizeof w);
    table_destroy(a);
    table_destroy(b);
    table_destroy(c);
}

/* The four ways to initialise have the mean and spread that they promise. */
static void test_initial_distributions(void **state)
{
    (void)state;
    const struct init_cfg init[4] = {
        {.kind = INIT_ZERO, .scale = 1},
        {.kind = INIT_CONSTANT, .scale = 0.25},
        {.kind = INIT_UNIFORM, .scale = 0.5},
        {.kind = INIT_NORMAL, .scale = 0.5}};
    const double mean[4] = {0, 0.25, 0, 0}, sd[4] = {0, 0, 0.5 / 1.7320508, 0.5};
    for (size_t i = 0; i < 4; i++) {
        struct table_shape s = shape;
        s.init = init[i];
        struct table *t = make(&s);
        double sum = 0, squares = 0;
        for (uint64_t k = 0; k < 20000; k++) {
            float w[4];
            table_initial(t, k, w);
            for (size_t d = 0; d < 4; d++) {
                assert_true(isfinite(w[d]));
                sum += (double)w[d];
                squares += (double)w[d] * w[d];
            }
        }
        double m = sum / 80000, v = squares / 80000 - m * m;
        assert_true(fabs(m - mean[i]) < 0.01);
        assert_true(fabs(sqrt(fabs(v)) - sd[i]) < 0.01);
        table_destroy(t);
    }
}

/* A table that cannot grow says so with its name, and stays usable. */
static void test_out_of_memory(void **state)
{
    (void)state;
    for (uint64_t k = 1; k <= 3; k++) {
        struct table *t;
        mem_fail_at(k);
        assert_int_equal(table_create(&shape, &t, NULL), ST_NOMEM);
        mem_fail_at(0);
    }
    struct table *t = make(&shape);
    struct error err;
    struct row *r;
    uint64_t key = 0, failures = 0;
    while (failures < 4) {
        mem_fail_at(1);
        enum status st = table_insert(t, key, NULL, &r, &err);
        mem_fail_at(0);
        if (st == ST_OK) {
            key++;
            continue;
        }
        failures++;
        assert_int_equal(st, ST_NOMEM);
        assert_non_null(strstr(err.text, "table user with"));
        assert_null(find_one(t, key));
        assert_int_equal(table_rows(t), key);
        assert_int_equal(table_insert(t, key++, NULL, &r, &err), ST_OK);
    }
    table_destroy(t);
}

/* New ids come to a narrow table, then to a wide one, which takes over its memory. */
static void test_tables_share_memory(void **state)
{
    (void)state;
    enum { BUCKETS = 4, BYTES = 4 << 20, KEYS = 200000, STEP = 100 };
    struct table_shape narrow = shape;
    narrow.buckets = (struct range){0, BUCKETS};
    narrow.shares_memory = true;
    struct table_shape wide = narrow;
    wide.dim = 40;
    struct table *tables[] = {make(&narrow), NULL, make(&wide)};
    uint64_t evicted = 0, key = 0, *keys = mem_array(KEYS, sizeof *keys);
    for (size_t i = 0; i < KEYS; i++) {
        struct row *r;
        while (partition_bucket(++key) >= BUCKETS) continue;
        assert_int_equal(table_insert(tables[i < KEYS / 2 ? 0 : 2], keys[i] = key, NULL, &r, NULL), ST_OK);
        set_usage(tables[i < KEYS / 2 ? 0 : 2], r, i, 0);
        if (i % STEP) continue;
        assert_int_equal(table_evict_bytes(tables, 3, BYTES / BUCKETS * N_BUCKETS, &evicted, NULL), ST_OK);
        if (evicted)
            assert_in_range(table_bytes(tables[0]) + table_bytes(tables[2]), BYTES / 100 * 95, BYTES / 100 * 105);
    }
    assert_int_equal(table_rows(tables[0]), 0);
    assert_int_equal(table_rows(tables[2]), KEYS - evicted);
    /* Of each bucket the newest are left, unharmed. */
    bool kept[BUCKETS] = {false};
    for (size_t i = KEYS / 2; i < KEYS; i++) {
        const struct row *r = find_one(tables[2], keys[i]);
        assert_true(r ? table_usage(tables[2], r).last_step == i : !kept[partition_bucket(keys[i])]);
        kept[partition_bucket(keys[i])] = r != NULL;
    }
    mem_free(keys);
    table_destroy(tables[0]);
    table_destroy(tables[2]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_agrees_with_a_plain_map),
        cmocka_unit_test(test_many_rows),
        cmocka_unit_test(test_bytes_of_a_row),
        cmocka_unit_test(test_usage_has_64_bits),
        cmocka_unit_test(test_memory_of_large_counts),
        cmocka_unit_test(test_holds_so_many_rows),
        cmocka_unit_test(test_tables_share_memory),
        cmocka_unit_test(test_removal_agrees_with_a_plain_map),
        cmocka_unit_test(test_rows_stay_where_they_are),
        cmocka_unit_test(test_extreme_keys),
        cmocka_unit_test(test_birth_is_a_function_of_the_key),
        cmocka_unit_test(test_initial_distributions),
        cmocka_unit_test(test_out_of_memory),
    };
    return cmocka_run_group_tests_name("table", tests, NULL, NULL);
}

#include "common/base/hash.h"
#include "data/prepared/retrieval/latest_rows.h"
#include "tests/unit/prepared/checks.h"

enum { N_ITEMS = 5000, N_ROWS = 5 * LATEST_ENTRIES, ROWS_OF_TIME = 1000 };

static struct latest_entry row_at(size_t i)
{
    size_t time = i / ROWS_OF_TIME;
    return (struct latest_entry){(double)time, (uint32_t)(hash_mix(i) % N_ITEMS), 1};
}

static void add(struct latest_rows *l, struct latest_entry entry)
{
    assert_int_equal(latest_rows_add(l, entry, NULL), ST_OK);
}

static void assert_same(const struct latest_rows *a, const struct latest_rows *b)
{
    assert_int_equal(a->n, b->n);
    assert_memory_equal(a->v, b->v, a->n * sizeof *a->v);
}

static void test_whole_times_are_kept_however_the_rows_come(UNUSED void **state)
{
    struct latest_rows forwards = {0}, merged = {0}, parts[3] = {0};
    for (size_t i = 0; i < N_ROWS; i++) {
        add(&forwards, row_at(i));
        add(&parts[hash_mix(~i) % 3], row_at(N_ROWS - 1 - i));
    }
    latest_rows_sort(&forwards);
    for (struct latest_rows *part = parts; part < parts + 3; part++) {
        latest_rows_sort(part);
        for (size_t i = 0; i < part->n; i++) add(&merged, part->v[i]);
        latest_rows_close(part);
    }
    latest_rows_sort(&merged);
    assert_same(&forwards, &merged);
    assert_in_range(merged.n, LATEST_ENTRIES, LATEST_ENTRIES + ROWS_OF_TIME);
    size_t n_rows = 0;
    for (size_t i = 0; i < merged.n; i++) n_rows += merged.v[i].rows;
    assert_int_equal(n_rows, N_ROWS - ROWS_OF_TIME * (size_t)merged.v[merged.n - 1].time);
    latest_rows_close(&forwards);
    latest_rows_close(&merged);
}

static void test_a_row_of_two_readings_counts_once(UNUSED void **state)
{
    struct latest_rows early = {0}, late = {0}, all = {0};
    for (size_t i = 0; i < 9000; i++) {
        add(&all, row_at(i));
        if (i < 6500) add(&early, row_at(i));
        if (i >= 3000) add(&late, row_at(i));
    }
    latest_rows_sort(&early);
    latest_rows_sort(&late);
    latest_rows_sort(&all);
    assert_int_equal(latest_rows_unite(&late, &early, NULL), ST_OK);
    assert_same(&late, &all);
    latest_rows_close(&early);
    latest_rows_close(&late);
    latest_rows_close(&all);
}

/* Fills weights[N_ITEMS] for a log in which 20 new items replace the old ones every so many rows. */
static void weigh_log(uint32_t life, uint32_t rows_of_time, float *weights)
{
    struct latest_rows l = {0};
    for (uint32_t i = 0; i < 60000; i++) {
        uint32_t time = i / rows_of_time,
                 place = i / life * 20 + (uint32_t)(hash_mix(i) % 20);
        add(&l, (struct latest_entry){time, place, 1});
    }
    latest_rows_sort(&l);
    assert_int_equal(latest_rows_weigh(&l, N_ITEMS, weights, NULL), ST_OK);
    latest_rows_close(&l);
}

static void test_live_items_come_before_all_dead_ones(UNUSED void **state)
{
    static float weights[N_ITEMS];
    const uint32_t lives[] = {1000, 6000, 30000}, rows_of_time[] = {1, 7, 100};
    for (size_t k = 0; k < 9; k++) {
        uint32_t life = lives[k / 3], first_live = (60000 / life - 1) * 20;
        weigh_log(life, rows_of_time[k % 3], weights);
        for (uint32_t live = first_live; live < first_live + 20; live++)
            for (uint32_t dead = 0; dead < first_live; dead++)
                assert_true(weights[live] > weights[dead] && weights[dead] > 0);
    }
}

/* Each of the 20 items has about 3,000 rows. */
static void test_lasting_items_keep_the_weight_of_most_rows(UNUSED void **state)
{
    static float weights[N_ITEMS];
    weigh_log(60000, 1, weights);
    for (size_t i = 0; i < 20; i++) assert_true(weights[i] > 1000);
    assert_true(weights[20] == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_whole_times_are_kept_however_the_rows_come),
        cmocka_unit_test(test_a_row_of_two_readings_counts_once),
        cmocka_unit_test(test_live_items_come_before_all_dead_ones),
        cmocka_unit_test(test_lasting_items_keep_the_weight_of_most_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

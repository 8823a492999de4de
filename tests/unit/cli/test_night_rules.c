/* cli/retrain: when --hot trains from scratch, and when a side table has lost a column. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/retrain/broken_tables.h"
#include "cli/retrain/from_scratch.h"

enum {
    REPEATS = 1,
    REFUSED = 2,
    AFTER_SCRATCH = 4,
    LOST_ROWS = 8,
    LOST_COUNTS = 16,
    MERGES = 32,
    N_FLAGS = 64
};

static enum scratch_verdict decide(uint64_t n_unpublished, unsigned flags)
{
    const bool merges = flags & (MERGES | LOST_COUNTS);
    return from_scratch_decide(&(struct scratch_facts){
        .n_unpublished = n_unpublished,
        .follows_scratch = flags & AFTER_SCRATCH,
        .is_refused = flags & REFUSED,
        .files = {merges ? READ_ALL_AND_MERGE : READ_ALL_FROM_ZERO,
                  !(flags & LOST_COUNTS)},
        .repeats_most = flags & REPEATS,
        .repeats_some = flags & REPEATS,
        .holds_rows = !(flags & LOST_ROWS)});
}

static void each_row_of_the_table_holds(UNUSED void **state)
{
    static const struct {
        const char *story;
        uint64_t n_unpublished;
        unsigned flags;
        enum scratch_verdict expected;
    } nights[] = {
        {"an ordinary night", 1, 0, SCRATCH_IS_NEEDLESS},
        {"a changed model", 1, REPEATS, SCRATCH_IS_DUE},
        {"a repair after two broken nights", 3, REPEATS, SCRATCH_IS_DUE},
        {"a key under hot_start", 0, REPEATS, SCRATCH_IS_NEEDLESS},
        {"a changed model on a window", 1, REPEATS | LOST_ROWS, SCRATCH_WOULD_FORGET},
        {"counters that read a side table", 1, REPEATS | MERGES, SCRATCH_IS_NEEDLESS},
        {"one refused night", 1, REFUSED | REPEATS, SCRATCH_IS_NEEDLESS},
        {"two for a broken day", 2, REFUSED, SCRATCH_IS_NEEDLESS},
        {"four for no known reason", 4, REFUSED, SCRATCH_IS_DUE},
        {"two with repeats", 2, REFUSED | REPEATS, SCRATCH_IS_DUE},
        {"the same with those counters", 4, REFUSED | MERGES, SCRATCH_IS_DUE},
        {"the same after a lost file", 4, REFUSED | LOST_COUNTS, SCRATCH_WOULD_FORGET},
        {"a refused training from scratch", 2, REPEATS | AFTER_SCRATCH,
         SCRATCH_IS_NEEDLESS}};
    for (size_t i = 0; i < sizeof nights / sizeof *nights; i++)
        if (decide(nights[i].n_unpublished, nights[i].flags) != nights[i].expected)
            fail_msg("%s", nights[i].story);
}

static void nothing_is_forgotten_and_the_ways_take_turns(UNUSED void **state)
{
    for (uint64_t n = 0; n < 10; n++)
        for (unsigned flags = 0; flags < N_FLAGS; flags++)
            if (!n || flags & (LOST_ROWS | LOST_COUNTS | AFTER_SCRATCH))
                assert_int_not_equal(decide(n, flags), SCRATCH_IS_DUE);
}

static void a_long_outage_costs_one_training_in_three_nights(UNUSED void **state)
{
    uint64_t n_runs = 0;
    bool has_tried = false;
    for (int night = 1; night <= 30; night++) {
        has_tried =
            decide(++n_runs, REFUSED | REPEATS | (has_tried ? AFTER_SCRATCH : 0)) ==
            SCRATCH_IS_DUE;
        n_runs += has_tried;
        assert_int_equal(has_tried, night % 3 == 2);
    }
}

static void an_empty_column_costs_one_night(UNUSED void **state)
{
    static const struct {
        const char *story;
        size_t n;
        double filled[4];
        bool expected;
    } nights[] = {{"the first night", 1, {0}, false},
                  {"the second night", 2, {1, 0}, true},
                  {"a later night", 4, {0.9, 0.92, 0.9, 0.1}, true},
                  {"many new users", 4, {0.9, 0.92, 0.9, 0.7}, false},
                  {"a retired column", 4, {1, 1, 0, 0}, false},
                  {"its repair", 4, {1, 1, 0, 1}, false}};
    static const struct settings without_joins;
    for (size_t i = 0; i < sizeof nights / sizeof *nights; i++) {
        json_t *tests = json_array();
        struct error why;
        for (size_t k = 0; k < nights[i].n; k++)
            json_array_append_new(tests,
                                  json_pack("{s:f, s:{s:f}}", "rows", 3000.0, "filled",
                                            "topic", nights[i].filled[k]));
        if (broken_tables_find(&without_joins, tests, "", &why) != nights[i].expected)
            fail_msg("%s", nights[i].story);
        json_decref(tests);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_row_of_the_table_holds),
        cmocka_unit_test(nothing_is_forgotten_and_the_ways_take_turns),
        cmocka_unit_test(a_long_outage_costs_one_training_in_three_nights),
        cmocka_unit_test(an_empty_column_costs_one_night)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

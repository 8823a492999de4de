/* Verdicts on passes, from measurements that are drawn here: what is set aside, what is not,
 * and when a change becomes the norm. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "common/base/rng.h"
#include "worker/guard/baseline.h"
#include "worker/guard/seen.h"

enum { PATIENCE = 8 };

struct stream {
    struct baseline baseline;
    struct verdict verdict;
    uint64_t seed, pass;
};

static struct reading reading(enum rule rule, double value, double n)
{
    return (struct reading){.rule = rule,
                            .name = rule == RULE_COPIES ? "" : "x",
                            .point = {(float)value, (float)n, 1, (float)n, 0}};
}

/* The share of positives among n rows that are drawn with this rate. */
static struct reading draw(const struct stream *s, double rate, uint32_t n)
{
    struct rng r = rng_make(s->seed, RNG_TEST, s->pass);
    double positives = 0;
    for (uint32_t i = 0; i < n; i++) positives += rng_uniform(&r, i, 0) < rate;
    return reading(RULE_RATE, positives / n, n);
}

static bool judge_all(struct stream *s, struct reading *v, size_t n)
{
    struct readings all = {v, n, n, 2};
    assert_int_equal(
        baseline_judge(&s->baseline, ++s->pass, &all, PATIENCE, &s->verdict, NULL),
        ST_OK);
    return s->verdict.aside;
}

static bool is_aside(struct stream *s, struct reading r)
{
    return judge_all(s, &r, 1);
}

static struct stream steady(enum rule rule, double value, double n)
{
    struct stream s = {0};
    for (int i = 0; i < 20; i++) assert_false(is_aside(&s, reading(rule, value, n)));
    return s;
}

static void test_the_noise_of_small_passes_is_no_alarm(void **state)
{
    (void)state;
    size_t alarms = 0;
    for (uint64_t seed = 0; seed < 4; seed++) {
        struct stream s = {.seed = seed};
        for (int i = 0; i < 100; i++)
            alarms += is_aside(&s, draw(&s, seed % 2 ? 0.02 : 0.3, i % 2 ? 20 : 200));
        baseline_close(&s.baseline);
    }
    assert_in_range(alarms, 0, 1);
}

/* Halved at the peak, the rate is 0.14, which the trough of 0.12 is below. */
static void test_damage_is_told_from_a_strong_daily_rhythm(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 2; seed++) {
        struct stream s = {.seed = seed};
        for (int hour = 0; hour < 96; hour++) {
            double rate = 0.2 * (1 + 0.4 * sin(2 * M_PI * hour / 24));
            double factor = hour == 54 ? 0.5 : hour == 66 ? 2 : 1;
            assert_int_equal(is_aside(&s, draw(&s, rate * factor, 5000)), factor != 1);
        }
        baseline_close(&s.baseline);
    }
}

static void test_a_change_must_be_both_large_and_unlikely(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RATE, 0.2, 1e6);
    assert_false(is_aside(&s, reading(RULE_RATE, 0.1, 20)));
    assert_true(is_aside(&s, reading(RULE_RATE, 0.1, 2000)));
    assert_string_equal(s.verdict.why,
                        "task x has 10% positive labels, but 20% is usual");
    assert_string_equal(s.verdict.rule, "label_rate");
    assert_false(is_aside(&s, reading(RULE_RATE, 0.17, 1e6)));
    baseline_close(&s.baseline);
}

static void test_lost_labels_are_caught_in_the_second_pass(void **state)
{
    (void)state;
    struct stream s = {0};
    assert_false(is_aside(&s, reading(RULE_RATE, 0.2, 2000)));
    assert_true(is_aside(&s, reading(RULE_RATE, 0, 2000)));
    baseline_close(&s.baseline);
}

static void test_a_rate_that_the_model_predicted_is_a_new_mix_of_traffic(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RATE, 0.2, 1e4);
    struct reading low = reading(RULE_RATE, 0.1, 1e4);
    low.predicted = 0.19;
    assert_true(is_aside(&s, low));
    low.predicted = 0.11;
    assert_false(is_aside(&s, low));
    assert_false(is_aside(&s, reading(RULE_RATE, 0.2, 1e4)));
    baseline_close(&s.baseline);
}

static void test_each_rule_has_its_limit(void **state)
{
    (void)state;
    const struct {
        enum rule rule;
        double usual, sound, broken;
        const char *words;
    } cases[] = {
        {RULE_KNOWN, 0.9, 0.5, 0.02,
         "98% of the ids of feature x are new, but 10% is usual"},
        {RULE_FILLED, 1, 0.7, 0, "feature x has a value in 0% of the rows, but 100%"},
        {RULE_VARIED, 0.6, 0.1, 0, "the same value in 100% of the rows, but 40%"},
        {RULE_SCALE, 3, 7, 13, "about 1024 times larger"},
        {RULE_COPIES, 0.02, 0.12, 1, "it repeats 100% of its distinct rows"},
        {RULE_LABELLED, 0.8, 0.5, 0, "task x has a label in 0% of the rows"},
        {RULE_RATE, 0.8, 0.85, 1, "100% positive labels, but 80%"},
        {RULE_SIZE, 4, 4.4, 3, "labels of task x are about 2.0 times smaller"},
        {RULE_SIGNAL, 0.4, 0.2, 0.01, "is 0.01, but 0.40 is usual"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct stream s = steady(cases[i].rule, cases[i].usual, 2000);
        assert_true(is_aside(&s, reading(cases[i].rule, cases[i].broken, 2000)));
        if (!strstr(s.verdict.why, cases[i].words)) fail_msg("%s", s.verdict.why);
        assert_false(is_aside(&s, reading(cases[i].rule, cases[i].sound, 2000)));
        baseline_close(&s.baseline);
    }
}

static void test_the_hour_as_a_number_may_jump_at_midnight(void **state)
{
    (void)state;
    struct stream s = {0};
    for (int i = 12; i < 60; i++)
        assert_false(is_aside(&s, reading(RULE_SCALE, log2(i % 23 + 1), 2000)));
    baseline_close(&s.baseline);
}

static void test_the_cause_is_named_before_its_effects(void **state)
{
    (void)state;
    struct stream s = {0};
    for (int i = 0; i <= 10; i++) {
        struct reading both[] = {reading(RULE_FILLED, i < 10, 500),
                                 reading(RULE_KNOWN, i < 10, 500)};
        assert_int_equal(judge_all(&s, both, 2), i == 10);
    }
    assert_string_equal(s.verdict.rule, "unknown_ids");
    assert_non_null(strstr(s.verdict.why, "(and 1 more finding)"));
    baseline_close(&s.baseline);
}

/* Passes 21 to 28 have the new rate, and pass 23 also has an empty feature. */
static void test_a_lasting_change_clears_its_passes_and_is_the_new_norm(void **state)
{
    (void)state;
    struct stream s = {0};
    for (int pass = 1; pass <= 28; pass++) {
        struct reading both[] = {reading(RULE_RATE, pass <= 20 ? 0.3 : 0.1, 5000),
                                 reading(RULE_FILLED, pass != 23, 2000)};
        assert_int_equal(judge_all(&s, both, 2), pass > 20 && pass < 28);
        assert_int_equal(s.verdict.changed, pass == 28);
    }
    const uint64_t cleared[] = {21, 22, 24, 25, 26, 27};
    assert_int_equal(s.verdict.n_cleared, 6);
    assert_memory_equal(s.verdict.cleared, cleared, sizeof cleared);
    assert_false(is_aside(&s, reading(RULE_RATE, 0.1, 5000)));
    assert_true(is_aside(&s, reading(RULE_RATE, 0.05, 5000)));
    baseline_close(&s.baseline);
}

static void test_ids_are_guarded_again_soon_after_a_new_spelling(void **state)
{
    (void)state;
    struct stream s = steady(RULE_KNOWN, 0.9, 200);
    for (int i = 1; i <= PATIENCE; i++)
        assert_int_equal(is_aside(&s, reading(RULE_KNOWN, 0, 200)), i < PATIENCE);
    for (int i = 0; i < 2; i++) assert_false(is_aside(&s, reading(RULE_KNOWN, 0.9, 200)));
    assert_true(is_aside(&s, reading(RULE_KNOWN, 0, 200)));
    baseline_close(&s.baseline);
}

static void test_interrupted_or_opposite_damage_never_lasts(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RATE, 0.2, 5000);
    for (int i = 1; i < 3 * PATIENCE; i++) {
        bool sound = i % PATIENCE == 0;
        assert_int_equal(is_aside(&s, reading(RULE_RATE, sound ? 0.2 : 0.1, 5000)),
                         !sound);
    }
    for (int i = 0; i < 2 * PATIENCE; i++)
        assert_true(is_aside(&s, reading(RULE_RATE, i % 2 ? 0.1 : 0.4, 5000)));
    baseline_close(&s.baseline);
}

static void test_a_task_without_positives_needs_more_patience(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RATE, 0.2, 5000);
    for (int i = 1; i <= 10 * PATIENCE; i++)
        assert_int_equal(is_aside(&s, reading(RULE_RATE, 0, 5000)), i < 10 * PATIENCE);
    baseline_close(&s.baseline);
}

static void test_an_accepted_change_holds_until_a_usual_pass(void **state)
{
    (void)state;
    for (int usual_between = 0; usual_between < 2; usual_between++) {
        struct stream s = steady(RULE_RATE, 0.2, 5000);
        struct reading low = reading(RULE_RATE, 0.1, 5000);
        assert_true(is_aside(&s, low));
        assert_int_equal(
            baseline_approve(&s.baseline, &(struct readings){&low, 1, 1, 2}, NULL),
            ST_OK);
        if (usual_between) assert_false(is_aside(&s, reading(RULE_RATE, 0.2, 5000)));
        assert_int_equal(is_aside(&s, low), usual_between);
        baseline_close(&s.baseline);
    }
}

static void test_a_restored_history_continues_a_run(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RATE, 0.2, 5000);
    struct buffer stored = {0};
    for (int i = 1; i < PATIENCE; i++)
        assert_true(is_aside(&s, reading(RULE_RATE, 0.1, 5000)));
    baseline_pack(&s.baseline, &stored);
    baseline_close(&s.baseline);
    struct unpacker u = {stored.text, stored.n - 8, false};
    assert_int_equal(baseline_unpack(&s.baseline, &u, NULL), ST_OK);
    assert_true(u.bad);
    baseline_close(&s.baseline);
    u = unpacker_of(&stored);
    assert_int_equal(baseline_unpack(&s.baseline, &u, NULL), ST_OK);
    assert_false(u.bad || u.left);
    assert_false(is_aside(&s, reading(RULE_RATE, 0.1, 5000)));
    assert_int_equal(s.verdict.n_cleared, PATIENCE - 1);
    assert_int_equal(s.verdict.cleared[0], 21);
    buffer_close(&stored);
    baseline_close(&s.baseline);
}

/* ---- rows that come twice ---- */

static struct row_sketch sketch_of(int64_t first, int64_t end, uint64_t labels)
{
    struct row_sketch s = {0};
    for (int64_t row = first; row != end; row += first < end ? 1 : -1)
        row_sketch_add(&s, hash_mix((uint64_t)row), hash_pair((uint64_t)row, labels));
    return s;
}

static struct overlap overlap_of(const struct seen *m, struct row_sketch s)
{
    return seen_overlap(m, &s);
}

static void test_rows_are_recognised_in_any_order_and_in_part(void **state)
{
    (void)state;
    struct seen *m = mem_zeroed(1, sizeof *m);
    for (int64_t pass = 1; pass <= 5; pass++) {
        struct row_sketch s = sketch_of(pass * 3000, pass * 3000 + 3000, 0);
        assert_true(seen_overlap(m, &s).share == 0);
        seen_add_pass(m, (uint64_t)pass, &s);
    }
    struct overlap reversed = overlap_of(m, sketch_of(8999, 5999, 0));
    assert_true(reversed.same && reversed.pass == 2);
    struct overlap relabelled = overlap_of(m, sketch_of(6000, 9000, 1));
    assert_true(!relabelled.same && relabelled.share == 1 && relabelled.pass == 2);
    assert_true(overlap_of(m, sketch_of(9000, 10000, 0)).share == 1);
    assert_float_equal(overlap_of(m, sketch_of(15000, 21000, 0)).share, 0.5, 0.15);
    assert_true(overlap_of(m, sketch_of(17900, 21000, 0)).share == 0);
    mem_free(m);
}

static void test_rows_from_a_small_space_are_no_duplicates(void **state)
{
    (void)state;
    for (uint64_t space = 2; space < 1000000; space *= 4) {
        struct seen *m = mem_zeroed(1, sizeof *m);
        for (uint64_t pass = 1; pass <= 30; pass++) {
            struct rng r = rng_make(space, RNG_TEST, pass);
            struct row_sketch s = {0};
            for (uint64_t i = 0; i < (pass % 5 ? 100 : 3000); i++) {
                uint64_t hash = hash_mix(rng_u64(&r, i, 0) % space + 1);
                row_sketch_add(&s, hash, hash);
            }
            assert_true(seen_overlap(m, &s).share == 0);
            seen_add_pass(m, pass, &s);
        }
        mem_free(m);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_noise_of_small_passes_is_no_alarm),
        cmocka_unit_test(test_damage_is_told_from_a_strong_daily_rhythm),
        cmocka_unit_test(test_a_change_must_be_both_large_and_unlikely),
        cmocka_unit_test(test_lost_labels_are_caught_in_the_second_pass),
        cmocka_unit_test(test_a_rate_that_the_model_predicted_is_a_new_mix_of_traffic),
        cmocka_unit_test(test_each_rule_has_its_limit),
        cmocka_unit_test(test_the_hour_as_a_number_may_jump_at_midnight),
        cmocka_unit_test(test_the_cause_is_named_before_its_effects),
        cmocka_unit_test(test_a_lasting_change_clears_its_passes_and_is_the_new_norm),
        cmocka_unit_test(test_ids_are_guarded_again_soon_after_a_new_spelling),
        cmocka_unit_test(test_interrupted_or_opposite_damage_never_lasts),
        cmocka_unit_test(test_a_task_without_positives_needs_more_patience),
        cmocka_unit_test(test_an_accepted_change_holds_until_a_usual_pass),
        cmocka_unit_test(test_a_restored_history_continues_a_run),
        cmocka_unit_test(test_rows_are_recognised_in_any_order_and_in_part),
        cmocka_unit_test(test_rows_from_a_small_space_are_no_duplicates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

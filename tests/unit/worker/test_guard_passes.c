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
#include "worker/guard/periods.h"

enum { PATIENCE = 8 };

struct stream {
    struct baseline baseline;
    struct verdict verdict;
    uint64_t seed, pass;
    uint64_t parts; /* the passes of a period; 0 means 1 */
};

static struct reading reading(enum rule rule, double value, double n)
{
    return (struct reading){
        .rule = rule, .name = rule == RULE_COPIES ? "" : "x", .point = {(float)value, (float)n, 1, (float)n, 0}};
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
    struct readings all = {.v = v, .n = n, .n_tasks = 2, .checksum = s->pass};
    if (!s->parts || s->pass % s->parts == 0) baseline_begin_period(&s->baseline);
    assert_int_equal(baseline_judge(&s->baseline, ++s->pass, &all, PATIENCE, &s->verdict, NULL), ST_OK);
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
        for (int i = 0; i < 100; i++) alarms += is_aside(&s, draw(&s, seed % 2 ? 0.02 : 0.3, i % 2 ? 20 : 200));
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
    assert_string_equal(s.verdict.why, "task x has 10% positive labels, but 20% is usual");
    assert_string_equal(s.verdict.rule, "label_rate");
    assert_false(is_aside(&s, reading(RULE_RATE, 0.17, 1e6)));
    baseline_close(&s.baseline);
}

static void test_a_rising_recall_does_not_excuse_its_fall(void **state)
{
    (void)state;
    const double learning[] = {0.03, 0.06, 0.14, 0.19, 0.25, 0.26, 0.28};
    struct stream s = {0};
    for (size_t i = 0; i < sizeof learning / sizeof *learning; i++)
        assert_false(is_aside(&s, reading(RULE_RECALL, learning[i], 300)));
    assert_true(is_aside(&s, reading(RULE_RECALL, 0.03, 300)));
    assert_string_equal(s.verdict.rule, "low_recall");
    assert_false(is_aside(&s, reading(RULE_RECALL, 0.27, 300)));
    baseline_close(&s.baseline);
}

static void test_a_recall_may_return_to_an_earlier_level(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RECALL, 0.1, 3000);
    for (int i = 0; i < 20; i++) assert_false(is_aside(&s, reading(RULE_RECALL, i % 2 ? 0.1 : 0.3, 3000)));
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
        {RULE_KNOWN, 0.9, 0.5, 0.02, "98% of the ids of feature x are new, but 10% is usual"},
        {RULE_FILLED, 1, 0.7, 0, "feature x has a value in 0% of the rows, but 100%"},
        {RULE_VARIED, 0.6, 0.1, 0, "the same value in 100% of the rows, but 40%"},
        {RULE_SCALE, 3, 7, 13, "about 1024 times larger"},
        {RULE_COPIES, 0.02, 0.12, 1, "it repeats 100% of its distinct rows"},
        {RULE_LABELLED, 0.8, 0.5, 0, "task x has a label in 0% of the rows"},
        {RULE_RATE, 0.8, 0.85, 1, "100% positive labels, but 80%"},
        {RULE_SIZE, 4, 4.4, 3, "labels of task x are about 2.0 times smaller"},
        {RULE_LEAK, 0.1, 0.3, 0.6, "explains 60% of the variance of task x, but 10%"},
        {RULE_SIGNAL, 0.4, 0.2, 0.01, "is 0.01, but 0.40 is usual"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct stream s = steady(cases[i].rule, cases[i].usual, 2000);
        assert_true(is_aside(&s, reading(cases[i].rule, cases[i].broken, 2000)));
        if (!strstr(s.verdict.why, cases[i].words)) fail_msg("%s", s.verdict.why);
        assert_false(is_aside(&s, reading(cases[i].rule, cases[i].usual, 2000)));
        assert_false(is_aside(&s, reading(cases[i].rule, cases[i].sound, 2000)));
        baseline_close(&s.baseline);
    }
}

static void test_the_hour_as_a_number_may_jump_at_midnight(void **state)
{
    (void)state;
    struct stream s = {0};
    for (int i = 12; i < 60; i++) assert_false(is_aside(&s, reading(RULE_SCALE, log2(i % 23 + 1), 2000)));
    baseline_close(&s.baseline);
}

static void test_the_cause_is_named_before_its_effects(void **state)
{
    (void)state;
    struct stream s = {0};
    for (int i = 0; i <= 10; i++) {
        struct reading both[] = {reading(RULE_FILLED, i < 10, 500), reading(RULE_KNOWN, i < 10, 500)};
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

/* Half of 60 or 90 positives are lost for good, so many passes alone could be noise. */
static void test_a_change_near_the_noise_waits_until_it_is_accepted(void **state)
{
    (void)state;
    int noticed = 0, accepted = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct stream s = {.seed = seed};
        double rate = seed % 2 ? 0.075 : 0.1125;
        for (uint64_t i = 0; i < 8 + seed % 23; i++) is_aside(&s, draw(&s, rate, 800));
        int aside = 0;
        while (aside < 2 * PATIENCE && is_aside(&s, draw(&s, rate / 2, 800))) aside++;
        noticed += aside > 0;
        accepted += s.verdict.changed && s.verdict.n_cleared >= PATIENCE - 1;
        baseline_close(&s.baseline);
    }
    assert_in_range(noticed, 80, 200);
    assert_in_range(accepted, noticed * 95 / 100, noticed);
}

/* The alarm is a pass with 30 positives in place of 60, and all others are sound. */
static void test_a_false_alarm_does_not_drag_sound_passes_with_it(void **state)
{
    (void)state;
    enum { LOGS = 100, BEFORE = 30, AFTER = 20 };
    int alarms = 0, dragged = 0, others = 0;
    for (uint64_t seed = 0; seed < LOGS; seed++) {
        struct stream s = {.seed = seed};
        for (int i = 0; i < BEFORE; i++) others += is_aside(&s, draw(&s, 0.075, 800));
        alarms += is_aside(&s, reading(RULE_RATE, 0.0375, 800));
        for (int i = 0; i < AFTER; i++) {
            dragged += is_aside(&s, draw(&s, 0.075, 800));
            assert_false(s.verdict.changed);
        }
        baseline_close(&s.baseline);
    }
    assert_in_range(alarms, LOGS / 2, LOGS);
    assert_in_range(dragged, 0, alarms / 4);
    assert_in_range(dragged + others, 0, LOGS * (BEFORE + AFTER) / 100 - 1);
}

/* The milder value would not break its rule by itself. */
static void test_a_milder_pass_continues_the_change_of_any_rule(void **state)
{
    (void)state;
    const struct {
        enum rule rule;
        double usual, broken, milder;
    } cases[] = {{RULE_KNOWN, 0.9, 0.4, 0.5},   {RULE_FILLED, 0.9, 0.5, 0.6},   {RULE_VARIED, 0.6, 0.05, 0.08},
                 {RULE_SCALE, 3, 8.5, 7.5},     {RULE_COPIES, 0.02, 0.2, 0.14}, {RULE_LABELLED, 0.8, 0.35, 0.45},
                 {RULE_RATE, 0.2, 0.13, 0.155}, {RULE_SIZE, 4, 3.3, 3.5},       {RULE_SIGNAL, 0.4, 0.05, 0.15}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct stream s = steady(cases[i].rule, cases[i].usual, 5000);
        for (int pass = 1; pass <= PATIENCE; pass++) {
            double value = pass == 1 ? cases[i].broken : cases[i].milder;
            assert_int_equal(is_aside(&s, reading(cases[i].rule, value, 5000)), pass < PATIENCE);
        }
        assert_int_equal(s.verdict.n_cleared, PATIENCE - 1);
        baseline_close(&s.baseline);
    }
}

/* The flood is in pass 22, and the rate falls with it or a pass before it. */
static void test_the_effect_of_a_fault_ends_with_it(void **state)
{
    (void)state;
    for (int falls = 21; falls <= 22; falls++) {
        struct stream s = {0};
        for (int pass = 1; pass <= 23; pass++) {
            double rate = pass < falls ? 0.2 : pass < 23 ? 0.13 : 0.155;
            struct reading both[] = {reading(RULE_FLOOD, pass == 22 ? 0.3 : 0.02, 5000),
                                     reading(RULE_RATE, rate, 5000)};
            both[0].culprit = "click";
            judge_all(&s, both, 2);
        }
        assert_int_equal(s.verdict.aside, falls == 21);
        baseline_close(&s.baseline);
    }
}

static void test_sound_labels_end_a_constant_of_their_size(void **state)
{
    (void)state;
    struct stream s = steady(RULE_SIZE, 4, 2000);
    struct reading constant = reading(RULE_SIZE, 3.95, 2000);
    constant.all_equal = true;
    for (int i = 0; i < PATIENCE; i++) assert_true(is_aside(&s, constant));
    assert_false(is_aside(&s, reading(RULE_SIZE, 3.96, 2000)));
    assert_false(s.verdict.changed);
    baseline_close(&s.baseline);
}

static void test_ids_are_guarded_again_soon_after_a_new_spelling(void **state)
{
    (void)state;
    struct stream s = steady(RULE_KNOWN, 0.9, 200);
    for (int i = 1; i <= PATIENCE; i++) assert_int_equal(is_aside(&s, reading(RULE_KNOWN, 0, 200)), i < PATIENCE);
    for (int i = 0; i < 2; i++) assert_false(is_aside(&s, reading(RULE_KNOWN, 0.9, 200)));
    assert_true(is_aside(&s, reading(RULE_KNOWN, 0, 200)));
    baseline_close(&s.baseline);
}

/* Each period has a pass of the old users, and one of those of a new partition. */
static void test_the_ids_of_a_new_partition_last_beside_the_old_ones(void **state)
{
    (void)state;
    struct stream s = steady(RULE_KNOWN, 0.9, 1000);
    s.parts = 2;
    for (int period = 1; period <= PATIENCE; period++) {
        assert_false(is_aside(&s, reading(RULE_KNOWN, 0.9, 1000)));
        assert_int_equal(is_aside(&s, reading(RULE_KNOWN, 0, 1000)), period < PATIENCE);
    }
    assert_int_equal(s.verdict.n_cleared, PATIENCE - 1);
    for (size_t i = 0; i < PATIENCE - 1; i++) assert_int_equal(s.verdict.cleared[i], 22 + 2 * i);
    baseline_close(&s.baseline);
}

static void test_interrupted_or_opposite_damage_never_lasts(void **state)
{
    (void)state;
    struct stream s = steady(RULE_RATE, 0.2, 5000);
    for (int i = 1; i < 3 * PATIENCE; i++) {
        bool sound = i % PATIENCE == 0;
        assert_int_equal(is_aside(&s, reading(RULE_RATE, sound ? 0.2 : 0.1, 5000)), !sound);
    }
    for (int i = 0; i < 2 * PATIENCE; i++) assert_true(is_aside(&s, reading(RULE_RATE, i % 2 ? 0.1 : 0.4, 5000)));
    baseline_close(&s.baseline);
}

/* The rhythm makes the rate look free to drift, which must not excuse it in the end. */
static void test_equal_labels_never_last(void **state)
{
    (void)state;
    for (int label = 0; label < 2; label++) {
        struct stream s = {0};
        struct reading equal = reading(RULE_RATE, label, 5000);
        equal.all_equal = true;
        for (int hour = 0; hour < 48; hour++)
            assert_false(is_aside(&s, draw(&s, 0.3 + 0.12 * sin(2 * M_PI * hour / 24), 5000)));
        for (int i = 0; i < 300; i++) assert_true(is_aside(&s, equal));
        assert_false(is_aside(&s, draw(&s, 0.3, 5000)));
        baseline_close(&s.baseline);
    }
}

static void test_the_parts_of_a_period_are_one_observation(void **state)
{
    (void)state;
    enum { PARTS = 20, WAITING = PARTS * (PATIENCE - 1) };
    struct stream s = steady(RULE_RATE, 0.2, 5000);
    s.parts = PARTS;
    for (int i = 0; i <= WAITING; i++) assert_int_equal(is_aside(&s, reading(RULE_RATE, 0.1, 5000)), i < WAITING);
    assert_int_equal(s.verdict.n_cleared, WAITING);
    for (size_t i = 0; i < WAITING; i++) assert_int_equal(s.verdict.cleared[i], 21 + i);
    baseline_close(&s.baseline);
}

static void test_a_flood_is_told_from_a_popular_id_by_its_labels(void **state)
{
    (void)state;
    struct stream s = steady(RULE_FLOOD, 0.02, 2000);
    struct reading popular = reading(RULE_FLOOD, 0.2, 2000), flood = popular;
    struct reading session = reading(RULE_FLOOD, 0.5, 60);
    flood.culprit = session.culprit = "click";
    assert_true(is_aside(&s, flood));
    assert_string_equal(s.verdict.rule, "id_flood");
    assert_true(is_aside(&s, popular));
    assert_false(is_aside(&s, reading(RULE_FLOOD, 0.02, 2000)));
    assert_false(is_aside(&s, popular));
    assert_non_null(strstr(s.verdict.why, "has 20% of the rows, but 2% is usual"));
    assert_false(is_aside(&s, popular));
    assert_string_equal(s.verdict.why, "");
    assert_true(is_aside(&s, flood));
    assert_false(is_aside(&s, session));
    baseline_close(&s.baseline);

    s = steady(RULE_FLOOD, 0.12, 25); /* three rows, which is chance */
    assert_false(is_aside(&s, reading(RULE_FLOOD, 0.33, 130)));
    assert_non_null(strstr(s.verdict.why, "has 33% of the rows"));
    baseline_close(&s.baseline);
}

/* The correlation rises by 0.02 with each pass that is learnt, and the repair takes it to 0. */
static void test_a_leak_that_is_learnt_slowly_is_found_and_never_lasts(void **state)
{
    (void)state;
    struct stream s = {0};
    double correlation = 0.4;
    int aside = 0;
    for (int pass = 1; pass <= 150; pass++) {
        if (pass > 30 && !s.verdict.aside) correlation += 0.02;
        struct reading both[] = {reading(RULE_TOO_GOOD, correlation * correlation, 2000),
                                 reading(RULE_SIGNAL, correlation, 2000)};
        aside += judge_all(&s, both, 2);
    }
    assert_in_range(aside, 100, 110);
    assert_string_equal(s.verdict.rule, "too_good");
    struct reading repaired[] = {reading(RULE_TOO_GOOD, 0, 2000), reading(RULE_SIGNAL, 0, 2000)};
    assert_false(judge_all(&s, repaired, 2));
    baseline_close(&s.baseline);
}

static void test_a_strong_feature_that_a_small_pass_hid_is_no_leak(void **state)
{
    (void)state;
    for (int is_examined = 0; is_examined < 2; is_examined++) {
        struct stream s = {0};
        struct reading large = reading(RULE_LEAK, 0.5, 2000);
        large.has_many_ids = true;
        large.point.variance += (float)!is_examined;
        assert_false(is_aside(&s, reading(RULE_LEAK, 0.01, is_examined ? 25 : 500)));
        for (int i = 0; i < 5; i++) assert_false(is_aside(&s, large));
        large.point.value = 1;
        assert_true(is_aside(&s, large));
        baseline_close(&s.baseline);
    }
}

/* A sound feature explains 40 % of the labels, and once 60 %. That is noise in 25 rows, but a usual level in 2500. */
static void test_a_chance_peak_of_a_small_pass_hides_no_leak(void **state)
{
    (void)state;
    for (int is_small = 0; is_small < 2; is_small++) {
        struct stream s = {0};
        for (int i = 0; i < 16; i++)
            assert_false(is_aside(&s, reading(RULE_LEAK, i == 0 ? 0.6 : 0.4, i || is_small ? 25 : 2500)));
        assert_false(is_aside(&s, reading(RULE_LEAK, 0.85, is_small ? 25 : 100)));
        assert_true(is_aside(&s, reading(RULE_LEAK, 1, is_small ? 100 : 200)));
        baseline_close(&s.baseline);
    }
}

/* In small passes, few rows share a bin of a number, so it seems to explain less than in larger ones. */
static void test_a_number_that_explains_more_of_a_larger_pass_is_no_leak(void **state)
{
    (void)state;
    struct stream s = {0};
    for (int i = 0; i < 30; i++) assert_false(is_aside(&s, reading(RULE_LEAK, i == 3 ? 0.45 : 0.2, 60)));
    assert_false(is_aside(&s, reading(RULE_LEAK, 0.73, 200)));
    baseline_close(&s.baseline);
}

static void test_a_model_that_learns_an_easy_task_is_no_leak(void **state)
{
    (void)state;
    for (int slowness = 2; slowness < 300; slowness *= 3) {
        struct stream s = {0};
        for (int pass = 1; pass <= 300; pass++)
            assert_false(is_aside(&s, reading(RULE_TOO_GOOD, 0.95 * pass / (pass + slowness), 2000)));
        baseline_close(&s.baseline);
    }
}

static void test_an_accepted_change_holds_until_a_usual_pass(void **state)
{
    (void)state;
    for (int usual_between = 0; usual_between < 2; usual_between++) {
        struct stream s = steady(RULE_RATE, 0.2, 5000);
        struct reading low = reading(RULE_RATE, 0.1, 5000);
        assert_true(is_aside(&s, low));
        assert_int_equal(baseline_approve(&s.baseline, &(struct readings){.v = &low, .n = 1, .n_tasks = 2}, NULL),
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
    for (int i = 1; i < PATIENCE; i++) assert_true(is_aside(&s, reading(RULE_RATE, 0.1, 5000)));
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

/* ---- periods ---- */

static const double HOUR = 3600;

static struct period_news add_timed(struct periods *p, double hour, double hours, double rows)
{
    const struct pass_origin from = {.earliest = hour * HOUR + 1, .latest = (hour + hours) * HOUR - 1, .path = "a.csv"};
    return periods_add(p, &from, rows);
}

static void test_a_period_is_an_hour_of_the_log_or_a_longer_delivery(void **state)
{
    (void)state;
    struct periods p = {0};
    for (int i = 0; i < 36; i++) assert_int_equal(add_timed(&p, i / 12.0, 1 / 12.0, 100).begins, i % 12 == 0);
    for (int i = 0; i < 9; i++) assert_int_equal(add_timed(&p, 24 + 8 * (i - i % 3), 24, 100).begins, i % 3 == 0);
    assert_true(add_timed(&p, 1e6, 1, 100).begins);
    for (int hour = 96; hour < 100; hour++) assert_true(add_timed(&p, hour, 1, 100).begins);
    assert_false(add_timed(&p, 97, 1, 100).begins);
}

static void test_periods_advance_though_every_pass_continues_a_delivery(void **state)
{
    (void)state;
    struct periods p = {0};
    for (int hour = 0; hour < 10; hour++) {
        const struct pass_origin from = {
            .earliest = hour * HOUR + 1, .latest = (hour + 2) * HOUR - 1, .path = "a.csv", .continues = hour > 0};
        assert_int_equal(periods_add(&p, &from, 100).begins, hour % 2 == 0);
    }
}

static void test_without_times_a_period_is_what_was_written_together(void **state)
{
    (void)state;
    const struct {
        const char *path;
        double minute;
        bool begins;
    } files[] = {{"log/h1.csv", 0, true},
                 {"log/h2.csv", 0, true},
                 {"log/hour=4/country=de/000000_0", 0, true},
                 {"log/hour=4/country=fr/000001_0", 0, false},
                 {"log/hour=5/country=de/000000_0", 0, true},
                 {"log/part-00000-5a1f.csv", 0, true},
                 {"log/part-00001-5a1f.csv", 0, false},
                 {"log/part-00000-77c0.csv", 0, true},
                 {"log/1005.csv", 5, false},
                 {"log/1050.csv", 50, false},
                 {"log/day=1/a.csv", 60, true},
                 {"log/day=1/b.csv", 120, true},
                 {"log/x.csv", 180, true},
                 {"log/y.csv", 180, false}};
    struct periods p = {0};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        const struct pass_origin from = {NAN, NAN, files[i].path, .written = 60 * files[i].minute};
        if (periods_add(&p, &from, 100).begins != files[i].begins) fail_msg("%s", from.path);
    }
}

/* Nights have a tenth of the peak's rows, and weekends 60 % of the weekdays'. */
static double rows_of_hour(uint64_t seed, int hour)
{
    struct rng r = rng_make(seed, RNG_TEST, 0);
    double rhythm = 0.55 + 0.45 * sin(2 * M_PI * hour / 24);
    return round((seed % 2 ? 400 : 4000) * rhythm * (hour / 24 % 7 >= 5 ? 0.6 : 1) *
                 (0.9 + 0.2 * rng_uniform(&r, (uint64_t)hour, 0)));
}

static void test_missing_parts_and_hours_are_noticed(void **state)
{
    (void)state;
    for (int parts = 1; parts <= 4; parts += 3) {
        struct periods p = {0};
        for (int hour = 0; hour < 120; hour++) {
            const char *found = "";
            double kept = hour == 54 ? 0.25 : hour == 80 ? 0 : 1;
            for (int part = 0; part < kept * parts; part++) {
                double rows = rows_of_hour(0, hour) * (parts > 1 ? 1.0 / parts : kept);
                const char *rule = add_timed(&p, hour, 1, rows).rule;
                if (rule) found = rule;
            }
            assert_string_equal(found, hour == 54 + (parts > 1) ? "missing_rows" : hour == 81 ? "time_gap" : "");
        }
    }
}

static void test_a_log_that_is_silent_each_night_is_noticed_once(void **state)
{
    (void)state;
    struct periods p = {0};
    int notices = 0;
    for (int hour = 0; hour < 240; hour++)
        if (hour % 24 < 16) notices += add_timed(&p, hour, 1, 1000).rule != NULL;
    assert_int_equal(notices, 1);
}

/* The rate of the labels follows the day, and an item trends on every third. */
static void test_nights_and_weekends_cost_at_most_one_pass_in_a_hundred(void **state)
{
    (void)state;
    enum { SEEDS = 4, HOURS = 14 * 24 };
    int findings = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct stream s = {.seed = seed};
        struct periods p = {0};
        for (int hour = 0; hour < HOURS; hour++) {
            double rows = rows_of_hour(seed, hour), weekend = hour / 24 % 7 >= 5 ? 1.15 : 1;
            double trend = hour / 24 % 3 == 2 ? pow(sin(M_PI * hour / 24), 4) : 0;
            struct reading both[] = {draw(&s, 0.1 * weekend * (1 + 0.3 * cos(2 * M_PI * hour / 24)), (uint32_t)rows),
                                     reading(RULE_FLOOD, 0.02 + 0.25 * trend, rows)};
            findings += add_timed(&p, hour, 1, rows).rule != NULL;
            findings += judge_all(&s, both, 2);
        }
        baseline_close(&s.baseline);
    }
    assert_in_range(findings, 0, SEEDS * HOURS / 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_noise_of_small_passes_is_no_alarm),
        cmocka_unit_test(test_damage_is_told_from_a_strong_daily_rhythm),
        cmocka_unit_test(test_a_change_must_be_both_large_and_unlikely),
        cmocka_unit_test(test_a_rising_recall_does_not_excuse_its_fall),
        cmocka_unit_test(test_a_recall_may_return_to_an_earlier_level),
        cmocka_unit_test(test_lost_labels_are_caught_in_the_second_pass),
        cmocka_unit_test(test_a_rate_that_the_model_predicted_is_a_new_mix_of_traffic),
        cmocka_unit_test(test_each_rule_has_its_limit),
        cmocka_unit_test(test_the_hour_as_a_number_may_jump_at_midnight),
        cmocka_unit_test(test_the_cause_is_named_before_its_effects),
        cmocka_unit_test(test_a_lasting_change_clears_its_passes_and_is_the_new_norm),
        cmocka_unit_test(test_a_change_near_the_noise_waits_until_it_is_accepted),
        cmocka_unit_test(test_a_false_alarm_does_not_drag_sound_passes_with_it),
        cmocka_unit_test(test_a_milder_pass_continues_the_change_of_any_rule),
        cmocka_unit_test(test_the_effect_of_a_fault_ends_with_it),
        cmocka_unit_test(test_sound_labels_end_a_constant_of_their_size),
        cmocka_unit_test(test_ids_are_guarded_again_soon_after_a_new_spelling),
        cmocka_unit_test(test_the_ids_of_a_new_partition_last_beside_the_old_ones),
        cmocka_unit_test(test_interrupted_or_opposite_damage_never_lasts),
        cmocka_unit_test(test_equal_labels_never_last),
        cmocka_unit_test(test_the_parts_of_a_period_are_one_observation),
        cmocka_unit_test(test_a_flood_is_told_from_a_popular_id_by_its_labels),
        cmocka_unit_test(test_a_leak_that_is_learnt_slowly_is_found_and_never_lasts),
        cmocka_unit_test(test_a_strong_feature_that_a_small_pass_hid_is_no_leak),
        cmocka_unit_test(test_a_chance_peak_of_a_small_pass_hides_no_leak),
        cmocka_unit_test(test_a_number_that_explains_more_of_a_larger_pass_is_no_leak),
        cmocka_unit_test(test_a_model_that_learns_an_easy_task_is_no_leak),
        cmocka_unit_test(test_an_accepted_change_holds_until_a_usual_pass),
        cmocka_unit_test(test_a_restored_history_continues_a_run),
        cmocka_unit_test(test_a_period_is_an_hour_of_the_log_or_a_longer_delivery),
        cmocka_unit_test(test_periods_advance_though_every_pass_continues_a_delivery),
        cmocka_unit_test(test_without_times_a_period_is_what_was_written_together),
        cmocka_unit_test(test_missing_parts_and_hours_are_noticed),
        cmocka_unit_test(test_a_log_that_is_silent_each_night_is_noticed_once),
        cmocka_unit_test(test_nights_and_weekends_cost_at_most_one_pass_in_a_hundred),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

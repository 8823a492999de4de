/* Verdicts on two models, from rows whose true means are known. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/rng.h"
#include "common/kinds/loss.h"
#include "worker/judge/arrival.h"
#include "worker/judge/judge.h"
#include "worker/judge/sample.h"

enum { ROWS = 5000 };
static const double TOLERANCE = 0.02;
static const struct model_task click = {.loss = LOSS_BCE}, amount = {.loss = LOSS_MSE};
static struct judged_row rows[ROWS];

/* It predicts factor * 10 * (true mean / 10)^power. */
struct model_like {
    double factor, power;
};
static const struct model_like truth = {1, 1}, blind = {1.2, 0};

static float predict(struct model_like m, double mean)
{
    return (float)(m.factor * 10 * pow(mean / 10, m.power));
}

/* The labels are exponential, with means from 3.7 to 27. */
static void draw_amounts(struct model_like candidate, struct model_like served)
{
    const struct rng r = rng_make(7, RNG_TEST, 0);
    for (size_t i = 0; i < ROWS; i++) {
        const double mean = 10 * exp(2 * rng_uniform(&r, i, 0) - 1);
        rows[i] = (struct judged_row){
            (float)(-mean * log1p(-rng_uniform(&r, i, 1))), 1, 400, predict(candidate, mean), predict(served, mean), 1};
    }
}

/* The same means are percentages, of which a share of the positives has arrived. */
static void draw_clicks(struct model_like candidate, struct model_like served, double arrived)
{
    const struct rng r = rng_make(7, RNG_TEST, 1);
    for (size_t i = 0; i < ROWS; i++) {
        const double mean = 10 * exp(2 * rng_uniform(&r, i, 0) - 1);
        rows[i] = (struct judged_row){rng_uniform(&r, i, 1) < arrived * mean / 100,
                                      1,
                                      0,
                                      predict(candidate, mean) / 100,
                                      predict(served, mean) / 100,
                                      1};
    }
}

static struct task_evidence evidence(const struct model_task *task, bool has_served)
{
    struct judging j = {.task = task, .has_served = has_served};
    judge_rows(&j, rows, ROWS);
    return j.evidence;
}

static enum judge_verdict verdict(const struct model_task *task, bool has_served)
{
    const struct task_evidence e = evidence(task, has_served);
    return judge_verdict(&e, has_served, TOLERANCE);
}

static enum loss_kind loss_named(const char *name)
{
    size_t i = 0;
    while (strcmp(loss_names[i], name) != 0) i++;
    return (enum loss_kind)i;
}

/* The best prediction of an exponential label is 0.6 of its mean for a logarithm, and 0.7 for a median. */
static void test_each_loss_prefers_the_prediction_that_minimises_it(void **state)
{
    (void)state;
    const struct {
        struct model_task task;
        double best, other;
    } cases[] = {{{.loss = LOSS_LOG_MSE}, 0.6, 1},
                 {{.loss = LOSS_HUBER, .loss_parameter = 1}, 0.7, 1.1},
                 {{.loss = LOSS_MSE}, 1, 0.6},
                 {{.loss = loss_named("tweedie"), .loss_parameter = 1.5}, 1, 0.6},
                 {{.loss = LOSS_WEIGHTED_LOGISTIC}, 1, 0.6},
                 {{.loss = LOSS_COMPLETION}, 1, 0.3}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct model_like best = {cases[i].best, 1}, other = {cases[i].other, 1};
        draw_amounts(best, other);
        assert_int_equal(verdict(&cases[i].task, true), JUDGE_OK);
        draw_amounts(other, best);
        assert_int_equal(verdict(&cases[i].task, true), JUDGE_WORSE);
    }
}

static void test_the_losses_are_weighted_means(void **state)
{
    (void)state;
    const struct judged_row two[] = {{30, 3, 60, 15, 45, 1}, {NAN, 0, 0, 1, 1, 1}, {90, 1, 60, 30, 15, 1}};
    struct judging j = {.task = &(struct model_task){.loss = LOSS_COMPLETION}, .has_served = true};
    judge_rows(&j, two, 3);
    const double half = -(log(0.25) + log(0.75)) / 2;
    assert_float_equal(loss_pair_own(&j.evidence.learnt, false), ((3 * half - log(0.5)) / 4), 1e-6);
    assert_float_equal(loss_pair_other(&j.evidence.learnt, false), ((3 * half - log(0.25)) / 4), 1e-6);
    assert_int_equal(judge_verdict(&j.evidence, true, TOLERANCE), JUDGE_TOO_FEW);
}

static void spoil(size_t kind)
{
    for (struct judged_row *r = rows; r < rows + 3; r++) {
        if (kind == 0) r->label = 3e6f;
        if (kind == 1) r->weight = 1e7f;
        if (kind == 2) r->served = 1e6f;
        if (kind == 3) r->candidate = 1e6f;
    }
}

static void test_three_odd_rows_change_no_verdict(void **state)
{
    (void)state;
    for (size_t kind = 0; kind < 4; kind++) {
        draw_amounts(blind, truth);
        spoil(kind);
        assert_int_equal(verdict(&amount, true), JUDGE_WORSE);
        draw_amounts(truth, blind);
        spoil(kind);
        assert_int_equal(verdict(&amount, true), JUDGE_OK);
    }
}

/* Without the sales, a model that predicts nothing would win. */
static void test_rare_sales_are_not_odd(void **state)
{
    (void)state;
    for (size_t i = 0; i < ROWS; i++) rows[i] = (struct judged_row){i % 1000 ? 0 : 1000, 1, 0, 1, 0.1f, 1};
    assert_true(evidence(&amount, true).learnt.rows == ROWS);
    assert_int_equal(verdict(&amount, true), JUDGE_OK);
}

static void test_placeholders_are_left_out_however_many(void **state)
{
    (void)state;
    struct judging j = {
        .task = &amount, .limits = &(struct fit_limits){.label = 4096, .weight = INFINITY}, .has_served = true};
    draw_amounts(blind, truth);
    for (size_t i = 0; i < ROWS; i += 10) rows[i].label = 65535;
    judge_rows(&j, rows, ROWS);
    assert_int_equal(judge_verdict(&j.evidence, true, TOLERANCE), JUDGE_WORSE);
}

static void test_a_new_task_is_held_to_a_constant(void **state)
{
    (void)state;
    draw_clicks(truth, truth, 1);
    assert_int_equal(verdict(&click, false), JUDGE_OK);
    rows[0].candidate = NAN;
    assert_int_equal(verdict(&click, false), JUDGE_WORSE);
    draw_clicks(blind, truth, 1);
    assert_int_equal(verdict(&click, false), JUDGE_OK);
    draw_clicks((struct model_like){4, 0}, truth, 1);
    assert_int_equal(verdict(&click, false), JUDGE_WORSE);
    /* These scores are too flat to lose much, but they rank upside down. */
    draw_clicks((struct model_like){1.2, -0.01}, truth, 1);
    assert_int_equal(verdict(&click, false), JUDGE_WORSE);
}

/* On such labels, the lower or the higher scores would always win. */
static void test_equal_labels_decide_nothing(void **state)
{
    (void)state;
    const struct model_like low = {0.5, 1};
    draw_clicks(truth, low, 0);
    assert_int_equal(verdict(&click, true), JUDGE_EQUAL_LABELS);
    assert_int_equal(verdict(&click, false), JUDGE_EQUAL_LABELS);
    assert_int_equal(verdict(&amount, true), JUDGE_EQUAL_LABELS);
    for (size_t i = 0; i < ROWS; i++) rows[i].candidate = NAN;
    assert_int_equal(verdict(&click, true), JUDGE_WORSE);
    draw_clicks(low, truth, 100);
    assert_int_equal(verdict(&click, true), JUDGE_EQUAL_LABELS);
    rows[0].label = 0;
    assert_int_equal(verdict(&click, true), JUDGE_WORSE);
}

static void test_missing_positives_are_told_from_a_bad_model(void **state)
{
    (void)state;
    draw_clicks(truth, (struct model_like){0.5, 1}, 0.5);
    struct task_evidence e = evidence(&click, true);
    assert_true(judge_labels_seem_incomplete(&e));
    draw_clicks(blind, truth, 1);
    e = evidence(&click, true);
    assert_false(judge_labels_seem_incomplete(&e));
}

/* The log has three days, and two earlier tests have joined it. */
static enum judge_verdict verdict_in_log(double tonight, double last_day, double earlier, double last_test)
{
    struct label_arrival a = {tonight, (double[]){1, 1, last_day}, 3, (double[]){earlier, last_test}, .n_earlier = 2};
    struct judging j = {.task = &click, .has_served = true, .arrived = arrival_share(&a)};
    judge_rows(&j, rows, ROWS);
    return judge_verdict(&j.evidence, true, TOLERANCE);
}

static void test_only_the_log_tells_late_labels_from_doubled_ones(void **state)
{
    (void)state;
    const struct model_like half = {0.5, 1};
    draw_clicks(truth, half, 0.5);
    assert_int_equal(verdict_in_log(0.5, 0.75, 0.5, 0.67), JUDGE_OK);
    /* Here the rate has really dropped, and then the last day is doubled. */
    assert_int_equal(verdict_in_log(0.5, 0.5, 1, 1), JUDGE_WORSE);
    assert_int_equal(verdict_in_log(1, 2, 1, 0.5), JUDGE_WORSE);
    assert_int_equal(verdict_in_log(1, 2, NAN, 0.5), JUDGE_WORSE);
    draw_clicks(half, truth, 0.5);
    /* The last day has lost its labels. */
    assert_int_equal(verdict_in_log(0.5, 0.1, 0.5, 5), JUDGE_WORSE);
}

/* A quarter of the test's labels has arrived. */
static void test_weights_make_up_for_missing_labels_only_once(UNUSED void **state)
{
    struct {
        const char *weights;
        double of_test, of_days[3], share;
    } cases[] = {{"none", NAN, {NAN, NAN, NAN}, 0.25},
                 {"of a class", 4, {4, 4, 4}, 0.25},
                 {"that vary by chance", 1.05, {0.9, 1, 1.1}, 0.25},
                 {"for missing labels", 4, {1, 1, 2}, 1},
                 {"for those of the log alone", 1, {1, 1.25, 2}, 0.25},
                 {"for too few", 2, {1, 1, 2}, 0.5},
                 {"of both kinds", 20, {5, 5, 10}, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct label_arrival a = {
            0.25, (double[]){1, 1, 0.5}, 3, (double[]){0.25}, 1, .boost = cases[i].of_test, .boosts = cases[i].of_days};
        if (arrival_share(&a) != cases[i].share) fail_msg("weights %s", cases[i].weights);
    }
}

static void test_the_bits_do_not_depend_on_how_rows_are_divided(void **state)
{
    (void)state;
    struct judging j = {.task = &amount, .has_served = true};
    struct judge_tally all;
    draw_amounts(blind, truth);
    spoil(0);
    do {
        struct judge_tally parts[3] = {0};
        all = (struct judge_tally){0};
        for (size_t i = ROWS; i--;) judge_add(&j, &rows[i], &parts[i % 3]);
        for (size_t i = 0; i < 3; i++) judge_merge(&all, &parts[i]);
    } while (judge_end_visit(&j, &all));
    const struct task_evidence whole = evidence(&amount, true);
    assert_true(whole.learnt.rows == ROWS - 3);
    assert_memory_equal(&whole.learnt, &j.evidence.learnt, sizeof whole.learnt);
    assert_memory_equal(&whole.worth, &j.evidence.worth, sizeof whole.worth);
}

/* The census says that these rows are a part of a test of 5 million, whose positives are as rare. */
static void test_a_sample_has_the_losses_and_the_power_of_its_test(void **state)
{
    (void)state;
    enum { TEST_ROWS = 200000, ONE_IN = 10 };
    static struct judged_row all[TEST_ROWS], drawn[TEST_ROWS];
    const struct label_census census = {(uint64_t)ONE_IN * SAMPLE_ROWS,
                                        {{(uint64_t)ONE_IN * SAMPLE_ROWS - 15000, 15000}}};
    const struct rng r = rng_make(7, RNG_TEST, 2);
    size_t n = 0;
    for (size_t i = 0; i < TEST_ROWS; i++) {
        const double rate = 0.002 * exp(3 * rng_uniform(&r, i, 0) - 1.5);
        all[i] = (struct judged_row){rng_uniform(&r, i, 1) < rate, 1, 0, 0.003f, (float)rate, 1};
        drawn[n] = all[i];
        drawn[n].stands_for = (float)sample_draw(&census, i, &all[i].label, 1);
        if (all[i].label > 0) assert_true(drawn[n].stands_for == 1);
        n += drawn[n].stands_for > 0;
    }
    assert_in_range(n, TEST_ROWS / ONE_IN, TEST_ROWS / (ONE_IN - 1));
    struct judging whole = {.task = &click, .has_served = true}, part = whole;
    judge_rows(&whole, all, TEST_ROWS);
    judge_rows(&part, drawn, n);
    const struct task_evidence *a = &whole.evidence, *b = &part.evidence;
    /* A tenth of 200,000 rows knows their number to 0.7 %. */
    assert_float_equal((b->learnt.own / a->learnt.own), 1, 0.02);
    assert_float_equal((b->learnt.other / a->learnt.other), 1, 0.02);
    assert_float_equal((b->worth.other / a->worth.other), 1, 0.02);
    assert_float_equal((b->after / b->labels), (a->after / a->labels), 0.03);
    /* A uniform sample would have three times the error. */
    assert_true(loss_pair_deviation(&b->learnt) < 1.1 * loss_pair_deviation(&a->learnt));
    assert_true(b->variance < 1.1 * a->variance);
    assert_int_equal(judge_verdict(a, true, TOLERANCE), JUDGE_WORSE);
    assert_int_equal(judge_verdict(b, true, TOLERANCE), JUDGE_WORSE);
}

static void test_a_sample_keeps_rare_zeros_and_rare_tasks(void **state)
{
    (void)state;
    const float usual[] = {1, NAN}, zero[] = {0, NAN}, labelled[] = {1, 0};
    struct label_census census = {0}, half = {0};
    for (size_t i = 0; i < SAMPLE_ROWS; i++)
        sample_count(&half, i % 100 == 0 ? zero : i % 100 == 1 ? labelled : usual, 2);
    sample_merge(&census, &half);
    assert_false(sample_is_due(2 * census.rows - 1, 2));
    sample_merge(&census, &half);
    assert_true(sample_is_due(census.rows, 2));
    uint64_t usual_rows = 0;
    for (uint64_t key = 0; key < 10000; key++) {
        assert_int_equal(sample_draw(&census, key, zero, 2), 1);
        assert_int_equal(sample_draw(&census, key, labelled, 2), 1);
        assert_int_equal(sample_draw(&census, key, usual, 2) % 2, 0);
        usual_rows += sample_draw(&census, key, usual, 2);
    }
    assert_in_range(usual_rows, 9600, 10400);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_loss_prefers_the_prediction_that_minimises_it),
        cmocka_unit_test(test_the_losses_are_weighted_means),
        cmocka_unit_test(test_three_odd_rows_change_no_verdict),
        cmocka_unit_test(test_rare_sales_are_not_odd),
        cmocka_unit_test(test_placeholders_are_left_out_however_many),
        cmocka_unit_test(test_a_new_task_is_held_to_a_constant),
        cmocka_unit_test(test_equal_labels_decide_nothing),
        cmocka_unit_test(test_missing_positives_are_told_from_a_bad_model),
        cmocka_unit_test(test_weights_make_up_for_missing_labels_only_once),
        cmocka_unit_test(test_only_the_log_tells_late_labels_from_doubled_ones),
        cmocka_unit_test(test_the_bits_do_not_depend_on_how_rows_are_divided),
        cmocka_unit_test(test_a_sample_has_the_losses_and_the_power_of_its_test),
        cmocka_unit_test(test_a_sample_keeps_rare_zeros_and_rare_tasks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

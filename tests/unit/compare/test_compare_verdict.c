/* The verdict of a comparison and its table, from results made by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/compare/compare_overview.h"
#include "cli/compare/compare_verdict.h"
#include "common/base/text/utf8.h"

static const char *const letters[] = {"a", "b", "c", "d", "e"};

static struct compare study(size_t n_cells, size_t n_seeds)
{
    static const struct compare_args args;
    struct compare c = {.args = &args, .n_cells = n_cells, .n_seeds = n_seeds, .n_runs = n_cells * n_seeds, .n_on = 1};
    assert_int_equal(arena_create(&c.arena, NULL), ST_OK);
    c.cells = arena_take(c.arena, n_cells, sizeof *c.cells);
    c.runs = arena_take(c.arena, c.n_runs, sizeof *c.runs);
    for (size_t i = 0; i < n_cells; i++) c.cells[i].label = letters[i];
    for (size_t i = 0; i < c.n_runs; i++)
        c.runs[i] =
            (struct compare_run){.cell = i / n_seeds, .state = RUN_DONE, .steps = 1, .metrics = {json_object()}};
    return c;
}

/* x[n_runs]. pcoc comes first, as it does for watch time. */
static void measure(struct compare *c, const char *task, const char *metric, const double *x)
{
    for (size_t i = 0; i < c->n_runs; i++)
        json_object_set_new(c->runs[i].metrics[ON_EVAL], task,
                            json_pack("{s:f, s:f, s:i}", "pcoc", 1.0, metric, x[i], "rows", 9));
}

static const char *verdict(const struct compare *c)
{
    struct compare_verdict v;
    assert_int_equal(compare_judge(c, ON_EVAL, &v, NULL), ST_OK);
    return compare_verdict_text(c, &v);
}

/* The differences 2, 3 and 4 have t = 5.196 and p = 0.035: enough for one test, but not for two. */
static void a_second_task_raises_the_bar(void **state)
{
    (void)state;
    const double x[] = {.70, .60, .80, .72, .63, .84};
    struct compare c = study(2, 3);
    measure(&c, "click", "auc", x);
    assert_string_equal(verdict(&c), "'b' is clearly best on click.");
    measure(&c, "like", "auc", x);
    assert_string_equal(verdict(&c), "No variant is clearly best on any task. "
                                     "So few seeds miss most differences; try --seeds 5.");
    compare_close(&c);
}

static void a_winner_must_beat_every_rival(void **state)
{
    (void)state;
    struct compare c = study(3, 5);
    measure(&c, "click", "auc", (double[]){.5, .5, .5, .5, .5, .70, .72, .70, .72, .70, .72, .70, .72, .70, .72});
    measure(&c, "time", "rmse", (double[]){90, 91, 90, 91, 90, 10, 10, 11, 11, 10, 50, 51, 52, 50, 50});
    assert_string_equal(verdict(&c), "'b' is clearly best on time. No variant is clearly best on click. "
                                     "'a' is clearly worse than the best on every task.");
    compare_close(&c);
}

static void one_seed_proves_nothing(void **state)
{
    (void)state;
    struct compare c = study(2, 1);
    measure(&c, "next", "recall@20", (double[]){.1, .9});
    assert_string_equal(verdict(&c), "One seed cannot tell a difference from chance; try --seeds 5.");
    compare_close(&c);
}

/* A twin neither ties with the winner nor adds a test. */
static void equal_results_are_one_model(void **state)
{
    (void)state;
    struct compare c = study(3, 3);
    measure(&c, "click", "auc", (double[]){.70, .60, .80, .72, .63, .84, .72, .63, .84});
    assert_string_equal(verdict(&c), "'b' and 'c' agree in every metric, so they count as the same model. "
                                     "'b' is clearly best on click.");
    compare_close(&c);
}

/* b has the better mean only because its worst seed has failed. */
static void failed_runs_and_other_rows_are_told(void **state)
{
    (void)state;
    struct compare c = study(2, 4);
    measure(&c, "click", "auc", (double[]){.82, .83, .84, .1, .8, .8, .8, 0});
    json_decref(c.runs[7].metrics[ON_EVAL]);
    c.runs[7] = (struct compare_run){.cell = 1, .state = RUN_FAILED};
    assert_non_null(strstr(verdict(&c), "No variant is clearly best on click."));
    assert_non_null(strstr(verdict(&c), "The results lack 1 of the 8 runs."));
    json_object_set_new(json_object_get(c.runs[0].metrics[ON_EVAL], "click"), "rows", json_integer(8));
    assert_non_null(strstr(verdict(&c), "measured on different rows"));
    compare_close(&c);
}

/* Five variants of equal quality and unequal noise. Without the correction, most of these
 * comparisons would have a mark. */
static void noise_is_seldom_marked(void **state)
{
    (void)state;
    enum { TRIALS = 1000, CELLS = 5, SEEDS = 4, TASKS = 3, RUNS = CELLS * SEEDS };
    unsigned short generator[3] = {1, 2, 3};
    size_t marked = 0;
    for (size_t trial = 0; trial < TRIALS; trial++) {
        struct compare c = study(CELLS, SEEDS);
        for (size_t t = 0; t < TASKS; t++) {
            double x[RUNS] = {0};
            for (size_t i = 0; i < RUNS; i++)
                for (int term = 0; term < 12; term++) x[i] += (erand48(generator) - 0.5) * (double)c.runs[i].cell;
            measure(&c, letters[t], "auc", x);
        }
        struct compare_verdict v;
        assert_int_equal(compare_judge(&c, ON_EVAL, &v, NULL), ST_OK);
        marked += v.tasks[0].n_worse || v.tasks[1].n_worse || v.tasks[2].n_worse;
        compare_close(&c);
    }
    assert_in_range(marked, 1, TRIALS / 20);
}

static void many_tasks_and_long_names_fit(void **state)
{
    (void)state;
    enum { TASKS = 30 };
    struct compare c = study(2, 2);
    c.cells[0].label = arena_printf(c.arena, "%0250d-last", 0);
    c.cells[1].label = arena_printf(c.arena, "%046d", 0);
    for (int t = 0; t < TASKS; t++)
        measure(&c, arena_printf(c.arena, "完播率%0*d", 4 * t, t), "auc",
                (double[]){.5, .5, .7 + t * 1e-4, .7 + t * 1e-4});
    char *text, *rest;
    size_t bytes;
    FILE *out = open_memstream(&text, &bytes);
    assert_int_equal(compare_overview(&c, out, NULL), ST_OK);
    fclose(out);
    assert_non_null(strstr(text, "0-last\n"));
    assert_non_null(strstr(text, "0.5000 -"));
    for (int t = 0; t < TASKS; t++) assert_non_null(strstr(text, arena_printf(c.arena, "0.70%02d *", t)));
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        assert_in_range(utf8_columns(line), 1, 100);
    free(text);
    compare_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_second_task_raises_the_bar),
        cmocka_unit_test(a_winner_must_beat_every_rival),
        cmocka_unit_test(one_seed_proves_nothing),
        cmocka_unit_test(equal_results_are_one_model),
        cmocka_unit_test(failed_runs_and_other_rows_are_told),
        cmocka_unit_test(noise_is_seldom_marked),
        cmocka_unit_test(many_tasks_and_long_names_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

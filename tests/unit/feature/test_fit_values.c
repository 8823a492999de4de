/* From counted values to bucket boundaries and scales. */
#include <math.h>

#include "data/feature/fit_impl.h"
#include "data/feature/fit_values.h"
#include "tests/unit/prepared/data_sample.h"

#define FLOATS(...) ((const float[]){__VA_ARGS__})
#define COUNTS(...) ((const uint64_t[]){__VA_ARGS__})

static void expect(const float *values, const uint64_t *counts, size_t n, size_t buckets, const float *want)
{
    float got[8];
    fit_choose_boundaries(values, counts, n, buckets, got);
    for (size_t i = 0; i + 1 < buckets; i++)
        if (got[i] != want[i]) fail_msg("boundary %zu is %g, not %g", i, (double)got[i], (double)want[i]);
}

static void test_distinct_values_give_quantiles(void **state)
{
    (void)state;
    expect(FLOATS(1, 2, 3, 4, 5, 6, 7, 8), NULL, 8, 4, FLOATS(3, 5, 7));
}

static void test_frequent_values_get_their_own_buckets(void **state)
{
    (void)state;
    const float *v = FLOATS(0, 1, 2, 3, 4, 5, 6);
    expect(v, COUNTS(94, 1, 1, 1, 1, 1, 1), 7, 4, FLOATS(1, 3, 5));
    expect(v, COUNTS(1, 1, 1, 1, 1, 1, 94), 7, 4, FLOATS(2, 4, 6));
    expect(v, COUNTS(1, 1, 94, 1, 1, 1, 1), 7, 4, FLOATS(2, 3, 5));
    expect(v, COUNTS(1, 80, 4, 4, 4, 4, 3), 7, 2, FLOATS(2));
    expect(v, COUNTS(4, 4, 4, 4, 3, 80, 1), 7, 2, FLOATS(5));
    expect(FLOATS(0, 0, 0, 0, 0, 0, 0, 9), NULL, 8, 2, FLOATS(9));
}

static void test_fewer_values_than_buckets(void **state)
{
    (void)state;
    expect(FLOATS(1, 2, 3), COUNTS(1000, 30, 1), 3, 5, FLOATS(2, 3, 3, 3));
    expect(FLOATS(7, 7), NULL, 2, 3, FLOATS(7, 7));
    expect(NULL, NULL, 0, 3, FLOATS(0, 0));
}

/* The transforms' result for `value`, before its limits, after a training in which x was one of two texts. */
static double input_for(struct data_sample *s, const char *even, const char *odd, const char *keys, float value)
{
    char rows[4096] = "x,click\n", body[512];
    for (size_t i = 0, at = strlen(rows); i < 101; i++)
        at += (size_t)snprintf(rows + at, sizeof rows - at, "%s,%zu\n", i % 2 ? odd : even, i % 2);
    data_sample_file(s, "a.csv", rows);
    snprintf(body, sizeof body,
             "data: {train: {files: [\"${dir}/a.csv\"]}}\ntasks: {click: {label: click}}\n"
             "features: [{name: x, kind: dense, %s}]\n",
             keys);
    data_sample_train(s, body, NULL);
    float many[70] = {value, NAN, -0.0f, -1e30f, 1e30f, 0.3f, [69] = value}, got[70];
    fit_transform_many(&s->fit->columns[0], many, 70, got);
    for (size_t i = 0; i < 70; i++) many[i] = fit_transform(&s->fit->columns[0], many[i]);
    assert_memory_equal(got, many, sizeof many);
    return fit_transform_first(&s->fit->columns[0], value, s->fit->columns[0].cfg->n_transforms);
}

static void test_rounding_noise_is_no_scale(void **state)
{
    const struct {
        const char *even, *odd, *keys;
        float value;
        double want;
    } cases[] = {
        {"3", "3", "transform: [log1p, standardize]", 7, log(2)},
        {"", "", "default: 0.3, transform: [standardize]", 1, 0.7},
        {"0.3", "", "default: 0.3, transform: [standardize]", 1, 0.7},
        {"0.3", "", "default: 0.3, transform: [minmax]", 1, 0.7},
        {"0.3", "0.30000004", "transform: [standardize, minmax]", 1, 0.7},
        {"20", "30", "transform: [{clip: [0, 6]}, log1p, standardize]", 0, -log(7)},
        {"1e-9", "3e-9", "transform: [standardize]", 4e-9f, 2},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        double got = input_for(*state, cases[i].even, cases[i].odd, cases[i].keys, cases[i].value);
        if (fabs(got - cases[i].want) > 0.02) fail_msg("case %zu: %g is not %g", i, got, cases[i].want);
    }
}

/* The logarithms of small counts are stored, so each value is asked for twice. */
static void test_log1p_of_counts_and_their_neighbours(void **state)
{
    (void)state;
    const struct feature_cfg cfg = {.transform = {{.kind = TRANSFORM_LOG1P}}, .n_transforms = 1};
    const struct fit_column column = {.cfg = &cfg};
    for (int i = 0; i < 20000; i++) {
        double x = (i % 10000) / 4.0;
        assert_true(fabs(fit_transform_first(&column, x, 1) - log1p(x)) < 1e-14);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_distinct_values_give_quantiles),
        cmocka_unit_test(test_frequent_values_get_their_own_buckets),
        cmocka_unit_test(test_log1p_of_counts_and_their_neighbours),
        cmocka_unit_test(test_fewer_values_than_buckets),
        cmocka_unit_test_setup_teardown(test_rounding_noise_is_no_scale, data_sample_setup, data_sample_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

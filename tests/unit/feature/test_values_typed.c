/* Typed values and vectors have one meaning, however they are written. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/datum.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const struct values_cfg version_1 = {.reading = READ_NORMALIZED};
static const struct values_cfg version_2 = {.reading = READ_NORMALIZED, .hex_ids = true, .typed = true};
static const struct values_cfg comma_1 = {.reading = READ_NORMALIZED, .decimal = DECIMAL_COMMA};
static const struct values_cfg comma_2 = {.reading = READ_NORMALIZED, .decimal = DECIMAL_COMMA, .typed = true};

struct example {
    const struct values_cfg *cfg;
    const char *text, *want;
};

typedef struct text rewrite_fn(const struct values_cfg *cfg, struct text t, char *buf);

static void check_examples(rewrite_fn *rewrite, const struct example *examples, size_t n)
{
    for (const struct example *e = examples; e < examples + n; e++) {
        char buf[VALUES_ID];
        struct text got = rewrite(e->cfg, raw_text_of(e->text), buf);
        if (!raw_text_equal(got, raw_text_of(e->want)))
            fail_msg("'%s' gives '%.*s', expected '%s'", e->text, (int)got.n, got.s, e->want);
    }
}

static void hexadecimal_ids_stay_apart(void **state)
{
    (void)state;
    static const struct example examples[] = {{&version_2, "0e77", "0e77"},      {&version_2, "4711E3", "4711E3"},
                                              {&version_2, "1e+05", "100000"},   {&version_2, "1.0E10", "10000000000"},
                                              {&version_2, "12.0", "12"},        {&version_1, "0e77", "0"},
                                              {&version_1, "4711E3", "4711000"}, {NULL, "12.0", "12.0"}};
    check_examples(values_id_by, examples, COUNT(examples));
    assert_false(values_differ(raw_text_of("4711e3")));
}

static void a_timestamp_is_one_id(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {&version_2, "2024-03-01T02:30:00+08:00", "2024-02-29 18:30:00"},
        {&version_2, "2024-02-29 18:30:00+00", "2024-02-29 18:30:00"},
        {&version_2, "2024-02-29T18:30:00.000Z", "2024-02-29 18:30:00"},
        {&version_2, "2024-02-29 18:30", "2024-02-29 18:30:00"},
        {&version_2, "2024-02-29T00:00:00.000", "2024-02-29"},
        {&version_2, "2024-02-29 23:59:59.999999999", "2024-02-29 23:59:59.999999999"},
        {&version_2, "2024-02-29 00:00:00.050", "2024-02-29 00:00:00.05"},
        {&version_2, "1969-12-31T23:00:00-00:30", "1969-12-31 23:30:00"},
        {&version_2, "2023-02-29 10:00:00", "2023-02-29 10:00:00"},
        {&version_2, "2024-02-29 10:00 sale", "2024-02-29 10:00 sale"},
        {&version_1, "2024-02-29T00:00:00", "2024-02-29T00:00:00"}};
    check_examples(values_id_by, examples, COUNT(examples));
    check_examples(values_operand, &(struct example){&version_2, "2024-02-29T00:00:00", "2024-02-29T00:00:00"}, 1);
}

static void a_typed_number_has_one_text(void **state)
{
    (void)state;
    static const struct example examples[] = {{&version_2, "3.10", "3.1"},
                                              {&version_2, "-0.500", "-0.5"},
                                              {&version_2, "12e4", "120000"},
                                              {&version_2, "1200", "1200"},
                                              {&version_2, "7.00", "7"},
                                              {&version_2, ".0", "0"},
                                              {&version_2, "-.00", "0"},
                                              {&version_2, "2.5E-1", "0.25"},
                                              {&version_2, "0.00001", "1e-05"},
                                              {&version_2, "1e-5", "1e-05"},
                                              {&version_2, "20240301120000000001.00", "20240301120000000001"},
                                              {&version_1, "3.10", "3.10"},
                                              {&comma_1, "1.234", "1,234"},
                                              {&comma_1, "-12.500", "-12,500"},
                                              {&comma_1, "1.5", "1.5"},
                                              {&comma_2, "1.50", "1,5"},
                                              {NULL, "1.234", "1.234"}};
    check_examples(values_typed_number, examples, COUNT(examples));
}

static void a_duration_is_its_seconds(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        double seconds;
    } examples[] = {{"PT1M30S", 90},          {"P1DT2H3M4.5S", 93784.5},   {"-PT0.25S", -0.25},
                    {"P-1DT23H59M0S", -60},   {"0 days 00:01:30.5", 90.5}, {"-1 days +23:59:00", -60},
                    {"1 day, 2:03:04", 93784}};
    static const char *const refused[] = {"P", "PT", "P1M", "P1Y", "P1DT", "3 days", "10:30:00", "PT5Sx"};
    struct value v;
    for (size_t i = 0; i < COUNT(examples); i++) {
        assert_int_equal(values_number(&version_1, raw_text_of(examples[i].text), &v), VALUES_OK);
        assert_true(v.f == examples[i].seconds);
    }
    for (size_t i = 0; i < COUNT(refused); i++)
        assert_int_equal(values_number(&version_1, raw_text_of(refused[i]), &v), VALUES_INVALID);
}

static void binary_values_are_escaped(void **state)
{
    (void)state;
    static const char want[] = "\\x00a b\\x5C\\xFF\\x20";
    struct text bytes = {"\0a b\\\xff ", 7};
    struct arena arena = {0};
    assert_true(datum_is_binary(bytes) && datum_is_binary(raw_text_of("z\n")));
    assert_false(datum_is_binary(raw_text_of(" K\xc3\xb6ln\tx ")));
    const struct datum escaped = datum_of_bytes(&version_2, bytes, &arena);
    assert_int_equal(escaped.n, sizeof want - 1);
    assert_memory_equal(escaped.s, want, sizeof want - 1);
    arena_close(&arena);
}

static void vectors_are_read_in_every_form(void **state)
{
    (void)state;
    static const struct example examples[] = {{NULL, "[1.5, -2, 3e-1]", "1.5 -2 0.3"},
                                              {NULL, "[ 1.5  -2.\n  0.3]", "1.5 -2 0.3"},
                                              {NULL, "(1.5,-2,0.3)", "1.5 -2 0.3"},
                                              {NULL, "{1.5,NULL,0.3}", "1.5 nan 0.3"},
                                              {NULL, "[[1.5, -2, 0.3]]", "1.5 -2 0.3"},
                                              {NULL, "[np.float32(1.5), np.int8(-2), np.float64(nan)]", "1.5 -2 nan"},
                                              {NULL, "1.5|-2|", "1.5 -2 nan"},
                                              {NULL, "[\"1.5\", '2', true]", "1.5 2 1"},
                                              {NULL, "100,200,300", "100 200 300"},
                                              {&comma_1, "1,5 -2 0,3", "1.5 -2 0.3"},
                                              {&comma_1, "1,5; -2; 0,3", "1.5 -2 0.3"},
                                              {&comma_1, "[1.234, 2, 3]", "1.234 2 3"},
                                              {&comma_1, "1.234,2,3", "1.234 2 3"}};
    for (size_t i = 0; i < COUNT(examples); i++) {
        float x[3];
        char got[64];
        struct values_vector v = values_vector(examples[i].cfg, raw_text_of(examples[i].text), 3, x);
        assert_true(v.result == VALUES_OK && v.n == 3);
        snprintf(got, sizeof got, "%g %g %g", (double)x[0], (double)x[1], (double)x[2]);
        assert_string_equal(got, examples[i].want);
    }
}

static void faulty_vectors_are_described(void **state)
{
    (void)state;
    float x[3] = {0, 0, 9};
    assert_int_equal(values_vector(NULL, raw_text_of("[ ]"), 2, x).n, 0);
    assert_int_equal(values_vector(NULL, raw_text_of("1 2 3 4"), 2, x).n, 4);
    assert_true(x[2] == 9);
    struct values_vector v = values_vector(NULL, raw_text_of("[0.1 ... 0.9]"), 3, x);
    assert_true(v.result != VALUES_OK && v.n == 2 && raw_text_equal(v.element, raw_text_of("...")));
    assert_int_not_equal(values_vector(NULL, raw_text_of("[1, 1e39]"), 2, x).result, VALUES_OK);
    assert_int_not_equal(values_vector(NULL, raw_text_of("[[1], [2]]"), 2, x).result, VALUES_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hexadecimal_ids_stay_apart),  cmocka_unit_test(a_timestamp_is_one_id),
        cmocka_unit_test(a_typed_number_has_one_text), cmocka_unit_test(a_duration_is_its_seconds),
        cmocka_unit_test(binary_values_are_escaped),   cmocka_unit_test(vectors_are_read_in_every_form),
        cmocka_unit_test(faulty_vectors_are_described)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

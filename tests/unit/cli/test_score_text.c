/* cli/predict/score_text: whatever a kept column or a name holds, the output reads
 * back as it. */
#include "cli/predict/score_text.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define TEXT(s) ((struct text){s, sizeof(s) - 1})

/* A header of two names, then a row with this kept value and score. */
static bool written(enum score_format format, const char *name, struct text kept, float score,
                    const char *expected)
{
    struct score_text t = {.format = format};
    score_text_name(&t, name);
    score_text_name(&t, "click");
    score_text_end(&t);
    score_text_field(&t, name, kept);
    score_text_value(&t, "click", score);
    score_text_end(&t);
    assert_int_equal(t.lines.n, strlen(expected));
    assert_string_equal(t.lines.text, expected);
    buffer_close(&t.lines);
    return t.not_utf8;
}

/* Plain text stays plain. */
static void plain_text_is_not_quoted(void **state)
{
    (void)state;
    written(SCORE_CSV, "user", TEXT("u 1\tx"), 0.5f, "user,click\nu 1\tx,0.5\n");
    written(SCORE_TSV, "user", TEXT("u,1"), 0.5f, "user\tclick\nu,1\t0.5\n");
    written(SCORE_CSV, "user", TEXT(""), 0.25f, "user,click\n,0.25\n");
    written(SCORE_JSONL, "user", TEXT("u,1"), 0.5f, "{\"user\":\"u,1\",\"click\":0.5}\n");
}

/* Separators, quotes and line ends of a value do not break its row. */
static void values_are_quoted(void **state)
{
    (void)state;
    written(SCORE_CSV, "u", TEXT("a,\"b\"\nc"), 1, "u,click\n\"a,\"\"b\"\"\nc\",1\n");
    written(SCORE_TSV, "u", TEXT("a\tb"), 1, "u\tclick\n\"a\tb\"\t1\n");
    written(SCORE_TSV, "u", TEXT("\"a"), 1, "u\tclick\n\"\"\"a\"\t1\n");
    written(SCORE_TSV, "u", TEXT("a\nb\r"), 1, "u\tclick\n\"a\nb\r\"\t1\n");
    written(SCORE_JSONL, "u", TEXT("a\"\\\n\0b"), 1,
            "{\"u\":\"a\\\"\\\\\\u000a\\u0000b\",\"click\":1}\n");
}

/* Names are quoted like values. */
static void names_are_quoted(void **state)
{
    (void)state;
    written(SCORE_CSV, "a,\"b", TEXT("x"), 1, "\"a,\"\"b\",click\nx,1\n");
    written(SCORE_TSV, "a\tb", TEXT("x"), 1, "\"a\tb\"\tclick\nx\t1\n");
    written(SCORE_JSONL, "a\"b", TEXT("x"), 1, "{\"a\\\"b\":\"x\",\"click\":1}\n");
}

/* JSON gets U+FFFD for a byte that is no UTF-8, and it is known; others get the bytes. */
static void bytes_that_are_no_utf8_are_replaced_in_json_only(void **state)
{
    (void)state;
    assert_true(written(SCORE_JSONL, "u", TEXT("a\xff\xc3\xa9"), 1,
                        "{\"u\":\"a\xEF\xBF\xBD\xc3\xa9\",\"click\":1}\n"));
    assert_false(written(SCORE_JSONL, "u", TEXT("\xc3\xa9"), 1, "{\"u\":\"\xc3\xa9\",\"click\":1}\n"));
    assert_false(written(SCORE_CSV, "u", TEXT("a\xff"), 1, "u,click\na\xff,1\n"));
}

/* Nine digits give the same float back; what is no number is null or empty. */
static void values_read_back(void **state)
{
    (void)state;
    written(SCORE_CSV, "u", TEXT("x"), 0.1f, "u,click\nx,0.100000001\n");
    written(SCORE_CSV, "u", TEXT("x"), NAN, "u,click\nx,\n");
    written(SCORE_JSONL, "u", TEXT("x"), INFINITY, "{\"u\":\"x\",\"click\":null}\n");
}

/* A vector is a column per float, in jsonl one list. */
static void vectors_are_columns_or_a_list(void **state)
{
    (void)state;
    static const char *const expected[] = {"u,a_0,a_1\nx,0.5,\n", "u\ta_0\ta_1\nx\t0.5\t\n",
                                           "{\"u\":\"x\",\"a\":[0.5,null]}\n"};
    static const enum score_format formats[] = {SCORE_CSV, SCORE_TSV, SCORE_JSONL};
    for (size_t i = 0; i < 3; i++) {
        struct score_text t = {.format = formats[i]};
        score_text_name(&t, "u");
        score_text_vector_name(&t, "a", 2);
        score_text_end(&t);
        score_text_field(&t, "u", TEXT("x"));
        score_text_vector(&t, "a", (const float[]){0.5f, NAN}, 2);
        score_text_end(&t);
        assert_string_equal(t.lines.text, expected[i]);
        buffer_close(&t.lines);
    }
}

/* Most readers skip an empty line, which would move all later scores to other rows. */
static void no_line_is_empty(void **state)
{
    (void)state;
    struct score_text t = {.format = SCORE_CSV};
    score_text_value(&t, "click", NAN);
    score_text_end(&t);
    score_text_value(&t, "click", 0.5f);
    score_text_end(&t);
    assert_string_equal(t.lines.text, "\"\"\n0.5\n");
    buffer_close(&t.lines);
    written(SCORE_CSV, "u", TEXT(""), NAN, "u,click\n,\n");
}

static void formulas_are_escaped_on_request(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"=A1", "'=A1\n"},   {"+49", "'+49\n"},     {"-1+2", "'-1+2\n"},
        {"@a", "'@a\n"},     {"\tx", "'\tx\n"},     {"\rx", "\"'\rx\"\n"},
        {"-", "'-\n"},       {"-e5", "'-e5\n"},     {"-1e", "'-1e\n"},
        {"-inf", "'-inf\n"}, {"=\"a\"", "\"'=\"\"a\"\"\"\n"},
        {"-3", "-3\n"},      {"-.5", "-.5\n"},      {"-1.5E-07", "-1.5E-07\n"},
        {"a=b", "a=b\n"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct score_text t = {.quoting = CSV_QUOTE_NO_FORMULA};
        score_text_field(&t, "u", (struct text){cases[i][0], strlen(cases[i][0])});
        score_text_end(&t);
        assert_string_equal(t.lines.text, cases[i][1]);
        buffer_close(&t.lines);
    }
    written(SCORE_CSV, "@u", TEXT("=A1"), -1, "@u,click\n=A1,-1\n");
}

static void only_what_could_run_is_escaped_by_default(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"=A1", "'=A1"}, {"+SUM(A1)", "'+SUM(A1)"}, {"@x!A1", "'@x!A1"}, {"-1+cmd|x", "'-1+cmd|x"}, {"\t=1", "'\t=1"},
        {"'=A1", "''=A1"}, {"-5", "-5"}, {"-aB_x", "-aB_x"}, {"@ann", "@ann"}, {"+49", "+49"}, {"'a", "'a"}, {"f(x)", "f(x)"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct score_text t = {.quoting = CSV_QUOTE_SAFE};
        score_text_field(&t, "u", (struct text){cases[i][0], strlen(cases[i][0])});
        assert_string_equal(t.lines.text, cases[i][1]);
        assert_string_equal(csv_unescape((struct text){t.lines.text, t.lines.n}).s, cases[i][0]);
        buffer_close(&t.lines);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_text_is_not_quoted), cmocka_unit_test(values_are_quoted),
        cmocka_unit_test(names_are_quoted), cmocka_unit_test(no_line_is_empty),
        cmocka_unit_test(formulas_are_escaped_on_request),
        cmocka_unit_test(only_what_could_run_is_escaped_by_default),
        cmocka_unit_test(bytes_that_are_no_utf8_are_replaced_in_json_only),
        cmocka_unit_test(values_read_back), cmocka_unit_test(vectors_are_columns_or_a_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

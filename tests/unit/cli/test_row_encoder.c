/* data/writer: a file has the format of its name, and reads back as the values and names that it was given. */
#include "data/writer/row_encoder.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define TEXT(s) ((struct text){s, sizeof(s) - 1})

static void expect_bytes(struct row_encoder *e, const char *expected)
{
    row_encoder_end_block(e);
    assert_int_equal(e->bytes.n, strlen(expected));
    assert_string_equal(e->bytes.text, expected);
    row_encoder_close(e);
}

/* A header of two names, then a row with this kept value and score. */
static bool written(enum row_format format, const char *name, struct text kept, float score, const char *expected)
{
    const struct row_column columns[] = {{.name = name, .type = ROW_TEXT}, {.name = "click", .type = ROW_FLOAT}};
    struct row_encoder e = {.table = &(struct row_table){{.format = format}, columns, 2}};
    row_encoder_header(&e);
    row_encoder_text(&e, kept);
    row_encoder_floats(&e, &score);
    expect_bytes(&e, expected);
    return e.not_utf8;
}

/* The only field of a line of CSV. */
static struct text quoted(enum csv_quote_mode quoting, const char *text, char out[64])
{
    const struct row_column column = {.name = "u", .type = ROW_TEXT};
    struct row_encoder e = {.table = &(struct row_table){{.format = ROWS_CSV, .quoting = quoting}, &column, 1}};
    row_encoder_text(&e, (struct text){text, strlen(text)});
    row_encoder_end_block(&e);
    const size_t n = e.bytes.n - 1;
    *(char *)mempcpy(out, e.bytes.text, n) = '\0';
    row_encoder_close(&e);
    return (struct text){out, n};
}

/* Plain text stays plain. */
static void plain_text_is_not_quoted(void **state)
{
    (void)state;
    written(ROWS_CSV, "user", TEXT("u 1\tx"), 0.5f, "user,click\nu 1\tx,0.5\n");
    written(ROWS_TSV, "user", TEXT("u,1"), 0.5f, "user\tclick\nu,1\t0.5\n");
    written(ROWS_CSV, "user", TEXT(""), 0.25f, "user,click\n,0.25\n");
    written(ROWS_JSONL, "user", TEXT("u,1"), 0.5f, "{\"user\":\"u,1\",\"click\":0.5}\n");
}

/* Separators, quotes and line ends of a value do not break its row. */
static void values_are_quoted(void **state)
{
    (void)state;
    written(ROWS_CSV, "u", TEXT("a,\"b\"\nc"), 1, "u,click\n\"a,\"\"b\"\"\nc\",1\n");
    written(ROWS_TSV, "u", TEXT("a\tb"), 1, "u\tclick\n\"a\tb\"\t1\n");
    written(ROWS_TSV, "u", TEXT("\"a"), 1, "u\tclick\n\"\"\"a\"\t1\n");
    written(ROWS_TSV, "u", TEXT("a\nb\r"), 1, "u\tclick\n\"a\nb\r\"\t1\n");
    written(ROWS_JSONL, "u", TEXT("a\"\\\n\0b"), 1, "{\"u\":\"a\\\"\\\\\\u000a\\u0000b\",\"click\":1}\n");
}

/* Names are quoted like values. */
static void names_are_quoted(void **state)
{
    (void)state;
    written(ROWS_CSV, "a,\"b", TEXT("x"), 1, "\"a,\"\"b\",click\nx,1\n");
    written(ROWS_TSV, "a\tb", TEXT("x"), 1, "\"a\tb\"\tclick\nx\t1\n");
    written(ROWS_JSONL, "a\"b", TEXT("x"), 1, "{\"a\\\"b\":\"x\",\"click\":1}\n");
}

/* JSON gets U+FFFD for a byte that is no UTF-8, and it is known; others get the bytes. */
static void bytes_that_are_no_utf8_are_replaced_in_json_only(void **state)
{
    (void)state;
    assert_true(written(ROWS_JSONL, "u", TEXT("a\xff\xc3\xa9"), 1, "{\"u\":\"a\xEF\xBF\xBD\xc3\xa9\",\"click\":1}\n"));
    assert_false(written(ROWS_JSONL, "u", TEXT("\xc3\xa9"), 1, "{\"u\":\"\xc3\xa9\",\"click\":1}\n"));
    assert_false(written(ROWS_CSV, "u", TEXT("a\xff"), 1, "u,click\na\xff,1\n"));
}

/* Nine digits give the same float back; what is no number is null or empty. */
static void values_read_back(void **state)
{
    (void)state;
    written(ROWS_CSV, "u", TEXT("x"), 0.1f, "u,click\nx,0.100000001\n");
    written(ROWS_CSV, "u", TEXT("x"), NAN, "u,click\nx,\n");
    written(ROWS_JSONL, "u", TEXT("x"), INFINITY, "{\"u\":\"x\",\"click\":null}\n");
}

/* A vector is a column per float, in jsonl one list. */
static void vectors_are_columns_or_a_list(void **state)
{
    (void)state;
    static const char *const expected[] = {"u,a_0,a_1\n7,0.5,\n", "u\ta_0\ta_1\n7\t0.5\t\n",
                                           "{\"u\":7,\"a\":[0.5,null]}\n"};
    static const enum row_format formats[] = {ROWS_CSV, ROWS_TSV, ROWS_JSONL};
    for (size_t i = 0; i < 3; i++) {
        const struct row_column columns[] = {{.name = "u", .type = ROW_KEY}, {"a", ROW_VECTOR, .width = 2}};
        struct row_encoder e = {.table = &(struct row_table){{.format = formats[i]}, columns, 2}};
        row_encoder_header(&e);
        row_encoder_whole(&e, 7);
        row_encoder_floats(&e, (const float[]){0.5f, NAN});
        expect_bytes(&e, expected[i]);
    }
}

/* Most readers skip an empty line, which would move all later scores to other rows. */
static void no_line_is_empty(void **state)
{
    (void)state;
    const struct row_column column = {.name = "click", .type = ROW_FLOAT};
    struct row_encoder e = {.table = &(struct row_table){{.format = ROWS_CSV}, &column, 1}};
    row_encoder_floats(&e, &(float){NAN});
    row_encoder_floats(&e, &(float){0.5f});
    expect_bytes(&e, "\"\"\n0.5\n");
    written(ROWS_CSV, "u", TEXT(""), NAN, "u,click\n,\n");
}

static void formulas_are_escaped_on_request(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"=A1", "'=A1"},
                                           {"+49", "'+49"},
                                           {"-1+2", "'-1+2"},
                                           {"@a", "'@a"},
                                           {"\tx", "'\tx"},
                                           {"\rx", "\"'\rx\""},
                                           {"-", "'-"},
                                           {"-e5", "'-e5"},
                                           {"-1e", "'-1e"},
                                           {"-inf", "'-inf"},
                                           {"=\"a\"", "\"'=\"\"a\"\"\""},
                                           {"-3", "-3"},
                                           {"-.5", "-.5"},
                                           {"-1.5E-07", "-1.5E-07"},
                                           {"a=b", "a=b"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char field[64];
        assert_string_equal(quoted(CSV_QUOTE_NO_FORMULA, cases[i][0], field).s, cases[i][1]);
    }
    written(ROWS_CSV, "@u", TEXT("=A1"), -1, "@u,click\n=A1,-1\n");
}

static void only_what_could_run_is_escaped_by_default(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"=A1", "'=A1"},     {"+SUM(A1)", "'+SUM(A1)"},
                                           {"@x!A1", "'@x!A1"}, {"-1+cmd|x", "'-1+cmd|x"},
                                           {"\t=1", "'\t=1"},   {"'=A1", "''=A1"},
                                           {"-5", "-5"},        {"-aB_x", "-aB_x"},
                                           {"@ann", "@ann"},    {"+49", "+49"},
                                           {"'a", "'a"},        {"f(x)", "f(x)"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char field[64];
        const struct text t = quoted(CSV_QUOTE_SAFE, cases[i][0], field);
        assert_string_equal(t.s, cases[i][1]);
        assert_string_equal(csv_unescape(t).s, cases[i][0]);
    }
}

static void names_decide_the_format(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        enum row_format given, format; /* ROWS_AS_NAMED: it is refused */
        enum row_compression compression;
    } cases[] = {{"-", ROWS_AS_NAMED, ROWS_CSV, ROWS_PLAIN},
                 {"a.tsv/scores.txt", ROWS_AS_NAMED, ROWS_CSV, ROWS_PLAIN},
                 {"A.TSV.GZ", ROWS_AS_NAMED, ROWS_TSV, ROWS_GZIP},
                 {"a.ndjson.zst", ROWS_AS_NAMED, ROWS_JSONL, ROWS_ZSTD},
                 {"a.snappy.parquet", ROWS_AS_NAMED, ROWS_PARQUET, ROWS_PLAIN},
                 {"a.csv", ROWS_TSV, ROWS_TSV, ROWS_PLAIN},
                 {"a.json.xz", ROWS_JSONL, ROWS_JSONL, ROWS_XZ},
                 {.path = "a.json"},
                 {.path = "a.xlsx"},
                 {.path = "a.csv.zip"},
                 {.path = "a.tar.gz"},
                 {.path = "a.parquet.gz"},
                 {.path = "a.parquet", .given = ROWS_CSV}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct row_form form = {.path = cases[i].path, .format = cases[i].given};
        struct error err = {0};
        assert_int_equal(row_form_complete(&form, &err), cases[i].format ? ST_OK : ST_USAGE);
        if (!cases[i].format) continue;
        assert_int_equal(form.format, cases[i].format);
        assert_int_equal(form.compression, cases[i].compression);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(names_decide_the_format),
                                       cmocka_unit_test(plain_text_is_not_quoted),
                                       cmocka_unit_test(values_are_quoted),
                                       cmocka_unit_test(names_are_quoted),
                                       cmocka_unit_test(no_line_is_empty),
                                       cmocka_unit_test(formulas_are_escaped_on_request),
                                       cmocka_unit_test(only_what_could_run_is_escaped_by_default),
                                       cmocka_unit_test(bytes_that_are_no_utf8_are_replaced_in_json_only),
                                       cmocka_unit_test(values_read_back),
                                       cmocka_unit_test(vectors_are_columns_or_a_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* data/raw: csv and tsv that do not follow RFC 4180, other encodings, headers in another order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/raw/raw_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, raw_sample_setup, raw_sample_teardown)

/* Quotes are letters where each line is a row without them, and where a tab parts cells also
 * behind a closing one. Lines of a text in quotes stay together. */
static void test_quotes_that_are_letters(void **state)
{
    struct raw_sample *s = *state;
    s->source->delimiter = "\t";
    raw_sample_file(s, "a.in", "a\tb\n1\t\"The Office\n2\tSamsung 65\"\n3\t\"Joker\" wins\n4\t\"x\ny\"\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "1|\"The Office\n2|Samsung 65\"\n3|\"Joker\" wins\n4|x\ny\n");
    assert_int_equal(s->bad.n_bad, 0);
    s->source->delimiter = ",";
    raw_sample_file(s, "a.in",
                    "a,b,c\n1,x,0\n2,\"The Office,0\n3,Samsung 65\",1\n4,\"great, "
                    "thanks\nbye, bye\",1\n");
    assert_string_equal(raw_sample_read(s, "a,b,c"),
                        "1|x|0\n2|\"The Office|0\n3|Samsung 65\"|1\n4|great, thanks\nbye, bye|1\n");
    assert_int_equal(s->bad.n_bad, 0);
}

/* `quotes: none` and `backslash: true`. */
static void test_quote_styles(void **state)
{
    struct raw_sample *s = *state;
    s->source->quotes = QUOTES_NONE;
    raw_sample_file(s, "a.in", "a,b\n1,\"x\n2,\"y\"\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "1|\"x\n2|\"y\"\n");
    s->source->backslash = true;
    raw_sample_file(s, "a.in", "a,b\nx\\,y,z\\\\\np\\\nq,r\\ts\n\\N,\\\"\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "x,y|z\\\np\nq|r\ts\n\\N|\"\n");
    s->source->quotes = QUOTES_DOUBLE;
    raw_sample_file(s, "a.in", "a,b\n\"x \\\"y\\\", z\",1\n\"two\nlines\",\"2\"\n\"a\"\"b\",3\n,\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "x \"y\", z|1\ntwo\nlines|2\na\"b|3\n~|~\n");
    assert_int_equal(s->bad.n_bad, 0);
}

/* Other encodings; what is none of the declared one is a bad row where values are normalized. */
static void test_encodings(void **state)
{
    struct raw_sample *s = *state;
    static const struct values_cfg normalized = {.reading = READ_NORMALIZED};
    static const struct {
        enum encoding encoding;
        const char *text;
    } files[] = {{ENCODING_CP1252, "a,b\nK\xf6ln,\x80\n"}, {ENCODING_UTF8, "a,b\nK\xc3\xb6ln,\xe2\x82\xac\n"}};
    for (size_t i = 0; i < 2; i++) {
        s->source->encoding = files[i].encoding;
        raw_sample_file(s, "a.in", files[i].text);
        assert_string_equal(raw_sample_read(s, "a,b"), "K\xc3\xb6ln|\xe2\x82\xac\n");
    }
    s->source->encoding = ENCODING_GBK;
    /* 0x80 is the euro, except as the second byte of a letter. GB18030's own euro and its letters of four bytes stay. */
    raw_sample_file(s, "a.in", "a,b\n\x80\x81\x80\xa2\xe3\x81\x30\x84\x36,\x80");
    assert_string_equal(raw_sample_read(s, "a,b"), "€亐€¥|€\n");
    raw_sample_file(s, "a.in", "a,b\n\xb1\xb1\xbe\xa9,1\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "\xe5\x8c\x97\xe4\xba\xac|1\n");
    s->source->encoding = ENCODING_UTF8;
    s->source->values = &normalized;
    raw_sample_read(s, "a,b");
    assert_int_equal(s->bad.n_bad, 1);
    assert_non_null(strstr(s->bad.shown[0], "a.in:2:1: the line is not valid UTF-8: set data.encoding, "
                                            "such as cp1252 or gbk: '\\xb1\\xb1\\xbe\\xa9,1'"));
}

/* A header line whose names are those of `columns:` says where they stand; a name that is empty
 * there, as of an index, says nothing. Other names are read over. */
static void test_listed_columns_in_another_order(void **state)
{
    struct raw_sample *s = *state;
    raw_sample_columns(s, "index,user,item");
    s->source->header = true;
    raw_sample_file(s, "a.in", ",item,user\n0,i1,u1\n");
    assert_string_equal(raw_sample_read(s, "user,item"), "u1|i1\n");
    raw_sample_file(s, "a.in", "index,user,item\n0,u1,i1\n");
    assert_string_equal(raw_sample_read(s, "index,user,item"), "0|u1|i1\n");
    raw_sample_file(s, "a.in", "nr,who,what\n0,u1,i1\n");
    assert_string_equal(raw_sample_read(s, "index,user,item"), "0|u1|i1\n");
}

/* Normalized, blanks go and texts that say so are missing, before anything else reads them. */
static void test_cells_are_normalized(void **state)
{
    static const struct values_cfg normalized = {.reading = READ_NORMALIZED};
    struct raw_sample *s = *state;
    s->source->values = &normalized;
    raw_sample_file(s, "a.in", " a , b\n x ,NULL\nNaN,\t\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "x|~\n~|~\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_quotes_that_are_letters), TEST(test_quote_styles),
                                       TEST(test_encodings), TEST(test_listed_columns_in_another_order),
                                       TEST(test_cells_are_normalized)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

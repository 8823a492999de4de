/* serve/http/kserve: tensors in JSON and as bytes, ragged and padded, and the answer. */
#include "serve/http/protocol/kserve.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "serve/http/protocol/rows_json.h"
#include "tests/unit/serve/serve_sample.h"

static void refused(struct serve_sample *f, const char *tensors, const char *part)
{
    char text[2048];
    snprintf(text, sizeof text, "{\"inputs\": [%s]}", tensors);
    serve_sample_refused(f, kserve_read, text, ASK_BAD, part);
}

static void taken(struct serve_sample *f, const char *tensors)
{
    char text[2048];
    snprintf(text, sizeof text, "{\"inputs\": [%s]}", tensors);
    if (serve_sample_read(f, kserve_read, text) != ASK_OK) fail_msg("%s: %s", tensors, f->err.text);
}

#define T(name, shape, type, data) "{\"name\":\"" name "\",\"shape\":" shape ",\"datatype\":\"" type "\",\"data\":" data "}"

/* A value a row, of every type; null is missing, other inputs are missing everywhere. */
static void single_values_are_read(void **state)
{
    struct serve_sample *f = *state;
    taken(f, T("user", "[2]", "INT64", "[-7, 8]") "," T("item", "[2,1]", "BYTES", "[[\"a\"], [null]]") ","
             T("price", "[2]", "FP32", "[1.5, 2]") "," T("age", "[2]", "UINT8", "[255, 0]") ","
             T("color", "[2]", "UINT64", "[18446744073709551615, 1]") "," T("length", "[2]", "BOOL", "[true, 0]"));
    assert_int_equal(f->ask.n_rows, 2);
    serve_sample_is(f, 0, "user", "i-7");
    serve_sample_is(f, 1, "user", "i8");
    serve_sample_is(f, 0, "item", "a");
    serve_sample_is(f, 1, "item", "missing");
    serve_sample_is(f, 0, "price", "r1.5");
    serve_sample_is(f, 1, "price", "i2");
    serve_sample_is(f, 0, "age", "i255");
    serve_sample_is(f, 0, "color", "18446744073709551615");
    serve_sample_is(f, 0, "length", "i1");
    serve_sample_is(f, 1, "length", "i0");
    serve_sample_is(f, 0, "tags", "missing");
}

/* Members of a tensor and of a request may stand in any order, others are passed over. */
static void order_does_not_matter(void **state)
{
    struct serve_sample *f = *state;
    assert_int_equal(serve_sample_read(f, kserve_read,
                                       "{\"parameters\": {\"x\": [1]}, \"inputs\": [{\"data\": [3, 4], \"parameters\": "
                                       "{\"y\": 1}, \"datatype\": \"INT32\", \"shape\": [2], \"name\": \"user\"}], "
                                       "\"id\": \"r\\n1\"}"),
                     ASK_OK);
    serve_sample_is(f, 1, "user", "i4");
    assert_true(f->ask.has_id);
    assert_memory_equal(f->ask.id.s, "r\n1", 3);
}

/* Optional members that are null are as good as absent: clients write all that they know of. */
static void null_members_are_absent(void **state)
{
    struct serve_sample *f = *state;
    assert_int_equal(serve_sample_read(f, kserve_read,
                                       "{\"id\": null, \"parameters\": null, \"outputs\": null, \"more\": null, \"inputs\": [{\"name\": \"user\", "
                                       "\"shape\": [2, 1], \"datatype\": \"INT64\", \"parameters\": null, \"data\": [7, 8]}]}"),
                     ASK_OK);
    assert_false(f->ask.has_id);
    assert_int_equal(f->ask.n_outputs, SERVE_TASKS);
    serve_sample_is(f, 1, "user", "i8");
    assert_int_equal(serve_sample_read(f, kserve_read,
                                       "{\"id\": 12, \"parameters\": {\"binary_data_output\": null}, \"outputs\": [{\"name\": \"click\", \"parameters\": null}, "
                                       "{\"name\": \"watched\", \"parameters\": {\"binary_data\": null}}], \"inputs\": [{\"name\": \"user\", \"shape\": [1], "
                                       "\"datatype\": \"INT64\", \"parameters\": {\"binary_data_size\": null, \"content_type\": \"np\"}, \"data\": [7]}]}"),
                     ASK_OK);
    assert_memory_equal(f->ask.id.s, "12", 2);
    assert_int_equal(f->ask.binary[0] + f->ask.binary[1], 0);
    serve_sample_refused(f, kserve_read, "{\"inputs\": null}", ASK_BAD, "at least one input is required");
    refused(f, T("user", "null", "INT8", "[1]"), "user: \"shape\" is missing");
    refused(f, T("user", "[1]", "INT8", "null"), "user: a tensor needs exactly one of \"data\"");
}

/* What is no finite number is missing, in JSON and as bytes, and no item of a list. */
static void odd_numbers_are_missing(void **state)
{
    struct serve_sample *f = *state;
    taken(f, T("price", "[3]", "FP64", "[1.5, NaN, -Infinity]") "," T("user", "[3]", "BYTES", "[\"a\", NaN, null]") ","
             T("tags", "[3,2]", "FP32", "[1, NaN, NaN, NaN, NaN, 2]"));
    serve_sample_is(f, 0, "price", "r1.5");
    serve_sample_is(f, 1, "price", "missing");
    serve_sample_is(f, 2, "price", "missing");
    serve_sample_is(f, 1, "user", "missing");
    serve_sample_is(f, 0, "tags", "i1");
    serve_sample_is(f, 1, "tags", "");
    serve_sample_is(f, 2, "tags", "i2");
    refused(f, T("tags", "[1]", "INT8", "[1]") "," T("tags.lengths", "[2]", "INT32", "[1, NaN]"), "row 1: tags.lengths: a list length must be a non-negative integer");
}

/* Data is flat, or nested as its shape is; anything between could be read in two ways. */
static void data_is_flat_or_nested_as_its_shape(void **state)
{
    struct serve_sample *f = *state;
    static const char *const good[] = {"[1,2,3,4]", "[[1,2],[3,4]]", " [ [ 1 , 2 ] , [ 3 , 4 ] ] "},
                             *const bad[] = {"[[1,2,3],[4]]", "[[1],[2,3,4]]", "[[1,2],3,4]", "[1,2,[3,4]]", "[[1,2,3,4]]", "[[1,2],[3],[4]]",
                                             "[[1],[2],[3],[4]]", "[[1,2],[3,4],[]]", "[[],[1,2],[3,4]]", "[[1,2],[3]]", "[[[1,2]],[[3,4]]]",
                                             "[[1,2],[[3],4]]", "[[1,2]]", "[1,2,3]", "[]", "[[]]", "[[1,2],[3,4],5]", "[[1,2],[3,4],[5,6]]"};
    char text[512];
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        snprintf(text, sizeof text, "{\"name\":\"tags\",\"shape\":[2,2],\"datatype\":\"INT8\",\"data\":%s}", good[i]);
        taken(f, text);
        serve_sample_is(f, 0, "tags", "i1|i2");
        serve_sample_is(f, 1, "tags", "i3|i4");
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        snprintf(text, sizeof text, "{\"name\":\"tags\",\"shape\":[2,2],\"datatype\":\"INT8\",\"data\":%s}", bad[i]);
        refused(f, text, "tags: ");
    }
    taken(f, T("tags", "[2,0]", "INT8", "[]"));
    refused(f, T("tags", "[2,0]", "INT8", "[[]]"), "tags: has 1 rows of data, but its shape requires 2");
    refused(f, T("tags", "[2,0]", "INT8", "[[],[],[]]"), "tags: has 3 rows of data, but its shape requires 2");
    refused(f, T("user", "[2]", "INT8", "[[1,2]]"), "nested deeper");
}

/* Values one after another, with their number on each row. */
static void ragged_values_are_read(void **state)
{
    struct serve_sample *f = *state;
    taken(f, T("tags.lengths", "[3]", "INT32", "[2, 0, 1]") "," T("tags", "[3]", "BYTES", "[\"a\", \"b\", \"c\"]") ","
             T("price", "[1]", "FP64", "[2.5]") "," T("price.lengths", "[3,1]", "UINT8", "[0, 1, 0]"));
    assert_int_equal(f->ask.n_rows, 3);
    serve_sample_is(f, 0, "tags", "a|b");
    serve_sample_is(f, 1, "tags", "");
    serve_sample_is(f, 2, "tags", "c");
    serve_sample_is(f, 0, "price", "missing");
    serve_sample_is(f, 1, "price", "r2.5");
}

/* A second dimension holds a row's values, -1, null and empty texts fill it up; one dimension
 * is a value a row. */
static void padded_values_are_read(void **state)
{
    struct serve_sample *f = *state;
    taken(f, T("tags", "[2,3]", "INT64", "[[5, -1, 6], [-1, -1, -1]]"));
    serve_sample_is(f, 0, "tags", "i5|i6");
    serve_sample_is(f, 1, "tags", "");
    taken(f, T("tags", "[2,2]", "BYTES", "[\"x\", null, \"y\", \"-1\"]"));
    serve_sample_is(f, 0, "tags", "x");
    serve_sample_is(f, 1, "tags", "y|-1");
    taken(f, T("tags", "[2,3]", "BYTES", "[[\"x\", \"y\", \"z\"], [\"x\", \"\", \"\"]]"));
    serve_sample_is(f, 1, "tags", "x");
    taken(f, T("tags", "[2,0]", "BYTES", "[[], []]") "," T("user", "[2]", "INT8", "[1, -1]"));
    serve_sample_is(f, 0, "tags", "");
    serve_sample_is(f, 1, "user", "i-1");
    taken(f, T("tags", "[2]", "BYTES", "[\"x y\", \"z\"]"));
    serve_sample_is(f, 0, "tags", "x y");
    taken(f, T("user", "[0]", "BYTES", "[]"));
    assert_int_equal(f->ask.n_rows, 0);
}

/* The four ways to send a list give the same scores as rows do, bit for bit. */
static void all_forms_score_alike(void **state)
{
    struct serve_sample *f = *state;
    static const char *const forms[] = {
        T("tags", "[3]", "INT64", "[1,2,3]") "," T("tags.lengths", "[2]", "INT64", "[2,1]"),
        T("tags", "[2,2]", "INT32", "[1,2,3,-1]"),
        T("tags", "[2,2]", "BYTES", "[\"1\",\"2\",\"3\",null]"),
        T("tags", "[2]", "BYTES", "[\"1 2\",\"3\"]")};
    float want[2 * SERVE_TASKS];
    serve_sample_score(f, rows_json_read, "{\"instances\": [{\"user\": 7, \"tags\": [1, 2], \"price\": 1.25},"
                                          "{\"user\": \"8\", \"tags\": \"3\", \"price\": \"2\"}]}");
    memcpy(want, f->ask.scores, sizeof want);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        char text[1024];
        snprintf(text, sizeof text, "{\"inputs\": [%s,%s,%s]}", forms[i], T("user", "[2]", "UINT16", "[7,8]"),
                 T("price", "[2]", "FP32", "[1.25,2]"));
        serve_sample_score(f, kserve_read, text);
        assert_memory_equal(f->ask.scores, want, sizeof want);
    }
}

/* ---- bytes ---- */

struct bytes {
    unsigned char v[1024];
    size_t n, json;
};

static void put(struct bytes *b, const void *v, size_t n)
{
    memcpy(b->v + b->n, v, n);
    b->n += n;
}

static struct bytes begin(const char *json)
{
    struct bytes b = {.json = strlen(json)};
    put(&b, json, b.json);
    return b;
}

static void put_text(struct bytes *b, const char *text)
{
    uint32_t n = (uint32_t)strlen(text);
    put(b, &n, 4);
    put(b, text, n);
}

#define B(name, shape, type, size) \
    "{\"name\":\"" name "\",\"shape\":" shape ",\"datatype\":\"" type "\",\"parameters\":{\"binary_data_size\":" #size "}}"

/* Tensors as bytes hold what those in JSON hold; both may be mixed. */
static void binary_tensors_are_read(void **state)
{
    struct serve_sample *f = *state;
    struct bytes b = begin("{\"inputs\": [" B("user", "[2]", "INT16", 4) "," T("item", "[2]", "INT64", "[1,2]") ","
                           B("tags", "[3]", "BYTES", 16) "," B("price", "[2]", "FP32", 8) "," B("age", "[2]", "FP64", 16) ","
                           B("color", "[2]", "UINT64", 16) "," B("tags.lengths", "[2]", "INT32", 8) "," B("length", "[2]", "BOOL", 2) "]}");
    put(&b, (int16_t[]){-2, 300}, 4);
    put_text(&b, "a");
    put_text(&b, "");
    put_text(&b, "bcd");
    put(&b, (float[]){1.5f, 0.1f}, 8);
    put(&b, (double[]){2.5, -1}, 16);
    put(&b, (uint64_t[]){UINT64_MAX, 5}, 16);
    put(&b, (int32_t[]){1, 2}, 8);
    put(&b, "\1", 2);
    if (serve_sample_read_bytes(f, kserve_read, b.v, b.n, b.json) != ASK_OK) fail_msg("%s", f->err.text);
    serve_sample_is(f, 0, "user", "i-2");
    serve_sample_is(f, 1, "user", "i300");
    serve_sample_is(f, 1, "item", "i2");
    serve_sample_is(f, 0, "tags", "a");
    serve_sample_is(f, 1, "tags", "|bcd");
    assert_true(serve_sample_value(f, 1, "price")->u.real == 0.1);
    serve_sample_is(f, 0, "age", "r2.5");
    serve_sample_is(f, 0, "color", "18446744073709551615");
    serve_sample_is(f, 1, "color", "i5");
    serve_sample_is(f, 0, "length", "i1");
    serve_sample_is(f, 1, "length", "i0");
}

/* 16-bit floats, which have no form in JSON that all agree on; padding of texts is empty. */
static void short_floats_and_padded_texts_are_read(void **state)
{
    struct serve_sample *f = *state;
    struct bytes b = begin("{\"inputs\": [" B("price", "[4]", "FP16", 8) "," B("age", "[4]", "BF16", 8) "," B("length", "[4]", "FP32", 16) ","
                           B("tags", "[4,2]", "BYTES", 35) "]}");
    put(&b, (uint16_t[]){0x3E00, 0xC000, 0x7E00, 0x7C00}, 8);
    put(&b, (uint16_t[]){0x3FC0, 0xC000, 0x7FC0, 0xFF80}, 8);
    put(&b, (float[]){2.5f, NAN, INFINITY, -INFINITY}, 16);
    static const char *const texts[] = {"a", "b", "c", "", "", "", "", ""};
    for (size_t i = 0; i < 8; i++) put_text(&b, texts[i]);
    if (serve_sample_read_bytes(f, kserve_read, b.v, b.n, b.json) != ASK_OK) fail_msg("%s", f->err.text);
    for (size_t i = 0; i < 2; i++) {
        serve_sample_is(f, 0, i ? "price" : "age", "r1.5");
        serve_sample_is(f, 1, i ? "price" : "age", "r-2");
        serve_sample_is(f, 2, i ? "price" : "age", "missing");
        serve_sample_is(f, 3, i ? "price" : "age", "missing");
    }
    serve_sample_is(f, 0, "length", "r2.5");
    for (size_t row = 1; row < 4; row++) serve_sample_is(f, row, "length", "missing");
    serve_sample_is(f, 0, "tags", "a|b");
    serve_sample_is(f, 1, "tags", "c");
    serve_sample_is(f, 2, "tags", "");
    taken(f, T("price", "[2]", "FP32", "[0.699999988079071, 0.123456789012]"));
    assert_true(serve_sample_value(f, 0, "price")->u.real == 0.7);
    assert_true(serve_sample_value(f, 1, "price")->u.real == 0.123456789012);
    taken(f, T("price", "[2]", "FP16", "[1.5, 2]"));
    serve_sample_is(f, 0, "price", "r1.5");
}

static void bytes_refused(struct serve_sample *f, const char *json, const void *v, size_t n, const char *part)
{
    struct bytes b = begin(json);
    put(&b, v, n);
    if (serve_sample_read_bytes(f, kserve_read, b.v, b.n, b.json) != ASK_BAD) fail_msg("%s: taken", json);
    if (!strstr(f->err.text, part)) fail_msg("'%s' is not in '%s'", part, f->err.text);
}

/* Bytes that do not fit their shapes are refused; none is read behind the body. */
static void damaged_bytes_are_refused(void **state)
{
    struct serve_sample *f = *state;
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "INT64", 8) "]}", "1234567", 7, "user: the request body ends before the end of this tensor's binary data");
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "INT64", 8) "]}", "123456789", 9, "1 extra bytes after the last tensor");
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "INT64", 4) "]}", "1234", 4, "user: 4 bytes of binary data do not match 1 elements of type INT64");
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "BYTES", 3) "]}", "\0\0", 3, "user: the binary data ends in the middle of element 0");
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "BYTES", 5) "]}", "\2\0\0\0x", 5, "user: the binary data ends in the middle of element 0");
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "BYTES", 5) "]}", "\xFF\xFF\xFF\xFFx", 5, "ends in the middle of element 0");
    bytes_refused(f, "{\"inputs\": [" B("user", "[1]", "BYTES", 6) "]}", "\1\0\0\0xy", 6, "user: the binary data has extra bytes after the last element");
    bytes_refused(f, "{\"inputs\": [" B("age", "[1]", "BOOL", 1) "]}", "\2", 1, "age: element 0 is neither");
    bytes_refused(f, "{\"inputs\": [" T("user", "[1]", "INT64", "[1]") "]}", "x", 1, "1 extra bytes after");
}

/* ---- faults ---- */

/* Whatever is wrong is refused, with the tensor's name. */
static void faults_are_named(void **state)
{
    struct serve_sample *f = *state;
    serve_sample_refused(f, kserve_read, "", ASK_BAD, "byte 0: an object is expected");
    serve_sample_refused(f, kserve_read, "{}", ASK_BAD, "at least one input is required");
    serve_sample_refused(f, kserve_read, "{\"inputs\": {}}", ASK_BAD, "an array is expected");
    serve_sample_refused(f, kserve_read, "{\"inputs\": [], \"inputs\": []}", ASK_BAD, "is given twice");
    refused(f, "", "at least one input is required");
    refused(f, "7", "an object is expected");
    refused(f, "{}", "\"name\" is missing");
    refused(f, "{\"name\": \"user\"}", "user: \"shape\" is missing");
    refused(f, "{\"name\": \"user\", \"shape\": [1]}", "user: \"datatype\" is missing");
    refused(f, "{\"name\": \"user\", \"shape\": [1], \"datatype\": \"BYTES\"}", "user: a tensor needs exactly one of \"data\"");
    refused(f, T("user", "[]", "BYTES", "[]"), "the shape is empty");
    refused(f, T("user", "[1,1,1]", "BYTES", "[\"a\"]"), "more than two dimensions");
    refused(f, T("user", "[-1]", "BYTES", "[\"a\"]"), "not a size");
    refused(f, T("user", "[1.5]", "BYTES", "[\"a\"]"), "not a size");
    refused(f, T("user", "[9999999999]", "BYTES", "[\"a\"]"), "not a size");
    refused(f, T("user", "[1]", "FP8", "[1]"), "the datatype must be one of");
    refused(f, T("usr", "[1]", "BYTES", "[\"a\"]"), "usr: the model has no such input");
    refused(f, T("user", "[1]", "BYTES", "[\"a\"]") "," T("user", "[1]", "BYTES", "[\"a\"]"), "user: is given twice");
    refused(f, T("user", "[2]", "BYTES", "[\"a\"]"), "user: has 1 elements, but its shape requires 2");
    refused(f, T("user", "[1]", "BYTES", "[\"a\", \"b\"]"), "user: has more elements than the 1");
    refused(f, T("user", "[1]", "BYTES", "\"a\""), "an array is expected");
    refused(f, T("user", "[1]", "BYTES", "[[\"a\"]]"), "nested deeper");
    refused(f, T("user", "[1]", "BYTES", "[1]"), "user: element 0 is not a valid BYTES");
    refused(f, T("user", "[1]", "INT64", "[\"1\"]"), "user: element 0 is not a valid INT64");
    refused(f, T("user", "[1]", "INT64", "[1.0]"), "user: element 0 is not a valid INT64");
    refused(f, T("user", "[1]", "INT64", "[9223372036854775808]"), "not a valid INT64");
    refused(f, T("user", "[2]", "INT8", "[-128, 128]"), "user: element 1 is not a valid INT8");
    refused(f, T("user", "[1]", "UINT64", "[-1]"), "not a valid UINT64");
    refused(f, T("user", "[1]", "UINT64", "[18446744073709551616]"), "not a valid UINT64");
    refused(f, T("price", "[1]", "FP32", "[\"1\"]"), "price: element 0 is not a valid FP32");
    refused(f, T("price", "[1]", "FP32", "[true]"), "not a valid FP32");
    refused(f, T("age", "[1]", "BOOL", "[2]"), "not a valid BOOL");
    refused(f, T("user", "[1]", "BYTES", "[\"a\"]") "," T("item", "[2]", "INT8", "[1,2]"), "has 2 rows, but the previous inputs have 1");
    refused(f, T("user", "[1,2]", "BYTES", "[\"a\",\"b\"]"), "user: has 2 values per row, but this input takes a single value");
    refused(f, T("tags.lengths", "[1]", "INT32", "[0]"), "the tensor of values that they describe is missing");
    refused(f, T("tags", "[1]", "INT8", "[1]") "," T("tags.lengths", "[1]", "FP32", "[1]"), "lengths must have an integer datatype");
    refused(f, T("tags", "[1]", "INT8", "[1]") "," T("tags.lengths", "[1]", "INT32", "[-1]"), "row 0: tags.lengths: a list length must be a non-negative integer");
    refused(f, T("tags", "[1]", "INT8", "[1]") "," T("tags.lengths", "[1]", "INT32", "[2]"), "tags: the list lengths add up to more");
    refused(f, T("tags", "[2]", "INT8", "[1,2]") "," T("tags.lengths", "[1]", "INT32", "[1]"), "tags: the list lengths add up to 1, but the tensor has 2");
    refused(f, T("tags", "[1,1]", "INT8", "[1]") "," T("tags.lengths", "[1,2]", "INT32", "[1,0]"), "must both be one-dimensional");
    refused(f, T("user", "[2]", "INT8", "[1,2]") "," T("user.lengths", "[1]", "INT32", "[2]"), "row 0: user: has 2 values, but this input takes a single value");
    refused(f, T("nobody.lengths", "[1]", "INT32", "[0]"), "nobody.lengths: the model has no such input");
}

/* A number that is none, or out of its type's range, is refused with its row and its
 * tensor, whatever stands first in the tensor and however its rows are given. */
static void odd_numbers_are_named(void **state)
{
    struct serve_sample *f = *state;
    static const char *const odd[][2] = {{"1e400", "too large"}, {"-1e400", "too large"}};
    char text[1024];
    for (size_t i = 0; i < sizeof odd / sizeof *odd; i++) {
        static const char *const forms[][2] = {
            {"{\"name\":\"price\",\"shape\":[3],\"datatype\":\"FP64\",\"data\":[1, ", ", 3]}"},
            {"{\"data\":[[1], [", "], [3]],\"datatype\":\"FP32\",\"shape\":[3,1],\"name\":\"price\"}"}};
        for (size_t form = 0; form < 2; form++) {
            snprintf(text, sizeof text, "%s%s%s", forms[form][0], odd[i][0], forms[form][1]);
            refused(f, text, "row 1: price: byte ");
            refused(f, text, odd[i][1]);
        }
        snprintf(text, sizeof text, "{\"name\":\"tags\",\"shape\":[2,2],\"datatype\":\"FP64\",\"data\":[1, 2, %s, 4]}", odd[i][0]);
        refused(f, text, "row 1: tags: byte ");
        snprintf(text, sizeof text, T("tags.lengths", "[3]", "INT32", "[2, 0, 1]") ",{\"name\":\"tags\",\"shape\":[3],\"datatype\":\"FP64\",\"data\":[1, 2, %s]}", odd[i][0]);
        refused(f, text, "row 2: tags: byte ");
        snprintf(text, sizeof text, T("tags", "[1]", "INT8", "[1]") ",{\"name\":\"tags.lengths\",\"shape\":[2],\"datatype\":\"INT32\",\"data\":[1, %s]}", odd[i][0]);
        refused(f, text, "row 1: tags.lengths: byte ");
    }
    refused(f, T("user", "[2]", "INT64", "[1, 123456789012345678901234567890]"), "row 1: user: element 1 is not a valid INT64");
    refused(f, T("user", "[2]", "UINT64", "[1, 123456789012345678901234567890]"), "row 1: user: element 1 is not a valid UINT64");
    refused(f, T("tags", "[2,2]", "INT8", "[1, 2, 3, 400]"), "row 1: tags: element 3 is not a valid INT8");
    refused(f, T("user", "[2]", "INT64", "[1, nan]"), "byte ");
}

/* Rows and values beyond the limits are too large, whatever a shape says. */
static void limits_hold(void **state)
{
    struct serve_sample *f = *state;
    f->limits = (struct ask_limits){2, 3};
    taken(f, T("tags", "[2,1]", "INT8", "[1,2]"));
    serve_sample_refused(f, kserve_read, "{\"inputs\":[" T("user", "[3]", "INT8", "[1,2,3]") "]}", ASK_TOO_LARGE, "more than 2 rows");
    serve_sample_refused(f, kserve_read, "{\"inputs\":[" T("tags", "[2,2]", "INT8", "[1,2,3,4]") "]}", ASK_TOO_LARGE, "more than 3 values");
    serve_sample_refused(f, kserve_read, "{\"inputs\":[" T("tags", "[2147483647,2147483647]", "INT8", "[]") "]}", ASK_TOO_LARGE, "more than");
}

/* ---- answers ---- */

static size_t write_answer(struct serve_sample *f, const char *outputs, struct jsonout *out)
{
    char text[1024];
    snprintf(text, sizeof text, "{\"id\":\"q\",\"inputs\":[%s]%s}", T("user", "[2]", "INT8", "[1,2]") "," T("length", "[2]", "INT8", "[9,9]"), outputs);
    serve_sample_score(f, kserve_read, text);
    jsonout_open(out, &f->pad);
    return kserve_write(&f->ask, "m", 3, out);
}

/* All outputs, or those asked for in their order; the id comes back. */
static void answers_hold_outputs(void **state)
{
    struct serve_sample *f = *state;
    struct jsonout out;
    char want[512];
    write_answer(f, "", &out);
    assert_non_null(memmem(out.text, out.n, "\"parameters\":{\"absent_inputs\":\"", 31));
    f->ask.n_absent = 0;
    jsonout_open(&out, &f->pad);
    const size_t json = kserve_write(&f->ask, "m", 3, &out);
    const float *s = f->ask.scores;
    snprintf(want, sizeof want,
             "{\"model_name\":\"m\",\"model_version\":\"3\",\"id\":\"q\",\"outputs\":["
             "{\"name\":\"click\",\"datatype\":\"FP32\",\"shape\":[2],\"data\":[%.9g,%.9g]},"
             "{\"name\":\"watched\",\"datatype\":\"FP32\",\"shape\":[2],\"data\":[%.9g,%.9g]}]}",
             (double)s[0], (double)s[2], (double)s[1], (double)s[3]);
    assert_int_equal(json, out.n);
    assert_int_equal(out.n, strlen(want));
    assert_memory_equal(out.text, want, out.n);
    write_answer(f, ",\"outputs\":[{\"name\":\"watched\"}]", &out);
    assert_non_null(memmem(out.text, out.n, "[{\"name\":\"watched\"", 18));
    assert_null(memmem(out.text, out.n, "click", 5));
}

/* Scores as bytes are the bits of the scores. */
static void answers_may_be_bytes(void **state)
{
    struct serve_sample *f = *state;
    struct jsonout out;
    size_t json = write_answer(f, ",\"outputs\":[{\"name\":\"watched\",\"parameters\":{\"binary_data\":true}},{\"name\":\"click\"}]", &out);
    const float want[] = {f->ask.scores[1], f->ask.scores[3]};
    assert_int_equal(out.n - json, sizeof want);
    assert_memory_equal(out.text + json, want, sizeof want);
    assert_non_null(memmem(out.text, json, "\"parameters\":{\"binary_data_size\":8}", 35));
    json = write_answer(f, ",\"parameters\":{\"binary_data_output\":true},\"outputs\":[{\"name\":\"click\",\"parameters\":{\"binary_data\":false}},{\"name\":\"watched\"}]", &out);
    assert_int_equal(out.n - json, sizeof want);
    json = write_answer(f, ",\"parameters\":{\"binary_data_output\":true}", &out);
    assert_int_equal(out.n - json, 2 * sizeof want);
}

/* An output that the model does not have, or twice, is refused. */
static void unknown_outputs_are_refused(void **state)
{
    struct serve_sample *f = *state;
    static const char *const unknown[][2] = {
        {"{\"context\": {\"user\": 1}}", "context: a request has no such member"},
        {"{\"inputs\": [{\"lengths\": [1]}]}", "lengths: a tensor has no such member"},
        {"{\"inputs\": [{\"name\": \"user\", \"data\": [1], \"data\": [2]}]}", "user: \"data\" is given twice"},
        {"{\"outputs\": [{\"name\": \"click\", \"top\": 3}]}", "top: an output has no such member"},
        {"{\"outputs\": [{\"name\": \"click\", \"parameters\": {\"classification\": 3}}]}", "not supported"}};
    for (size_t i = 0; i < sizeof unknown / sizeof *unknown; i++)
        serve_sample_refused(f, kserve_read, unknown[i][0], ASK_BAD, unknown[i][1]);
#define WITH(outputs) "{\"inputs\":[" T("user", "[1]", "INT8", "[1]") "],\"outputs\":[" outputs "]}"
    serve_sample_refused(f, kserve_read, WITH("{\"name\":\"clck\"}"), ASK_BAD, "outputs: clck: the model has no such output");
    serve_sample_refused(f, kserve_read, WITH("{}"), ASK_BAD, "without a name");
    serve_sample_refused(f, kserve_read, WITH("{\"name\":\"click\"},{\"name\":\"click\"}"), ASK_BAD, "click: is requested twice");
    serve_sample_refused(f, kserve_read, WITH("7"), ASK_BAD, "an object is expected");
}

/* ---- random changes ---- */

/* Whatever is changed in a body, reading it ends well or with a fault; what is read fits. */
static void changed_bodies_are_safe(void **state)
{
    struct serve_sample *f = *state;
    struct bytes b = begin("{\"id\":\"1\",\"inputs\":[" B("user", "[2]", "INT16", 4) "," B("tags", "[3]", "BYTES", 16) ","
                           T("tags.lengths", "[2]", "INT32", "[1,2]") "," T("price", "[2]", "FP32", "[1,2.5]") "],"
                           "\"outputs\":[{\"name\":\"click\"}]}");
    put(&b, (int16_t[]){-2, 300}, 4);
    put_text(&b, "a");
    put_text(&b, "");
    put_text(&b, "bcd");
    size_t well = 0;
    for (uint64_t i = 0; i < 20000; i++) {
        struct bytes c = b;
        for (uint64_t k = 0; k < 1 + i % 3; k++) {
            uint64_t h = hash_mix(i * 8 + k + 1);
            c.v[h % c.n] = i & 8 ? (unsigned char)(h >> 32) : c.v[(h >> 32) % c.n];
        }
        size_t cut = i % 5 ? 0 : hash_mix(i) % c.n;
        size_t json = c.json < c.n - cut ? c.json : c.n - cut;
        if (serve_sample_read_bytes(f, kserve_read, c.v, c.n - cut, json) == ASK_OK) {
            struct mtps_error error;
            enum mtps_status st = mtps_score(f->scorer, f->ask.values, f->ask.n_rows, f->ask.scores, &error);
            assert_true(st == MTPS_OK || st == MTPS_DATA);
            well++;
        } else {
            assert_true(f->err.text[0] != 0);
        }
    }
    assert_in_range(well, 100, 19900);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, serve_sample_setup, serve_sample_teardown)
    const struct CMUnitTest tests[] = {
        TEST(single_values_are_read),  TEST(order_does_not_matter),     TEST(null_members_are_absent),
        TEST(odd_numbers_are_missing), TEST(data_is_flat_or_nested_as_its_shape), TEST(short_floats_and_padded_texts_are_read),
        TEST(ragged_values_are_read),
        TEST(padded_values_are_read),  TEST(all_forms_score_alike),     TEST(binary_tensors_are_read),
        TEST(damaged_bytes_are_refused), TEST(faults_are_named),        TEST(odd_numbers_are_named),
        TEST(limits_hold),
        TEST(answers_hold_outputs),    TEST(answers_may_be_bytes),      TEST(unknown_outputs_are_refused),
        TEST(changed_bodies_are_safe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

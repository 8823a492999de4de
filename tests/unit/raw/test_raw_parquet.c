/* data/raw/parquet without a decoder: record batches and stored data frames. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/containers/buffer.h"
#include "data/feature/field.h"
#include "data/raw/parquet/arrow_batch.h"
#include "data/raw/parquet/parquet_decoder.h"
#include "data/raw/raw_range.h"
#include "tests/unit/raw/raw_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, raw_sample_setup, raw_sample_teardown)
#define BYTES(type, ...)                                                                                               \
    (struct text)                                                                                                      \
    {                                                                                                                  \
        (const char *)(type[]){__VA_ARGS__}, sizeof((type[]){__VA_ARGS__})                                             \
    }

/* ---- batches ---- */

struct sample_column {
    const char *name, *format;
    uint64_t length, n_children;
    struct text valid, values, data;
};

static void add_column(struct buffer *b, struct sample_column c)
{
    const struct text parts[] = {{c.name, strlen(c.name)}, {c.format, strlen(c.format)}, c.valid, c.values, c.data};
    uint64_t header[8] = {c.length, 0, c.n_children};
    for (size_t i = 0; i < 5; i++) header[3 + i] = parts[i].n;
    buffer_add(b, header, sizeof header);
    for (size_t i = 0; i < 5; i++) buffer_add(b, parts[i].s, parts[i].n);
}

static void add_root(struct buffer *b, uint64_t rows, uint64_t columns)
{
    add_column(b, (struct sample_column){"", "+s", rows, .n_children = columns});
}

static enum status parse_one(struct sample_column c, const struct sample_column *child)
{
    struct buffer b = {0};
    struct arrow_batch batch = {0};
    add_root(&b, 2, 1);
    add_column(&b, c);
    if (child) add_column(&b, *child);
    for (size_t n = 0; n < b.n; n++)
        assert_int_equal(arrow_batch_parse(&batch, (struct text){b.text, n}, NULL), ST_DATA);
    enum status st = arrow_batch_parse(&batch, (struct text){b.text, b.n}, NULL);
    arrow_batch_close(&batch);
    buffer_close(&b);
    return st;
}

/* Nothing that a batch states can lead outside its buffers. */
static void test_malformed_batches(void **state UNUSED)
{
    const struct sample_column two = {"", "c", 2, .values = BYTES(char, 7, 8)};
    const struct {
        enum status status;
        struct sample_column column;
    } cases[] = {
        {ST_OK, {"a", "u", 2, .values = BYTES(int32_t, 5, 6, 8), .data = {"xyz", 3}}},
        {ST_DATA, {"a", "u", 2, .values = BYTES(int32_t, 5, 6, 9), .data = {"xyz", 3}}},
        {ST_DATA, {"a", "u", 2, .values = BYTES(int32_t, 0, 9, 3), .data = {"xyz", 3}}},
        {ST_DATA, {"a", "l", 2, .values = BYTES(int64_t, 1)}},
        {ST_DATA, {"a", "l", 1, .values = BYTES(int64_t, 1)}},
        {ST_DATA, {"a", "d:9,200,32", 2, .values = BYTES(int32_t, 1, 2)}},
        {ST_DATA, {"a", "n", .length = 2}},
        {ST_OK, {"a", "c", 2, 1, .values = BYTES(char, 1, 0)}},
        {ST_DATA, {"a", "c", 2, 1, .values = BYTES(char, 1, 2)}},
        {ST_OK, {"a", "c", 2, 1, BYTES(char, 1), .values = BYTES(char, 1, 2)}},
        {ST_OK, {"a", "+l", 2, 1, .values = BYTES(int32_t, 0, 0, 2)}},
        {ST_DATA, {"a", "+l", 2, 1, .values = BYTES(int32_t, 0, 0, 3)}},
        {ST_DATA, {"a", "+m", 2, 1, .values = BYTES(int32_t, 0, 0, 2)}},
        {ST_DATA, {"a", "+w:2", 2, .n_children = 1}},
        {ST_DATA, {"a", "+ud", 2, 1, .values = BYTES(char, 0, 0), BYTES(int32_t, 0, 2)}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (parse_one(cases[i].column, cases[i].column.n_children ? &two : NULL) != cases[i].status)
            fail_msg("case %zu", i);
}

/* ---- stored data frames ---- */

/* Batches of two rows: id counts from 10, x is 0.7 or null, v is [1, 2] or [3]. */
static void write_frame(struct raw_sample *s, const char *name, int64_t n_batches, bool has_x)
{
    struct buffer file = {0}, b = {0};
    buffer_puts(&file, "\x89mtpsdf1");
    for (int64_t i = 0; i < n_batches; i++) {
        buffer_clear(&b);
        add_root(&b, 2, 2U + has_x);
        add_column(&b, (struct sample_column){"id", "l", 2, .values = BYTES(int64_t, 10 + 2 * i, 11 + 2 * i)});
        add_column(&b, (struct sample_column){"v", "+l", 2, 1, .values = BYTES(int32_t, 0, 2, 3)});
        add_column(&b, (struct sample_column){"", "c", 3, .values = BYTES(char, 1, 2, 3)});
        if (has_x)
            add_column(&b, (struct sample_column){"x", "f", 2, 0, BYTES(char, 1), .values = BYTES(float, 0.7F, 9)});
        buffer_add(&file, &(struct parquet_message){MESSAGE_BATCH, 0, b.n}, sizeof(struct parquet_message));
        buffer_add(&file, b.text, b.n);
    }
    buffer_add(&file, &(struct parquet_message){.kind = MESSAGE_END}, sizeof(struct parquet_message));
    raw_sample_bytes(s, name, file.text, file.n);
    buffer_close(&file);
    buffer_close(&b);
}

static void test_empty_parts_and_later_columns(void **state)
{
    struct raw_sample *s = *state;
    raw_sample_file(s, "0.in", "");
    write_frame(s, "1.in", 0, false);
    write_frame(s, "2.in", 1, false);
    write_frame(s, "3.in", 1, true);
    assert_string_equal(raw_sample_read(s, "x,id,v"), "~|10|[1,2]\n~|11|[3]\n0.7|10|[1,2]\n~|11|[3]\n");
}

/* Opens a reader of ranges for the columns id, x and v. */
static struct raw *open_shared(struct raw_sample *s, struct raw **whole)
{
    static const char *const names[] = {"id", "x", "v"};
    static const enum column_use uses[] = {COLUMN_TEXT, COLUMN_NUMBER, COLUMN_VECTOR};
    struct raw *r;
    bad_rows_init(&s->bad, &s->data);
    assert_int_equal(raw_open(&s->data, s->source, names, NULL, 3, &s->bad, whole, &s->err), ST_OK);
    assert_int_equal(raw_set_uses(*whole, uses, &s->err), ST_OK);
    assert_int_equal(raw_share(*whole, &s->bad, &r, &s->err), ST_OK);
    return r;
}

/* Each row is in one range, with its number in the file and with typed values. */
static void test_ranges(void **state)
{
    struct raw_sample *s = *state;
    struct raw_ranges ranges;
    struct raw_range_end end;
    struct source_hash hash, previous = {0};
    raw_sample_file(s, "0.in", "");
    write_frame(s, "a.in", 7, true);
    struct raw *whole, *r = open_shared(s, &whole);
    assert_int_equal(raw_ranges_list(s->source, 800, &ranges, &s->err), ST_OK);
    assert_int_equal(ranges.n, 1 + 4);
    uint64_t n = 0;
    for (const struct raw_range *range = ranges.v; range < ranges.v + ranges.n; range++) {
        const char *path = ranges.files[range->file];
        const struct raw_row *row;
        assert_int_equal(raw_take_range(r, path, range, &s->err), ST_OK);
        for (; raw_next(r, &row, &s->err) == ST_OK && row; n++) {
            const struct raw_field *f = row->fields;
            assert_int_equal(row->line, n + 1);
            assert_int_equal(10 * (f[0].v->s[0] - '0') + f[0].v->s[1] - '0', 10 + n);
            assert_true(n % 2 ? !f[1].n : datum_value(f[1].typed).f == 0.7);
            assert_true(f[2].typed->n == 2 - n % 2 && f[2].typed->floats[0] == (n % 2 ? 3 : 1));
        }
        assert_int_equal(raw_range_finish(r, &end, &s->err), ST_OK);
        assert_int_equal(raw_range_hash(s->source, path, range, &hash, &s->err), ST_OK);
        assert_true(hash.a == end.hash.a && hash.a != previous.a);
        previous = hash;
    }
    assert_int_equal(n, 14);
    raw_close(r);
    raw_close(whole);
    raw_ranges_close(&ranges);
}

static void test_file_that_changes(void **state)
{
    struct raw_sample *s = *state;
    struct raw_ranges ranges;
    const struct raw_row *row;
    write_frame(s, "a.in", 3, true);
    struct raw *whole, *r = open_shared(s, &whole);
    assert_int_equal(raw_ranges_list(s->source, 0, &ranges, &s->err), ST_OK);
    assert_int_equal(raw_take_range(r, ranges.files[0], ranges.v, &s->err), ST_OK);
    assert_int_equal(raw_next(r, &row, &s->err), ST_OK);
    write_frame(s, "a.in", 4, true);
    assert_int_equal(raw_next(r, &row, &s->err), ST_OK); /* of the batch in memory */
    assert_int_equal(raw_next(r, &row, &s->err), ST_NOINPUT);
    assert_non_null(strstr(s->err.text, "changed"));
    raw_close(r);
    raw_close(whole);
    raw_ranges_close(&ranges);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_malformed_batches),
                                       TEST(test_empty_parts_and_later_columns), TEST(test_ranges),
                                       TEST(test_file_that_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

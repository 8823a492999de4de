/* data/raw: the rows of pieces are those of whole files, wherever the files are cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "data/raw/raw_chunks.h"
#include "data/raw/io/source_lines.h"
#include "tests/unit/raw/raw_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, raw_sample_setup, raw_sample_teardown)

static const char *const columns[] = {"a", "b"};

struct text_out {
    char *v;
    size_t n, max;
};

static void put(struct text_out *out, const char *s, size_t n)
{
    if (out->n + n + 1 > out->max) {
        out->max = 2 * out->max + n + 1024;
        out->v = realloc(out->v, out->max);
        assert_non_null(out->v);
    }
    memcpy(out->v + out->n, s, n);
    out->n += n;
    out->v[out->n] = '\0';
}

/* All rows up to the end of what r reads, each with its file and line. */
static void put_rows(struct raw *r, struct text_out *out)
{
    const struct raw_row *row;
    struct error err;
    for (;;) {
        if (raw_next(r, &row, &err) != ST_OK) fail_msg("%s", err.text);
        if (!row) return;
        char place[600];
        int n = snprintf(place, sizeof place, "%s:%llu", row->file,
                         (unsigned long long)row->line);
        put(out, place, (size_t)n);
        for (size_t i = 0; i < 2; i++) {
            put(out, row->fields[i].n ? "|" : "~", 1);
            if (row->fields[i].n) put(out, row->fields[i].v[0].s, row->fields[i].v[0].n);
        }
        put(out, "\n", 1);
    }
}

static void put_ledger(const struct bad_rows *bad, struct text_out *out)
{
    char text[64];
    int n = snprintf(text, sizeof text, "%llu good, %llu bad\n",
                     (unsigned long long)bad->n_good, (unsigned long long)bad->n_bad);
    put(out, text, (size_t)n);
    for (size_t i = 0; i < bad->n_shown; i++) {
        put(out, bad->shown[i], strlen(bad->shown[i]));
        put(out, "\n", 1);
    }
}

/* The rows in pieces, of which it gives the number, each with what the one before has left in front of it. */
static uint64_t read_pieces(struct raw_sample *s, struct raw *files, size_t piece_bytes,
                            struct text_out *out)
{
    struct raw_chunks *pieces;
    struct raw_chunk piece = {0}, rest = {0};
    struct raw *r;
    struct bad_rows bad, all;
    bool got;
    bad_rows_init(&all, &s->data);
    assert_int_equal(raw_chunks_open(s->source, piece_bytes, &pieces, &s->err), ST_OK);
    assert_int_equal(raw_share(files, s->source, &bad, &r, &s->err), ST_OK);
    uint64_t index = 0;
    for (;; index++) {
        assert_int_equal(raw_chunks_next(pieces, &piece, &got, &s->err), ST_OK);
        if (!got) break;
        assert_int_equal(piece.index, index);
        bool whole = rest.n && rest.first;
        if (rest.n)
            assert_int_equal(
                raw_chunk_prepend(&piece, rest.bytes, rest.n, rest.line, &s->err), ST_OK);
        piece.first |= whole;
        bad_rows_init(&bad, &s->data);
        assert_int_equal(raw_take(r, &piece, &s->err), ST_OK);
        put_rows(r, out);
        assert_int_equal(bad_rows_join(&all, &bad, &s->err), ST_OK);
        uint64_t line;
        size_t cut = raw_cut(r, &line);
        rest.n = 0;
        if (cut)
            assert_int_equal(
                raw_chunk_prepend(&rest, piece.bytes + piece.n - cut, cut, line, &s->err),
                ST_OK);
        rest.first = piece.first && cut == piece.n;
    }
    assert_int_equal(rest.n, 0);
    put_ledger(&all, out);
    raw_chunk_close(&piece);
    raw_chunk_close(&rest);
    raw_close(r);
    raw_chunks_close(pieces);
    return index;
}

/* The number of pieces of the first size. */
static uint64_t expect_same(struct raw_sample *s, const size_t *sizes, size_t n)
{
    uint64_t n_pieces = 0;
    struct raw *r;
    struct text_out want = {0}, have = {0};
    struct bad_rows bad;
    for (size_t i = 0; i < n; i++) {
        bad_rows_init(&bad, &s->data);
        assert_int_equal(
            raw_open(&s->data, s->source, columns, NULL, 2, &bad, &r, &s->err), ST_OK);
        have.n = 0;
        uint64_t pieces = read_pieces(s, r, sizes[i], &have);
        if (i == 0) {
            n_pieces = pieces;
            put_rows(r, &want);
            put_ledger(&bad, &want);
        }
        assert_string_equal(have.v, want.v);
        raw_close(r);
    }
    free(want.v);
    free(have.v);
    return n_pieces;
}

static const size_t sizes[] = {1, 5, 16, 61, 200, 1000, 0};
enum { N_SIZES = sizeof sizes / sizeof *sizes };

static size_t below(uint64_t *state, size_t n)
{
    return hash_mix(++*state) % n;
}

/* Text that is made of everything that decides where a record ends. */
static void write_random(struct raw_sample *s, const char *name, uint64_t *r)
{
    static const char *const parts[] = {
        "x",    "12",    ",",        ",",    ",",  "\n",         "\n",           "\n",
        "\r\n", "\"q\"", "\"a\nb\"", "\"\"", "\"", "\"d\"\"d\"", ",\"o\n\np\",", "\n\n"};
    struct text_out out = {0};
    put(&out, "a,b\n", 4);
    for (size_t i = below(r, 400); i > 0; i--) {
        const char *part = parts[below(r, sizeof parts / sizeof *parts)];
        put(&out, part, strlen(part));
    }
    raw_sample_bytes(s, name, out.v, out.n);
    free(out.v);
}

static void test_random_text(void **state)
{
    struct raw_sample *s = *state;
    uint64_t r = 3 << 20;
    for (size_t i = 0; i < 60; i++) {
        write_random(s, "a.in", &r);
        write_random(s, "b.in", &r);
        s->source->skip_lines = i % 3 ? 0 : 1;
        s->source->header = i % 3 != 0;
        s->source->columns = (struct list_cfg){0};
        if (i % 3 == 0) raw_sample_columns(s, "a,b");
        expect_same(s, sizes, N_SIZES);
    }
}

/* The header line may stand behind more lines than a piece has. */
static void test_late_header(void **state)
{
    struct raw_sample *s = *state;
    raw_sample_file(s, "a.in", "one \"\ntwo\nthree\n\n\na,b\n1,2\n3,4\n");
    s->source->skip_lines = 3;
    assert_true(expect_same(s, sizes, N_SIZES) > 5);
}

/* A line that is too long costs itself, and is never held whole. */
static void test_long_lines(void **state)
{
    struct raw_sample *s = *state;
    const size_t long_ones[] = {SOURCE_LINE_MAX - 1, SOURCE_LINE_MAX, SOURCE_LINE_MAX + 1,
                                3 * SOURCE_LINE_MAX + 7};
    struct text_out out = {0};
    char *line = malloc(4 * SOURCE_LINE_MAX);
    assert_non_null(line);
    memset(line, 'x', 4 * SOURCE_LINE_MAX);
    line[1] = ',';
    put(&out, "a,b\n", 4);
    for (size_t i = 0; i < 4; i++) {
        put(&out, line, long_ones[i]);
        put(&out, "\nshort,1\n", 9);
    }
    put(&out, line, 2 * SOURCE_LINE_MAX); /* the file ends in one */
    raw_sample_bytes(s, "a.in", out.v, out.n);
    const size_t some[] = {1000, 0};
    expect_same(s, some, 2);
    free(line);
    free(out.v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_random_text),
        TEST(test_late_header),
        TEST(test_long_lines),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

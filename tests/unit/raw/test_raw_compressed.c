/* data/raw: compressed files are told by their content; damage is an error. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>
#include <cmocka.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/raw/io/source_archive.h"
#include "tests/unit/raw/raw_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, raw_sample_setup, raw_sample_teardown)

static const struct {
    const char *name;
    int (*add)(struct archive *);
} filters[] = {
    {"gz", archive_write_add_filter_gzip},   {"zst", archive_write_add_filter_zstd},
    {"lz4", archive_write_add_filter_lz4},   {"xz", archive_write_add_filter_xz},
    {"bz2", archive_write_add_filter_bzip2},
};
enum { N_FILTERS = sizeof filters / sizeof *filters, ROOM = 8 << 20 };

/* Compressed text in out[ROOM]; gives its bytes. */
static size_t squeeze(size_t filter, const char *text, size_t n, char *out)
{
    size_t used = 0;
    struct archive *a = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    assert_int_equal(archive_write_set_format_raw(a), ARCHIVE_OK);
    assert_int_equal(filters[filter].add(a), ARCHIVE_OK);
    /* The default levels of gzip and xz take seconds to write the same format. */
    if (filter == 0 || filter == 3)
        assert_int_equal(
            archive_write_set_filter_option(a, NULL, "compression-level", "1"),
            ARCHIVE_OK);
    assert_int_equal(archive_write_set_bytes_in_last_block(a, 1), ARCHIVE_OK);
    assert_int_equal(archive_write_open_memory(a, out, ROOM, &used), ARCHIVE_OK);
    archive_entry_set_filetype(entry, AE_IFREG);
    assert_int_equal(archive_write_header(a, entry), ARCHIVE_OK);
    assert_int_equal(archive_write_data(a, text, n), n);
    assert_int_equal(archive_write_close(a), ARCHIVE_OK);
    archive_write_free(a);
    archive_entry_free(entry);
    return used;
}

/* Rows that do not compress well: the stream has many blocks. */
static char *table(size_t rows, size_t *n)
{
    char *text = malloc(64 * rows + 8), *at = stpcpy(text, "a,b\n");
    for (size_t i = 0; i < rows; i++)
        at += sprintf(at, "%zu,%llx\n", i, (unsigned long long)hash_mix(i + 1));
    *n = (size_t)(at - text);
    return text;
}

/* Read a file's rows 0, 1, 2, ...: how many. */
static size_t count_rows(struct raw_sample *s)
{
    struct raw *r;
    const struct raw_row *row;
    size_t n = 0;
    bad_rows_init(&s->bad, &s->data);
    s->status = raw_open(&s->data, s->source, (const char *[]){"a", "b"}, NULL, 2,
                         &s->bad, &r, &s->err);
    if (s->status != ST_OK) return 0;
    for (;; n++) {
        s->status = raw_next(r, &row, &s->err);
        if (s->status != ST_OK || !row) break;
        char want[64];
        size_t k = (size_t)sprintf(want, "%llx", (unsigned long long)hash_mix(n + 1));
        struct text a = row->fields[0].v[0], b = row->fields[1].v[0];
        if (strtoull(a.s, NULL, 10) != n || b.n != k || memcmp(b.s, want, k) != 0)
            fail_msg("row %zu is not what was written", n);
    }
    raw_close(r);
    return n;
}

/* Every compression is found by content under any name, and read as the plain
 * text; an empty text too. */
static void test_every_compression(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 60000 };
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(ROOM);
    for (size_t i = 0; i < N_FILTERS; i++) {
        raw_sample_bytes(s, "a.in", out, squeeze(i, text, n, out));
        assert_int_equal(count_rows(s), ROWS);
        assert_int_equal(s->bad.n_bad, 0);
        static const char small[] = "\xef\xbb\xbf"
                                    "a,b\n0,5692161d100b05e5";
        raw_sample_bytes(s, "a.in", out, squeeze(i, small, sizeof small - 1, out));
        assert_int_equal(count_rows(s), 1);
        if (i == 2) continue; /* libarchive cannot write an empty lz4 stream */
        raw_sample_bytes(s, "a.in", out, squeeze(i, "", 0, out));
        count_rows(s);
        assert_int_equal(s->status, ST_NOINPUT);
        assert_non_null(
            strstr(s->err.text, "the file is empty, but a header line is expected"));
    }
    free(text);
    free(out);
}

/* Streams one behind another are one text, as tools that append leave them. */
static void test_joined_streams(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 1000 };
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(ROOM);
    static const size_t joinable[] = {0, 1, 2, 3, 4};
    for (size_t i = 0; i < sizeof joinable / sizeof *joinable; i++) {
        size_t half = n / 2, first = squeeze(joinable[i], text, half, out);
        char *rest = malloc(ROOM);
        size_t second = squeeze(joinable[i], text + half, n - half, rest);
        memcpy(out + first, rest, second);
        raw_sample_bytes(s, "a.in", out, first + second);
        assert_int_equal(count_rows(s), ROWS);
        assert_int_equal(s->bad.n_bad, 0);
        free(rest);
    }
    free(text);
    free(out);
}

/* A stream cut off anywhere: complete lines before the cut are read, then it is an error. */
static void test_truncated(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 60000 };
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(ROOM);
    raw_sample_file(s, "b.in", "a,b\n");
    for (size_t i = 0; i < N_FILTERS; i++) {
        size_t bytes = squeeze(i, text, n, out), last = 0;
        for (size_t part = 1; part <= 4; part++) {
            raw_sample_bytes(s, "a.in", out, part < 4 ? bytes * part / 4 : bytes - 3);
            size_t rows = count_rows(s);
            assert_int_equal(s->status, ST_DATA);
            assert_true(rows >= last && rows < ROWS + (part == 4));
            assert_non_null(strstr(s->err.text, "a.in: the compressed file is truncated"));
            last = rows;
        }
        assert_true(last > ROWS / 2);
    }
    free(text);
    free(out);
}

static enum status read_to_end(struct raw_sample *s)
{
    struct raw *r;
    const struct raw_row *row;
    bad_rows_init(&s->bad, &s->data);
    TRY(raw_open(&s->data, s->source, (const char *[]){"a"}, NULL, 1, &s->bad, &r, &s->err));
    enum status st;
    do st = raw_next(r, &row, &s->err);
    while (st == ST_OK && row);
    raw_close(r);
    return st;
}

/* Bytes changed inside: the stream ends with an error, and nothing crashes. */
static void test_corrupt(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 60000 };
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(ROOM);
    for (size_t i = 0; i < N_FILTERS; i++) {
        size_t bytes = squeeze(i, text, n, out);
        memset(out + bytes / 4 * 3, 0xa5, 64); /* bz2: behind its first block */
        raw_sample_bytes(s, "a.in", out, bytes);
        assert_int_equal(read_to_end(s), ST_DATA);
    }
    free(text);
    free(out);
}

/* Every bit of a gzip file counts: a changed one breaks the stream, or the checksum or the
 * length at its end tells. Only what says when and by what it was written may be anything,
 * and what fills up the last byte of the stream. */
static void test_each_bit_of_gzip_counts(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 12, HEADER = 10, TRAILER = 8 };
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(ROOM);
    size_t bytes = squeeze(0, text, n, out);
    raw_sample_columns(s, "a,b");
    for (size_t bit = 8 * HEADER; bit < 8 * bytes; bit++) {
        if (bit / 8 == bytes - TRAILER - 1) continue;
        out[bit / 8] = (char)(out[bit / 8] ^ 1 << bit % 8);
        raw_sample_bytes(s, "a.in", out, bytes);
        out[bit / 8] = (char)(out[bit / 8] ^ 1 << bit % 8);
        if (read_to_end(s) != ST_DATA) fail_msg("bit %zu of %zu changed without notice", bit, 8 * bytes);
    }
    free(text);
    free(out);
}

/* Tapes, block devices and `echo >>` leave bytes behind a whole stream. */
static void test_padded_gzip_is_whole(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 100 };
    static const size_t paddings[] = {1, 2, 8, 511, 70000};
    size_t n;
    char *text = table(ROWS, &n), *out = calloc(1, ROOM);
    size_t bytes = squeeze(0, text, n, out);
    for (size_t i = 0; i < sizeof paddings / sizeof *paddings; i++) {
        raw_sample_bytes(s, "a.in", out, bytes + paddings[i]);
        assert_int_equal(count_rows(s), ROWS);
        assert_int_equal(s->status, ST_OK);
    }
    out[bytes - 5] ^= 1;
    raw_sample_bytes(s, "a.in", out, bytes + 8);
    assert_int_equal(read_to_end(s), ST_DATA);
    free(text);
    free(out);
}

/* gz, lz4 and bz2: their decoders stop without an error where no stream begins. */
static void test_nothing_but_padding_stays_unread(void **state)
{
    struct raw_sample *s = *state;
    size_t n;
    char *text = table(100, &n), *out = malloc(2 * ROOM);
    for (size_t i = 0; i < N_FILTERS; i += 2) {
        size_t first = squeeze(i, text, n, out), second = squeeze(i, text, n, out + first);
        for (size_t cut = 1; cut < 16; cut++) {
            raw_sample_bytes(s, "a.in", out, first + cut);
            assert_int_equal(read_to_end(s), ST_DATA);
        }
        for (size_t hole = 1; hole < second; hole *= 8) {
            memset(out + first, 0, hole);
            raw_sample_bytes(s, "a.in", out, first + second);
            assert_int_equal(read_to_end(s), ST_DATA);
        }
        out[first] = '\n';
        for (size_t padding = 1; padding <= 64; padding *= 8) {
            raw_sample_bytes(s, "a.in", out, first + padding);
            assert_int_equal(count_rows(s), 100);
            assert_int_equal(s->status, ST_OK);
        }
    }
    free(text);
    free(out);
}

static void test_empty_lz4_frames(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 60000, LZ4 = 2 };
    static const char empty[] = "\x04\x22\x4d\x18\x64\x40\xa7\0\0\0\0\x05\x5d\xcc\x02",
                      skippable[] = "\x5e\x2a\x4d\x18\2\0\0\0xy";
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(2 * ROOM);
    char *at = mempcpy(out, empty, sizeof empty - 1);
    at += squeeze(LZ4, text, n / 2, at);
    for (int i = 0; i < 2; i++) at = mempcpy(at, empty, sizeof empty - 1);
    at = mempcpy(at, skippable, sizeof skippable - 1);
    at += squeeze(LZ4, text + n / 2, n - n / 2, at);
    at = mempcpy(at, empty, sizeof empty - 1);
    at = mempcpy(at, skippable, sizeof skippable - 1);
    raw_sample_bytes(s, "a.in", out, (size_t)(at - out));
    assert_int_equal(count_rows(s), ROWS);
    assert_int_equal(s->status, ST_OK);
    raw_sample_bytes(s, "a.in", out, (size_t)(at - out) - 1);
    assert_int_equal(read_to_end(s), ST_DATA);
    free(text);
    free(out);
}

/* It is no header line with other columns. */
static void test_damage_in_first_block_of_bzip2(void **state)
{
    struct raw_sample *s = *state;
    enum { BZ2 = 4, START_OF_TEXT = 16 }; /* where a block says at which byte its text begins */
    size_t n;
    char *text = table(10000, &n), *out = malloc(ROOM);
    size_t bytes = squeeze(BZ2, text, n, out);
    out[START_OF_TEXT] ^= 16;
    raw_sample_bytes(s, "a.in", out, bytes);
    assert_int_equal(read_to_end(s), ST_DATA);
    raw_sample_bytes(s, "a.in", out, 12);
    assert_int_equal(read_to_end(s), ST_DATA);
    free(text);
    free(out);
}

/* The checksum and length of each gzip member count, not only those of the last. */
static void test_trailer_of_each_gzip_member(void **state)
{
    struct raw_sample *s = *state;
    enum { MEMBERS = 3, TRAILER = 8 };
    size_t n, ends[MEMBERS], bytes = 0;
    char *text = table(300, &n), *out = malloc(2 * ROOM);
    for (size_t i = 0; i < MEMBERS; i++) {
        size_t from = n * i / MEMBERS, to = n * (i + 1) / MEMBERS;
        ends[i] = bytes += squeeze(0, text + from, to - from, out + bytes);
    }
    for (size_t i = 0; i < MEMBERS; i++) {
        for (size_t at = ends[i] - TRAILER; at < ends[i]; at++) {
            out[at] ^= 4;
            raw_sample_bytes(s, "a.in", out, bytes);
            out[at] ^= 4;
            assert_int_equal(read_to_end(s), ST_DATA);
            assert_non_null(strstr(s->err.text, "does not match the checksum or length"));
            if (i == 1) assert_non_null(strstr(s->err.text, "gzip member 2"));
        }
    }
    free(text);
    free(out);
}

/* In every compression, damage in the first of two streams is found, and so is none when an empty
 * stream lies between them. */
static void test_first_of_two_streams(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 400, LZ4 = 2 };
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(2 * ROOM);
    for (size_t i = 0; i < N_FILTERS; i++) {
        size_t first = squeeze(i, text, n / 2, out), bytes = first;
        if (i != LZ4) bytes += squeeze(i, "", 0, out + bytes);
        bytes += squeeze(i, text + n / 2, n - n / 2, out + bytes);
        raw_sample_bytes(s, "a.in", out, bytes);
        assert_int_equal(count_rows(s), ROWS);
        assert_int_equal(s->status, ST_OK);
        memmove(out + first - 5, out + first, bytes - first);
        raw_sample_bytes(s, "a.in", out, bytes - 5);
        assert_int_equal(read_to_end(s), ST_DATA);
    }
    free(text);
    free(out);
}

/* pzstd puts a skippable frame before each frame, and seekable zstd puts one at the end. */
static void test_skippable_frames(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 500, ZSTD = 1, LZ4 = 2 };
    static const char skippable[] = "\x50\x2a\x4d\x18\4\0\0\0size";
    size_t n;
    char *text = table(ROWS, &n), *out = malloc(2 * ROOM);
    for (size_t i = ZSTD; i <= LZ4; i++) {
        char *at = out;
        for (size_t half = 0; half < 2; half++) {
            at = mempcpy(at, skippable, sizeof skippable - 1);
            at += squeeze(i, text + half * (n / 2), half ? n - n / 2 : n / 2, at);
        }
        at = mempcpy(at, skippable, sizeof skippable - 1);
        raw_sample_bytes(s, "a.in", out, (size_t)(at - out));
        assert_int_equal(count_rows(s), ROWS);
        assert_int_equal(s->status, ST_OK);
        raw_sample_bytes(s, "a.in", out, (size_t)(at - out) - 1);
        if (i == ZSTD) assert_int_equal(read_to_end(s), ST_DATA);
    }
    raw_sample_bytes(s, "a.in", skippable, sizeof skippable - 2);
    assert_int_equal(read_to_end(s), ST_DATA);
    free(text);
    free(out);
}

/* A server that compresses its responses leaves such files. */
static void test_compressed_twice(void **state)
{
    struct raw_sample *s = *state;
    size_t n;
    char *text = table(100, &n), *inner = malloc(ROOM), *out = malloc(ROOM);
    for (size_t i = 0; i < N_FILTERS; i++) {
        size_t bytes = squeeze(0, inner, squeeze(i, text, n, inner), out);
        raw_sample_bytes(s, "a.in", out, bytes);
        assert_int_equal(count_rows(s), 100);
        assert_int_equal(s->status, ST_OK);
        out[bytes - 6] ^= 1;
        raw_sample_bytes(s, "a.in", out, bytes);
        assert_int_equal(read_to_end(s), ST_DATA);
    }
    free(text);
    free(inner);
    free(out);
}

/* Without a header line, the rows of a tar archive would pass for data with two bad rows. */
static void test_archives_are_named(void **state)
{
    struct raw_sample *s = *state;
    char tar[1024] = "rows.csv", *out = malloc(ROOM);
    strcpy(tar + 257, "ustar");
    strcpy(tar + 512, "1,2\n3,4\n");
    raw_sample_columns(s, "a,b");
    raw_sample_bytes(s, "a.in", out, squeeze(0, tar, sizeof tar, out));
    assert_int_equal(read_to_end(s), ST_DATA);
    assert_non_null(strstr(s->err.text, "a.in: the file is a tar archive"));
    raw_sample_bytes(s, "a.in", "PK\3\4\x14\0\0\0", 8);
    assert_int_equal(read_to_end(s), ST_DATA);
    assert_non_null(strstr(s->err.hint, "unzip"));
    raw_sample_bytes(s, "a.in", "\x80\4\x95\x20\0\0\0\0", 8);
    assert_int_equal(read_to_end(s), ST_DATA);
    assert_non_null(strstr(s->err.text, "the file is a Python pickle"));
    /* TensorFlow's ZLIB option writes such a stream, under any name. */
    raw_sample_bytes(s, "a.in", "\x78\x9c\3\0\0\0\0\1", 8);
    assert_int_equal(read_to_end(s), ST_DATA);
    assert_non_null(strstr(s->err.text, "the file is compressed with zlib"));
    raw_sample_file(s, "a.in", "ORC,1\n");
    assert_string_equal(raw_sample_read(s, "a,b"), "ORC|1\n");
    free(out);
}

/* A stream that breaks inside quotes is the same error. */
static void test_truncated_in_quotes(void **state)
{
    struct raw_sample *s = *state;
    enum { ROWS = 30000 };
    char *text = malloc(32 * ROWS), *at = stpcpy(text, "a,b\n0,5692161d100b05e5\n1,\"\n"),
         *out = malloc(ROOM);
    for (size_t i = 0; i < ROWS; i++)
        at += sprintf(at, "%llx\n", (unsigned long long)hash_mix(i + 1));
    size_t bytes = squeeze(0, text, (size_t)(at - text), out);
    raw_sample_bytes(s, "a.in", out, bytes / 2);
    assert_int_equal(count_rows(s), 1);
    assert_int_equal(s->status, ST_DATA);
    free(text);
    free(out);
}

/* A file whose head says gzip and whose rest is nonsense, or ends there. */
static void test_only_a_head(void **state)
{
    struct raw_sample *s = *state;
    static const char *const heads[] = {"\x1f\x8b", "\x28\xb5\x2f\xfd",
                                        "\x04\x22\x4d\x18",
                                        "\xfd"
                                        "7zXZ",
                                        "BZh9"};
    for (size_t i = 0; i < 5; i++) {
        enum status expected = i < 4 ? ST_DATA : ST_OK; /* the last one may be text */
        char text[64];
        size_t n = (size_t)snprintf(text, sizeof text, "%s", heads[i]) + (i == 3);
        raw_sample_bytes(s, "a.in", text, n);
        raw_sample_columns(s, "a,b");
        count_rows(s);
        assert_int_equal(s->status, expected);
        memset(text + n, 'y', sizeof text - n);
        raw_sample_bytes(s, "a.in", text, sizeof text);
        count_rows(s);
        assert_int_equal(s->status, expected);
    }
}

/* A read that fails is no damage of the data: an input/output error, at once. */
static void test_read_that_fails(void **state)
{
    (void)state;
    struct source_archive *a;
    struct error err;
    int fd = open("/proc/self/mem", O_RDONLY | O_CLOEXEC); /* nothing is mapped at its start */
    assert_true(fd >= 0);
    struct source_input input = {.path = "log.csv.gz", .fd = fd};
    assert_int_equal(source_archive_open(&input, &a, &err), ST_IO);
    assert_string_equal(err.text, "log.csv.gz: cannot read it: Input/output error");
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_every_compression),   TEST(test_joined_streams),
        TEST(test_truncated),           TEST(test_corrupt),
        TEST(test_each_bit_of_gzip_counts),
        TEST(test_padded_gzip_is_whole), TEST(test_trailer_of_each_gzip_member),
        TEST(test_first_of_two_streams), TEST(test_skippable_frames),
        TEST(test_compressed_twice),    TEST(test_archives_are_named),
        TEST(test_nothing_but_padding_stays_unread),
        TEST(test_empty_lz4_frames),    TEST(test_damage_in_first_block_of_bzip2),
        TEST(test_truncated_in_quotes), TEST(test_only_a_head),
        cmocka_unit_test(test_read_that_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

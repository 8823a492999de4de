/* Files of samples: csv, tsv and slot text. The first byte says which, the rest is the file.
 * Every row comes out whole or is counted as bad, and ranges give the same rows as the file.
 * Only the ranges give plain rows, so these are compared with the general parser. */
#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "data/feature/expr/expr.h"
#include "data/feature/feature.h"
#include "data/raw/format/plain_row.h"
#include "data/raw/raw_range.h"
#include "tests/fuzz/fuzz.h"

enum { TAB = 1, TRIM = 2, LATIN1 = 4, HEADER = 8, SLOT = 16, ESCAPES = 32, SHORT = 64, FINE = 128 };

enum { COLUMNS = 3 };

/* Sets a field, and checks the values that are computed without it. */
static void check_plain(const struct plain_row *row, uint32_t column)
{
    const struct raw_field *f = &row->fields[column];
    uint64_t key;
    float number;
    int64_t digits;
    plain_row_set_field(row, column);
    if (!plain_row_keys(row, &column, 1, &key))
        FUZZ_CHECK(f->n ? key == hash_id(f->v->s, f->v->n) && !values_differ(*f->v)
                        : key == feature_missing_key());
    if (!plain_row_numbers(row, &column, 1, &number))
        FUZZ_CHECK(f->n ? values_digits(*f->v, &digits) && number == (float)digits : isnan(number));
}

/* Hashes the remaining rows into *hash. */
static bool hash_rows(struct raw *r, uint64_t first_line, uint64_t *hash)
{
    const struct raw_row *row;
    enum status st;
    while ((st = raw_next(r, &row, NULL)) == ST_OK && row) {
        *hash = hash_pair(*hash, first_line + row->line);
        for (uint32_t i = 0; row->plain && i < COLUMNS; i++) check_plain(row->plain, i);
        for (size_t i = 0; i < COLUMNS; i++)
            for (size_t k = 0; k < row->fields[i].n; k++) {
                struct value v;
                const struct text *t = &row->fields[i].v[k];
                *hash = hash_bytes(t->s, t->n, *hash + i);
                (void)text_number(*t, &v);
            }
    }
    return st == ST_OK;
}

/* Returns false if a range is cut. */
static bool hash_ranges(struct raw *r, const struct raw_ranges *ranges, uint64_t *hash)
{
    struct raw_range_end end = {0};
    for (uint64_t i = 0, line = 0; i < ranges->n && !end.cut; i++, line += end.lines) {
        FUZZ_CHECK(raw_take_range(r, ranges->files[0], &ranges->v[i], NULL) == ST_OK);
        FUZZ_CHECK(hash_rows(r, line, hash));
        FUZZ_CHECK(raw_range_finish(r, &end, NULL) == ST_OK);
    }
    return !end.cut;
}

static void read_rows(const struct data_cfg *data, const char *const *columns,
                      uint64_t range_bytes)
{
    struct bad_rows bad, bad_in_ranges;
    struct raw *file, *r;
    struct raw_ranges ranges;
    uint64_t whole = 0, parts = 0;
    bad_rows_init(&bad, data);
    bad_rows_init(&bad_in_ranges, data);
    if (raw_open(data, &data->train, columns, NULL, COLUMNS, &bad, &file, NULL) != ST_OK) return;
    if (hash_rows(file, 0, &whole)) {
        FUZZ_CHECK(raw_ranges_list(&data->train, range_bytes, &ranges, NULL) == ST_OK);
        raw_allow_plain(file);
        FUZZ_CHECK(raw_share(file, &bad_in_ranges, &r, NULL) == ST_OK);
        if (hash_ranges(r, &ranges, &parts))
            FUZZ_CHECK(parts == whole && bad_in_ranges.n_bad == bad.n_bad);
        raw_close(r);
        raw_ranges_close(&ranges);
    }
    raw_close(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char *const nothing[] = {""}, *const names[] = {"a", "b", "c"};
    static const char *fixed[] = {"id", "click"}, *const slots[] = {"click", "2", "3"};
    if (n == 0) return 0;
    uint8_t form = data[0];
    const char *file = fuzz_file(data + 1, n - 1);
    struct data_cfg d = {.join_memory = 1 << 20, .bad_rows_max = 1e9};
    d.train = (struct source_cfg){.files = {&file, 1, {0}},
                                  .header = (form & HEADER) != 0,
                                  .delimiter = form & TAB ? "\t" : ",",
                                  .trim = (form & TRIM) != 0,
                                  .backslash = (form & ESCAPES) != 0,
                                  .short_rows = (form & SHORT) != 0,
                                  .encoding = form & LATIN1 ? ENCODING_LATIN1 : ENCODING_UTF8,
                                  .missing = {(const char **)nothing, 1, {0}}};
    if (!(form & HEADER)) d.train.columns = (struct list_cfg){(const char **)names, 3, {0}};
    if (form & SLOT) {
        d.train.format = SOURCE_SLOT;
        d.slot.separator = form & TAB ? "\t" : " ";
        d.slot.fixed = (struct list_cfg){fixed, 2, {0}};
        d.slot.order = form & TRIM ? SLOT_NAME_FIRST : SLOT_VALUE_FIRST;
    }
    read_rows(&d, form & SLOT ? slots : names, 1 + n / (form & FINE ? 13 : 3));
    return 0;
}

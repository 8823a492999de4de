/* data/prepared/rows: rows keep their values in pages, in slices of pages and in stores. */
#include "common/base/hash.h"
#include "common/base/log.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/read/selected_rows.h"
#include "data/prepared/read/store.h"
#include "data/prepared/read/kept.h"
#include "tests/unit/prepared/checks.h"

#define DATA "data: {train: {files: [\"${dir}/a.csv\"]}, bad_rows: {max: 5000}}\n"
#define TASKS "tasks: {click: {label: click}}\n"
#define BODY                                                                                                           \
    DATA "features: [{name: x, kind: dense}, {name: id}, "                                                             \
         "{name: scored, split: ' ', weight_split: ':'}, {name: list, split: ' "                                       \
         "'}]\n" TASKS

enum { X, ID, SCORED, LIST };

static uint64_t key_of(size_t n)
{
    char text[32];
    return hash_id(text, (size_t)snprintf(text, sizeof text, "k%zu", n));
}

/* The values of row i are functions of i. */
struct shape {
    size_t n_rows, n_ids;
    size_t (*length)(size_t row);
    size_t n_items; /* distinct ones */
};

static size_t item_of(const struct shape *shape, size_t row, size_t j)
{
    return (row * 70001 + j) % shape->n_items;
}

static void put_row(const struct shape *shape, size_t i, struct buffer *text)
{
    buffer_printf(text, "%zu,k%zu,", i, i % shape->n_ids);
    for (size_t j = 0; j < i % 3; j++) buffer_printf(text, "%sk%zu:%zu", j ? " " : "", j, i + j);
    buffer_puts(text, ",");
    for (size_t j = 0; j < shape->length(i); j++) buffer_printf(text, "%sk%zu", j ? " " : "", item_of(shape, i, j));
    buffer_printf(text, ",%zu\n", i % 2);
}

static void write_rows(const struct data_sample *s, const struct shape *shape)
{
    struct buffer text = {0};
    buffer_puts(&text, "x,id,scored,list,click\n");
    for (size_t i = 0; i < shape->n_rows; i++) put_row(shape, i, &text);
    write_buffer(s, "a.csv", &text);
}

static void expect_row(const struct shape *shape, const struct page *p, size_t r, size_t i)
{
    const struct layout *l = p->layout;
    const struct column *c = p->columns;
    assert_true(column_number(&c[layout_column(l, X)], r) == (float)i);
    assert_true(column_key(&c[layout_column(l, ID)], r) == key_of(i % shape->n_ids));
    assert_true(column_number(&c[l->labels], r) == (float)(i % 2));
    const uint32_t *at = page_starts(p, 0) + r;
    assert_int_equal(at[1] - at[0], i % 3);
    for (size_t j = 0; j < i % 3; j++) {
        assert_true(column_key(&c[l->items], at[0] + j) == key_of(j));
        assert_true(column_number(&c[l->item_weights], at[0] + j) == (float)(i + j));
    }
    at = page_starts(p, 1) + r;
    assert_int_equal(at[1] - at[0], shape->length(i));
    for (size_t j = 0; j < shape->length(i); j += 1 + j / 64)
        assert_true(column_key(&c[l->items + 1], at[0] + j) == key_of(item_of(shape, i, j)));
}

/* Checks every row in its page, and every other one in a copy. Gives a bit for each width of
 * codes that it has met. */
static unsigned expect_pages(struct data_sample *s, const struct shape *shape)
{
    const struct layout *l = &s->data->inputs.layout;
    struct cursor *c;
    struct page_writer writer;
    struct page copy;
    struct buffer bytes = {0};
    uint32_t rows[PAGE_ROWS];
    unsigned widths = 0;
    assert_int_equal(dataset_rows(s->data), shape->n_rows);
    expect_ok(s, cursor_open(s->data, &c, &s->err));
    expect_ok(s, page_writer_open(l, &writer, &s->err));
    expect_ok(s, page_open(l, &copy, &s->err));
    for (size_t first = 0; first < shape->n_rows; first += c->page.n_rows) {
        struct page_slice slice = {.page = &c->page, .rows = rows};
        expect_ok(s, cursor_seek(c, first, &s->err));
        for (uint32_t r = 0; r < c->page.n_rows; r++) {
            expect_row(shape, &c->page, r, first + r);
            if (r % 2 == 0) rows[slice.n++] = r;
        }
        for (size_t k = 0; k < l->n_columns; k++) widths |= 1u << c->page.columns[k].code_bytes;
        buffer_clear(&bytes);
        page_write_slice(&writer, &slice, &bytes);
        assert_true(page_view(&copy, (struct text){bytes.text, bytes.n}));
        assert_int_equal(copy.n_rows, slice.n);
        for (size_t r = 0; r < slice.n; r++) expect_row(shape, &copy, r, first + rows[r]);
    }
    buffer_close(&bytes);
    page_close(&copy);
    page_writer_close(&writer);
    cursor_close(c);
    return widths;
}

static size_t short_lists(size_t row)
{
    return row % 5;
}

/* 256 ids are the most that have codes of one byte. */
static void test_round_trip(void **state)
{
    static const size_t n_ids[] = {1, 256, 257, 5000};
    struct data_sample *s = *state;
    for (size_t k = 0; k < 4; k++) {
        const struct shape shape = {2 * PAGE_ROWS + k, n_ids[k], short_lists, 100};
        write_rows(s, &shape);
        data_sample_train(s, BODY, NULL);
        assert_int_equal(expect_pages(s, &shape), k == 2 ? 7 : 3);
    }
}

static size_t five_long_lists(size_t row)
{
    return row < 5 ? 110000 : row % 2;
}

/* The first rows fill a page, and need codes of four bytes. A store does not take them as a
 * measure of the rows that follow. */
static void test_very_long_lists(void **state)
{
    struct data_sample *s = *state;
    const struct shape shape = {1000, 10, five_long_lists, 66000};
    struct cursor *c;
    struct record record;
    struct store *store;
    write_rows(s, &shape);
    data_sample_train(s, BODY, NULL);
    assert_true(expect_pages(s, &shape) & 1 << 4);
    assert_int_equal(dataset_report(s->data)->longest[1], 110000);
    expect_ok(s, cursor_open(s->data, &c, &s->err));
    expect_ok(s, record_open(s->schema, s->fit, 1, &record, &s->err));
    expect_ok(s, store_create(&record, 1, &store, &s->err));
    expect_ok(s, store_begin(store, shape.n_rows, &s->err));
    expect_ok(s, cursor_walk(c, NULL, 0, shape.n_rows, store_add, store_writer_at(store, 0, 0), &s->err));
    size_t n_words = 0;
    for (size_t i = 0; i < store->n; i++) n_words += store->rows[i][record.lists - 1];
    assert_true(c->first_row == 5 && store->max_words < 2 * n_words);
    store_destroy(store);
    record_close(&record);
    cursor_close(c);
}

/* The memory of a store follows the selected rows, not the pages that they are in. */
static void test_store_of_few_rows(void **state)
{
    struct data_sample *s = *state;
    const struct shape shape = {3000, 3000, short_lists, 1 << 30};
    struct cursor *c;
    struct record record;
    struct store *store;
    struct scan *scan;
    const struct batch *b;
    write_rows(s, &shape);
    data_sample_train(s, BODY, SETS("data.train.where=x % 101 == 3"));
    expect_ok(s, cursor_open(s->data, &c, &s->err));
    expect_ok(s, record_open(s->schema, s->fit, 1, &record, &s->err));
    expect_ok(s, store_create(&record, 1, &store, &s->err));
    expect_ok(s, store_begin(store, 30, &s->err));
    expect_ok(s, cursor_walk(c, NULL, 0, 30, store_add, store_writer_at(store, 0, 0), &s->err));
    assert_true(store->max_words < 1000);
    expect_ok(s, scan_open(s->data, s->fit, 0, 30, 30, &scan, &s->err));
    expect_ok(s, scan_next(scan, &b, &s->err));
    for (size_t r = 0, i = 3; r < 30; r++, i += 101) {
        assert_true(batch_key(s, b, "id", r, 0) == key_of(i));
        for (size_t j = 0; j < short_lists(i); j++)
            assert_true(batch_key(s, b, "list", r, j) == key_of(item_of(&shape, i, j)));
    }
    scan_close(scan);
    store_destroy(store);
    record_close(&record);
    cursor_close(c);
}

static void expect_multiples(struct data_sample *s, struct selected_rows *remembered, struct filter *f,
                             const struct page *p, uint64_t first_row, size_t of)
{
    struct page_slice slice;
    expect_ok(s, selected_rows_of_page(remembered, f, p, first_row, &slice, &s->err));
    assert_int_equal(slice.n, (p->n_rows + of - 1) / of);
    for (size_t i = 0; i < slice.n; i++) assert_int_equal(slice.rows[i], i * of);
}

/* One page stands at several places, which share words. The filter is then changed behind the
 * back of its hash, which shows whether it is evaluated again. */
static void test_remembered_selection(void **state)
{
    enum { N = 75, LAST = MOST_REMEMBERED_ROWS - N };
    static const uint64_t places[] = {2 * N, 0, N, LAST};
    struct data_sample *s = *state;
    struct cursor *c;
    struct filter fifths;
    struct selected_rows *remembered;
    write_rows(s, &(struct shape){N, N, short_lists, 9});
    data_sample_train(s, BODY, SETS("data.train.where=x % 3 == 0"));
    struct source_cfg other = *s->data->spec.source;
    other.where.text = "x % 5 == 0";
    expect_ok(s, cursor_open(s->data, &c, &s->err));
    expect_ok(s, cursor_seek(c, 0, &s->err));
    expect_ok(s, filter_open(c->page.layout, &other, USE_TRAIN, &fifths, &s->err));
    expect_ok(s, selected_rows_create(&c->filter, UINT64_C(1) << 50, &remembered, &s->err));
    for (size_t i = 0; i < 4; i++) {
        expect_multiples(s, remembered, &c->filter, &c->page, places[i], 3);
        expect_multiples(s, remembered, &fifths, &c->page, places[i], 5);
    }
    fifths.hash = c->filter.hash;
    for (size_t i = 0; i < 4; i++) expect_multiples(s, remembered, &fifths, &c->page, places[i], 3);
    expect_multiples(s, remembered, &fifths, &c->page, 3 * N, 5);
    expect_multiples(s, remembered, &fifths, &c->page, LAST + 1, 5);
    mem_free(remembered);
    filter_close(&fifths);
    cursor_close(c);
}

static enum status expect_thirds(void *position, const struct page_slice *slice, UNUSED struct error *err)
{
    uint64_t *next = position;
    for (size_t i = 0; i < slice->n; i++, ++*next) assert_int_equal(slice->first_row + slice->rows[i], 3 * *next);
    return ST_OK;
}

static void walk_thirds(struct data_sample *s, struct cursor *c, uint64_t first, uint64_t end)
{
    uint64_t next = first;
    expect_ok(s, cursor_walk(c, NULL, first, end, expect_thirds, &next, &s->err));
    assert_int_equal(next, end);
}

/* Samples take many short walks, and a block may consist of hundreds of files. */
static void test_walks_through_small_files(void **state)
{
    enum { FILES = 30, ROWS = 301, SELECTED = FILES * ROWS / 3, LONGEST = 150 };
    struct data_sample *s = *state;
    struct cursor *c;
    for (size_t file = 0; file < FILES; file++) {
        struct buffer text = {0};
        char name[16];
        buffer_puts(&text, "x,click\n");
        for (size_t i = 0; i < ROWS; i++) buffer_printf(&text, "%zu,%zu\n", file * ROWS + i, i % 2);
        snprintf(name, sizeof name, "%02zu.csv", file);
        write_buffer(s, name, &text);
    }
    data_sample_train(s,
                      "data: {train: {files: ['${dir}/*.csv'], where: 'x % 3 == 0'}}\n"
                      "features: [{name: x, kind: dense}]\n" TASKS,
                      NULL);
    expect_ok(s, cursor_open(s->data, &c, &s->err));
    for (uint64_t i = 0; i < 500; i++) {
        const uint64_t first = hash_pair(i, 0) % (SELECTED - LONGEST);
        walk_thirds(s, c, first, first + hash_pair(i, 1) % LONGEST);
        if (i % 5 == 0) expect_ok(s, cursor_seek(c, hash_pair(i, 2) % SELECTED, &s->err));
    }

    /* Walking on must not return to the first file, which is now unreadable. */
    walk_thirds(s, c, 0, ROWS);
    const struct text saved = s->data->segments[0].memory;
    s->data->segments[0].memory = (struct text){"?", 1};
    for (uint64_t i = ROWS; i + 5 <= SELECTED; i += 7) walk_thirds(s, c, i, i + 5);
    s->data->segments[0].memory = saved;
    cursor_close(c);
}

/* A page of such rows ends long before PAGE_ROWS. */
static void test_very_wide_rows(void **state)
{
    enum { WIDTH = 4096, ROWS = 300 };
    struct data_sample *s = *state;
    struct buffer text = {0};
    struct scan *scan;
    const struct batch *b;
    buffer_puts(&text, "v,click\n");
    for (size_t i = 0; i < ROWS; i++) {
        char *cell = buffer_extend(&text, 2 * WIDTH);
        for (size_t j = 0; j < WIDTH; j++) {
            cell[2 * j] = (char)('0' + (i + i * j) % 7);
            cell[2 * j + 1] = j + 1 < WIDTH ? ' ' : ',';
        }
        buffer_printf(&text, "%zu\n", i % 2);
    }
    write_buffer(s, "a.csv", &text);
    data_sample_train(s, DATA "features: [{name: v, kind: dense, width: 4096}]\n" TASKS, NULL);
    expect_ok(s, scan_open(s->data, s->fit, 0, ROWS, ROWS, &scan, &s->err));
    expect_ok(s, scan_next(scan, &b, &s->err));
    for (size_t i = 0; i < ROWS; i++)
        for (size_t j = 0; j < WIDTH; j += 13) assert_true(b->dense[i * WIDTH + j] == (float)((i + i * j) % 7));
    scan_close(scan);
}

enum { SIDE_WIDTH = 37, SIDE_ITEMS = 50, SIDE_ROWS = PAGE_ROWS + 77 };

static size_t side_item(size_t row)
{
    return row * row % SIDE_ITEMS;
}

/* Column j of both vectors side by side. Many items agree in the first vector alone. */
static float side_number(size_t item, size_t j)
{
    return (float)((j < SIDE_WIDTH ? item % 9 : item) * 100 + j);
}

static void write_side_vectors(const struct data_sample *s)
{
    struct buffer side = {0}, log = {0};
    buffer_puts(&side, "id,v,w\n");
    for (size_t item = 0; item < SIDE_ITEMS; item++) {
        buffer_printf(&side, "%zu", item);
        for (size_t j = 0; j < 2 * SIDE_WIDTH; j++)
            buffer_printf(&side, "%c%.0f", j % SIDE_WIDTH ? ' ' : ',', (double)side_number(item, j));
        buffer_puts(&side, "\n");
    }
    write_buffer(s, "side.csv", &side);
    buffer_puts(&log, "id,x,click\n");
    for (size_t i = 0; i < SIDE_ROWS; i++) buffer_printf(&log, "%zu,%zu,%zu\n", side_item(i), i, i % 2);
    write_buffer(s, "a.csv", &log);
}

/* Two vectors of a side table, with a number between them, reach their rows through the cache, and
 * each has its own transform. */
static void test_vectors_of_a_side_table(void **state)
{
    struct data_sample *s = *state;
    struct scan *scan;
    const struct batch *b;
    write_side_vectors(s);
    data_sample_train(s,
                      "data: {train: {files: [\"${dir}/a.csv\"]},\n"
                      "       joins: [{files: [\"${dir}/side.csv\"], key: id}]}\n"
                      "features: [{name: v, kind: dense, width: 37}, {name: x, kind: dense, transform: []},\n"
                      "  {name: w, kind: dense, width: 37, transform: [{clip: [0, 3000]}]}]\n" TASKS,
                      NULL);
    expect_ok(s, scan_open(s->data, s->fit, 0, SIDE_ROWS, SIDE_ROWS, &scan, &s->err));
    expect_ok(s, scan_next(scan, &b, &s->err));
    assert_int_equal(b->n_rows, SIDE_ROWS);
    for (size_t i = 0; i < SIDE_ROWS; i++) {
        const float *row = b->dense + i * b->n_dense;
        assert_true(row[SIDE_WIDTH] == (float)i);
        for (size_t j = 0; j < SIDE_WIDTH; j++) {
            const float w = side_number(side_item(i), SIDE_WIDTH + j);
            assert_true(row[j] == side_number(side_item(i), j));
            assert_true(row[SIDE_WIDTH + 1 + j] == (w < 3000 ? w : 3000));
        }
    }
    scan_close(scan);
}

/* ---- bad rows ---- */

/* The number of bad rows before accepted row i. Some pages have no others. */
static size_t bad_before(size_t i)
{
    return i == 0 ? 2 : i == 700 ? 2 * PAGE_ROWS + 50 : i % 250 == 0 || i % 250 == 249;
}

static void expect_same_text(struct text got, const char *want)
{
    assert_int_equal(got.n, strlen(want));
    assert_memory_equal(got.s, want, got.n);
}

/* Bad rows keep their position and their kept texts, and leave no items in lists. Every third
 * one is unreadable, and has no texts. */
static void test_bad_rows_among_good_ones(void **state)
{
    static const char *const keep[] = {"x", "id"};
    struct data_sample *s = *state;
    const struct shape shape = {1500, 40, short_lists, 100};
    struct buffer text = {0};
    size_t n_bad = 0;
    buffer_puts(&text, "x,id,scored,list,click\n");
    for (size_t i = 0; i <= shape.n_rows; i++) {
        for (size_t k = 0; k < bad_before(i); k++, n_bad++)
            buffer_printf(&text, n_bad % 3 ? "1,bad%zu,a:1 b:2,c d,7\n" : "%zu\n", n_bad);
        if (i < shape.n_rows) put_row(&shape, i, &text);
    }
    write_buffer(s, "a.csv", &text);
    s->spec.keep = (struct keep_request){keep, 2, .option = "--keep"};
    for (s->spec.range_bytes = 0; s->spec.range_bytes <= 9000; s->spec.range_bytes += 9000) {
        data_sample_train(s, BODY, NULL);
        expect_pages(s, &shape);
        assert_int_equal(dataset_skipped(s->data), n_bad);
        struct kept_reader kept = {.data = s->data};
        for (size_t i = 0, bad = 0; i <= shape.n_rows; i++) {
            char want[32];
            struct text got;
            for (size_t k = 0; k < bad_before(i); k++, bad++) {
                expect_ok(s, kept_skipped_text(&kept, "id", bad, &got, &s->err));
                snprintf(want, sizeof want, "bad%zu", bad);
                expect_same_text(got, bad % 3 ? want : "");
            }
            if (i == shape.n_rows) break;
            snprintf(want, sizeof want, "%zu", i);
            expect_ok(s, kept_text(&kept, "x", i, &got, &s->err));
            expect_same_text(got, want);
            size_t before;
            expect_ok(s, kept_skipped_before(&kept, i, &before, &s->err));
            assert_int_equal(before, bad);
        }
        kept_close(&kept);
    }
}

int main(void)
{
    log_setup("", 0, LOG_ERROR);
    const struct CMUnitTest tests[] = {TEST(test_round_trip),
                                       TEST(test_very_long_lists),
                                       TEST(test_store_of_few_rows),
                                       TEST(test_remembered_selection),
                                       TEST(test_walks_through_small_files),
                                       TEST(test_very_wide_rows),
                                       TEST(test_vectors_of_a_side_table),
                                       TEST(test_bad_rows_among_good_ones)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

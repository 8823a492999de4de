/* A page is up to PAGE_ROWS consecutive rows, by column (layout.h), in one block of bytes.
 * Segments consist of pages, and rows travel between workers as pages.
 *
 * Each column lists its distinct values once, and has a code of 1, 2 or 4 bytes for each
 * cell. That halves the size, and whatever depends on a value alone, such as a transform or
 * a look-up, is computed once for each page. A page needs nothing from other pages. */
#ifndef MTPS_DATA_PREPARED_ROWS_PAGE_H
#define MTPS_DATA_PREPARED_ROWS_PAGE_H

#include "common/base/containers/sets.h"
#include "data/prepared/rows/layout.h"

enum { PAGE_ROWS = 1024 };

/* ---- reading ---- */

struct column {
    size_t n, n_values; /* the column's cells, and the values in its dictionary */
    union {
        const uint64_t *keys;
        const float *numbers;
        const uint32_t *words; /* the lengths of lists, or the offsets at which texts end */
    };
    const void *codes;
    size_t code_bytes; /* bytes of a cell's dictionary code; 0: cell i has value i */
    size_t stride;     /* value i is at i * stride; it is 1 unless the page is still in a page_writer */
    const char *texts;
};

static inline uint32_t column_code(const struct column *c, size_t cell)
{
    return c->code_bytes == 1   ? ((const uint8_t *)c->codes)[cell]
           : c->code_bytes == 2 ? ((const uint16_t *)c->codes)[cell]
           : c->code_bytes == 4 ? ((const uint32_t *)c->codes)[cell]
                                : (uint32_t)(cell * c->stride);
}

static inline uint64_t column_key(const struct column *c, size_t cell)
{
    return c->keys[column_code(c, cell)];
}

static inline float column_number(const struct column *c, size_t cell)
{
    return c->numbers[column_code(c, cell)];
}

/* The value of a text column with this code. Code 0 is the missing value, with s NULL. */
static inline struct text column_text(const struct column *c, uint32_t code)
{
    if (!code) return (struct text){NULL, 0};
    return (struct text){c->texts + c->words[code - 1], c->words[code] - c->words[code - 1]};
}

/* A view of up to PAGE_ROWS prepared rows, stored by column: in a page's bytes, or still in a page_writer. */
struct page {
    const struct layout *layout;
    struct text bytes; /* none if the rows are still in a page_writer */
    size_t n_rows;
    /* [n_skipped] The position of each bad row, as the number of the page's good rows before it. `mtps predict`
     * needs it, because it writes a line for bad rows too. The text columns store the cells of the bad rows after
     * those of all good rows. */
    const uint32_t *skipped;
    size_t n_skipped;
    struct column *columns; /* [layout->n_columns] a view of each column's values */
    uint32_t *starts;       /* [M, PAGE_ROWS + 1] for each of the M list features, the index of each row's first item */
};

enum status page_open(const struct layout *l, struct page *out, struct error *err) MUST_USE;
void page_close(struct page *p);
/* Makes p a view of the bytes, which are aligned to 8. False if they are not a page of its
 * layout. */
bool page_view(struct page *p, struct text bytes) MUST_USE;

static inline bool page_is_in_writer(const struct page *p)
{
    return !p->bytes.s;
}

/* Returns where each row's items of list m begin: row r has [starts[r], starts[r + 1]). */
static inline const uint32_t *page_starts(const struct page *p, size_t m)
{
    return p->starts + m * (PAGE_ROWS + 1);
}

/* Some rows of a page, in ascending order. */
struct page_slice {
    const struct page *page;
    const uint32_t *rows; /* [n] the rows' indices within the page */
    size_t n;
    /* Row i of the slice has the number first_row + offsets[i] in its data set. */
    uint64_t first_row;
    const uint32_t *offsets;
};

/* Sets counts[c->n_values] to how often the slice's rows have each value. */
void slice_count(const struct page_slice *s, const struct column *c, uint32_t *counts);

/* ---- writing ---- */

/* A column of list items. */
struct item_column {
    uint64_t *keys;
    float *weights; /* NULL if the list has none */
    size_t n, capacity;
};

struct text_column {
    struct text_set texts;
    uint32_t codes[PAGE_ROWS], skipped_codes[PAGE_ROWS];
};

/* Collects rows for a page. To add one, fill in page_next_keys(), page_next_words(), the
 * items and the texts, and then call page_add_row(). */
struct page_writer {
    const struct layout *layout;
    size_t n_rows, capacity, n_keys, n_words;
    uint64_t *keys;            /* [capacity, n_keys] each row's 8-byte cells, such as the keys of its ids */
    uint32_t *words;           /* [capacity, n_words] each row's 4-byte cells, such as its numbers */
    struct item_column *lists; /* [M] */
    struct text_column *texts; /* [n_kept] the raw columns that are kept as text */
    uint32_t skipped[PAGE_ROWS];
    size_t n_skipped, extra_bytes; /* the page's bad rows; the bytes of its list items and texts */
    struct page_dictionary *dictionary;
    struct arena arena;
};

/* Opens an empty writer for pages of this layout. Close it also after a failure. */
enum status page_writer_open(const struct layout *l, struct page_writer *out, struct error *err) MUST_USE;
void page_writer_close(struct page_writer *w);

static inline uint64_t *page_next_keys(const struct page_writer *w)
{
    return w->keys + w->n_rows * w->n_keys;
}

/* Returns the 4-byte cells of the row being added, for the caller to fill in. Column c of the layout is at the index
 * c - layout->numbers, since the numbers are the first columns of this size. */
static inline uint32_t *page_next_words(const struct page_writer *w)
{
    return w->words + w->n_rows * w->n_words;
}

/* Sets list m of the next row. Returns false when memory is short. */
bool page_set_list(struct page_writer *w, size_t m, const uint64_t *keys, const float *weights, size_t n) MUST_USE;
/* Sets the text of a kept raw column in the next row or, with `skipped`, in the next bad row; t.s NULL is missing. */
bool page_set_text(struct page_writer *w, size_t kept, bool skipped, struct text t) MUST_USE;
/* Forgets the lists that were set for a row that turned out to be bad. */
void page_drop_lists(struct page_writer *w);
void page_add_row(struct page_writer *w);
void page_add_skipped(struct page_writer *w);
/* Whether the page has reached its limit of rows or of bytes. */
bool page_is_full(const struct page_writer *w);

/* Appends the page's bytes to `out`, and empties the writer. */
void page_write(struct page_writer *w, struct buffer *out);
/* Appends to `out` the bytes of a page that has only the slice's rows. Of the text columns, only those marked
 * `stays` (layout.h) keep their values. */
void page_write_slice(struct page_writer *w, const struct page_slice *s, struct buffer *out);

/* Makes p a view of the rows in the writer, without encoding them, which saves building each column's dictionary of
 * distinct values. Such a page can be filtered and copied into a store of rows. It cannot be saved, sent or passed
 * to slice_count(). `texts` gets the memory of its text columns. Call page_writer_clear(), which ends the view,
 * before adding another row. */
enum status page_view_writer(struct page *p, struct page_writer *w, struct buffer *texts, struct error *err) MUST_USE;
void page_writer_clear(struct page_writer *w);

#endif

/* Stores the filter's results in a bitmap with two bits for each row. A word covers 32 rows: its upper half says
 * which of them have been evaluated, and its lower half which are selected. One atomic operation sets both, so pages
 * that share a word need no lock. */
#include "data/prepared/read/selected_rows.h"

#include <stdatomic.h>

enum { WORD_ROWS = 32 };

struct selected_rows {
    struct source_hash filter;
    bool drops_negatives; /* negative rows are dropped; a reader may turn this off in an open filter */
    uint64_t n_rows;
    _Atomic uint64_t words[];
};

enum status selected_rows_create(const struct filter *f, uint64_t n_rows, struct selected_rows **out, struct error *err)
{
    *out = NULL;
    if (filter_selects_all(f)) return ST_OK;
    if (n_rows > MOST_REMEMBERED_ROWS) n_rows = MOST_REMEMBERED_ROWS;
    const size_t bytes = sizeof **out + (n_rows / WORD_ROWS + 1) * sizeof(uint64_t);
    struct selected_rows *s = *out = mem_zeroed(1, bytes);
    if (!s) return mem_error(err, "selected rows", bytes);
    *s = (struct selected_rows){f->hash, f->negatives != NULL, n_rows};
    return ST_OK;
}

static bool covers(const struct selected_rows *s, const struct filter *f, uint64_t end)
{
    return s && end <= s->n_rows && s->filter.a == f->hash.a && s->filter.b == f->hash.b &&
           s->drops_negatives == (f->negatives != NULL) && !filter_selects_all(f);
}

/* Returns a mask of the rows [first, end) within the word whose first row is `at`. */
static uint64_t bits_in_word(uint64_t at, uint64_t first, uint64_t end)
{
    const uint64_t low = first > at ? first - at : 0;
    const uint64_t high = end - at < WORD_ROWS ? end - at : WORD_ROWS;
    return (UINT64_C(1) << high) - (UINT64_C(1) << low);
}

/* Lists the selected rows among [first, end), counted from `first`. Returns false if the filter's result is not yet
 * known for all of them. */
static bool recall(const struct selected_rows *s, uint64_t first, uint64_t end, uint32_t *rows, size_t *n)
{
    uint32_t *next = rows;
    for (uint64_t at = first - first % WORD_ROWS; at < end; at += WORD_ROWS) {
        const uint64_t word = s->words[at / WORD_ROWS];
        const uint64_t own = bits_in_word(at, first, end);
        if ((word >> WORD_ROWS & own) != own) return false;
        for (uint64_t bits = word & own; bits; bits &= bits - 1)
            *next++ = (uint32_t)(at + (uint64_t)__builtin_ctzll(bits) - first);
    }
    *n = (size_t)(next - rows);
    return true;
}

bool selected_rows_are_none(const struct selected_rows *s, const struct filter *f, uint64_t first, uint64_t end)
{
    if (!covers(s, f, end)) return false;
    for (uint64_t at = first - first % WORD_ROWS; at < end; at += WORD_ROWS) {
        const uint64_t word = s->words[at / WORD_ROWS];
        if ((word | ~word >> WORD_ROWS) & bits_in_word(at, first, end)) return false;
    }
    return true;
}

static void remember(struct selected_rows *s, const struct page_slice *slice)
{
    const uint64_t first = slice->first_row, end = first + slice->page->n_rows;
    size_t i = 0;
    for (uint64_t at = first - first % WORD_ROWS; at < end; at += WORD_ROWS) {
        uint64_t word = bits_in_word(at, first, end) << WORD_ROWS;
        for (; i < slice->n && first + slice->rows[i] < at + WORD_ROWS; i++)
            word |= UINT64_C(1) << (first + slice->rows[i]) % WORD_ROWS;
        atomic_fetch_or(&s->words[at / WORD_ROWS], word);
    }
}

enum status selected_rows_of_page(struct selected_rows *s, struct filter *f, const struct page *p, uint64_t first_row,
                                  struct page_slice *out, struct error *err)
{
    const uint64_t end = first_row + p->n_rows;
    if (!covers(s, f, end)) return filter_page(f, p, first_row, out, err);
    *out = (struct page_slice){p, f->rows, 0, first_row, f->rows};
    if (recall(s, first_row, end, f->rows, &out->n)) return ST_OK;
    TRY(filter_page(f, p, first_row, out, err));
    remember(s, out);
    return ST_OK;
}

/* The stored format of a page, a block of parsed rows. Each column is dictionary-encoded: it has its distinct values,
 * and for each row a *code*, the index of the row's value. Each part is padded to 8 bytes (packed.h):
 *
 *   page_header, the positions of the skipped rows
 *   for each column: column_header, its values, its codes, the bytes of its texts
 *
 * The columns of a side table's vector (page_vectors.h) are encoded together instead: one column_header with
 * VECTOR_CODES, the number of these columns, codes of 2 bytes, and then the values of one column after another. */
#ifndef MTPS_DATA_PREPARED_ROWS_PAGE_FORMAT_H
#define MTPS_DATA_PREPARED_ROWS_PAGE_FORMAT_H

#include "data/prepared/rows/page.h"

struct page_header {
    uint32_t n_rows, n_skipped;
};

struct column_header {
    uint32_t n, n_values, code_bytes, text_bytes;
};

enum { VECTOR_CODES = 8 }; /* in column_header.code_bytes, marks a vector's columns */

static inline size_t column_value_bytes(const struct layout *l, size_t column)
{
    bool keys = column < l->numbers || (column >= l->items && column < l->item_weights);
    return keys ? sizeof(uint64_t) : sizeof(uint32_t);
}

/* Appends the raw texts of the columns that the layout keeps as text, for all rows in the writer. The writer then
 * forgets those texts. */
void page_write_texts(struct page_writer *w, struct buffer *out);

#endif

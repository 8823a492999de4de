/* The bytes of a page, each part padded to 8 (packed.h):
 *
 *   page_header, the positions of the skipped rows
 *   for each column: column_header, its values, its codes, the bytes of its texts
 *   in place of the columns of a side table's vector (page_vectors.h): one column_header with
 *   VECTOR_CODES, their number, their codes of 2 bytes, the values of one column after another */
#ifndef MTPS_DATA_PREPARED_ROWS_PAGE_FORMAT_H
#define MTPS_DATA_PREPARED_ROWS_PAGE_FORMAT_H

#include "data/prepared/rows/page.h"

struct page_header {
    uint32_t n_rows, n_skipped;
};

struct column_header {
    uint32_t n, n_values, code_bytes, text_bytes;
};

enum { VECTOR_CODES = 8 }; /* as code_bytes, marks the columns of a vector */

static inline size_t column_value_bytes(const struct layout *l, size_t column)
{
    bool keys = column < l->numbers || (column >= l->items && column < l->item_weights);
    return keys ? sizeof(uint64_t) : sizeof(uint32_t);
}

/* Appends the kept columns of the writer's rows, and forgets their texts. */
void page_write_texts(struct page_writer *w, struct buffer *out);

#endif

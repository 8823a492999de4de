/* A dense feature may take its vector from a side table, so many rows of a page have the same one.
 * Its columns then share one list of codes, and value i of each belongs to distinct vector i. So
 * the rows are compared, checked and copied once for each vector, not once for each number. */
#ifndef MTPS_DATA_PREPARED_ROWS_PAGE_VECTORS_H
#define MTPS_DATA_PREPARED_ROWS_PAGE_VECTORS_H

#include "data/prepared/rows/page.h"

/* Whether a feature is a vector whose columns share one list of dictionary codes in a finished page. */
bool page_vectors_apply(const struct feature_plan *p);

struct page_vectors {
    const void *distinct; /* [n_distinct, width] floats */
    size_t n_distinct, width;
    const uint16_t *codes; /* [n_rows] */
    size_t n_rows;
};

/* Appends the feature's columns to the bytes of a page. */
void page_vectors_pack(const struct page_vectors *v, struct buffer *out);
/* Points the page's columns of one vector feature, from `column` on, into the packed bytes that follow a header with
 * VECTOR_CODES (page_format.h). Returns the number of those columns, or 0 if the bytes do not fit the page. */
size_t page_vectors_view(struct page *p, size_t column, size_t n_distinct, struct unpacker *u);
/* The bytes of the page that a vector's `width` columns take. */
struct text page_vectors_bytes(const struct column *columns, size_t width);
/* Returns the width of the vector that begins at columns[0]: how many of the n columns share that one's dictionary
 * codes, itself included. */
size_t page_vectors_width(const struct column *columns, size_t n);

/* Sets to[j, i] = from[i, j], for values of 4 bytes in from[rows, cols]. */
void page_vectors_transpose(const void *from, size_t rows, size_t cols, void *to);

#endif

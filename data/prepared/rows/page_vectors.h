/* Stores the vectors of a dense feature that come from a side table, where many rows of a page have the same vector.
 * A page has one dictionary-coded column for each element of the vector. These columns share one list of codes: a
 * row with code i has the i-th distinct vector. So a row's vector is compared, checked and copied as a whole, and
 * not number by number. */
#ifndef MTPS_DATA_PREPARED_ROWS_PAGE_VECTORS_H
#define MTPS_DATA_PREPARED_ROWS_PAGE_VECTORS_H

#include "data/prepared/rows/page.h"

/* Whether a feature is a vector whose columns share one list of dictionary codes in a finished page. */
bool page_vectors_apply(const struct feature_plan *p);

struct page_vectors {
    const void *distinct; /* [n_distinct, width] the distinct vectors, as floats */
    size_t n_distinct, width;
    const uint16_t *codes; /* [n_rows] the index of each row's vector in `distinct` */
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

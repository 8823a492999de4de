/* Remembers which rows a data set's filter selects. Training reads each page of rows several times in an epoch
 * (stream/mixing.h), and evaluating the filter costs several times as much as the reading.
 *
 * It takes at most 8 MiB, and so covers only the first rows of a large data set. That loses little, since such a
 * data set is read only once in an epoch. Any number of threads may use it at once. */
#ifndef MTPS_DATA_PREPARED_READ_SELECTED_ROWS_H
#define MTPS_DATA_PREPARED_READ_SELECTED_ROWS_H

#include "data/prepared/rows/filter.h"

enum { MOST_REMEMBERED_ROWS = 1 << 25 };

struct selected_rows;

/* Creates an empty cache of a filter's selection, or gives NULL if the filter selects all rows. Free the result with
 * mem_free(). */
enum status selected_rows_create(const struct filter *f, uint64_t n_rows, struct selected_rows **out,
                                 struct error *err) MUST_USE;

/* Gives the selected rows of a page like filter_page(), but evaluates each page only once. If `s` is NULL or was
 * made for a filter that selects other rows, the page is evaluated each time. */
enum status selected_rows_of_page(struct selected_rows *s, struct filter *f, const struct page *p, uint64_t first_row,
                                  struct page_slice *out, struct error *err) MUST_USE;

/* Whether the cached results show that the filter rejects all of the rows [first, end), which lie in one page. False
 * if some of them have not been evaluated yet. */
bool selected_rows_are_none(const struct selected_rows *s, const struct filter *f, uint64_t first, uint64_t end);

#endif

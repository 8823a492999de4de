/* Reads the pages of a data set, one at a time. Each thread has a cursor of its own. */
#ifndef MTPS_DATA_PREPARED_READ_CURSOR_H
#define MTPS_DATA_PREPARED_READ_CURSOR_H

#include "common/base/partition.h"
#include "data/prepared/cache/segment.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/read/block_order.h"
#include "data/prepared/rows/filter.h"

struct cursor {
    const struct dataset *d;
    struct segment_reader reader;
    size_t segment, index; /* the indices of the open segment and of its loaded page of rows; SIZE_MAX: none */
    struct page page;
    /* The indices of the loaded page's first good row and first bad row, among all good and all bad rows. */
    uint64_t first_row, first_skipped;
    struct filter filter;
    struct page_slice selected; /* the page's selected rows; its page is NULL until the filter has run */
    /* Where the last cursor_walk() has got to, so that the next can continue from the loaded page instead of
     * scanning the same rows again. It began at the row walked_from, and passed n_walked selected rows before the
     * loaded page. walked_from is UINT64_MAX if another page has been loaded since. */
    uint64_t walked_from, n_walked;
};

enum status cursor_open(const struct dataset *d, struct cursor **out, struct error *err) MUST_USE;
void cursor_close(struct cursor *c);

/* Load the page that has this parsed row of the data set, or its i-th bad row. */
enum status cursor_seek(struct cursor *c, uint64_t row, struct error *err) MUST_USE;
enum status cursor_seek_skipped(struct cursor *c, uint64_t i, struct error *err) MUST_USE;

/* Whether all rows of a segment are excluded, such as by having been learnt. A walk does not read such a segment. */
bool cursor_skips_segment(const struct cursor *c, size_t segment);

/* Receives some rows of one page from a cursor_walk function. There is at least one, and `s` is valid during the
 * call. */
typedef enum status take_slice(void *arg, const struct page_slice *s, struct error *err);

/* Visits the selected rows of a segment. */
enum status cursor_walk_segment(struct cursor *c, size_t segment, take_slice *take, void *arg,
                                struct error *err) MUST_USE;

/* Visits the parsed rows [first, end), whether the data set's filter selects them or not. */
enum status cursor_walk_all(struct cursor *c, uint64_t first, uint64_t end, take_slice *take, void *arg,
                            struct error *err) MUST_USE;

/* Visits the selected rows at positions [first, end) of the order `o`; with o NULL, of the files' order. */
enum status cursor_walk(struct cursor *c, const struct block_order *o, uint64_t first, uint64_t end, take_slice *take,
                        void *arg, struct error *err) MUST_USE;

#endif

/* Deduplicates vectors in the cache's files. A dense feature may take its vector from a side table, so that many rows
 * have the same one. A file stores each such vector once, with the first page of rows that has it, and later pages
 * refer to it by its offset in the file. A stored page consists of:
 *
 *   for each such feature   the page's bytes that precede the feature's columns; the number of distinct vectors, and
 *                           their hashes; for each row, which of them it has; the file offset of each; then the
 *                           offset and the bytes of those that no earlier page has
 *   then                    the rest of the page's bytes */
#ifndef MTPS_DATA_PREPARED_CACHE_SHARED_VECTORS_H
#define MTPS_DATA_PREPARED_CACHE_SHARED_VECTORS_H

#include "data/prepared/rows/page.h"

/* Memory for writing or reading pages of rows in which each distinct dense vector is stored once. A zeroed struct is
 * ready. */
struct shared_vectors {
    struct key_set stored; /* hashes of the vectors written so far or, when reading, of those in `recent` */
    uint64_t *offsets;     /* [stored.n] where each vector lies in the file, or in `recent` */
    size_t max_offsets;
    struct buffer vectors; /* the distinct vectors of a page */
    struct buffer recent;  /* vectors that were read lately, from any segment */
    struct buffer page;    /* the result of shared_vectors_take_out() or _put_back() */
};
void shared_vectors_close(struct shared_vectors *v);

/* Whether the pages of this layout are stored in files with each distinct dense vector only once. */
bool shared_vectors_apply(const struct layout *l);

/* Converts a page to its stored form, in v->page, which has each distinct vector only once. The page will begin at
 * `offset` in its file. */
enum status shared_vectors_take_out(struct shared_vectors *v, const struct page *p, uint64_t offset,
                                    struct error *err) MUST_USE;
/* Expands a page of rows from its stored form, which has each distinct vector only once, into v->page, where each
 * row has its own copy. Vectors that were stored with earlier pages are read from the file `fd`. If the file is
 * damaged, it returns ST_DATA without setting a message. */
enum status shared_vectors_put_back(struct shared_vectors *v, const struct layout *l, struct text stored, int fd,
                                    struct error *err) MUST_USE;

#endif

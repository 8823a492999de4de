/* A dense feature may take its vector from a side table, so many rows have the same one. The
 * file of a segment stores each such vector once, with the first page that has it. Later pages
 * give its offset in the file.
 *
 *   for each such feature   the page's bytes before its columns; the number of distinct
 *                           vectors and their hashes; a code for each row; an offset for each
 *                           distinct vector; the offset and the bytes of those that are new
 *   then                    the rest of the page's bytes */
#ifndef MTPS_DATA_PREPARED_CACHE_SHARED_VECTORS_H
#define MTPS_DATA_PREPARED_CACHE_SHARED_VECTORS_H

#include "data/prepared/rows/page.h"

/* Memory for writing or reading pages of rows in which each distinct dense vector is stored once. A zeroed struct is
 * ready. */
struct shared_vectors {
    struct key_set stored; /* the hashes of a writer's vectors, or of a reader's recent ones */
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
/* Restores a page, in v->page, from its stored form, which has each distinct vector only once. ST_DATA, without a
 * message: the file is damaged. */
enum status shared_vectors_put_back(struct shared_vectors *v, const struct layout *l, struct text stored, int fd,
                                    struct error *err) MUST_USE;

#endif

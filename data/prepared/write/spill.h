/* Arrays and lists of texts that grow with the data, in bounded memory: they wait in a
 * temporary file until the prepared file is written, and are read from it in parts. */
#ifndef MTPS_DATA_PREPARED_WRITE_SPILL_H
#define MTPS_DATA_PREPARED_WRITE_SPILL_H

#include "common/store/h5/h5.h"
#include "common/base/text/text.h"

/* Zeroed: empty. Holds at most 1 MiB. */
struct spill {
    struct spool *spool;
    char *tail;
    uint64_t bytes;
};
/* dir: of the temporary file; borrowed. */
enum status spill_add(struct spill *s, const char *dir, const void *bytes, size_t n,
                      struct error *err) MUST_USE;
/* Once. The file does not depend on the portions in which bytes were added. */
enum status spill_write(struct spill *s, struct h5 *h5, const char *name, enum dtype type,
                        struct error *err) MUST_USE;
void spill_close(struct spill *s);

/* The same of texts, stored as h5_write_texts() does. */
struct text_spill {
    struct spill bytes, offsets;
    uint64_t n;
};
enum status text_spill_add(struct text_spill *s, const char *dir, struct text t,
                           struct error *err) MUST_USE;
enum status text_spill_write(struct text_spill *s, const char *dir, struct h5 *h5,
                             const char *name, struct error *err) MUST_USE;
void text_spill_close(struct text_spill *s);

/* Texts [first, first + n) of a stored list. Zeroed: none. */
struct text_page {
    char *bytes;
    uint64_t *offsets; /* [n + 1] */
    size_t first, n;
    size_t bytes_room,
        offsets_room; /* reused: threads that take turns would fragment the heap */
};
/* Replaces them by up to `most` from `first` on. */
enum status text_page_read(struct text_page *p, struct h5 *h5, const char *name,
                           size_t first, size_t most, struct error *err) MUST_USE;
void text_page_close(struct text_page *p);

/* i: within the page. */
static inline struct text text_page_get(const struct text_page *p, size_t i)
{
    return (struct text){p->bytes + (p->offsets[i] - p->offsets[0]),
                         (size_t)(p->offsets[i + 1] - p->offsets[i])};
}

#endif

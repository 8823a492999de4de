/* A vector of bfloat16 as its changes since it was sent last, without loss. An update moves
 * most parameters by a few units of their last place, so the difference of their bits fits
 * a byte; the others travel whole. Sender and receiver both start from zeros, and the
 * receiver must see every message. */
#ifndef MTPS_NET_DENSE_DELTA_H
#define MTPS_NET_DENSE_DELTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"

enum { CHANGES_WHOLE = INT8_MIN };

/* Never more bytes than the vector: where that would be so, n_whole is n and there are no
 * differences. */
struct changes {
    size_t n, n_whole;
    const int8_t *differences; /* [n]; CHANGES_WHOLE: the next of `whole` */
    const uint16_t *whole;     /* [n_whole] */
};

struct changes_sender {
    size_t n;
    uint16_t *last; /* [n] the vector as noted */
    uint16_t *whole;
    int8_t *differences;
};
/* The arena owns its memory and remembers a failure. */
void changes_sender_make(struct arena *a, size_t n, struct changes_sender *s);

/* Places [first, first + n) are x[n] now. Once for each place and message; threads may note
 * different places at the same time. */
void changes_note(struct changes_sender *s, size_t first, size_t n, const uint16_t *x);
/* When all places are noted; valid until the next note. */
struct changes changes_find(struct changes_sender *s);

/* x[n] becomes the sender's vector. False: n_whole does not fit the differences. */
bool changes_apply(const struct changes *c, uint16_t *x) MUST_USE;

#endif

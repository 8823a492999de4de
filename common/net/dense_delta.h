/* Lossless delta encoding of a bfloat16 vector against the version that was sent last. An
 * update moves most parameters by a few units in the last place, so the difference of
 * their bits fits in a byte; the others are sent as literals. Both sides start from
 * zeros, and the receiver must see every message. */
#ifndef MTPS_NET_DENSE_DELTA_H
#define MTPS_NET_DENSE_DELTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"

enum { DENSE_DELTA_ESCAPE = INT8_MIN };

/* A delta is never larger than the vector. If it would be, n_literals is n and there are
 * no differences. */
struct dense_delta {
    size_t n, n_literals;
    const int8_t *differences; /* [n]; DENSE_DELTA_ESCAPE: take the next literal */
    const uint16_t *literals;  /* [n_literals] */
};

struct dense_delta_encoder {
    size_t n;
    uint16_t *last; /* [n] the current vector */
    uint16_t *literals;
    int8_t *differences;
};
/* The arena owns its memory and remembers a failure. */
void dense_delta_encoder_init(struct arena *a, size_t n, struct dense_delta_encoder *s);

/* Sets the elements [first, first + n) to x. Every element must be set once for each
 * message. Threads may set different ranges at the same time. */
void dense_delta_update(struct dense_delta_encoder *s, size_t first, size_t n,
                        const uint16_t *x);
/* Gives the delta once all elements are set. It is valid until the next update. */
struct dense_delta dense_delta_encode(struct dense_delta_encoder *s);

/* Updates x[n] to the sender's vector. False when the number of literals does not match
 * the escapes. */
bool dense_delta_apply(const struct dense_delta *c, uint16_t *x) MUST_USE;

#endif

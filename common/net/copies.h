/* Collects copies of memory and spreads them evenly over threads, whatever their sizes. The
 * messages of a step have megabytes, which one thread would copy while all others wait.
 *
 *   struct copies c;
 *   copies_begin(&c, threads);
 *   copies_add(&c, COPY_BYTES, to, from, bytes); ...
 *   copies_finish(&c);
 *
 * A copy happens at any time up to the finish, so none may read what another one writes. */
#ifndef MTPS_NET_COPIES_H
#define MTPS_NET_COPIES_H

#include "common/base/threads.h"
#include "common/net/dense_delta.h"

enum copy_kind {
    COPY_BYTES,
    COPY_PACK,  /* floats to bfloat16, rounded */
    COPY_WIDEN, /* bfloat16 to floats */
    COPY_DELTA  /* applies a delta encoding of parameters; see copies_add_delta() */
};

enum { COPIES_CAPACITY = 2048 };

struct copies {
    struct threads *threads;
    size_t n, bytes;
    struct copy {
        enum copy_kind kind;
        void *to;
        const void *from;
        size_t bytes;
        const struct dense_delta *delta;
    } v[COPIES_CAPACITY];
};

/* Begins an empty list of memory copies. `threads` is an idle thread pool, or NULL for the caller alone. */
void copies_begin(struct copies *c, struct threads *threads);
/* Adds a copy to the list. `bytes` is the size of the destination. */
void copies_add(struct copies *c, enum copy_kind kind, void *to, const void *from, size_t bytes);
/* Adds a copy that does dense_delta_apply() for the whole vector. */
void copies_add_delta(struct copies *c, float *after, const float *before, const struct dense_delta *delta);
void copies_finish(struct copies *c);

#endif

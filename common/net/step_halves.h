/* If only the embedding rows have staleness, and the network has none, a worker's next step needs only the new dense
 * parameters. To get those early, a step's message travels in two *halves*, and each gets its own reply:
 *
 *   dense half   the dense gradients; the reply has the parameters, and the flags of the step
 *   rows half    the rows' gradients and the keys to pull; the reply has the pulled rows
 *
 * Both are step messages (wire.h) with the same step, flags and nodes, in which the sections of the other
 * half are empty. The dense half comes first. A server counts the step as done after the rows half. */
#ifndef MTPS_NET_STEP_HALVES_H
#define MTPS_NET_STEP_HALVES_H

#include "common/net/wire.h"

/* Flags that mark a step's message, or its reply, as carrying only the dense part or only the embedding rows. They
 * share a word with enum wire_flags. A message that carries both has neither flag. */
enum { WIRE_DENSE_HALF = 1 << 16, WIRE_ROWS_HALF = 1 << 17, WIRE_HALVES = WIRE_DENSE_HALF | WIRE_ROWS_HALF };

/* Returns how many dense floats a step message with these flags carries: none if it is only the half with the
 * embedding rows, and otherwise n_dense. */
static inline size_t wire_dense_floats(uint64_t flags, size_t n_dense)
{
    return flags & WIRE_ROWS_HALF ? 0 : n_dense;
}

#endif

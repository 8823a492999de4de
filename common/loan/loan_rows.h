/* The parts of a loan (loan.h) that the server and the card's kernels both compile. */
#ifndef MTPS_LOAN_LOAN_ROWS_H
#define MTPS_LOAN_LOAN_ROWS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/math/tiny.h"

/* A key that has a row, or waits for admission. The steps are those of a row's last_step (ps/table/table.h). */
struct loan_usage {
    uint64_t key, count;
    uint64_t first_step; /* in which the row has learnt since the server last had it, or LOAN_UNCHANGED */
    uint64_t last_step;
    uint64_t has_row;
};
#define LOAN_UNCHANGED (~UINT64_C(0))

/* What a rate of a hot start (struct wire_rate) is in one step. */
enum rate_kind { RATE_PLAIN, RATE_FROZEN, RATE_SCALED, RATE_SET };
struct rate_now {
    enum rate_kind kind;
    float x; /* the factor of a change, or the value that is set */
};

/* Returns a weight that the optimiser would change from `before` to `after`. */
ALWAYS_INLINE float rate_applied(struct rate_now rate, float before, float after)
{
    if (rate.kind == RATE_PLAIN) return after;
    if (rate.kind == RATE_SCALED) return tiny_flush(before + rate.x * (after - before));
    return rate.kind == RATE_SET ? rate.x : before;
}

/* Whether a dense weight keeps the optimiser's new state. Adam's count of updates goes on while a weight is frozen, so
 * its moments must go on too. Empty moments with a high count would give steps of several times the learning rate. */
ALWAYS_INLINE bool rate_keeps_state(struct rate_now rate, bool counts_updates)
{
    return rate.kind == RATE_FROZEN ? counts_updates : rate.kind != RATE_SET;
}

#endif

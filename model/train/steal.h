/* Work stealing within a phase. Equal shares would make all threads wait for the slowest, and
 * cores differ in speed from moment to moment, for example when they share their arithmetic
 * units with another program.
 *
 * A job consists of equal units, and each thread owns a range of them. It takes its range from
 * the front, in pieces that get smaller. Then it takes pieces from the back of its neighbours'
 * ranges. Results must not depend on who computes a unit, or on where the pieces end. */
#ifndef MTPS_MODEL_TRAIN_STEAL_H
#define MTPS_MODEL_TRAIN_STEAL_H

#include <stdatomic.h>

#include "common/base/mem.h"
#include "common/base/partition.h"

struct steal {
    size_t n_threads;
    size_t victims; /* how many neighbours a thread steals from */
    struct steal_range {
        /* The number of units of work taken from the front of a thread's range, and in the upper 32 bits from its
         * back. */
        _Alignas(64) _Atomic uint64_t taken;
    } * ranges; /* [n_threads] how much of each thread's work has been taken */
};

struct steal_job {
    size_t units;
    size_t grain; /* a thread takes a multiple of so many units at once, except at the end of a range */
    size_t most;  /* the most units that a thread takes at once; at least `grain` */
};

/* Sets up each thread's range of work. Without `steals`, every thread keeps to its own. Failures show in
 * arena_status(). */
void steal_init(struct steal *s, size_t n_threads, bool steals, struct arena *arena);

/* Gives the thread its next range of the job's units, or returns false if none is left for it. All threads pass the
 * same job, and call this until it returns false. */
bool steal_next(const struct steal *s, size_t thread, struct steal_job job, struct range *piece);

/* Resets the thread's range. Every thread calls this between two jobs, with a barrier before and after it. */
void steal_reset(const struct steal *s, size_t thread);

#endif

/* Passes the list of ids erased from one run on to another run, whether or not that is a hot start from it. */
#ifndef MTPS_WORKER_COUNTERS_INHERIT_H
#define MTPS_WORKER_COUNTERS_INHERIT_H

#include "data/prepared/fit/carried.h"

/* Leader. Copies the list of ids that were erased from the run `run` to `into`. The new run leaves out these ids'
 * rows up to the time `known_until`, since those predate the erasure. If `known_until` is NaN, it leaves out only
 * their rows that `run` itself had. */
enum status inherit_erased_ids(const struct settings *s, const char *run, double known_until, struct carried *into,
                               struct error *err) MUST_USE;

#endif

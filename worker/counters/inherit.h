/* Passes one run's erasures on to another run, whether or not that starts hot from it. */
#ifndef MTPS_WORKER_COUNTERS_INHERIT_H
#define MTPS_WORKER_COUNTERS_INHERIT_H

#include "data/prepared/fit/carried.h"

/* Leader. Gives `into` the erased ids of the run `run`. Their rows are old at least up to `known_until`, which is
 * NaN if only the run's own rows are known to be. */
enum status inherit_erased_ids(const struct settings *s, const char *run, double known_until, struct carried *into,
                               struct error *err) MUST_USE;

#endif

/* What earlier runs have left to the counters. data/counters/snapshots.h reads and writes it. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_PAST_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_PAST_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/text/text.h"

/* Tells whether a row at this time does not count, because its `column` has the value with this
 * counter_part(). */
typedef bool counter_skips(const void *arg, const char *column, uint64_t part,
                           double time);

/* data_cfg.counter_past */
struct counter_past {
    struct text snapshots;
    counter_skips *skips; /* NULL: no id is erased */
    const void *arg;
    double until;        /* a later row is in no snapshot, and is not skipped */
    uint64_t hash;       /* of all this; 0 if it changes no value */
    struct text columns; /* of the fingerprints of rows (reader.h) in the last snapshot */
};

#endif

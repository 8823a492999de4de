/* What earlier runs have left to the counters. data/counters/snapshots.h reads and writes it. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_PAST_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_PAST_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/text/text.h"

/* Tells whether a row at this time does not count, because its `column` has the value with this
 * counter_part(). */
typedef bool counter_skips(const void *arg, const char *column, uint64_t part, double time);

/* The states after the training files, which spare later rows the counting of those files. */
struct counter_stand_in {
    struct text snapshots;
    bool is_usable; /* the states are of the files that data.train names; if not, the members below mean nothing */
    const struct source_cfg *newer; /* the files that data.train has gained since, or NULL */
    bool are_files_gone;            /* data.train names files that no longer exist */
    bool has_valid;                 /* the states include the files of data.valid, as those of a bundle do */
};

/* The states of counters that earlier runs have left, for data_cfg.counter_past. */
struct counter_past {
    struct text snapshots;
    counter_skips *skips; /* tells the rows of erased ids; NULL: no id is erased */
    const void *arg;
    double until;                    /* a row after this time is in no snapshot, and is not skipped */
    uint64_t hash;                   /* a hash of this past; 0 if it changes no value */
    struct text columns;             /* the columns that rows' fingerprints (reader.h) cover in the last snapshot */
    const struct state_files *files; /* the files that have the blocks of all these snapshots */
    struct counter_stand_in stand_in;
    /* Whether the snapshots that a hot start began with are missing, as they are in a bundle. */
    bool lacks_earlier_runs;
    struct counter_keeper *keeper; /* asks for the counter states of the files that are counted next; or NULL */
};

#endif

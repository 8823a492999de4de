/* The counter states that earlier runs have left. data/counters/snapshots.h reads and writes them. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_PAST_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_PAST_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/text/text.h"

/* Tells whether counters skip a row at this time, because the id in its `column` has been erased. `part` is that
 * id's counter_part(). */
typedef bool counter_skips(const void *arg, const char *column, uint64_t part, double time);

/* The counter states that a run has stored after counting its training files. Later rows, such as test rows, can
 * continue from these states, so that those files need not be counted again. */
struct counter_stand_in {
    struct text snapshots;
    bool is_usable; /* the stored states cover data.train's files; if not, the members below mean nothing */
    const struct source_cfg *newer; /* the files that data.train has gained since the states were stored, or NULL */
    bool are_files_gone;            /* data.train names files that no longer exist */
    bool has_valid; /* the stored counter states also cover the files of data.valid, as those of a bundle do */
    /* The states are used even if some rows are no later than them. The caller has found these to be few, and does
     * not measure them. */
    bool allows_old_rows;
};

/* The states of counters that earlier runs have left, for data_cfg.counter_past. */
struct counter_past {
    struct text snapshots;
    counter_skips *skips; /* tells which rows have erased ids, and do not count; NULL: no id is erased */
    const void *arg;
    double until;                    /* the latest time of a row that was counted before, or is skipped as erased */
    uint64_t hash;                   /* a hash of the earlier runs' states; 0 if they change no counter's value */
    struct text columns;             /* the columns that were hashed into the row fingerprints of the newest states */
    const struct state_files *files; /* the files that hold the stored counter states */
    struct counter_stand_in stand_in;
    /* Set if the model's counters include rows of earlier runs, through a hot start, but the counter states of those
     * runs are not available here, as in a bundle. Counting the model's own files again would then miss those rows. */
    bool lacks_earlier_runs;
    struct counter_keeper *keeper; /* a request to store the states when the files are next counted; or NULL */
};

#endif

/* Counts, for one counter, the groups with rows that are no later than the stored states of earlier runs. It goes
 * era by era, that is, from each stored state to the next (data/counters/overlap.h). An era's events are those of
 * the rows, and the stored pending ones that no row repeats. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_MERGE_H
#define MTPS_DATA_COUNTERS_FINISHED_MERGE_H

#include "data/counters/finished/scan.h"
#include "data/counters/overlap.h"

struct counter_merge_spec {
    const struct counter_records *records;
    size_t family, counter;           /* the index in plan->families, and the counter's index in that family */
    const struct group_table *tables; /* the groups that each earlier run has stored, the newest run first */
    const struct spool *spool;        /* holds the records of the rows, in its bin `bin` */
    size_t bin;
    bool are_new; /* the old rows are late ones, and not repeats (overlap_are_new()) */
    struct redelivery again;
    struct buffer *replaced;
    double before; /* rows from this time on add no events to the new states */
    uint64_t memory;
};

/* Compares a bin's rows with the stored states of earlier runs, and adds what they have in common to `evidence`.
 * `unseen`, unless it is NULL, gets the events that the newest states lack. Here the bin may also have groups whose
 * rows are all later than those states. */
enum status counter_merge_survey(const struct counter_merge_spec *spec, struct overlap_evidence *evidence,
                                 struct counter_first_events *unseen, struct error *err) MUST_USE;
/* Counts a bin's groups for one counter, continuing from each earlier run's stored state in turn. `rows` is for that
 * counter alone, and receives either values or states. A state may be empty. */
enum status counter_merge_run(const struct counter_merge_spec *spec, const struct counter_rows_spec *rows,
                              struct error *err) MUST_USE;

#endif

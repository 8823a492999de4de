/* Counts the groups that have old rows era by era (data/counters/overlap.h), for one counter. An era's events
 * are those of the rows, and the pending ones that no row repeats. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_MERGE_H
#define MTPS_DATA_COUNTERS_FINISHED_MERGE_H

#include "data/counters/finished/scan.h"
#include "data/counters/overlap.h"

struct counter_merge_spec {
    const struct counter_records *records;
    size_t family, counter;           /* the family's index in the plan, and the counter's in that family */
    const struct group_table *tables; /* the groups of the snapshots, the newest first */
    const struct spool *spool;        /* the spool whose `bin` has the records */
    size_t bin;
    bool are_new; /* the verdict of overlap_are_new() */
    struct redelivery again;
    struct buffer *replaced;
    double before; /* the states get no event of a row from this time on */
    uint64_t memory;
};

/* Compares a bin's rows with the snapshots. It adds to the evidence, and to `unseen`, unless that is NULL, the
 * events that the newest snapshot has not counted. Here the records may also be of groups without old rows. */
enum status counter_merge_survey(const struct counter_merge_spec *spec, struct overlap_evidence *evidence,
                                 struct counter_first_events *unseen, struct error *err) MUST_USE;
/* Counts a bin's groups era by era, for one counter. `rows` is for that counter alone, and takes either values or
 * states. A state may be empty. */
enum status counter_merge_run(const struct counter_merge_spec *spec, const struct counter_rows_spec *rows,
                              struct error *err) MUST_USE;

#endif

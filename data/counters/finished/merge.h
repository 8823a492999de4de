/* Computes one counter for the groups whose rows overlap in time with what earlier runs have counted. No row may
 * count twice, and no row's value may include later events.
 *
 * Each earlier run has stored the counter's states. These divide time into *eras*, each from one stored state to the
 * next (data/counters/overlap.h), which are counted in turn. An era counts the events of its rows. It also counts
 * the latest events that a stored state keeps one by one, unless a row brings the same event again. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_MERGE_H
#define MTPS_DATA_COUNTERS_FINISHED_MERGE_H

#include "data/counters/finished/scan.h"
#include "data/counters/overlap.h"

struct counter_merge_spec {
    const struct counter_records *records;
    size_t family, counter;           /* the index in plan->families, and the counter's index in that family */
    const struct group_table *tables; /* the counter states that each earlier run has stored, the newest run first */
    const struct spool *spool;        /* holds the records of the rows, in its bin `bin` */
    size_t bin;
    bool are_new; /* rows older than the stored states are late arrivals, not repeats of counted rows */
    struct redelivery again;
    struct buffer *replaced;
    double before; /* the updated counter states leave out the rows from this time on */
    uint64_t memory;
};

/* Looks for rows that earlier runs have counted already, by comparing one partition of the rows (spec->bin) with the
 * stored counter states. It adds the resulting statistics to `evidence`. `unseen` may be NULL, or gets the events
 * that the newest stored states lack. Unlike for counter_merge_run(), the partition may also have groups whose rows
 * are all later than those states. */
enum status counter_merge_survey(const struct counter_merge_spec *spec, struct overlap_evidence *evidence,
                                 struct counter_first_events *unseen, struct error *err) MUST_USE;
/* Counts a bin's rows for one counter, where they overlap what earlier runs have counted. Each row continues from
 * the stored state that precedes its time. `rows` must be for that counter alone, and receives either the values or
 * the new states. A new state may be empty. */
enum status counter_merge_run(const struct counter_merge_spec *spec, const struct counter_rows_spec *rows,
                              struct error *err) MUST_USE;

#endif

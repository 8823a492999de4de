/* The first step of computing the counters of a log that no longer grows. The threads of each process read its byte
 * ranges of the files. Counters that group rows alike form a *family*. Each row gives one record for each family,
 * which is sent to the process that counts the row's group. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_SCAN_H
#define MTPS_DATA_COUNTERS_FINISHED_SCAN_H

#include "common/base/log_clock.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/finished/copies.h"
#include "data/counters/finished/lines.h"
#include "data/counters/finished/pause.h"
#include "data/counters/finished/plan.h"
#include "data/counters/finished/timeline.h"
#include "data/counters/stored/group_table.h"

/* Each process divides its groups among so many bins, by their hashes. */
enum { COUNTER_BINS = 64 };

/* Returns the range of group hashes that one of this process's bins holds. The bins of all processes, in their
 * order, divide the hashes evenly. */
static inline struct positions counter_bin_range(const struct team *team, size_t bin)
{
    return positions_part(ALL_POSITIONS, team_self(team) * COUNTER_BINS + bin, team_size(team) * COUNTER_BINS);
}

/* The tag that marks a row's record if the filter `where` excludes the row from counting. The record is still sent
 * to the process that counts its group, because the states of an earlier run may include that row. */
#define COUNTER_WITHHELD (COUNTER_NO_TAG - 1)

/* The row records that scans of one or more sources have sent to this process. The key of a record is the hash of
 * its group. */
struct counter_records {
    const struct counter_plan *plan;
    size_t n_threads;
    struct spool spool; /* the records; those of plan->families[f] are in the bins from f * COUNTER_BINS on */
    struct counter_first_events *first; /* [plan->n] this process's earliest events, for means with `prior: auto` */
    /* [plan->n_families] The first and last time of the rows that this process has read, or after
     * counter_records_finish() of all processes' rows. Without rows, `first` is INFINITY and `last` is -INFINITY. */
    struct time_span *spans;
    struct counter_pause *pauses; /* [plan->n_families] the time gap between earlier rows and evaluated rows */
    uint64_t *first_rows; /* [plan->n_families] identifies the earliest row: the least fingerprint at its time */
    struct counter_timeline *timeline; /* a histogram over time of the events that this process has read; or NULL */
    /* The names of the columns that are hashed into the rows' fingerprints. It is empty until a source has had all
     * of those columns. */
    struct text columns;
};
/* Makes an empty store of row records, to which up to n_threads threads may add at once. */
enum status counter_records_open(const struct counter_plan *plan, size_t n_threads, struct counter_records *out,
                                 struct error *err) MUST_USE;
void counter_records_close(struct counter_records *r);
/* Merges the times that each process has noted of its rows, such as `spans`, so that all have those of the whole
 * log. Collective, after the last scan. */
enum status counter_records_finish(struct counter_records *r, const struct team *team, struct error *err) MUST_USE;

struct counter_scan_spec {
    const struct source_cfg *source;
    const struct raw_assignment *assignment;
    /* [counter_scan_threads()] Each thread's numbering of its rows, by which they later get their counter values.
     * NULL: the rows only add events. */
    struct counter_lines *lines;
    bool events_optional;         /* rows may lack the columns that only counters' events read, such as labels */
    const double *before;         /* if rows only add events (no `lines`): only those before this time count; or NULL */
    const struct text_cfg *where; /* in a scan without `lines`: only rows that pass this filter add events; or NULL */
    /* A set of row hashes that keeps a test row from being counted twice if it repeats a training row; or NULL. The
     * scan of the files before the test files (`lines` is NULL) adds the hash of each row. In the scan of the test
     * files, a row whose hash is in the set adds no events to the counters. */
    struct counter_copies *copies;
};
size_t counter_scan_threads(const struct raw_assignment *assignment);
/* Reads a source's rows, and sends each row's records to the processes that count its groups. Collective; `cut` is
 * as in raw_count(). A file that is listed twice gives its events once. */
enum status counter_scan(const struct counter_scan_spec *spec, struct counter_records *records, bool *cut,
                         struct error *err) MUST_USE;

#endif

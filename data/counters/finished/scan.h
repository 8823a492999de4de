/* The first step of counting a finished log. The threads of each member of a team read its ranges. A row gives a
 * record to each family of counters, which goes to the member that owns the row's group. */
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

/* A family's groups are divided among so many bins of each member. */
enum { COUNTER_BINS = 64 };

/* Returns the positions of the groups in one of this member's bins. The bins of all members, in their order, divide
 * the positions evenly. */
static inline struct positions counter_bin_range(const struct team *team, size_t bin)
{
    return positions_part(ALL_POSITIONS, team_self(team) * COUNTER_BINS + bin, team_size(team) * COUNTER_BINS);
}

/* The tag of a row that `where` holds back, although a snapshot may have counted it. */
#define COUNTER_WITHHELD (COUNTER_NO_TAG - 1)

/* What the scans of one or more sources have brought to this member. The key of a record is the hash of
 * its group. */
struct counter_records {
    const struct counter_plan *plan;
    size_t n_threads;
    struct spool spool;                 /* family f has the bins from f * COUNTER_BINS on */
    struct counter_first_events *first; /* [plan->n] the first events among the rows that this member has read */
    /* [plan->n_families] The times of the rows that this member has read, and after counter_records_finish() of all
     * members' rows. Without rows, `first` is INFINITY and `last` is -INFINITY. */
    struct time_span *spans;
    struct counter_pause *pauses;      /* [plan->n_families] the pauses in this process's rows */
    uint64_t *first_rows;              /* [plan->n_families] each family's snapshot_times.first_row */
    struct counter_timeline *timeline; /* gets the events of this member's rows, unless it is NULL */
    /* The columns of the rows' fingerprints. It is empty until a source has had all of them. */
    struct text columns;
};
/* Makes empty records, to which up to n_threads threads may add at once. */
enum status counter_records_open(const struct counter_plan *plan, size_t n_threads, struct counter_records *out,
                                 struct error *err) MUST_USE;
void counter_records_close(struct counter_records *r);
/* Gives every member the times of all members' rows. Collective, after the last scan. */
enum status counter_records_finish(struct counter_records *r, const struct team *team, struct error *err) MUST_USE;

struct counter_scan_spec {
    const struct source_cfg *source;
    const struct raw_assignment *assignment;
    /* [counter_scan_threads()] The lists that number the rows, which then get values. NULL: the rows only give
     * events. */
    struct counter_lines *lines;
    bool events_optional;         /* rows may lack the columns that only events read */
    const double *before;         /* without `lines`: only rows before this time count; or NULL */
    const struct text_cfg *where; /* without `lines`: only the rows that it selects count; or NULL */
    /* Finds copies of earlier rows, or is NULL. It lists the rows that only give events, and a row with `lines` that
     * it has listed gives none. */
    struct counter_copies *copies;
};
size_t counter_scan_threads(const struct raw_assignment *assignment);
/* Reads a source's rows, and sends their records to the owners of their groups. Collective; `cut` is as in
 * raw_count(). A file that is listed twice gives its events once. */
enum status counter_scan(const struct counter_scan_spec *spec, struct counter_records *records, bool *cut,
                         struct error *err) MUST_USE;

#endif

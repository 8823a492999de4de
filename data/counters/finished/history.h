/* The sources whose rows only give events: those that come before evaluated files
 * (data.eval_counters), and those whose final states a bundle gets. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_HISTORY_H
#define MTPS_DATA_COUNTERS_FINISHED_HISTORY_H

#include "data/counters/finished/scan.h"

/* Whether two sources have the same names of files, which need not exist. */
bool counter_lists_same_files(const struct source_cfg *a, const struct source_cfg *b);
/* Whether a given source and a stored one have the same files, whose paths may be spelt differently. */
bool counter_lists_stored_files(const struct source_cfg *given, const struct source_cfg *stored);

enum { COUNTER_MOST_EARLIER = 2 };
/* Gives the sources from which the counters of a source go on, and returns their number. */
size_t counter_earlier_sources(const struct data_cfg *data, const struct source_cfg *source,
                               const struct source_cfg *out[COUNTER_MOST_EARLIER]);

/* The snapshots that the counters of a source go on from (data/counters/snapshots.h). They come before the
 * training files, so a source that is counted without those has none. */
struct text counter_earlier_runs(const struct data_cfg *data, const struct source_cfg *source);

/* Whether no file is listed twice, under whatever name. */
bool counter_files_are_distinct(const struct raw_ranges *all);

struct counter_history {
    const struct source_cfg *const *sources; /* [n] */
    size_t n;
    /* The team, and the files that are counted anyway. Its progress is told of no bytes. */
    const struct raw_assignment *counted;
    bool whole_files;              /* read whole files and no ranges, so that none can be cut */
    const double *before;          /* only rows before this time count; or NULL */
    const struct text_cfg *where;  /* selects the rows of the first source that count; or NULL */
    struct counter_copies *copies; /* collects the rows' hashes, to find copies; or NULL */
};
/* Scans each file of the sources that is not counted already, under whatever name. Collective.
 * *is_cut tells all members that a file was cut (raw_range_end), so that the records are wrong. */
enum status counter_history_scan(const struct counter_history *h, struct counter_records *records, bool *is_cut,
                                 struct error *err) MUST_USE;

#endif

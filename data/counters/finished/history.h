/* Scans the files whose rows add events to counters, but need no values: those that are counted before evaluated
 * files (data.eval_counters), and those whose final states a bundle gets. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_HISTORY_H
#define MTPS_DATA_COUNTERS_FINISHED_HISTORY_H

#include "data/counters/finished/scan.h"

/* Whether two sources have the same names of files, which need not exist. */
bool counter_lists_same_files(const struct source_cfg *a, const struct source_cfg *b);
/* Whether a given source and a stored one have the same files, whose paths may be spelt differently. */
bool counter_lists_stored_files(const struct source_cfg *given, const struct source_cfg *stored);

enum { COUNTER_MOST_EARLIER = 2 };
/* Gives the sources that are counted before `source`, so that its counters continue from them, and returns their
 * number. */
size_t counter_earlier_sources(const struct data_cfg *data, const struct source_cfg *source,
                               const struct source_cfg *out[COUNTER_MOST_EARLIER]);

/* Returns the states of earlier runs that the counters of a source continue from (data/counters/snapshots.h). They
 * precede the training files, so a source that is counted without those files has none. */
struct text counter_earlier_runs(const struct data_cfg *data, const struct source_cfg *source);

/* Whether no file is listed twice, under whatever name. */
bool counter_files_are_distinct(const struct raw_ranges *all);

struct counter_history {
    const struct source_cfg *const *sources; /* [n] */
    size_t n;
    /* The processes that count together, and the files that are counted anyway and so are skipped here. Its progress
     * callback gets 0 bytes. */
    const struct raw_assignment *counted;
    bool whole_files;              /* read each file as one range, so that none can be split within a row */
    const double *before;          /* only rows before this time count; or NULL */
    const struct text_cfg *where;  /* selects the rows of the first source that count; or NULL */
    struct counter_copies *copies; /* collects the rows' hashes, to find evaluated rows that repeat them; or NULL */
};
/* Scans each file of the sources that is not counted already, under whatever name. Collective. *is_cut tells all
 * processes that a file was split within a row (raw_range_end), so that `records` is wrong. */
enum status counter_history_scan(const struct counter_history *h, struct counter_records *records, bool *is_cut,
                                 struct error *err) MUST_USE;

#endif

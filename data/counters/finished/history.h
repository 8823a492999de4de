/* Scans files whose rows only add events to the counters, and need no values themselves. They are the files that are
 * counted before evaluated ones (data.eval_counters), such as the training files before a test, and the files whose
 * final states go into a bundle. */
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

/* Returns the stored states of earlier runs that a source's counters continue from (data/counters/snapshots.h).
 * Those states lead up to the training files. So the result is empty for a source, such as the test files, that is
 * counted on its own instead of after the training files. */
struct text counter_earlier_runs(const struct data_cfg *data, const struct source_cfg *source);

/* Whether no file is listed twice, under whatever name. */
bool counter_files_are_distinct(const struct raw_ranges *all);

struct counter_history {
    const struct source_cfg *const *sources; /* [n] */
    size_t n;
    /* The files whose rows need counter values, and their assignment to processes. The same processes take part in
     * this scan. It skips those files, since their own scan counts them. It calls the assignment's progress callback
     * with 0 bytes. */
    const struct raw_assignment *counted;
    bool whole_files;              /* read each file as one range, so that none can be split within a row */
    const double *before;          /* points to a time: only rows before it are counted; NULL: all rows */
    const struct text_cfg *where;  /* selects the rows of the first source that count; or NULL */
    struct counter_copies *copies; /* collects the rows' hashes, to find evaluated rows that repeat them; or NULL */
};
/* Scans the files of h's sources into `records`. A file that is counted already, even under another name, is
 * skipped. Collective. *is_cut is set in all processes if a file was split within a row (raw_range_end); `records`
 * is then wrong. */
enum status counter_history_scan(const struct counter_history *h, struct counter_records *records, bool *is_cut,
                                 struct error *err) MUST_USE;

#endif

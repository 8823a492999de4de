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

/* Returns the counter states that earlier runs have stored (data/counters/snapshots.h), from which counting
 * continues for the rows of `source`. These states end where the training files begin. So the result is empty for a
 * source that is counted from zero, and not after the training files, as the test files may be. */
struct text counter_earlier_runs(const struct data_cfg *data, const struct source_cfg *source);

/* Whether no file is listed twice, under whatever name. */
bool counter_files_are_distinct(const struct raw_ranges *all);

struct counter_history {
    const struct source_cfg *const *sources; /* [n] */
    size_t n;
    /* The evaluated files, whose rows need counter values, and the processes to which they are assigned. The scan of
     * the earlier files runs on the same processes. It skips any file that is also listed here, since that file is
     * counted when it is evaluated. It calls this assignment's progress callback, but reports 0 bytes. */
    const struct raw_assignment *counted;
    bool whole_files;              /* read each file as one range, so that none can be split within a row */
    const double *before;          /* points to a time: only rows before it are counted; NULL: all rows */
    const struct text_cfg *where;  /* in sources[0], only rows that pass this filter are counted; or NULL */
    struct counter_copies *copies; /* collects the rows' hashes, to find evaluated rows that repeat them; or NULL */
};
/* Scans the files of h's sources into `records`. A file that is counted already, even under another name, is
 * skipped. Collective. *is_cut is set in all processes if a file was split within a row (raw_range_end); `records`
 * is then wrong. */
enum status counter_history_scan(const struct counter_history *h, struct counter_records *records, bool *is_cut,
                                 struct error *err) MUST_USE;

#endif

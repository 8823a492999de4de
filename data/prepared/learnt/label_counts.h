/* Remembers how many labels each task has learnt of each day, so that `mtps retrain` can tell when labels have
 * vanished from rows that are still there, as when their events expire. The checksums of learnt rows (slots.h) have
 * counts too, but each run overwrites those, and a changed model drops them. Without times, ranges of row numbers
 * take the place of days.
 *
 * A buffer of counts is sorted by task and day, has each pair once, and remembers a failed allocation. */
#ifndef MTPS_DATA_PREPARED_LEARNT_LABEL_COUNTS_H
#define MTPS_DATA_PREPARED_LEARNT_LABEL_COUNTS_H

#include "data/prepared/learnt/slots.h"

struct label_count {
    uint64_t task; /* a hash of the task's name, its label and its `present` */
    uint64_t day;  /* a hash of the day, or of a range of row numbers */
    uint64_t rows, labelled, positive;
};
_Static_assert(sizeof(struct label_count) == 40, "checkpoints store it");

/* Updates `counts`, the number of labels that each task has learnt for each day, from `record`, the run's record of
 * learnt rows. Each count becomes the larger of the two. The record must be for the tasks of `s`. With
 * `with_expired`, labels that an earlier run has learnt count even if the rows no longer have them, provided that
 * the record still has their checksum. */
void label_counts_raise(struct buffer *counts, const struct learnt_slots *record, const struct settings *s,
                        bool with_expired);

/* Replaces the counts of these tasks (learnt_task_bit()) with those in `record`, which is for the tasks of `s`. */
void label_counts_replace(struct buffer *counts, const struct learnt_slots *record, const struct settings *s,
                          uint64_t tasks);

/* Gives each renamed task a copy of the daily label counts of its old name, unless its `label` has changed too.
 * `then` are the checkpoint's settings. */
void label_counts_rename(struct buffer *counts, const struct settings *now, const struct settings *then);

/* Returns the share of the task's learnt labels that have vanished from rows that are still in the data. `learnt`
 * and `present` are the daily counts of labels then and now. */
double label_counts_lost(const struct buffer *learnt, const struct buffer *present, const struct task_cfg *task);

/* Whether the task has counts in `learnt`, and each of their days has at least as many rows in `present`. */
bool label_counts_keep_rows(const struct buffer *learnt, const struct buffer *present, const struct task_cfg *task);

#endif

/* Finds the rows of a data set that a model has learnt: by its samples, and by applying the splits of
 * its trainings to the files that they have read. */
#ifndef MTPS_DATA_PREPARED_LEARNT_OVERLAP_H
#define MTPS_DATA_PREPARED_LEARNT_OVERLAP_H

#include "data/prepared/learnt/record.h"

/* Metrics leave learnt rows out only if so many others remain. */
enum { OVERLAP_LEAST_ROWS = 100 };

struct learnt_overlap {
    uint64_t rows;     /* the number of rows that the data set had selected */
    uint64_t learnt;   /* selected rows that the model has learnt */
    uint64_t doubtful; /* further training rows, most of which are learnt */
    bool is_left_out;  /* the data set no longer selects the learnt rows */
    bool is_uncertain; /* the model may have learnt other rows too */
};

/* Finds the learnt rows of a data set. Collective, and only the leader needs the record. With `leaves_out`, the data
 * set stops selecting the learnt rows, unless too few would remain, or the model's own run has learnt any and the
 * test is not simply the whole log: the user asks for that. The data set may then have no open scan. */
enum status overlap_find(const struct learnt *l, struct dataset *d, bool leaves_out, struct learnt_overlap *out,
                         struct error *err) MUST_USE;

/* Lists the learnt rows that overlap_find() finds, and leaves none out. *bits (mem_free) gets one for each accepted
 * row, which is set if the row is learnt or was left out before. It is NULL if there is no such row. */
enum status overlap_list(const struct learnt *l, struct dataset *d, uint64_t **bits, struct learnt_overlap *out,
                         struct error *err) MUST_USE;

/* Lists learnt rows as overlap_list() does, but among all accepted rows, selected or not, and only by the files of
 * finished runs. */
enum status overlap_list_by_files(const struct learnt *l, struct dataset *d, uint64_t **bits,
                                  struct error *err) MUST_USE;

/* Lists the learnt rows among all accepted rows as overlap_list_by_files() does, but by the samples alone. */
enum status overlap_list_by_samples(const struct learnt *l, struct dataset *d, uint64_t **bits,
                                    struct error *err) MUST_USE;

/* Resumes a hot start that has stored no sums. That left out the learnt training rows, except in files with a
 * label of its new tasks. */
enum status overlap_skip_as_released(const struct learnt *l, struct dataset *d, uint64_t new_tasks,
                                     struct error *err) MUST_USE;

#endif

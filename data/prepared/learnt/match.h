/* Finds the learnt files among those of a data set, also if they have been renamed, copied or
 * compressed, or have grown. */
#ifndef MTPS_DATA_PREPARED_LEARNT_MATCH_H
#define MTPS_DATA_PREPARED_LEARNT_MATCH_H

#include "data/prepared/learnt/record.h"

/* A range of rows in one file of the data set that a training has read. It has learnt those that its filters,
 * `split`, select. */
struct learnt_span {
    uint64_t file_row;   /* the index of the file's first row among all rows of the data set */
    uint64_t first, end; /* the span's rows, counted within the file */
    uint64_t number;     /* the number that the training gave to the file's first row */
    uint32_t split;
    uint16_t is_guess;   /* it is unknown which of the file's rows the training had, and how it numbered them */
    uint16_t is_earlier; /* the rows were read by an earlier run, not by the model's own */
};

/* Leader. Finds the ranges of the data set's rows that earlier trainings have read, and appends a struct learnt_span
 * for each to `out`, in the order of the files. With data.one_pass, rows have no numbers yet, so it only sets
 * *is_uncertain if a file was learnt. `is_strict` ignores files that were read but perhaps not learnt, as by a run
 * that did not finish (learnt_file.is_void). */
enum status learnt_match(const struct learnt *l, const struct dataset *d, bool is_strict, struct buffer *out,
                         bool *is_uncertain, struct error *err) MUST_USE;

/* Leader. Gives a bool for each file of the data set: whether an earlier training has read the whole of this very
 * file, with today's `where` and validation split. */
enum status learnt_match_whole(const struct learnt *l, const struct dataset *d, struct buffer *out,
                               struct error *err) MUST_USE;

/* Makes each learnt file hold out the same validation rows as before. data.valid.fraction chooses them by their row
 * numbers, which would shift when a preceding file is added, deleted or grows. Collective, and only the leader needs
 * `l`. The data set must be one of data.train, and have no open scan. */
enum status learnt_keep_split(const struct learnt *l, struct dataset *d, struct error *err) MUST_USE;
/* Collective. Makes the training data also select the rows that it has left out so far: its validation rows, and
 * those that were skipped as already learnt. */
enum status learnt_drop_split(struct dataset *train, struct error *err) MUST_USE;

#endif

/* Finds the learnt files among those of a data set, also if they have been renamed, copied or
 * compressed, or have grown. */
#ifndef MTPS_DATA_PREPARED_LEARNT_MATCH_H
#define MTPS_DATA_PREPARED_LEARNT_MATCH_H

#include "data/prepared/learnt/record.h"

/* A range of rows in one file of the data set that an earlier training has read. That training has learnt only the
 * rows that passed its `where` and were no validation rows; the member `split` identifies those filters. */
struct learnt_span {
    uint64_t file_row;   /* the index of the file's first row among all rows of the data set */
    uint64_t first, end; /* the span's rows, counted within the file */
    uint64_t number;     /* the number that the training gave to the file's first row */
    uint32_t split;
    uint16_t is_guess;   /* the training read this file, but its exact rows and their numbering are unknown */
    uint16_t is_earlier; /* the rows were read by a run that the model was hot-started from, not by its own run */
};

/* Finds which rows of the data set earlier trainings have read. It appends a struct learnt_span to `out` for each
 * range of such rows, in the order of the files. With data.one_pass the rows are not numbered yet, so it only sets
 * *is_uncertain if some file was learnt. With `is_strict`, it ignores files that were read but perhaps not learnt,
 * as by an unfinished run (learnt_file.is_void). Only the leader calls it. */
enum status learnt_match(const struct learnt *l, const struct dataset *d, bool is_strict, struct buffer *out,
                         bool *is_uncertain, struct error *err) MUST_USE;

/* Leader. Gives a bool for each file of the data set: whether an earlier training has read the whole of this very
 * file, with today's `where` and validation split. */
enum status learnt_match_whole(const struct learnt *l, const struct dataset *d, struct buffer *out,
                               struct error *err) MUST_USE;

/* Leader. Tells whether the record lists all learnt files, and the data set has each of them, unchanged or grown. */
enum status learnt_match_all(const struct learnt *l, const struct dataset *d, bool *out, struct error *err) MUST_USE;

/* Makes each file that an earlier training has read keep the same validation rows. data.valid.fraction picks rows by
 * their numbers, which would otherwise shift when a preceding file is added, is deleted or grows. Collective; only
 * the leader needs `l`. `d` must come from data.train, and must not be in the middle of a scan. */
enum status learnt_keep_split(const struct learnt *l, struct dataset *d, struct error *err) MUST_USE;
/* Collective. Makes the training data also select the rows that it has left out so far: its validation rows, and
 * those that were skipped as already learnt. */
enum status learnt_drop_split(struct dataset *train, struct error *err) MUST_USE;

#endif

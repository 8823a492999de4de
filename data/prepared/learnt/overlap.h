/* Finds the rows of a data set that a model has learnt: by its samples of row fingerprints, and by applying the row
 * filters of its trainings to the files that they have read. */
#ifndef MTPS_DATA_PREPARED_LEARNT_OVERLAP_H
#define MTPS_DATA_PREPARED_LEARNT_OVERLAP_H

#include "data/prepared/learnt/record.h"

/* Rows that the model has learnt are left out of an evaluation only if at least so many unlearnt rows remain. */
enum { OVERLAP_LEAST_ROWS = 100 };

struct learnt_overlap {
    uint64_t rows;     /* the number of rows that the data set had selected */
    uint64_t learnt;   /* selected rows that the model has learnt */
    uint64_t doubtful; /* other rows that are probably learnt, since most rows near them are */
    bool is_left_out;  /* the data set no longer selects the learnt rows */
    bool is_uncertain; /* the model may have learnt other rows too */
};

/* Finds the rows of a data set that the model has learnt. Collective; only the leader needs `l`.
 *
 * With `leaves_out`, the data set then stops selecting those rows, and must have no open scan. There are two
 * exceptions. The rows stay if too few others would remain. They also stay if the model's own run has learnt any of
 * them, since the user then means to measure training rows. The second exception does not apply if the test data is
 * just the training files without data.train.where. */
enum status overlap_find(const struct learnt *l, struct dataset *d, bool leaves_out, struct learnt_overlap *out,
                         struct error *err) MUST_USE;

/* Gives the learnt rows, as overlap_find() finds them, without changing what the data set selects. *bits (mem_free)
 * gets a bit for each parsed row, which is set if the row is learnt or was left out before. It is NULL if there is
 * no such row. */
enum status overlap_list(const struct learnt *l, struct dataset *d, uint64_t **bits, struct learnt_overlap *out,
                         struct error *err) MUST_USE;

/* Lists learnt rows as overlap_list() does, but among all parsed rows, selected or not, and recognises them only by
 * the files that finished runs have read. */
enum status overlap_list_by_files(const struct learnt *l, struct dataset *d, uint64_t **bits,
                                  struct error *err) MUST_USE;

/* Lists learnt rows as overlap_list_by_files() does, but recognises them only by the model's samples of row
 * fingerprints. */
enum status overlap_list_by_samples(const struct learnt *l, struct dataset *d, uint64_t **bits,
                                    struct error *err) MUST_USE;

/* Leaves out the rows that an earlier release skipped in a hot start: the learnt training rows, except in files that
 * have a label of an added task. It is for resuming such a hot start, whose checkpoint has no checksums of rows
 * (slots.h). */
enum status overlap_skip_as_released(const struct learnt *l, struct dataset *d, uint64_t new_tasks,
                                     struct error *err) MUST_USE;

#endif

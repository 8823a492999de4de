/* Finds the rows of a data set that a model has learnt: by its samples of row fingerprints, and by applying the row
 * filters of its trainings to the files that they have read. */
#ifndef MTPS_DATA_PREPARED_LEARNT_OVERLAP_H
#define MTPS_DATA_PREPARED_LEARNT_OVERLAP_H

#include "data/prepared/learnt/record.h"

/* Rows that the model has learnt are left out of an evaluation only if at least so many unlearnt rows remain. */
enum { OVERLAP_LEAST_ROWS = 100 };

struct learnt_overlap {
    uint64_t rows;   /* the number of rows that the data set had selected */
    uint64_t learnt; /* selected rows that the model has learnt */
    /* Rows that are not in `learnt`, but that the model has probably learnt, because it has learnt most sampled rows
     * around them. */
    uint64_t doubtful;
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

/* Finds the rows that the model has learnt, as overlap_find() does, but does not remove them from the data set.
 * *bits (mem_free) gets a bit for each parsed row, which is set if the row is learnt, or had already been left out
 * of the data set. *bits is NULL if no bit would be set. */
enum status overlap_list(const struct learnt *l, struct dataset *d, uint64_t **bits, struct learnt_overlap *out,
                         struct error *err) MUST_USE;

/* Sets a bit for each row that the model has learnt, like overlap_list(), with two differences. It tests all parsed
 * rows, even those that the data set's filter rejects. And it goes only by the record of the files that finished
 * runs have read, and not by row fingerprints. */
enum status overlap_list_by_files(const struct learnt *l, struct dataset *d, uint64_t **bits,
                                  struct error *err) MUST_USE;

/* Lists learnt rows as overlap_list_by_files() does, but recognises them only by the model's samples of row
 * fingerprints. */
enum status overlap_list_by_samples(const struct learnt *l, struct dataset *d, uint64_t **bits,
                                    struct error *err) MUST_USE;

/* Leaves out the training rows of a resumed hot start whose checkpoint has no checksums of rows (slots.h). Such a run
 * has skipped the rows that the model had already learnt, except in files with a label of an added task. */
enum status overlap_skip_without_sums(const struct learnt *l, struct dataset *d, uint64_t new_tasks,
                                      struct error *err) MUST_USE;

#endif

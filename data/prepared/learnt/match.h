/* Finds the learnt files among those of a data set, also if they have been renamed, copied or
 * compressed, or have grown. */
#ifndef MTPS_DATA_PREPARED_LEARNT_MATCH_H
#define MTPS_DATA_PREPARED_LEARNT_MATCH_H

#include "data/prepared/learnt/record.h"

/* Accepted rows of one file of the data set, of which a training has learnt those that its split selects. */
struct learnt_span {
    uint64_t file_row;   /* the data set's number of the file's first row */
    uint64_t first, end; /* the span's rows, counted within the file */
    uint64_t number;     /* the number that the training gave to the file's first row */
    uint32_t split;
    uint16_t is_guess;   /* the training may have had any rows of the file, under other numbers */
    uint16_t is_earlier; /* the training is that of an earlier run */
};

/* Leader. Appends the data set's learnt spans to `out`, in the order of the files. A sample of one pass has no
 * spans, and *is_uncertain is set if it has a learnt file. `is_strict` leaves out void entries. */
enum status learnt_match(const struct learnt *l, const struct dataset *d, bool is_strict, struct buffer *out,
                         bool *is_uncertain, struct error *err) MUST_USE;

/* Leader. Gives a bool for each file of the data set: whether a training has had just that file, with
 * today's `where` and validation split. */
enum status learnt_match_whole(const struct learnt *l, const struct dataset *d, struct buffer *out,
                               struct error *err) MUST_USE;

/* Gives each learnt file its old validation split. data.valid.fraction splits rows by their numbers, which move when
 * a file before them comes, goes or grows. Collective, and only the leader needs the record. The data set is one of
 * data.train, and has no open scan. */
enum status learnt_keep_split(const struct learnt *l, struct dataset *d, struct error *err) MUST_USE;
/* Collective. Makes the training data select its validation rows too, and any learnt ones that were left out. */
enum status learnt_drop_split(struct dataset *train, struct error *err) MUST_USE;

#endif

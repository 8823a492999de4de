/* Recognises a file that was written anew, with another format or with more columns, by the values of
 * its first rows. */
#ifndef MTPS_DATA_PREPARED_LEARNT_FIRST_ROWS_H
#define MTPS_DATA_PREPARED_LEARNT_FIRST_ROWS_H

#include "data/prepared/learnt/record.h"

/* The hashes of the single ids and then of the labels in those rows. */
struct first_rows {
    struct column_hash {
        uint64_t hash, last_value;
        size_t changes; /* from one row to the next */
    } * v;              /* [n], to mem_free */
    size_t n, n_ids;
};

/* It gives no columns for a short file, or with data.one_pass. Thread-safe. */
enum status first_rows_read(const struct dataset *d, struct file_place place,
                            struct first_rows *out, struct error *err) MUST_USE;
/* Gives the hashes of the label and of the two ids that change most often. It leaves `out` as it is if
 * they change so rarely that other rows might have the same. */
void first_rows_choose(const struct first_rows *r, uint64_t out[LEARNT_COLUMNS]);
/* Whether the rows have all those columns, under any names. */
bool first_rows_have(const struct first_rows *r, const uint64_t hashes[LEARNT_COLUMNS]);

#endif

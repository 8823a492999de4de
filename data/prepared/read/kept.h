/* Reads the texts of a data set's kept columns, both of accepted rows and of the bad ones that were
 * *skipped*. Each thread needs a reader of its own, which is fastest in the order of the rows. A text is
 * valid until the reader goes to another row. */
#ifndef MTPS_DATA_PREPARED_READ_KEPT_H
#define MTPS_DATA_PREPARED_READ_KEPT_H

#include "data/prepared/dataset.h"

/* A reader of the raw columns whose texts a data set keeps beside its features. Set only `data`, which is borrowed. */
struct kept_reader {
    const struct dataset *data;
    struct cursor *cursor;
    bool gives_exact; /* may be set too; texts from Parquet can then be exact values (data/raw/parquet/exact_value.h) */
};
void kept_close(struct kept_reader *r);

/* Gives the text of a raw column that the data set keeps, in a row that is not bad. */
enum status kept_text(struct kept_reader *r, const char *column, uint64_t row, struct text *out,
                      struct error *err) MUST_USE;
/* Gives the texts of n raw columns that the data set keeps, in a row that is not bad. A missing value has a NULL
 * `s`. */
enum status kept_values(struct kept_reader *r, const char *const *columns, size_t n, uint64_t row, struct text *out,
                        struct error *err) MUST_USE;

/* Counts the bad rows that precede this good row in the files. */
enum status kept_skipped_before(struct kept_reader *r, uint64_t row, size_t *out, struct error *err) MUST_USE;
/* Gives the text of a raw column that the data set keeps, in bad row i, or "" if it has none. */
enum status kept_skipped_text(struct kept_reader *r, const char *column, size_t i, struct text *out,
                              struct error *err) MUST_USE;

#endif

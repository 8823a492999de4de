/* What the first rows of data.train hold in some of their columns. */
#ifndef MTPS_CLI_CONFIG_ROW_SAMPLE_H
#define MTPS_CLI_CONFIG_ROW_SAMPLE_H

#include "common/base/containers/sets.h"
#include "common/config/settings.h"

#define ROW_SAMPLE_SEPARATORS "|,; "

/* All counts are of rows. */
struct sampled_column {
    const char *name;
    struct key_set distinct;               /* hashes of the values */
    size_t present;                        /* not missing */
    size_t numbers;                        /* without codes such as 007 */
    size_t fractions, negative, above_one; /* among the numbers */
    double largest;
    double low, high, mean, squares; /* the squares are of distances from the mean */
    size_t
        lists[sizeof ROW_SAMPLE_SEPARATORS - 1]; /* with each separator between items */
    size_t arrays;                               /* in brackets */
    size_t vectors,
        width; /* of numbers with fractions, as long as the first such vector */
};

struct row_sample {
    struct sampled_column *columns;
    size_t n, capacity;
};

/* Asks for a column, whose name is borrowed. A zeroed sample has none. */
enum status row_sample_want(struct row_sample *sample, const char *name,
                            struct error *err) MUST_USE;
/* Bad rows are skipped, and data.train.where is not applied. */
enum status row_sample_read(struct row_sample *sample, const struct data_cfg *data,
                            struct error *err) MUST_USE;
/* NULL unless the column was asked for. */
const struct sampled_column *row_sample_find(const struct row_sample *sample,
                                             const char *name);
void row_sample_close(struct row_sample *sample);

#endif

/* Infers the settings of the features and tasks that a short file only names, from the column statistics of `mtps
 * init`. Numbers that may be ids or quantities are read in both ways. Other columns are read in one way, with a
 * warning where the values allow another. */
#ifndef MTPS_CLI_CONFIG_PLAIN_COLUMNS_H
#define MTPS_CLI_CONFIG_PLAIN_COLUMNS_H

#include "cli/init/guess_impl.h"

/* The number of quantile buckets for a numeric column that a short file only names. Buckets need no scale, and suit
 * skewed numbers, outliers and missing values alike. */
enum { PLAIN_BUCKETS = 32 };

enum plain_kind {
    PLAIN_ID,
    PLAIN_NUMBER,
    PLAIN_LIST,
    PLAIN_VECTOR,
    PLAIN_ID_AND_NUMBER, /* read in both ways; plain_reading.keys is for the id */
    PLAIN_DOUBTFUL_ID,
    N_PLAIN_KINDS
};

/* How a column that a short file only names is read, and why. The texts belong to the struct guess that has the
 * column. */
struct plain_reading {
    enum plain_kind kind; /* how a feature's column is read */
    const char *keys;     /* the settings for the column, as a YAML flow mapping */
    const char *reason;
    const char *warning; /* for the user, or NULL; columns that may not be ids share one */
};

/* Choose how a column is read as a feature, and which loss it gets as a label. The column's values must have been
 * sampled. */
struct plain_reading plain_column_feature(struct guess *g, struct guess_column *c);
struct plain_reading plain_column_loss(struct guess *g, const struct guess_column *c, const char *task);

/* Whether the sampled columns need `data.decimal: point` to read their thousands separators, and prove that sign. */
bool plain_columns_need_point(const struct guess *g);

/* Chooses how a counter is read as a feature. `counter` is NULL for a name that the first rows of a sparse text
 * format do not have. */
struct plain_reading plain_column_counter(struct guess *g, const struct counter_cfg *counter);

#endif

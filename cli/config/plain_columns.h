/* The keys of a short file's plain columns and tasks, from what the guesser of mtps init finds in
 * their values. Numbers that may be ids or quantities are read in both ways. Other columns are read
 * in one way, with a warning where the values allow another. */
#ifndef MTPS_CLI_CONFIG_PLAIN_COLUMNS_H
#define MTPS_CLI_CONFIG_PLAIN_COLUMNS_H

#include "cli/init/guess_impl.h"

/* The quantile buckets of a plain number. They need no scale, and suit skewed numbers, outliers and missing values
 * alike. */
enum { PLAIN_BUCKETS = 32 };

enum plain_kind {
    PLAIN_ID,
    PLAIN_NUMBER,
    PLAIN_LIST,
    PLAIN_VECTOR,
    PLAIN_ID_AND_NUMBER, /* `keys` then describes the id */
    PLAIN_DOUBTFUL_ID,
    N_PLAIN_KINDS
};

/* How a plain column is read, and why. The guess owns the texts. */
struct plain_reading {
    enum plain_kind kind; /* how a feature's column is read */
    const char *keys;     /* the settings for the column, as a YAML flow mapping */
    const char *reason;
    const char *warning; /* or NULL; all doubtful ids share one warning */
};

/* Choose how a column is read as a feature, and which loss it gets as a label. The column must have a profile. */
struct plain_reading plain_column_feature(struct guess *g, struct guess_column *c);
struct plain_reading plain_column_loss(struct guess *g, const struct guess_column *c, const char *task);

/* Chooses how a counter is read as a feature. It may be NULL, for a name that the first rows of sparse text do not
 * have. */
struct plain_reading plain_column_counter(struct guess *g, const struct counter_cfg *counter);

#endif

/* The smallest hashes of a data set's rows (a bottom-k sketch). They estimate how many distinct rows it has, and how
 * many of them another data set has too, in whatever order. Checkpoints store them, so the hash must not change. */
#ifndef MTPS_DATA_PREPARED_LEARNT_MIN_HASHES_H
#define MTPS_DATA_PREPARED_LEARNT_MIN_HASHES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct dataset;

enum { MIN_HASHES = 1024 };

struct min_hashes {
    struct min_hash {
        uint64_t hash, n_rows;
    } v[MIN_HASHES]; /* ascending */
    size_t n;
};

/* Collective. Gives the smallest hashes of one feature's values in the selected rows. */
enum status min_hashes_of_feature(const struct dataset *d, size_t feature, struct min_hashes *out,
                                  struct error *err) MUST_USE;
/* Collective. Gives the smallest hashes of the selected rows whose first label is above 0. A row's hash is of that
 * label, and of the features that come from the log itself. */
enum status min_hashes_of_positives(const struct dataset *d, struct min_hashes *out, struct error *err) MUST_USE;

/* Estimates the number of distinct values. */
double min_hashes_distinct(const struct min_hashes *m);
/* Estimates the share of the values of `now` that `then` has too. */
double min_hashes_share_known(const struct min_hashes *now, const struct min_hashes *then);
/* Sets *out if the data set `d` has most positive rows of an earlier log, or if most of its own are from that log.
 * `then` is the sketch (the smallest row hashes) of the earlier log's positive rows, and `now` that of d's. A new log
 * in which the same users meet the same items again is no repeat, and is recognised by its partly different labels.
 * Unless it `has_negatives`, nearly all its rows must therefore be found. Collective. */
enum status min_hashes_repeat(const struct dataset *d, const struct min_hashes *now, const struct min_hashes *then,
                              bool has_negatives, bool *out, struct error *err) MUST_USE;

#endif

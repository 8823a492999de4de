/* The recall and the nDCG of recommended lists, whoever has made them.
 *
 *   recall@K  the share of a query's targets that are among the first K items of its list
 *   ndcg@K    the sum of 1 / log2(1 + rank) over those targets, divided by its largest value
 *
 * Both are means over users, in which a user's queries count by their targets. So a user with very
 * many rows weighs no more than any other. Zeroed structs are empty. */
#ifndef MTPS_MODEL_METRICS_LIST_HITS_H
#define MTPS_MODEL_METRICS_LIST_HITS_H

#include <stdint.h>

#include "model/metrics/metric_top.h"

/* The hits of one query, or of several queries of one user. */
struct list_hits {
    double targets;
    double found, gain; /* the recall and the nDCG, each multiplied by the number of targets */
};

struct judged_list {
    const bool *is_target; /* [n] for each item of the list, the best first */
    size_t n;
    size_t n_targets; /* all items that the query should find, listed or not */
};
struct list_hits list_hits_of(struct judged_list list, size_t k);
void list_hits_add(struct list_hits *sum, struct list_hits more);

/* The mean over users of a number in [-1, 1]. The sums are integers, so they do not depend on the
 * order of adding. They hold 2^28 users. */
struct user_mean {
    int64_t n, sum, squares;
};
void user_mean_add(struct user_mean *m, double value);
void user_mean_merge(struct user_mean *m, struct user_mean other);
/* Returns the mean, or NaN without users. */
double user_mean_value(struct user_mean m);
/* The standard error, which is NaN with fewer than two users. */
double user_mean_error(struct user_mean m);

struct list_means {
    struct user_mean recall, ndcg;
};
/* Adds one user's hits to the means. A user without targets is left out. */
void list_means_add(struct list_means *m, struct list_hits user);
void list_means_merge(struct list_means *m, const struct list_means *other);
struct metric_top list_means_value(const struct list_means *m, size_t k);

#endif

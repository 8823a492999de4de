/* Checks that a bundle's recommendations have the right scores. A recommendation scores items from the user's vector
 * and the items' vectors. The check scores each recommended item again as an ordinary row with the user's and the
 * item's inputs, and compares the two scores. Scores of ordinary rows are checked against the checkpoint elsewhere. */
#ifndef MTPS_CLI_VERIFY_EXPORT_VERIFY_LISTS_H
#define MTPS_CLI_VERIFY_EXPORT_VERIFY_LISTS_H

#include "serve/infer/loaded.h"

/* The allowed difference between an item's score in a recommendation and its score as a whole row, whose sums have
 * another order. */
#define LISTS_PROMISE 1e-4

/* The outcome of the lists that were checked so far. A zeroed struct is ready. */
struct lists_compared {
    uint64_t lists, items; /* lists that were checked; items of the catalogue */
    double most;           /* the largest difference of a score; relative if the score is beyond 1 */
};

/* Recommends items for the user of one input row, values[n_values], and compares their scores with those of whole
 * rows. It does nothing once enough lists are checked. */
enum status verify_lists_add(struct lists_compared *c, struct mtps_scorer *scorer, const struct mtps_value *values,
                             size_t n_values, struct error *err) MUST_USE;

#endif

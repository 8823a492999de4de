/* Warms up a new version of a model, by precomputing the items that the previous version has ranked lately.
 *
 * Only the items' ids pass from one version to the next, so no score can come from the old weights. The new version
 * computes their partial results of the forward pass once, into a cache that all its scorers search after their own.
 * So warming up takes no longer with more threads. */
#ifndef MTPS_SERVE_INFER_RANK_WARM_UP_H
#define MTPS_SERVE_INFER_RANK_WARM_UP_H

#include "serve/infer/rank/item_cache.h"

/* The items' partial results of the forward pass that warming up has computed, and that all scorers of a version
 * share. Read-only once the model has a scorer. */
struct warm_items {
    struct item_cache cache;
    size_t item_input; /* the index of the input that has the item id, by which the cache is keyed */
    size_t n_inputs;
    size_t inputs[]; /* [n_inputs] which inputs were sent per candidate in the old version's last request */
};
void warm_items_destroy(struct warm_items *w);

/* The limits on precomputing recently ranked items for a new version. The newest are taken first, until one limit is
 * reached. */
struct warm_up_limits {
    size_t bytes; /* the most bytes of the items' partial results */
    double seconds;
};
/* The default time limit for warming up. It delays a new version only a little, and is enough for the items of the
 * last few hundred requests. */
#define WARM_UP_SECONDS 0.005

/* Precomputes in `m` the items that the model `earlier` has ranked lately, as mtps_warm_up() does, but within these
 * limits of time and memory. ST_USAGE if `m` already has a scorer. */
enum status warm_up_model(struct mtps_model *m, struct mtps_model *earlier, struct warm_up_limits limits,
                          struct error *err) MUST_USE;

#endif

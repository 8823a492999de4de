/* Prepares a new version for the requests to rank that an earlier one has had.
 *
 * Only ids pass from one version to the next. Their partials are computed by the new version, once
 * for all its scorers, which look there after their own caches. So warming up takes no longer with
 * more threads, and no score can come from the earlier weights. */
#ifndef MTPS_SERVE_INFER_RANK_WARM_UP_H
#define MTPS_SERVE_INFER_RANK_WARM_UP_H

#include "serve/infer/rank/item_cache.h"

/* The items' partial results of the forward pass that warming up has computed, and that all scorers of a version
 * share. Read-only once the model has a scorer. */
struct warm_items {
    struct item_cache cache;
    size_t item_input; /* the input whose ids the cache has */
    size_t n_inputs;
    size_t inputs[]; /* the inputs that the candidates had in the previous version's last request */
};
void warm_items_destroy(struct warm_items *w);

/* The limits on precomputing recently ranked items for a new version. The newest are taken first, until one limit is
 * reached. */
struct warm_up_limits {
    size_t bytes; /* the most bytes of the items' partial results */
    double seconds;
};
/* The default time for warming up. A version is ready a little later, and has the items of the last few hundred
 * requests. */
#define WARM_UP_SECONDS 0.005

/* mtps_warm_up() with other limits. ST_USAGE if the model has a scorer. */
enum status warm_up_model(struct mtps_model *m, struct mtps_model *earlier, struct warm_up_limits limits,
                          struct error *err) MUST_USE;

#endif

/* The metrics of a model on *new items*, which training never saw, beside a rival that needs no
 * training: the cosine of the item's vector with the mean of the user's vectors
 * (docs/reference/metrics.md). They exist only if the model reads vectors of its items. */
#ifndef MTPS_WORKER_EVAL_NEW_ITEMS_H
#define MTPS_WORKER_EVAL_NEW_ITEMS_H

#include "data/prepared/items/queries.h"
#include "model/metrics/list_hits.h"
#include "model/metrics/metric.h"
#include "worker/eval/scorer.h"
#include "worker/eval/top_items.h"

/* ---- ranking tasks (new_items_ranked.c) ----
 *
 * An item is new if its id has no trained embedding. The user's vectors are those of the training rows
 * whose label is above the mean, so there is no cosine unless the session has training rows. */

/* Measures the ranking tasks on new items. Local, for the leader. results[n_scores] are the model's on spec->data,
 * and get their new_items. A failure is only a warning. */
void new_items_rank(const struct scorer_spec *spec, struct metric_result *results);

/* ---- retrieval tasks (new_items_recall.c) ----
 *
 * An item is new if the catalogue has it only from the side table. Each query of a known user with
 * such a target gets a list of new items alone. The user's vectors are those of the history that the
 * model reads. */

/* One worker's queries, with the model's vectors. All is borrowed. */
struct new_items_queries {
    const struct scorer_spec *spec;
    const struct queries *queries;
    const struct item_vectors *items; /* the item vectors of the catalogue's current slice */
    const float *users;               /* [queries->n, items->width] the users' vectors */
    const bool *is_known;             /* [queries->n] whether the model knows the query's user */
};

enum { NEW_ITEMS_CLUSTERS = 1024 };

/* The recall of new items by the model and by the cosine baseline, at the first K of metrics.top_k. A zeroed struct
 * is empty. */
struct new_items_recall {
    struct user_mean model, cosine, lead;
    /* Sums for the standard error of the model's lead over the cosine baseline, clustered by item. For each new item
     * among the test items, they are its weight in the users' recalls and its contribution to that lead. Items share
     * an entry if there are more items than entries. The numbers are fixed-point, so that their sums do not depend
     * on the number of workers. */
    struct new_items_cluster {
        int64_t weight, lead;
    } clusters[NEW_ITEMS_CLUSTERS];
};

/* new_items_open() begins a search for each query's best items among those that training never saw. It sets *out to
 * NULL if there is nothing to measure, and the other functions on a search accept NULL. Close *out also after a
 * failure. */
struct new_items_search;
enum status new_items_open(const struct new_items_queries *of, struct new_items_search **out,
                           struct error *err) MUST_USE;
/* Searches the new items in of->items, the current slice of the catalogue. The slices come in order, and begin at
 * multiples of SCORE_BLOCK. */
enum status new_items_search_slice(struct new_items_search *s, struct error *err) MUST_USE;
enum status new_items_add_users(struct new_items_search *s, struct new_items_recall *out, struct error *err) MUST_USE;
void new_items_close(struct new_items_search *s);

void new_items_merge(struct new_items_recall *sum, const struct new_items_recall *more);
struct metric_new_items new_items_result(const struct new_items_recall *sum, const struct catalogue *c);

#endif

/* Scores the candidates of one user. The part of the forward pass that depends only on the user (infer_split.h) is
 * computed once for a request, that of an item is cached between requests, and only the rest is computed for each
 * candidate. */
#ifndef MTPS_SERVE_INFER_RANK_RANKER_H
#define MTPS_SERVE_INFER_RANK_RANKER_H

#include "serve/infer/loaded.h"

/* A scorer's state for ranking candidates. To begin, set cache_bytes and zero the rest. */
struct rank_work {
    struct ranker *ranker; /* NULL before the first request */
    size_t cache_bytes;    /* the most memory for cached items */
    float *unranked;       /* the scores of all candidates, before they are ordered */
    double *sort_keys;     /* each candidate's score to rank by, unrounded */
    size_t max_unranked, max_sort_keys;
};
void rank_work_close(struct rank_work *w);

/* One score of all candidates before it is rounded, to sort them by. */
struct ranker_keys {
    size_t by; /* the index of the score to rank by */
    double *v; /* [n_candidates] gets each candidate's unrounded score */
};

/* Fills scores[n_candidates, mtps_n_scores] of a request whose pointers and inputs are valid.
 * It also fills the keys unless they are NULL. After a failure, *at is the candidate at fault,
 * or SIZE_MAX if it is not a candidate's. */
enum status ranker_score(struct mtps_scorer *s, const struct mtps_request *request, float *scores,
                         const struct ranker_keys *keys, size_t *at, struct error *err) MUST_USE;

/* ---- warming up (warm_up.h) ---- */

/* Adds the request's items to the scorer's cache, until that is full, and scores nothing. */
enum status ranker_cache_items(struct mtps_scorer *s, const struct mtps_request *request, struct error *err) MUST_USE;
/* Moves the scorer's cache of items to the caller, as a read-only one. The scorer may only be destroyed afterwards. */
struct item_cache;
void ranker_give_cache(struct mtps_scorer *s, struct item_cache *to);
/* Touches the item cache's memory for its first items, so that the first requests cause no page faults there. */
void ranker_touch_cache(struct mtps_scorer *s);

#endif

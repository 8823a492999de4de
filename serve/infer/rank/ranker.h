/* Scores the candidates of one user. The user's partial (infer_split.h) is computed once for a
 * request, an item's is kept between requests, and only the rest is computed for each candidate. */
#ifndef MTPS_SERVE_INFER_RANK_RANKER_H
#define MTPS_SERVE_INFER_RANK_RANKER_H

#include "serve/infer/chunk.h"

/* A scorer gets its ranker with its first request. NULL is fine. */
void ranker_destroy(struct ranker *r);

/* Fills scores[n_candidates, mtps_n_scores] of a request whose pointers and inputs are valid.
 * After a failure, *at is the candidate at fault, or SIZE_MAX if it is not a candidate's. */
enum status ranker_score(struct mtps_scorer *s, const struct mtps_request *request,
                         float *scores, size_t *at, struct error *err) MUST_USE;

#endif

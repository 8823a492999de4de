/* The `:rank` form: one user, candidates, and the best of them in order.
 *
 *   {"user": {"user_id": 7}, "candidates": [17, 4711, 5], "top_k": 2, "by": "feed"}
 *   -> {"by": "feed", "ranking": [{"index": 2, "scores": {"click": 0.5, "feed": 0.7}}, ...]}
 *
 * Candidates are rows or columns as in rows_json.h, or bare ids. These are values of the input
 * that "item" names, or else of the only one that the user leaves, apart from the time.
 * "events" is as in rows_json.h, and "params" as in params_json.h. "with_features" adds
 * the "features" of each ranked candidate (features_json.h). "log" is as in log_json.h.
 * TensorFlow Serving's names work too:
 * "context" for the user, and "examples", "instances" or "inputs" for the candidates. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_RANK_JSON_H
#define MTPS_SERVE_HTTP_PROTOCOL_RANK_JSON_H

#include "serve/http/protocol/ask.h"

/* The arguments of mtps_rank. Its scores go to ask.scores. */
struct ask_rank {
    struct mtps_request request;
    size_t by;
    size_t top_k;  /* the candidates to return; at most as many as there are */
    size_t *order; /* [top_k] the indices of the best candidates, in order */
};

/* Reads a `:rank` request into a->rank. */
enum ask_status rank_json_read(struct ask *a, const struct ask_body *body, struct error *err) MUST_USE;
void rank_json_write(const struct ask *a, struct jsonout *out);
/* Writes the member "scores" of one item. */
void rank_json_write_scores(const struct names *names, const float *scores, struct jsonout *out);

#endif

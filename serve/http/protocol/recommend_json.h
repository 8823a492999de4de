/* The `:recommend` form: one user, and the best items of the whole catalogue in order.
 *
 *   {"user": 7, "context": {"hour": 21}, "top_k": 2, "filter": "duration < 60",
 *    "exclude": [17], "max_per": {"author": 1}}
 *   -> {"by": "feed", "retrieved_by": "model",
 *       "items": [{"id": "5", "scores": {"click": 0.5, "next": 3.1, "feed": 0.7}}, ...]}
 *
 * "user" is a row as in rows_json.h, or the value of data.user alone. "context" adds further
 * inputs to that row. "events" is as in rows_json.h, and "params" as in params_json.h.
 * "candidates" is their number. "keep_seen" allows items that the user has seen, and "drop_seen"
 * forbids them.
 *
 * An answer has "next", which a request sends as "after" to get the next page. "explore" has the
 * members of struct mtps_exploration. With it, the answer has "seed", and each item "probability".
 *
 * The `:similar` form also has "items": an item or a list of them, each an id or a row.
 *
 * The `:user_vector` form has only "user", "context" and "events".
 *
 *   {"user": 7} -> {"vector": [0.25, -1.5, 1]} */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_RECOMMEND_JSON_H
#define MTPS_SERVE_HTTP_PROTOCOL_RECOMMEND_JSON_H

#include "serve/http/protocol/ask.h"

enum { RECOMMEND_DEFAULT_TOP_K = 20 };

struct ask_recommend {
    struct mtps_query query;
    struct mtps_limit limits[MTPS_MAX_LIMITS];
    struct mtps_related related; /* the items sent to `:similar`, as rows with the optional inputs; else its n is 0 */
    struct mtps_page_options options;
    struct mtps_exploration exploration;
    /* The answer. The arrays of `list` and `page` are in the request's memory. */
    struct mtps_recommendations list;
    struct mtps_page page;
    float *vector; /* [mtps_vector_width] the answer to `:user_vector`; else NULL */
};

/* Read a `:recommend`, `:similar` or `:user_vector` request into a->recommend. */
enum ask_status recommend_json_read(struct ask *a, const struct ask_body *body, struct error *err) MUST_USE;
enum ask_status recommend_json_read_similar(struct ask *a, const struct ask_body *body, struct error *err) MUST_USE;
enum ask_status recommend_json_read_vector(struct ask *a, const struct ask_body *body, struct error *err) MUST_USE;
/* Answers a parsed request with a recommended list or a user's vector, and counts the candidates in a->n_rows. A
 * request that is wrong in any way is MTPS_DATA. */
enum mtps_status recommend_json_answer(struct ask *a, struct mtps_scorer *scorer, struct mtps_error *error);
void recommend_json_write(const struct ask *a, struct jsonout *out);

#endif

/* The values that the features of a row had (mtps_show_features), for a request that has asked
 * for them with "with_features". Each feature is a member of the row's object:
 *
 *   {"user": {"value": "u7", "missing": false, "unknown": true},
 *    "age":  {"value": null, "missing": true, "unknown": false},
 *    "tags": {"value": ["a", "b"], "missing": false, "unknown": true, "unknown_items": ["b"]}}
 *
 * A weighted list has "weights" too. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_FEATURES_JSON_H
#define MTPS_SERVE_HTTP_PROTOCOL_FEATURES_JSON_H

#include "serve/http/protocol/ask.h"

/* Writes the feature values of each answered row as JSON into a->features, as texts that end with 0. Call it right
 * after this scorer has answered the request. MTPS_NOMEM if the request's memory is used up. */
enum mtps_status features_json_make(struct ask *a, struct mtps_scorer *scorer, struct mtps_error *error);

#endif

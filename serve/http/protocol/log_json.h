/* What requests for lists and their answers have for the log of lists (list_log/list_log.h).
 *
 *   {"user": 7, "log": {"session": "a7", "device": "ios"}} -> {"request_id": "...", ...}
 *
 * "log" gives further columns to the logged rows, and the model does not see them. A server that
 * writes no log accepts it too, so that clients need not know. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_LOG_JSON_H
#define MTPS_SERVE_HTTP_PROTOCOL_LOG_JSON_H

#include "serve/http/protocol/ask.h"

enum { LOG_JSON_MAX_COLUMNS = 64, LOG_JSON_MAX_NAME = 255 };

/* The columns of the log of served lists that the server fills itself. Those of the scores are named with a prefix. */
enum own_column {
    OWN_REQUEST_ID,
    OWN_SERVED_AT,
    OWN_ENDPOINT,
    OWN_VERSION,
    OWN_SIMILAR_TO,
    OWN_POSITION,
    OWN_PROBABILITY,
    N_OWN_COLUMNS
};
extern const char *const log_json_own_columns[N_OWN_COLUMNS];
#define LOG_SCORE_PREFIX "score_"
/* The server adds columns of its own to the log of served lists. If the model has an input with the name of one,
 * that column's name gets this prefix. */
#define LOG_CLASH_PREFIX "mtps_"
/* The prefix of a value that a request has sent for a column of a side table or a counter. */
#define LOG_SENT_PREFIX "sent."

/* A further column to log, from the request's member "log". */
struct ask_column {
    struct text name;
    struct mtps_value value; /* a single value, never a list */
};

/* Reads the value of "log" into a->logged. */
enum ask_status log_json_read(struct ask *a, struct jsonin *r, struct error *err) MUST_USE;
/* Writes the member "request_id", if the request has an id. */
void log_json_write_id(const struct ask *a, struct jsonout *out);

#endif

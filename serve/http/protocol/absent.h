/* Finds the model's inputs that a row of a request omits; an explicit null counts as given. An omitted input is
 * scored as missing, and the answer names it. But if it would come from a side table or a counter that the export
 * has left out of the bundle, the request is refused. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_ABSENT_H
#define MTPS_SERVE_HTTP_PROTOCOL_ABSENT_H

#include "serve/http/protocol/ask.h"

/* Starts counting how many rows give each input, before a request is read. Without this call, as for a request's
 * events, nothing is counted. */
enum ask_status absent_begin(struct ask *a, struct error *err) MUST_USE;

static inline void absent_given_on_row(struct ask *a, size_t input)
{
    if (a->given && input < a->names->n_inputs) a->given[input]++;
}

/* Notes that all rows have an input: as a column, or as a value that they share. */
static inline void absent_given_on_all(struct ask *a, size_t input)
{
    if (a->given && input < a->names->n_inputs) a->given[input] = SIZE_MAX / 2;
}

/* Lists in a->absent the inputs that the request has not given, after it is read. It refuses the request if the
 * export has left out such an input's side table or counter states. */
enum ask_status absent_check(struct ask *a, enum mtps_request_kind kind, struct error *err) MUST_USE;

/* Both write the names of the model's inputs that the request has omitted into the JSON answer, if there are any.
 * The second writes them as a parameter of the KServe protocol, which is one comma-separated string. */
void absent_write(const struct ask *a, struct jsonout *out);
void absent_write_parameter(const struct ask *a, struct jsonout *out);

#endif

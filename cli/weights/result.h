/* The result of a search, for people and for programs (docs/serve/ranking.md). */
#ifndef MTPS_CLI_WEIGHTS_RESULT_H
#define MTPS_CLI_WEIGHTS_RESULT_H

#include <jansson.h>

#include "cli/weights/search.h"

/* Prints the result as text. `picture` is the path of the picture. */
void result_print(const struct search *s, const char *picture);
/* Returns the result as JSON (a new reference), or NULL when out of memory. */
json_t *result_json(const struct search *s, const char *picture);

/* Logs what speaks against the chosen weights. */
void result_warn(const struct search *s);
/* Says which constraint no trial has met. */
void result_explain_infeasible(const struct search *s, struct error *err);

/* Appends "a=8 b=0.5": the parameters of the goal's score in a trial, each after `prefix`. */
void result_put_params(const struct search *s, size_t trial, const char *prefix, struct buffer *out);

#endif

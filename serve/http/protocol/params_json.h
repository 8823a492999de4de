/* The values that a request gives to parameters of named scores. The others keep the
 * values of the bundle. A value is a finite number, or a string that holds one.
 *
 *   :predict   "params": {"a": 4}
 *   /infer     "parameters": {"params.a": 4}, since this protocol allows no object there */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_PARAMS_JSON_H
#define MTPS_SERVE_HTTP_PROTOCOL_PARAMS_JSON_H

#include "serve/http/protocol/ask.h"

/* Reads the object of "params" into a->params. */
enum ask_status params_json_read(struct ask *a, struct jsonin *r, struct error *err) MUST_USE;

/* Whether this member of KServe's "parameters" is meant for a named score. */
bool params_json_owns(const struct ask *a, struct text key);
/* Reads the value of a member that params_json_owns() into a->params. */
enum ask_status params_json_read_member(struct ask *a, struct text key, struct jsonin *r, struct error *err) MUST_USE;

/* Writes the bundle's defaults for the parameters of named scores, as members of KServe's "parameters". */
void params_json_write_members(const struct mtps_model *m, struct jsonout *out);

#endif

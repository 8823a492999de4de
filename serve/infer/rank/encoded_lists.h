/* Detects models that run a transformer over a user's list again for each candidate. That work must count against a
 * request's limit, but the usual cost of a candidate (serve/infer/meter.h) covers only attention. */
#ifndef MTPS_SERVE_INFER_RANK_ENCODED_LISTS_H
#define MTPS_SERVE_INFER_RANK_ENCODED_LISTS_H

#include <stdbool.h>

struct mtps_model;

/* Whether a transformer of the model reads more than the user's lists, such as the candidate appended to a history.
 * It must then run again for each candidate. */
bool encoded_lists_may_read_item(const struct mtps_model *model);

#endif

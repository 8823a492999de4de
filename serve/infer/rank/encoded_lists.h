/* Finds the models whose work on a user's list grows with the candidates, beyond the attention that
 * the meter counts (serve/infer/meter.h). */
#ifndef MTPS_SERVE_INFER_RANK_ENCODED_LISTS_H
#define MTPS_SERVE_INFER_RANK_ENCODED_LISTS_H

#include <stdbool.h>

struct mtps_model;

/* Whether a transformer reads more than lists, such as the candidate behind a history. */
bool encoded_lists_may_read_item(const struct mtps_model *model);

#endif

/* Decides what the empty labels of a later funnel step mean.
 *
 * If the cells are empty mainly where an earlier step did not happen, they mean 0 there. If they are about
 * as often empty after that step, as on the days before the label was logged, they are unknown. */
#ifndef MTPS_DATA_PREPARED_FIT_FUNNEL_GAPS_H
#define MTPS_DATA_PREPARED_FIT_FUNNEL_GAPS_H

#include "data/feature/funnel.h"

/* Decides whether a task's empty labels are filled with 0, and sets *fills for funnel_fill(). ST_DATA if the
 * training rows have empty cells of both meanings. */
enum status funnel_gaps_decide(const struct settings *s, size_t task, const struct funnel_rows *rows, bool *fills,
                               struct error *err) MUST_USE;

#endif

/* Checks the vectors in the copy of a side table before a followed job takes it. It needs no servers,
 * and does nothing for a table without vectors. Errors name the original files. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_VECTORS_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_VECTORS_H

#include "data/prepared/follow/joins/side_trial.h"

/* Checks the vectors in the side table's files that its previous version, `before`, lacks. `before` may be zeroed.
 * ST_DATA for a bad vector, or if the replaced files had the vectors of another encoder. */
enum status side_vectors_check(const struct side_trial *spec, struct copy before, struct error *err) MUST_USE;

#endif

/* Checks the embedding vectors in a new version of a side table, before a followed job begins to use it. It needs no
 * servers, and does nothing for a table without vectors. It reads the job's copies of the files, but its errors name
 * the originals. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_VECTORS_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_VECTORS_H

#include "data/prepared/follow/joins/side_trial.h"

/* Checks the vectors in those files of a side table that are new since its previous version, `before`, which is
 * zeroed if there is none. ST_DATA for a bad vector, or if the vectors differ so much from those that they replace
 * that another encoder must have made them. */
enum status side_vectors_check(const struct side_trial *spec, struct copy before, struct error *err) MUST_USE;

#endif

/* Finds the ids whose positive rows shape what a retrieval task learns for everybody:
 *
 *   a user with far more rows than the other busy users     a crawler, or the id of all guests
 *   a user whose repeats make an item a frequent one        a monitor, or a page that reloads
 *   an item with far more rows than any other               a placeholder
 *
 * Their rows are still learnt, because only the log's owner can tell them from a large customer or
 * a best seller. */
#ifndef MTPS_WORKER_CHECKS_DOMINANT_IDS_H
#define MTPS_WORKER_CHECKS_DOMINANT_IDS_H

#include "data/prepared/dataset.h"

struct dominant_ids;
/* Creates the check, which borrows the settings. *out is NULL without a retrieval task. */
enum status dominant_ids_create(const struct settings *s, struct dominant_ids **out, struct error *err) MUST_USE;
void dominant_ids_destroy(struct dominant_ids *d);

/* Samples rows from all over the data set, and warns once of each user or item that has far more positive rows than
 * the others. A small pass is judged together with the passes before it. */
enum status dominant_ids_check(struct dominant_ids *d, const struct dataset *rows, struct error *err) MUST_USE;

#endif

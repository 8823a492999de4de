/* Converts the earlier formats of a checkpoint's arrays `catalogue` and `histories`.
 *
 * If *bytes has an earlier format, a conversion writes it to the empty `room` and points *bytes there. Damaged bytes
 * stay as they are, so that today's reader refuses their format. */
#ifndef MTPS_DATA_UPGRADE_RETRIEVAL_H
#define MTPS_DATA_UPGRADE_RETRIEVAL_H

#include "data/prepared/retrieval/histories.h"

enum status upgrade_catalogue(struct text *bytes, struct buffer *room, struct error *err) MUST_USE;
/* Converts only those histories that `c`, a counter of `h`, takes. */
enum status upgrade_histories(const struct histories *h, const struct counter_histories *c, struct text *bytes,
                              struct buffer *room, struct error *err) MUST_USE;

/* Whether a stored catalogue lacks the latest positive rows, so that recent popularity is unknown. */
bool upgrade_catalogue_lacks_latest_rows(struct text bytes);
/* Whether stored histories lack the seen items, for which the longest list counter must then stand in. */
bool upgrade_histories_lack_seen_items(struct text bytes);

#endif

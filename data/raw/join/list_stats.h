/* A side table made of lists (`items` of a join): of all rows with the same key, how many there
 * are, and in which share of them the item is also in another list.
 *
 *   share = (rows in which it is + smooth * share over all rows) / (rows + smooth)
 *
 * So a key with few rows has nearly the share of all. */
#ifndef MTPS_DATA_RAW_JOIN_LIST_STATS_H
#define MTPS_DATA_RAW_JOIN_LIST_STATS_H

#include "data/raw/raw.h"

struct list_stats;
/* names: [n] columns of the table, items->count or others of `items`; borrowed. */
enum status list_stats_create(const struct source_cfg *source, const char *const *names,
                              size_t n, struct list_stats **out,
                              struct error *err) MUST_USE;
void list_stats_destroy(struct list_stats *t);

/* fields: the key, then the columns, "1" or "0". */
enum status list_stats_add(struct list_stats *t, const struct raw_field *fields,
                           struct error *err) MUST_USE;
/* Rows of the table, in the order in which their keys came. fields: the key, then the columns;
 * valid until the next call. */
size_t list_stats_rows(const struct list_stats *t);
const struct raw_field *list_stats_row(struct list_stats *t, size_t row);

#endif

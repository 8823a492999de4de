/* A side table computed from lists (`items` of a join). For each key it has the number
 * of rows, and the rate at which the item is also in another list:
 *
 *   rate = (hits + smooth * overall rate) / (rows + smooth)
 *
 * So a key with few rows gets nearly the overall rate. */
#ifndef MTPS_DATA_RAW_JOIN_LIST_STATS_H
#define MTPS_DATA_RAW_JOIN_LIST_STATS_H

#include "data/raw/raw.h"

struct list_stats;
/* Makes an empty table. `names` are the n columns to compute, items->count or keys of items->in; they are borrowed. */
enum status list_stats_create(const struct source_cfg *source, const char *const *names, size_t n,
                              struct list_stats **out, struct error *err) MUST_USE;
void list_stats_destroy(struct list_stats *t);

/* Counts one row for its key. fields[0] is the key. Each further field is "1" or "0", and says whether the row is a
 * hit for that column's rate. */
enum status list_stats_add(struct list_stats *t, const struct raw_field *fields, struct error *err) MUST_USE;
/* Give the table's rows, numbered in the order in which their keys first appeared. A row's fields are the key and
 * then the columns; they are valid until the next call. */
size_t list_stats_rows(const struct list_stats *t);
const struct raw_field *list_stats_row(struct list_stats *t, size_t row);

#endif

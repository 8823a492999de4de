/* A side table made of lists (`items` of a join): of all rows with the same key, how many there
 * are, and in which share of them the item is also in another list.
 *
 *   share = (rows in which it is + smooth * share over all rows) / (rows + smooth)
 *
 * So a key with few rows has nearly the share of all. */
#ifndef MTPS_DATA_RAW_TALLY_H
#define MTPS_DATA_RAW_TALLY_H

#include "data/raw/raw.h"

struct raw_tally;
/* names: [n] columns of the table, items->count or others of `items`; borrowed. */
enum status raw_tally_create(const struct source_cfg *source, const char *const *names,
                             size_t n, struct raw_tally **out,
                             struct error *err) MUST_USE;
void raw_tally_destroy(struct raw_tally *t);

/* fields: the key, then the columns, "1" or "0". */
enum status raw_tally_add(struct raw_tally *t, const struct raw_field *fields,
                          struct error *err) MUST_USE;
/* Rows of the table, in the order in which their keys came. fields: the key, then the columns;
 * valid until the next call. */
size_t raw_tally_rows(const struct raw_tally *t);
const struct raw_field *raw_tally_row(struct raw_tally *t, size_t row);

#endif

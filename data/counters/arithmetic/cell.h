/* A counter's value as the field of a row, which features read like any other column. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_CELL_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_CELL_H

#include "data/counters/arithmetic/state.h"
#include "data/feature/feature_uses.h"

/* The memory of a field. A zeroed struct is ready. */
struct counter_cell {
    struct raw_typed typed;
    struct text text, *items;
    size_t max_items;
    char digits[48];
};
void counter_cell_close(struct counter_cell *cell);

/* Makes the field that features read. A number is typed if its column's use allows that, and else
 * a text. A list has one text for each id, which is never split again, and points into the value. */
enum status counter_cell_set(struct counter_cell *cell, const struct counter_value *value,
                             enum column_use use, struct raw_field *out,
                             struct error *err) MUST_USE;
/* The same for a list of COLUMN_KEYS, which has the hashes of its n ids, at least one. */
void counter_cell_set_keys(struct counter_cell *cell, const uint64_t *keys, size_t n,
                           struct raw_field *out);

/* A field as one text, for a column that is written out or filtered by. A counter's list becomes a
 * JSON array in `room`, which remembers a failure. The text's s is NULL if the field is missing. */
struct text counter_field_text(const struct raw_field *field, struct buffer *room);

#endif

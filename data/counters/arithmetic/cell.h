/* A counter's value as the field of a row, which features read like any other column. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_CELL_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_CELL_H

#include "data/counters/arithmetic/state.h"
#include "data/feature/field.h"

enum { COUNTER_DIGITS = 48 };

/* The memory behind the field that holds one counter's value for a row. A zeroed struct is ready. */
struct counter_cell {
    struct datum typed;
    struct text text, *items;
    size_t max_items;
    char digits[COUNTER_DIGITS];
};
void counter_cell_close(struct counter_cell *cell);

/* Turns a counter's value into the field that features read. A number is stored in binary if the readers of its
 * column, `use`, allow that, and otherwise as text. A fraction that is needed as text is stored in binary too,
 * because with `data.decimal: comma` a text such as 54.781 would be read as 54781. A list gets one text for each id,
 * which is never split again and points into `value`. */
enum status counter_cell_set(struct counter_cell *cell, const struct counter_value *value, enum column_use use,
                             struct raw_field *out, struct error *err) MUST_USE;
/* Makes the field of a list that is only read as embedding keys (COLUMN_KEYS), from the hashes of its n ids. n is at
 * least 1. */
void counter_cell_set_keys(struct counter_cell *cell, const uint64_t *keys, size_t n, struct raw_field *out);

/* Whether the field is a counter's list. */
static inline bool counter_field_is_list(const struct raw_field *field)
{
    return field->typed && field->typed->kind == DATUM_IDS;
}

/* Returns the text of a field that is no list; its s is NULL if the field is missing. A counter's binary number is
 * formatted into digits[COUNTER_DIGITS], so that the settings `values` read it back as the same number. With a
 * decimal comma, for example, 54.781 is written as 54.7810, whose point cannot be a thousands separator. */
struct text counter_field_digits(const struct raw_field *field, const struct values_cfg *values, char *digits);
/* Returns the text of any field, for writing it out or filtering by it. A number is spelt as by
 * counter_field_digits(), and a counter's list becomes a JSON array. The text may be in `room`, which remembers a
 * failure. */
struct text counter_field_text(const struct raw_field *field, const struct values_cfg *values, struct buffer *room);

#endif

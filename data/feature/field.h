/* Turns a typed value into the field of a row. Files, data frames and requests all come through here, so a value has
 * the same markers, key and number on every route.
 *
 * Numbers and lists stay typed for the features. A column gets a text only if one of its readers needs that
 * (COLUMN_TEXT), as a side table, a filter or substr() does. */
#ifndef MTPS_DATA_FEATURE_FIELD_H
#define MTPS_DATA_FEATURE_FIELD_H

#include "data/feature/feature_uses.h"
#include "data/feature/values/datum.h"

/* How a column is read. Its pointers are borrowed. */
struct field_form {
    const struct values_cfg *values;
    enum column_use use;
    const struct list_cfg *missing;
    bool alone, is_numeric;   /* only `missing` marks missing values, no defaults; compare them as numbers too */
    bool has_comma_items;     /* a comma separates list items and is no decimal sign: -1,0 has two */
    const char *split, *pair; /* the `split` and `weight_split` of its lists, or NULL */
    bool keeps_gaps;          /* the column is a list of numbers, whose missing elements keep their positions */
    bool joins;               /* a list is written as a|b where that is unambiguous, instead of as JSON */
};

/* Scratch memory that holds the converted value of one field of a row. A zeroed struct is ready. */
struct field_room {
    struct datum datum;
    struct text text;
    char digits[VALUES_ID];
    struct buffer list; /* the text of a list, or the numbers of a vector */
};
void field_room_close(struct field_room *room);

/* Trims a text, and returns false if it stands for a missing value. */
static inline bool field_text_is_present(const struct field_form *form, struct text *t)
{
    if (!form->has_comma_items) return values_present_as(form->values, form->missing, form->alone, form->is_numeric, t);
    struct values_cfg points = *form->values;
    points.decimal = DECIMAL_POINT;
    return values_present_as(&points, form->missing, form->alone, false, t);
}
/* Whether one of the column's markers of missing values may be a number. */
bool field_marks_numbers(const struct field_form *form);
/* Whether a flat list in this column is passed on as typed values, instead of being turned into a text. */
bool field_takes_lists(const struct field_form *form);

/* Converts a typed value `d` into the row's field *out. The field points into `room` and into the memory of `d`, so
 * both must outlive it. Returns false when memory is short. It is up to the caller to refuse a list that the column
 * cannot take, and to replace a list of one value by that value. */
bool field_of_datum(const struct field_form *form, const struct datum *d, struct field_room *room,
                    struct raw_field *out) MUST_USE;

#endif

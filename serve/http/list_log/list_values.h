/* Writes the values of the log of lists as JSON.
 *
 * Requests may spell one value in several ways, such as 7 and "7", but most readers of JSON Lines
 * need one type in a column. So each column has a form, and its values are converted such that
 * training reads what the model has got. A missing value is null in every form. */
#ifndef MTPS_SERVE_HTTP_LIST_LOG_LIST_VALUES_H
#define MTPS_SERVE_HTTP_LIST_LOG_LIST_VALUES_H

#include "common/base/containers/buffer.h"
#include "common/base/text/text.h"
#include "common/config/settings.h"
#include "serve/infer/include/mtps.h"

enum logged_type {
    LOGGED_TEXT,   /* a string */
    LOGGED_NUMBER, /* a number with a point or an exponent */
    LOGGED_TIME,   /* a time, as a whole number of its unit */
    LOGGED_LIST,   /* an array of strings */
    LOGGED_VECTOR  /* an array of numbers */
};

/* How the values of one logged column are written. Its pointers borrow from the model. */
struct logged_form {
    enum logged_type type;
    const struct values_cfg *values;
    const char *split, *pair;       /* a list's separators between items, and before a weight; or NULL */
    const struct list_cfg *markers; /* list items that mean "missing" and are left out, such as padding; or NULL */
    int64_t ticks;                  /* of a time: its units per second */
};

/* Returns how the log writes the column of this name. `ticks` is 0 unless the column holds the row's time, and then
 * its units per second. */
struct logged_form list_values_form(const struct mtps_model *m, struct text name, int64_t ticks);
/* Converts Unix seconds to a whole number in a unit with `ticks` per second. */
struct mtps_value list_values_time(double seconds, int64_t ticks);

/* Append one value as JSON. A lack of memory shows in out->failed. */
void list_values_put(struct buffer *out, const struct logged_form *form, const struct mtps_value *v);
void list_values_put_text(struct buffer *out, struct text t);
void list_values_put_whole(struct buffer *out, uint64_t v);
void list_values_put_float(struct buffer *out, float v);

#endif

/* A *spelling* is a decimal sign with an order of day and month. These functions tell what a text shows of its
 * spelling, and translate it into another one. They are thread-safe. */
#ifndef MTPS_DATA_FEATURE_VALUES_SPELLING_H
#define MTPS_DATA_FEATURE_VALUES_SPELLING_H

#include "data/feature/values/values.h"

/* What a text with digits says of the decimal sign. */
enum number_form {
    FORM_OTHER,      /* no number */
    FORM_SMALL,      /* a number such as 999 */
    FORM_LARGE,      /* a number such as 1234 */
    FORM_COMMA,      /* a decimal comma: 1,5 or 1.234,5 or 1.234.567 */
    FORM_POINT,      /* a decimal point: 1.5 or 1,234.5 or 1,234,567 */
    FORM_COMMA_OPEN, /* 1,234: the comma may be decimal or separate thousands */
    FORM_POINT_OPEN, /* 1.234: the point may be decimal or separate thousands */
    N_FORMS
};
enum number_form spelling_of_number(struct text t);
/* Removes `mark` from between the thousands of a whole number, into buf[VALUES_ID]; any other t is returned as it
 * is. With points the number must be below a billion, because 192.168.100.200 is an IP address. */
struct text spelling_ungrouped_id(struct text t, char mark, char *buf);
/* Whether the text begins as 5/1/2026 and 05-01-26 do. */
static inline bool spelling_may_order_date(struct text t)
{
    const size_t n = t.n > 2 && t.s[1] >= '0' && t.s[1] <= '9' ? 2 : 1;
    return t.n > 2 && t.s[0] >= '0' && t.s[0] <= '9' && (t.s[n] == '/' || t.s[n] == '-');
}
/* Returns the only order of day and month in which the text is a time, or DATES_OPEN. */
enum date_order spelling_of_date(struct text t);

/* Prints the number that the settings `from` read in t into buf[VALUES_ID], with a decimal point. Gives t itself if
 * the settings `to` read the same number there, or if t is no number. */
struct text spelling_translate_number(const struct values_cfg *from, const struct values_cfg *to, struct text t,
                                      char *buf);

/* spelling_translate_time() rewrites the date of the timestamp t in the form 2026-01-05, reading its day and month
 * in the order of the settings `from`. It returns t itself if the settings `to` would read the same date in t. */
enum { SPELLING_TIME = 96 };
struct text spelling_translate_time(const struct values_cfg *from, const struct values_cfg *to, struct text t,
                                    char buf[SPELLING_TIME]);

#endif

#include "data/feature/values/spelling.h"

#include <stdio.h>

#include "data/feature/values/calendar.h"

/* Classifies a number with one comma or point, which may be a decimal sign or a thousands
 * separator. */
static enum number_form form_of_one(struct text t, size_t at)
{
    bool is_comma = t.s[at] == ',';
    bool group = t.n - at == 4 && at >= 1 && at <= 3 && t.s[0] != '0';
    if (group) return is_comma ? FORM_COMMA_OPEN : FORM_POINT_OPEN;
    return is_comma ? FORM_COMMA : FORM_POINT;
}

enum number_form spelling_of_number(struct text t)
{
    size_t n[2] = {0}, last[2] = {0}, groups = 0, start = 0;
    if (t.n && (t.s[0] == '-' || t.s[0] == '+')) t.s++, t.n--;
    for (size_t i = 0; i < t.n; i++) {
        bool sign = t.s[i] == ',' || t.s[i] == '.';
        if (!sign && (t.s[i] < '0' || t.s[i] > '9')) return FORM_OTHER;
        if (!sign) continue;
        groups += i - start == 3; /* The first group may be shorter. */
        start = i + 1;
        n[t.s[i] == '.']++;
        last[t.s[i] == '.'] = i;
    }
    if (!t.n || start == t.n) return FORM_OTHER;
    if (!n[0] && !n[1]) return t.n > 3 ? FORM_LARGE : FORM_SMALL;
    if (n[0] && n[1]) return last[0] > last[1] ? FORM_COMMA : FORM_POINT;
    if (n[0] + n[1] == 1) return form_of_one(t, n[0] ? last[0] : last[1]);
    if (t.n - start != 3 || groups + 1 < n[0] + n[1]) return FORM_OTHER; /* a list or a version number */
    /* The repeated sign separates thousands, so the other one is the decimal sign. */
    return n[0] ? FORM_POINT : FORM_COMMA;
}

struct text spelling_ungrouped_id(struct text t, char mark, char *buf)
{
    const size_t longest = mark == '.' ? sizeof "999.999.999" - 1 : VALUES_ID - 1;
    if (t.n < 5 || t.n > longest || t.n % 4 == 0 || t.s[0] == '0') return t;
    for (size_t i = 0; i < t.n; i++)
        if ((t.n - i) % 4 ? t.s[i] < '0' || t.s[i] > '9' : t.s[i] != mark) return t;
    size_t n = 0;
    for (size_t i = 0; i < t.n; i++)
        if (t.s[i] != mark) buf[n++] = t.s[i];
    return (struct text){buf, n};
}

enum date_order spelling_of_date(struct text t)
{
    double seconds;
    const bool day = values_time(&(struct values_cfg){.dates = DATES_DAY_FIRST}, t, &seconds) == VALUES_OK;
    const bool month = values_time(&(struct values_cfg){.dates = DATES_MONTH_FIRST}, t, &seconds) == VALUES_OK;
    return day == month ? DATES_OPEN : day ? DATES_DAY_FIRST : DATES_MONTH_FIRST;
}

struct text spelling_translate_number(const struct values_cfg *from, const struct values_cfg *to, struct text t,
                                      char *buf)
{
    struct value meant, read;
    double x, y;
    if (!memchr(t.s, '.', t.n) && !memchr(t.s, ',', t.n)) return t;
    if (values_number(from, t, &meant) != VALUES_OK || !value_number(&meant, &x)) return t;
    if (values_number(to, t, &read) == VALUES_OK && value_number(&read, &y) && x == y) return t;
    return value_id_text(&meant, buf);
}

/* The length of the three numbers of a date, with the two signs between them. */
static size_t date_length(struct text t)
{
    size_t n = 0;
    for (size_t signs = 0; n < t.n; n++)
        if ((t.s[n] < '0' || t.s[n] > '9') && ++signs == 3) break;
    return n;
}

struct text spelling_translate_time(const struct values_cfg *from, const struct values_cfg *to, struct text t,
                                    char buf[SPELLING_TIME])
{
    const struct text date = {t.s, date_length(t)};
    double meant, read;
    if (values_time(from, date, &meant) != VALUES_OK) return t;
    if (values_time(to, date, &read) == VALUES_OK && read == meant) return t;
    const int day = (int)calendar_date((int64_t)meant / CALENDAR_DAY_S);
    const int n = snprintf(buf, SPELLING_TIME, "%04d-%02d-%02d%.*s", day / 10000, day / 100 % 100, day % 100,
                           (int)(t.n - date.n), t.s + date.n);
    return n < SPELLING_TIME ? (struct text){buf, (size_t)n} : t;
}

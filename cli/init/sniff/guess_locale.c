/* What stands before a fraction, and whether a day comes before its month: a text like 1,234
 * or 05/01/2026 does not tell, the others of its column often do. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "data/feature/values/values.h"

enum { ENOUGH = 5 };

static const struct values_cfg point = {READ_NORMALIZED, DECIMAL_POINT,
                                        DATES_MONTH_FIRST};
static const struct values_cfg comma = {READ_NORMALIZED, DECIMAL_COMMA, DATES_DAY_FIRST};
static const struct values_cfg open = {READ_NORMALIZED, DECIMAL_OPEN, DATES_OPEN};

/* One comma or one point, which may stand before a fraction or after thousands. */
static enum number_form form_of_one(struct text t, size_t at)
{
    bool is_comma = t.s[at] == ',';
    bool group = t.n - at == 4 && at >= 1 && at <= 3 && t.s[0] != '0';
    if (group) return is_comma ? FORM_COMMA_OPEN : FORM_POINT_OPEN;
    return is_comma ? FORM_COMMA : FORM_POINT;
}

/* Digits with commas and points among them: which is the decimal sign? */
static enum number_form form_of(struct text t)
{
    size_t n[2] = {0}, last[2] = {0}, groups = 0, start = 0;
    if (t.n && (t.s[0] == '-' || t.s[0] == '+')) t.s++, t.n--;
    for (size_t i = 0; i < t.n; i++) {
        bool sign = t.s[i] == ',' || t.s[i] == '.';
        if (!sign && (t.s[i] < '0' || t.s[i] > '9')) return FORM_OTHER;
        if (!sign) continue;
        groups += i - start == 3; /* the first one may be shorter */
        start = i + 1;
        n[t.s[i] == '.']++;
        last[t.s[i] == '.'] = i;
    }
    if (!t.n || start == t.n) return FORM_OTHER;
    if (!n[0] && !n[1]) return t.n > 3 ? FORM_LARGE : FORM_SMALL;
    if (n[0] && n[1]) return last[0] > last[1] ? FORM_COMMA : FORM_POINT;
    if (n[0] + n[1] == 1) return form_of_one(t, n[0] ? last[0] : last[1]);
    if (t.n - start != 3 || groups + 1 < n[0] + n[1])
        return FORM_OTHER; /* a list, a version */
    return n[0] ? FORM_POINT
                : FORM_COMMA; /* thousands: the other sign is the decimal one */
}

void guess_values_add(struct guess_profile *p, struct text t, bool plain)
{
    double seconds;
    if (t.n > 40 || values_missing(t)) return;
    p->forms[form_of(t)]++;
    if (plain) return;
    if (values_time(&open, t, &seconds) == VALUES_UNCLEAR)
        p->dates_unclear++;
    else if (memchr(t.s, '/', t.n) || memchr(t.s, '-', t.n)) {
        bool month = values_time(&point, t, &seconds) == VALUES_FIT;
        bool day = values_time(&comma, t, &seconds) == VALUES_FIT;
        p->day_first += day && !month;
        p->month_first += month && !day;
    }
}

/* 216 and 1.026 but never 1026: the sign stands after thousands. */
static bool has_thousands(const uint64_t *forms, enum number_form open_form)
{
    return forms[open_form] >= ENOUGH && forms[FORM_SMALL] && !forms[FORM_LARGE];
}

/* All columns of a file have one decimal sign. What proves it goes before what suggests it. */
static enum decimal_sign decimal_of(const struct guess *g)
{
    uint64_t commas = 0, points = 0, comma_like = 0, point_like = 0, unclear = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        const uint64_t *f = g->columns[i].profile->forms;
        if (f[FORM_OTHER]) continue; /* no column of numbers */
        commas += f[FORM_COMMA] > 0;
        points += f[FORM_POINT] > 0;
        unclear += f[FORM_COMMA_OPEN] > 0;
        comma_like += has_thousands(f, FORM_POINT_OPEN);
        point_like += has_thousands(f, FORM_COMMA_OPEN);
    }
    if (commas && points) return DECIMAL_OPEN;
    if (commas || points)
        return commas ? DECIMAL_COMMA : unclear ? DECIMAL_POINT : DECIMAL_OPEN;
    /* Where the comma is the decimal sign, spreadsheets part values by semicolons. */
    bool semicolons = !strcmp(g->data.train.delimiter, ";");
    if (comma_like || (unclear && semicolons))
        return point_like ? DECIMAL_OPEN : DECIMAL_COMMA;
    return point_like ? DECIMAL_POINT : DECIMAL_OPEN;
}

bool guess_values(struct guess *g)
{
    struct values_cfg *cfg = &g->data.values, before = *cfg;
    uint64_t days = 0, months = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_profile *p = g->columns[i].profile;
        if (p->dates_unclear && p->day_first && !p->month_first) days++;
        if (p->dates_unclear && p->month_first && !p->day_first) months++;
    }
    enum decimal_sign decimal = decimal_of(g);
    if (decimal != DECIMAL_OPEN) cfg->decimal = decimal;
    if (days && !months) cfg->dates = DATES_DAY_FIRST;
    if (months && !days) cfg->dates = DATES_MONTH_FIRST;
    return cfg->decimal != before.decimal || cfg->dates != before.dates;
}

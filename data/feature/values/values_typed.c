/* Gives numbers and timestamps one text, whichever program wrote them, and parses durations. */
#include <string.h>

#include "data/feature/values/calendar.h"
#include "data/feature/values/datum.h"

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* ---- numbers ---- */

/* Returns the shortest text of a number. Most are already in this form, and are returned without being parsed. */
static struct text shortest_number(struct text t, char *buf)
{
    size_t sign = t.s[0] == '-';
    if (sign && t.n == 2 && t.s[1] == '0') return (struct text){t.s + 1, 1};
    bool exponent = memchr(t.s, 'e', t.n) || memchr(t.s, 'E', t.n);
    bool tiny = t.n > sign + 6 && memcmp(t.s + sign, "0.0000", 6) == 0;
    if (!exponent && !tiny && t.s[t.n - 1] != '0') return t;
    struct text whole = values_id(t, buf);
    struct value v;
    if (whole.s == buf) return whole;
    if (exponent || tiny) return text_number(t, &v) ? value_id_text(&v, buf) : t;
    if (!memchr(t.s, '.', t.n)) return t;
    while (t.s[t.n - 1] == '0') t.n--;
    t.n -= t.s[t.n - 1] == '.';
    bool has_digits = t.n && is_digit(t.s[t.n - 1]); /* false for ".0", which becomes "0" */
    return has_digits ? t : (struct text){"0", 1};
}

/* Whether data.decimal: comma would read the point as a separator of thousands. */
static bool looks_grouped(struct text t, size_t point)
{
    size_t digits = 0;
    while (point + 1 + digits < t.n && is_digit(t.s[point + 1 + digits])) digits++;
    size_t sign = t.s[0] == '-';
    return digits == 3 && point - sign <= 3 && t.s[sign] != '0';
}

struct text values_with_decimal_sign(const struct values_cfg *cfg, struct text t, char *buf)
{
    const bool has_comma = values_normalized(cfg) && cfg->decimal == DECIMAL_COMMA;
    const char *point = has_comma && t.n < VALUES_ID ? memchr(t.s, '.', t.n) : NULL;
    if (!point) return t;
    memmove(buf, t.s, t.n);
    buf[point - t.s] = ',';
    return (struct text){buf, t.n};
}

struct text values_typed_number(const struct values_cfg *cfg, struct text t, char *buf)
{
    if (!values_normalized(cfg) || !t.n || t.n >= VALUES_ID) return t;
    if (cfg->typed) return values_with_decimal_sign(cfg, shortest_number(t, buf), buf);
    const char *point = memchr(t.s, '.', t.n);
    return point && looks_grouped(t, (size_t)(point - t.s)) ? values_with_decimal_sign(cfg, t, buf) : t;
}

struct text values_ungrouped(const struct values_cfg *cfg, struct text t, char *buf)
{
    const bool has_comma = values_normalized(cfg) && cfg->decimal == DECIMAL_COMMA;
    const char *point = has_comma && t.n < VALUES_ID ? memchr(t.s, '.', t.n) : NULL;
    if (!point || !looks_grouped(t, (size_t)(point - t.s))) return t;
    const size_t end = (size_t)(point - t.s) + strlen(".000");
    memmove(buf + end + 1, t.s + end, t.n - end);
    memmove(buf, t.s, end);
    buf[end] = '0';
    return (struct text){buf, t.n + 1};
}

/* ---- timestamps ---- */

enum { SECONDS_END = 19, MOST_FRACTION = 10 }; /* the lengths of "2026-01-05 21:30:00" and of ".123456789" */

static bool is_iso_timestamp(struct text t)
{
    return t.n >= 16 && t.n < VALUES_ID && t.s[4] == '-' && t.s[7] == '-' && (t.s[10] == ' ' || t.s[10] == 'T') &&
           t.s[13] == ':' && is_digit(t.s[0]);
}

/* Whether a timestamp that is used as an id must be hashed as it is written, without being normalised. That is so if
 * it has a time zone's name, or a non-ASCII character such as a narrow space. Existing models have hashed such ids
 * unchanged, and would no longer find them. */
static bool keeps_spelling(struct text t)
{
    bool is_in_offset = false;
    for (size_t i = strlen("2026-01-05 21:"); i < t.n; i++) {
        if (t.s[i] == '[' || (unsigned char)t.s[i] >= 0x80 || (is_in_offset && t.s[i] == ' ')) return true;
        is_in_offset |= t.s[i] == '+' || t.s[i] == '-';
    }
    return false;
}

/* Returns a timestamp's fraction of a second. It is kept as text, because a double cannot hold nanoseconds. */
static struct text fraction_of(struct text t)
{
    size_t n = 0;
    if (t.n > SECONDS_END && t.s[SECONDS_END] == '.')
        for (n = 1; SECONDS_END + n < t.n && is_digit(t.s[SECONDS_END + n]);) n++;
    return (struct text){n ? t.s + SECONDS_END : t.s + t.n, n};
}

struct text values_timestamp_id(const struct values_cfg *cfg, struct text t, char *buf)
{
    if (!is_iso_timestamp(t) || keeps_spelling(values_trim(t))) return t;
    struct text fraction = fraction_of(t);
    size_t before = (size_t)(fraction.s - t.s), after = t.n - before - fraction.n;
    char whole[VALUES_ID];
    double seconds;
    memcpy(whole, t.s, before);
    memcpy(whole + before, fraction.s + fraction.n, after);
    if (fraction.n > MOST_FRACTION || values_time(cfg, (struct text){whole, before + after}, &seconds) != VALUES_OK)
        return t;
    struct datum time = {DATUM_LOCAL_TIME, .i = (int64_t)seconds};
    for (size_t k = 1; k < MOST_FRACTION; k++)
        time.n = 10 * time.n + (k < fraction.n ? (size_t)(fraction.s[k] - '0') : 0);
    if (time.i % CALENDAR_DAY_S == 0 && !time.n) time.kind = DATUM_DATE;
    return time.i < calendar_days(0, 1, 1) * CALENDAR_DAY_S ? t : datum_text(cfg, &time, buf);
}

/* ---- durations ---- */

static bool take(struct text *t, const char *word)
{
    size_t n = strlen(word);
    if (t->n < n || memcmp(t->s, word, n) != 0) return false;
    *t = (struct text){t->s + n, t->n - n};
    return true;
}

/* Takes a number and the unit after it, and adds its seconds to the sum. */
static bool take_part(struct text *t, const char *unit, double seconds, double *sum)
{
    size_t n = t->n && t->s[0] == '-';
    while (n < t->n && (is_digit(t->s[n]) || t->s[n] == '.')) n++;
    struct text rest = {t->s + n, t->n - n};
    struct value v;
    double count;
    if (!take(&rest, unit) || !text_number((struct text){t->s, n}, &v) || !value_number(&v, &count)) return false;
    *sum += count * seconds;
    *t = rest;
    return true;
}

/* Parses a duration such as P1DT2H3M4.5S. Years and months have no fixed length, so they are refused. */
static bool parse_iso_duration(struct text t, double *seconds)
{
    bool negative = take(&t, "-");
    if (!take(&t, "P")) return false;
    bool any = take_part(&t, "D", CALENDAR_DAY_S, seconds);
    if (take(&t, "T")) {
        any = take_part(&t, "H", CALENDAR_HOUR_S, seconds);
        any |= take_part(&t, "M", 60, seconds);
        any |= take_part(&t, "S", 1, seconds);
    }
    if (negative) *seconds = -*seconds;
    return any && !t.n;
}

/* Parses durations such as pandas' "1 days 02:03:04.5" and "-1 days +23:59:00", and Python's "1 day, 2:03:04". */
static bool parse_days_and_clock(struct text t, double *seconds)
{
    if (!take_part(&t, " day", CALENDAR_DAY_S, seconds)) return false;
    take(&t, "s");
    take(&t, ",");
    if (!take(&t, " ")) return false;
    take(&t, "+");
    return take_part(&t, ":", CALENDAR_HOUR_S, seconds) && take_part(&t, ":", 60, seconds) &&
           take_part(&t, "", 1, seconds) && !t.n;
}

bool values_duration(struct text t, double *seconds)
{
    *seconds = 0;
    if (parse_iso_duration(t, seconds)) return true;
    *seconds = 0;
    return parse_days_and_clock(t, seconds);
}

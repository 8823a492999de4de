/* Parses dates and times in the formats that logs and spreadsheets use. */
#include <math.h>
#include <string.h>

#include "data/feature/values/calendar.h"
#include "data/feature/values/values.h"

/* The text that is not parsed yet. The take_ functions consume what they match. */
struct time_cursor {
    const char *s;
    size_t n;
};

struct date_time {
    int64_t year, month, day;
    double of_day; /* seconds since midnight */
    double zone;   /* seconds east of UTC */
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static void drop(struct time_cursor *r, size_t n)
{
    r->s += n;
    r->n -= n;
}

static bool take(struct time_cursor *r, const char *word)
{
    size_t n = strlen(word);
    if (r->n < n || memcmp(r->s, word, n) != 0) return false;
    drop(r, n);
    return true;
}

/* Consumes one of the characters in `any` and returns it, or returns '\0'. */
static char take_char(struct time_cursor *r, const char *any)
{
    char c = r->n && r->s[0] && strchr(any, r->s[0]) ? r->s[0] : '\0';
    if (c) drop(r, 1);
    return c;
}

/* Consumes min to max digits and returns their number; 0 if there are too few. */
static size_t take_digits(struct time_cursor *r, size_t min, size_t max, int64_t *out)
{
    size_t n = 0;
    *out = 0;
    for (; n < r->n && n < max && is_digit(r->s[n]); n++) *out = 10 * *out + (r->s[n] - '0');
    if (n < min) return 0;
    drop(r, n);
    return n;
}

static void skip_spaces(struct time_cursor *r)
{
    while (r->n && (r->s[0] == ' ' || r->s[0] == '\t')) drop(r, 1);
}

/* ---- dates ---- */

/* Consumes an English month name, short or full. Returns 1 to 12, or 0. */
static int64_t take_month(struct time_cursor *r)
{
    static const char *const months[] = {"january", "february", "march",     "april",   "may",      "june",
                                         "july",    "august",   "september", "october", "november", "december"};
    size_t n = 0;
    while (n < r->n && (r->s[n] | 0x20) >= 'a' && (r->s[n] | 0x20) <= 'z') n++;
    if (n < 3) return 0;
    for (size_t m = 0; m < 12; m++) {
        size_t k = 0;
        while (k < n && (r->s[k] | 0x20) == months[m][k]) k++;
        if (k < n || (n > 3 && months[m][n] && !(m == 8 && n == 4))) continue;
        drop(r, n);
        take_char(r, ".");
        return (int64_t)m + 1;
    }
    return 0;
}

static void skip_weekday(struct time_cursor *r)
{
    static const char *const days[] = {"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"};
    for (size_t i = 0; i < 7; i++) {
        if (r->n < 4 || memcmp(r->s, days[i], 3) != 0) continue;
        size_t n = 3;
        while (n < r->n && r->s[n] >= 'a' && r->s[n] <= 'z') n++;
        drop(r, n);
        take_char(r, ",");
        skip_spaces(r);
        return;
    }
}

/* Parses a date such as 2026-1-5, 2026/01/05, 2026.1.5, 2026-Jan-5, 20260105 or 2026年1月5日. */
static bool year_first(struct time_cursor *r, struct date_time *m)
{
    if (!take_digits(r, 4, 4, &m->year)) return false;
    if (take(r, "年"))
        return take_digits(r, 1, 2, &m->month) && take(r, "月") && take_digits(r, 1, 2, &m->day) && take(r, "日");
    char sign = take_char(r, "-/.");
    if (!sign) return take_digits(r, 2, 2, &m->month) && take_digits(r, 2, 2, &m->day);
    if (!take_digits(r, 1, 2, &m->month) && !(m->month = take_month(r))) return false;
    return take_char(r, "-/.") == sign && take_digits(r, 1, 2, &m->day);
}

/* Consumes a year. As in strptime(), two-digit years up to 68 are 20xx and the others 19xx. */
static bool take_year(struct time_cursor *r, int64_t *year)
{
    size_t n = take_digits(r, 2, 4, year);
    if (n == 2) *year += *year < 69 ? 2000 : 1900;
    return n == 2 || n == 4;
}

/* Parses the rest of a date such as 5 Jan 2026, 05-JAN-26 or 05/Jan/2026, after its day. */
static bool named_month(struct time_cursor *r, struct date_time *m, int64_t day)
{
    m->day = day;
    take_char(r, "-/ ");
    m->month = take_month(r);
    take_char(r, "-/ ,");
    skip_spaces(r);
    return m->month && take_year(r, &m->year);
}

/* Parses a date such as Jan 5, 2026, or ctime's Jan 5 21:10:00 2026. */
static bool month_first(struct time_cursor *r, struct date_time *m)
{
    m->month = take_month(r);
    skip_spaces(r);
    if (!m->month || !take_digits(r, 1, 2, &m->day)) return false;
    take_char(r, ",");
    skip_spaces(r);
    const char *colon = r->n > 2 && r->s[2] == ':' ? memrchr(r->s, ' ', r->n) : NULL;
    if (!colon) return take_year(r, &m->year);
    struct time_cursor last = {colon + 1, r->n - (size_t)(colon + 1 - r->s)};
    r->n = (size_t)(colon - r->s);
    return take_digits(&last, 4, 4, &m->year) && last.n == 0;
}

/* Parses a date such as 05.01.2026, 5/1/2026 or 05-01-26. Dates with dots always have the day first. */
static enum values_result year_last(const struct values_cfg *cfg, struct time_cursor *r, struct date_time *m, int64_t a)
{
    int64_t b;
    char sign = take_char(r, "./-");
    if (!sign || !take_digits(r, 1, 2, &b) || take_char(r, "./-") != sign || !take_year(r, &m->year))
        return VALUES_INVALID;
    enum date_order order = cfg ? cfg->dates : DATES_OPEN;
    bool day_first = order == DATES_DAY_FIRST || sign == '.' || a > 12;
    if (order == DATES_OPEN && sign != '.' && a <= 12 && b <= 12 && a != b) return VALUES_AMBIGUOUS;
    if (order == DATES_MONTH_FIRST && sign != '.') day_first = false;
    if (order == DATES_OPEN && b > 12) day_first = false;
    m->day = day_first ? a : b;
    m->month = day_first ? b : a;
    return VALUES_OK;
}

static enum values_result take_date(const struct values_cfg *cfg, struct time_cursor *r, struct date_time *m)
{
    int64_t first;
    skip_weekday(r);
    if (!r->n) return VALUES_INVALID;
    if (!is_digit(r->s[0])) return month_first(r, m) ? VALUES_OK : VALUES_INVALID;
    if (r->n >= 4 && is_digit(r->s[1]) && is_digit(r->s[2]) && is_digit(r->s[3]))
        return year_first(r, m) ? VALUES_OK : VALUES_INVALID;
    if (!take_digits(r, 1, 2, &first)) return VALUES_INVALID;
    if (r->n > 1 && (r->s[1] | 0x20) >= 'a' && (r->s[1] | 0x20) <= 'z')
        return named_month(r, m, first) ? VALUES_OK : VALUES_INVALID;
    return year_last(cfg, r, m, first);
}

/* ---- clocks ---- */

static bool take_am_pm(struct time_cursor *r, int64_t *hour)
{
    skip_spaces(r);
    (void)take(r, "\u202f"); /* the narrow space of Java and JavaScript */
    bool pm = r->n >= 2 && (r->s[0] | 0x20) == 'p', am = r->n >= 2 && (r->s[0] | 0x20) == 'a';
    if ((!pm && !am) || (r->s[1] | 0x20) != 'm') return true;
    if (*hour < 1 || *hour > 12) return false;
    *hour = *hour % 12 + (pm ? 12 : 0);
    drop(r, 2);
    return true;
}

/* Consumes a time of day such as 21, 21:10, 9:10:07.25 PM, 211007 or 21时10分7秒. */
static bool take_clock(struct time_cursor *r, struct date_time *m)
{
    int64_t hour, minute = 0, second = 0, digit;
    double fraction = 0;
    if (!take_digits(r, 1, 2, &hour)) return false;
    bool plain = r->n && is_digit(r->s[0]), words = take(r, "时") || take(r, "時");
    if (plain || words || take(r, ":")) {
        if (!take_digits(r, plain ? 2 : 1, 2, &minute) && !words) return false;
        bool more = plain   ? r->n && is_digit(r->s[0])
                    : words ? take(r, "分") && r->n && is_digit(r->s[0])
                            : take(r, ":");
        if (more && !take_digits(r, plain ? 2 : 1, 2, &second)) return false;
        (void)(words && take(r, "秒"));
    }
    if (r->n > 1 && is_digit(r->s[1]) && take_char(r, ".,"))
        for (double scale = 0.1; take_digits(r, 1, 1, &digit); scale /= 10) fraction += scale * (double)digit;
    if (!take_am_pm(r, &hour) || hour > 24 || minute > 59 || second > 60) return false;
    if (hour == 24 && (minute || second)) return false;
    m->of_day = (double)(hour * CALENDAR_HOUR_S + minute * 60 + second) + fraction;
    return true;
}

/* Consumes the rest if it only names the zone whose offset came before: " CET" or " -03" from Go,
 * perhaps with its monotonic clock, "[Europe/Paris]" from Java, or " (CET)" from JavaScript. */
static void skip_zone_name(struct time_cursor *r)
{
    struct time_cursor rest = *r;
    int64_t offset;
    if (take(&rest, "[") || take(&rest, " (")) {
        if (rest.n > 1 && rest.s[rest.n - 1] == (r->s[0] == '[' ? ']' : ')')) drop(r, r->n);
        return;
    }
    if (!take(&rest, " ")) return;
    size_t letters = 0;
    while (take_char(&rest, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")) letters++;
    bool is_name = letters ? letters >= 3 && letters <= 5 : take_char(&rest, "+-") && take_digits(&rest, 2, 4, &offset);
    if (is_name && (!rest.n || take(&rest, " m="))) drop(r, r->n);
}

/* Consumes a time zone such as Z, UTC, GMT, +08:00, +0800 or +08. */
static bool take_zone(struct time_cursor *r, struct date_time *m)
{
    int64_t hours, minutes = 0;
    skip_spaces(r);
    bool named = take(r, "Z") || take(r, "z") || take(r, "UTC") || take(r, "GMT");
    char sign = take_char(r, "+-");
    if (!sign && named && r->n && r->s[0] == '[') skip_zone_name(r);
    if (!sign) return named || r->n == 0;
    if (!take_digits(r, 1, 2, &hours)) return false;
    take_char(r, ":");
    if (r->n && !take_digits(r, 2, 2, &minutes)) return false;
    if (hours > 14 || minutes > 59) return false;
    m->zone = (double)(hours * CALENDAR_HOUR_S + minutes * 60) * (sign == '-' ? -1 : 1);
    skip_zone_name(r);
    return true;
}

/* ---- date and time together ---- */

static enum values_result take_date_time(const struct values_cfg *cfg, struct text t, struct date_time *m)
{
    struct time_cursor r = {t.s, t.n};
    *m = (struct date_time){0};
    enum values_result result = take_date(cfg, &r, m);
    if (result != VALUES_OK) return result;
    if (r.n && !take(&r, "T") && !take(&r, ":") && !take(&r, "_")) {
        take_char(&r, ",");
        size_t before = r.n;
        skip_spaces(&r);
        if (r.n == before && !(r.n && is_digit(r.s[0]))) return VALUES_INVALID;
    }
    if (r.n && is_digit(r.s[0]) && !take_clock(&r, m)) return VALUES_INVALID;
    return take_zone(&r, m) && r.n == 0 ? VALUES_OK : VALUES_INVALID;
}

enum values_result values_time_of_number(double number, double *seconds)
{
    double size = fabs(number);
    if (number >= VALUES_EARLIEST_TIME && number < 1e11) { /* the usual Unix seconds */
        *seconds = number;
        return VALUES_OK;
    }
    /* A number that looks like a date is read as one: as a Unix time it would lie in
     * August 1970 or in the year 2612, which nobody means. */
    static const double parts[] = {1, 1e4, 1e6}; /* yyyymmdd, ...hhmm, ...hhmmss */
    for (size_t i = 0; i < 3; i++) {
        if (number < 19000101 * parts[i] || number >= 21001232 * parts[i]) continue;
        if (floor(number) != number) break;
        double date = floor(number / parts[i]);
        int64_t day = (int64_t)date, clock = (int64_t)(number - date * parts[i]);
        if (i == 1) clock *= 100;
        int64_t h = clock / 10000, min = clock / 100 % 100, s = clock % 100;
        if (!calendar_has(day / 10000, day / 100 % 100, day % 100) || h > 23 || min > 59 || s > 59) continue;
        *seconds = (double)(calendar_days(day / 10000, day / 100 % 100, day % 100) * CALENDAR_DAY_S +
                            h * CALENDAR_HOUR_S + min * 60 + s);
        return VALUES_OK;
    }
    double unit = size < 1e11 ? 1 : size < 1e14 ? 1e3 : size < 1e17 ? 1e6 : 1e9;
    *seconds = number / unit;
    return *seconds >= -62167219200.0 && *seconds < 253402300800.0 ? VALUES_OK : VALUES_INVALID;
}

/* Parses yymmddhh, such as 14102100, which advertising logs use. Numbers that begin
 * with 19 or 20 are yyyymmdd instead. */
static bool parse_yymmddhh(struct text t, double *seconds)
{
    int64_t part[4];
    struct time_cursor r = {t.s, t.n};
    if (t.n != 8) return false;
    for (size_t i = 0; i < 4; i++)
        if (!take_digits(&r, 2, 2, &part[i])) return false;
    int64_t year = part[0] + (part[0] < 69 ? 2000 : 1900);
    if (part[0] == 19 || part[0] == 20 || part[3] > 23 || !calendar_has(year, part[1], part[2])) return false;
    *seconds = (double)(calendar_days(year, part[1], part[2]) * CALENDAR_DAY_S + part[3] * CALENDAR_HOUR_S);
    return true;
}

/* The fast path for Unix times in seconds or milliseconds, which most times are, and which need none of the other
 * rules. */
static bool parse_unix_digits(struct text t, double *number)
{
    uint64_t sum = 0;
    if ((t.n != 10 && t.n != 13) || t.s[0] == '0') return false;
    for (size_t i = 0; i < t.n; i++) {
        const unsigned digit = (unsigned)(t.s[i] - '0');
        if (digit > 9) return false;
        sum = 10 * sum + digit;
    }
    *number = (double)sum;
    return true;
}

enum values_result values_time(const struct values_cfg *cfg, struct text t, double *seconds)
{
    struct date_time m;
    struct value v;
    double number;
    if (parse_unix_digits(t, &number)) return values_time_of_number(number, seconds);
    t = values_trim(t);
    if (values_missing(t) || (t.n == 2 && !memcmp(t.s, "NA", 2))) return VALUES_NONE;
    if (parse_yymmddhh(t, seconds)) return VALUES_OK;
    char id[VALUES_ID];
    if (t.n <= strlen("false"))
        t = values_id(t, id); /* `true` is read as 1, the number that a request would send for it */
    bool comma = cfg && cfg->decimal == DECIMAL_COMMA && memchr(t.s, ',', t.n);
    bool is_number = comma ? values_number(cfg, t, &v) == VALUES_OK : text_number(t, &v);
    if (is_number && value_number(&v, &number)) {
        /* 46027.38 is a day of 2026 in a spreadsheet, but 1970-01-01 as a Unix time. */
        bool date = number >= 19000101 && number <= 21001231;
        if (number > 0 && number < VALUES_EARLIEST_TIME && !date) return VALUES_TOO_SMALL;
        enum values_result result = values_time_of_number(number, seconds);
        return number == *seconds && number > 0 && number < VALUES_EARLIEST_TIME ? VALUES_TOO_SMALL : result;
    }
    enum values_result result = take_date_time(cfg, t, &m);
    if (result != VALUES_OK) return result;
    if (!m.year && !m.month && !m.day) return VALUES_NONE; /* MySQL's 0000-00-00 */
    if (!calendar_has(m.year, m.month, m.day)) return VALUES_INVALID;
    *seconds = (double)(calendar_days(m.year, m.month, m.day) * CALENDAR_DAY_S) + m.of_day - m.zone;
    return VALUES_OK;
}

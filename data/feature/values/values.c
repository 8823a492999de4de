/* Spaces, ids, truth values and numbers. */
#include "data/feature/values/values.h"

#include <math.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/spelling.h"

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* ---- spaces ---- */

/* Returns the length of the whitespace character at the start of the text, or 0. */
static size_t space_at_start(struct text t)
{
    if (t.n && (unsigned char)t.s[0] <= ' ') return 1;
    if (t.n >= 2 && !memcmp(t.s, "\xc2\xa0", 2)) return 2; /* no-break space */
    if (t.n < 3) return 0;
    bool wide = !memcmp(t.s, "\xe3\x80\x80", 3) || !memcmp(t.s, "\xef\xbb\xbf", 3) || !memcmp(t.s, "\xe2\x80\xaf", 3) ||
                !memcmp(t.s, "\xe2\x80\x89", 3);
    return wide ? 3 : 0;
}

static size_t space_at_end(struct text t)
{
    if (t.n && (unsigned char)t.s[t.n - 1] <= ' ') return 1;
    for (size_t n = 2; n <= 3 && n <= t.n; n++)
        if (space_at_start((struct text){t.s + t.n - n, n}) == n) return n;
    return 0;
}

struct text values_trim(struct text t)
{
    size_t n;
    if (!t.n || !values_may_have_spaces(t)) return t;
    while ((n = space_at_start(t))) t.s += n, t.n -= n;
    while ((n = space_at_end(t))) t.n -= n;
    return t;
}

/* ---- ids ---- */

/* An integer written as [-] digits [. digits] [e [sign] digits]. Its value is `digits`
 * times ten to the power of `zeros`. */
struct integer {
    bool negative;
    size_t n, zeros;
    char digits[VALUES_ID];
};

static bool parse_exponent(struct text t, size_t i, long *out)
{
    if (i == t.n) return true;
    if (t.s[i] != 'e' && t.s[i] != 'E') return false;
    bool minus = ++i < t.n && t.s[i] == '-';
    if (i < t.n && (t.s[i] == '-' || t.s[i] == '+')) i++;
    size_t first = i;
    long e = 0;
    for (; i < t.n && is_digit(t.s[i]); i++)
        if (e < 1000) e = 10 * e + (t.s[i] - '0');
    *out = minus ? -e : e;
    return i == t.n && i > first;
}

static bool parse_integer(struct text t, struct integer *w)
{
    size_t i = t.s[0] == '-', first = i;
    long point = 0, exponent = 0;
    bool has_point = false;
    *w = (struct integer){.negative = i == 1};
    for (; i < t.n && (is_digit(t.s[i]) || (t.s[i] == '.' && !has_point)); i++) {
        if (t.s[i] == '.') {
            has_point = true;
            continue;
        }
        if (w->n == sizeof w->digits) return false;
        w->digits[w->n++] = t.s[i];
        point += has_point;
    }
    /* Leading zeros, as in 007, mark a code, which must stay as it is. */
    if (!w->n || !is_digit(t.s[first]) || (w->digits[0] == '0' && w->n - (size_t)point > 1)) return false;
    if (!parse_exponent(t, i, &exponent)) return false;
    while (w->n > 1 && w->digits[w->n - 1] == '0') w->n--, point--;
    if (w->digits[0] == '0' && w->n == 1) point = exponent = 0;
    if (exponent < point || exponent - point > VALUES_ID) return false;
    w->zeros = (size_t)(exponent - point);
    return true;
}

static struct text integer_id(struct text t, char *buf)
{
    struct integer w;
    if (!parse_integer(t, &w) || w.n + w.zeros >= VALUES_ID - 2) return t;
    size_t n = 0, skip = 0;
    while (skip + 1 < w.n && w.digits[skip] == '0') skip++;
    if (w.negative && w.digits[skip] != '0') buf[n++] = '-';
    memcpy(buf + n, w.digits + skip, w.n - skip);
    n += w.n - skip;
    memset(buf + n, '0', w.zeros);
    return (struct text){buf, n + w.zeros};
}

struct text values_id(struct text t, char *buf)
{
    if (t.n == 0 || t.n > 64 || values_is_word(t)) return t;
    size_t i = t.s[0] == '-';
    while (i < t.n && is_digit(t.s[i])) i++;
    if (i == t.n) return t;
    if (i && (t.s[i] == '.' || t.s[i] == 'e' || t.s[i] == 'E')) return integer_id(t, buf);
    if (i || t.n < 4 || t.n > 5 || !strchr("tTfF", t.s[0])) return t;
    static const char *const words[] = {"true", "True", "TRUE", "false", "False", "FALSE"};
    for (size_t w = 0; w < sizeof words / sizeof *words; w++)
        if (strlen(words[w]) == t.n && !memcmp(words[w], t.s, t.n)) return (struct text){w < 3 ? "1" : "0", 1};
    return t;
}

bool values_is_hex_number(struct text t)
{
    size_t e = 0, end;
    while (e < t.n && is_digit(t.s[e])) e++;
    if (e == 0 || e + 1 >= t.n || (t.s[e] != 'e' && t.s[e] != 'E')) return false;
    for (end = e + 1; end < t.n && is_digit(t.s[end]);) end++;
    return end == t.n;
}

static bool reads_commas(const struct values_cfg *cfg)
{
    return cfg->decimal == DECIMAL_COMMA && !cfg->matches_spelling;
}

/* The id of a number with a decimal comma, in buf; or else t. */
static struct text comma_id(struct text t, char *buf)
{
    char pointed[VALUES_ID];
    struct value v;
    const char *comma = t.n < VALUES_ID ? memchr(t.s, ',', t.n) : NULL;
    if (!comma) return t;
    memcpy(pointed, t.s, t.n);
    pointed[comma - t.s] = '.';
    if (!text_number((struct text){pointed, t.n}, &v)) return t;
    const struct text id = values_id((struct text){pointed, t.n}, buf);
    return (struct text){memmove(buf, id.s, id.n), id.n};
}

/* The digits of a whole number with no-break spaces between its thousands, in buf; or else t. */
static struct text ungapped_id(struct text t, char *buf)
{
    static const struct values_cfg plain = {.reading = READ_NORMALIZED};
    struct value v;
    const bool has_gap = t.n > 5 && (unsigned char)t.s[t.n - 4] >= 0x80 && is_digit(t.s[t.n - 1]) && t.s[0] != '0';
    if (!has_gap || memchr(t.s, '.', t.n) || memchr(t.s, ',', t.n)) return t;
    return values_number(&plain, t, &v) == VALUES_OK && v.kind == VALUE_INT ? value_id_text(&v, buf) : t;
}

struct text values_operand(const struct values_cfg *cfg, struct text t, char *buf)
{
    char room[VALUES_ID];
    if (!values_normalized(cfg)) return t;
    if (reads_commas(cfg)) {
        const struct text id = comma_id(t, room);
        if (id.s == room && !memchr(id.s, '.', id.n)) return (struct text){memcpy(buf, id.s, id.n), id.n};
        /* With a decimal comma, 1.000 may mean a thousand, so it must not be shortened to the id 1. */
        if (spelling_of_number(t) == FORM_POINT_OPEN) return t;
    }
    struct text id = values_id(t, buf);
    if (id.s == t.s && !cfg->matches_spelling) return ungapped_id(t, buf);
    return id.s == buf && cfg->hex_ids && values_is_hex_number(t) ? t : id;
}

struct text values_id_by(const struct values_cfg *cfg, struct text t, char *buf)
{
    if (!values_normalized(cfg)) return t;
    if (cfg->typed && t.n >= 16 && t.s[4] == '-' && t.s[7] == '-') return values_timestamp_id(cfg, t, buf);
    if (reads_commas(cfg) && t.n && memchr(t.s, ',', t.n)) return comma_id(t, buf);
    if (t.n > 4 && t.s[t.n - 4] == ',' && !cfg->matches_spelling) return spelling_ungrouped_id(t, ',', buf);
    return values_operand(cfg, t, buf);
}

bool values_differ(struct text t)
{
    char buf[VALUES_ID];
    if (!t.n || (!values_is_word(t) && values_is_hex_number(t))) return false;
    if (values_trim(t).n != t.n) return true;
    if (!raw_text_is_ascii(t)) return !raw_text_is_utf8(t);
    return values_missing(t) || !raw_text_equal(values_id(t, buf), t);
}

/* ---- truth ---- */

int values_truth(struct text t)
{
    static const struct {
        const char *word;
        int truth;
    } words[] = {{"true", 1},  {"yes", 1}, {"on", 1},  {"t", 1}, {"y", 1},
                 {"false", 0}, {"no", 0},  {"off", 0}, {"f", 0}, {"n", 0}};
    struct value v;
    t = values_trim(t);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        size_t k = 0;
        while (k < t.n && (t.s[k] | 0x20) == words[i].word[k] && words[i].word[k]) k++;
        if (k == t.n && k && !words[i].word[k]) return words[i].truth;
    }
    return text_number(t, &v) ? value_is_true(&v) : -1;
}

enum status values_condition(const struct values_cfg *cfg, const struct value *v, bool *truth, struct error *err)
{
    *truth = value_is_true(v);
    if (!values_normalized(cfg) || v->kind != VALUE_STRING || !v->s.n || values_truth(v->s) >= 0) return ST_OK;
    char shown[160];
    raw_text_print(v->s, 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "'%s' is neither true nor false; to test a text, compare it, as in x == 'text'",
                     shown);
}

/* ---- numbers ---- */

/* Parses an integer from 2^53 on exactly into *v, since a double would round it. */
static void keep_digits(struct text t, struct value *v)
{
    char buf[VALUES_ID];
    if (fabs(v->f) < 0x1p53) return;
    struct text id = values_id(t, buf);
    size_t i = id.s[0] == '-', digits = id.n - i;
    unsigned __int128 sum = 0;
    for (; i < id.n && is_digit(id.s[i]); i++) sum = 10 * sum + (unsigned)(id.s[i] - '0');
    if (i < id.n || digits > 38) return;
    *v = value_whole(id.s[0] == '-' ? -(__int128)sum : (__int128)sum);
}

/* The separators in a formatted number such as 1,780.55. */
struct separators {
    size_t commas, points, gaps; /* gaps: spaces and apostrophes between groups */
    size_t last_comma, last_point;
    size_t n; /* bytes before an exponent */
};

/* Returns the length of a space or apostrophe at the start of the text, or 0. */
static size_t gap_at(struct text t)
{
    if (t.n && t.s[0] == '\'') return 1;
    if (t.n >= 3 && !memcmp(t.s, "\xe2\x80\x99", 3)) return 3;
    return space_at_start(t);
}

static bool find_separators(struct text t, struct separators *s)
{
    *s = (struct separators){.n = t.n};
    for (size_t i = 0; i < t.n; i++) {
        size_t gap = gap_at((struct text){t.s + i, t.n - i});
        if (gap) {
            s->gaps++;
            i += gap - 1;
        } else if (t.s[i] == ',') {
            s->commas++;
            s->last_comma = i;
        } else if (t.s[i] == '.') {
            s->points++;
            s->last_point = i;
        } else if (t.s[i] == 'e' || t.s[i] == 'E') {
            s->n = i;
            return true;
        } else if (!is_digit(t.s[i])) {
            return false;
        }
    }
    return true;
}

/* Finds the decimal separator; *at is SIZE_MAX if there is none. */
static enum values_result find_fraction(const struct values_cfg *cfg, struct text t, const struct separators *s,
                                        size_t *at)
{
    *at = SIZE_MAX;
    if (s->commas && s->points) {
        *at = s->last_comma > s->last_point ? s->last_comma : s->last_point;
        size_t times = s->last_comma > s->last_point ? s->commas : s->points;
        return times == 1 ? VALUES_OK : VALUES_INVALID;
    }
    if (s->commas + s->points != 1) return VALUES_OK; /* all of them separate groups of digits */
    size_t one = s->commas ? s->last_comma : s->last_point;
    bool comma = s->commas, group = s->n - one == 4 && one >= 1 && one <= 3 && t.s[0] != '0' && !s->gaps;
    if (comma && cfg->decimal == DECIMAL_POINT) return group ? VALUES_OK : VALUES_INVALID;
    if (!comma && cfg->decimal == DECIMAL_COMMA && group) return VALUES_OK;
    if (comma && group && cfg->decimal == DECIMAL_OPEN) return VALUES_AMBIGUOUS;
    *at = one;
    return VALUES_OK;
}

/* Writes the number without group separators. False unless the groups have three
 * digits (or two, as in India). */
static bool write_plain(struct text t, size_t fraction, size_t end, char *out, size_t *n)
{
    size_t group = 0, groups = 0;
    for (size_t i = 0; i < t.n; i++) {
        if (i == fraction || i == end) {
            if (groups && group != 3) return false;
            groups = 0;
            out[(*n)++] = i == fraction ? '.' : t.s[i];
        } else if (i > end || is_digit(t.s[i])) {
            group++;
            out[(*n)++] = t.s[i];
        } else {
            size_t gap = gap_at((struct text){t.s + i, t.n - i});
            if (group < (groups ? 2 : 1) || group > 3 || (fraction < i)) return false;
            group = 0;
            groups++;
            if (gap) i += gap - 1;
        }
    }
    return !groups || group == 3;
}

static enum values_result parse_formatted(const struct values_cfg *cfg, struct text t, struct value *out)
{
    enum { LONGEST = 64 };
    char plain[LONGEST + 1];
    size_t n = 0, fraction;
    struct separators s;
    if (t.n > LONGEST) return VALUES_INVALID;
    size_t minus = t.n > 3 && !memcmp(t.s, "\xe2\x88\x92", 3) ? 3 : t.s[0] == '-' || t.s[0] == '+';
    if (minus && t.s[0] != '+') plain[n++] = '-';
    t.s += minus;
    t.n -= minus;
    if (!t.n || !find_separators(t, &s)) return VALUES_INVALID;
    enum values_result result = find_fraction(cfg, t, &s, &fraction);
    if (result != VALUES_OK) return result;
    if (!write_plain(t, fraction, s.n, plain, &n)) return VALUES_INVALID;
    struct text written = {plain, n};
    if (!text_number(written, out)) return VALUES_INVALID;
    if (out->kind == VALUE_FLOAT) keep_digits(written, out);
    return VALUES_OK;
}

enum values_result values_number(const struct values_cfg *cfg, struct text t, struct value *out)
{
    if (!values_normalized(cfg)) return text_number(t, out) ? VALUES_OK : VALUES_INVALID;
    if (cfg->decimal != DECIMAL_COMMA && text_number(t, out)) {
        if (out->kind == VALUE_FLOAT) keep_digits(t, out);
        return VALUES_OK;
    }
    t = values_trim(t);
    if (values_missing(t) || (t.n == 2 && !memcmp(t.s, "NA", 2))) return VALUES_NONE;
    char buf[VALUES_ID];
    struct text id = values_id(t, buf);
    if (id.n == 1 && (t.s[0] | 0x20) >= 'a') return text_number(id, out) ? VALUES_OK : VALUES_INVALID; /* true, false */
    enum values_result result = parse_formatted(cfg, t, out);
    double seconds;
    if (result != VALUES_INVALID || !values_duration(t, &seconds)) return result;
    *out = (struct value){.kind = VALUE_FLOAT, .f = seconds};
    return VALUES_OK;
}

const char *values_why(enum values_result result, bool time)
{
    if (result == VALUES_TOO_SMALL)
        return "too small for a Unix time (a year, or a spreadsheet day number?). Save "
               "dates as text; if column x does hold seconds, write x + 0.5";
    if (result == VALUES_AMBIGUOUS)
        return time ? "ambiguous date: set data.dates to day_first or month_first"
                    : "the comma may separate thousands or decimals: set data.decimal to "
                      "point or comma";
    return time ? "not a time" : VALUES_NOT_A_NUMBER;
}

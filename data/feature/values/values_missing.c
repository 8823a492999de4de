/* Decides whether a text marks a missing value. */
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Whether a text may be a missing-value marker; the first character rules out most. The only markers that begin with
 * a digit are like 1.#INF. */
static bool may_be_missing(struct text t)
{
    static const bool begins[256] = {['n'] = true, ['N'] = true, ['i'] = true, ['I'] = true, ['-'] = true, ['+'] = true,
                                     ['<'] = true, ['('] = true, ['['] = true, ['#'] = true, ['\\'] = true};
    if (!begins[(unsigned char)t.s[0]]) return t.n > 2 && t.s[2] == '#';
    if (t.n > 1 && is_digit(t.s[1])) return t.n > 3 && t.s[3] == '#';
    return t.n < 10;
}

/* Markers of pandas, numpy, R, SQL, Hive, Excel, LibreOffice, and printf on Linux
 * and Windows. "NA" is not among them: in some columns it is Namibia. */
static const char *const markers[] = {
    "NaN",       "nan",    "NAN",      "NaT",       "NULL",     "null",     "Null",    "None",   "N/A",    "n/a",
    "\\N",       "inf",    "Inf",      "INF",       "infinity", "Infinity", "-inf",    "-Inf",   "-INF",   "-infinity",
    "-Infinity", "+inf",   "+Inf",     "+Infinity", "-nan",     "-NaN",     "<NA>",    "<null>", "<nil>",  "(null)",
    "[NULL]",    "#N/A",   "#N/A N/A", "#NA",       "#NV",      "#DIV/0!",  "#VALUE!", "#REF!",  "#NAME?", "#NUM!",
    "#NULL!",    "1.#INF", "-1.#INF",  "1.#QNAN",   "-1.#IND",  "-nan(ind)"};

bool values_missing(struct text t)
{
    if (t.n == 0) return true;
    if (!may_be_missing(t)) return false;
    for (size_t i = 0; i < sizeof markers / sizeof *markers; i++)
        if (markers[i][0] == t.s[0] && raw_text_equal(raw_text_of(markers[i]), t)) return true;
    return false;
}

bool values_in_list(const struct list_cfg *list, struct text t)
{
    for (size_t i = 0; i < list->n; i++) {
        const char *word = list->v[i];
        if (word[0] != (t.n ? t.s[0] : '\0')) continue; /* the first byte nearly always differs */
        if (raw_text_equal(raw_text_of(word), t)) return true;
    }
    return false;
}

/* The item of a list such as [-1] or ["NA"], or else the text itself. */
static struct text only_item(struct text t)
{
    if (t.n < 3 || t.s[0] != '[' || t.s[t.n - 1] != ']') return t;
    const struct text item = values_trim((struct text){t.s + 1, t.n - 2});
    const bool is_quoted = item.n > 2 && (item.s[0] == '"' || item.s[0] == '\'') && item.s[item.n - 1] == item.s[0];
    if (is_quoted) return (struct text){item.s + 1, item.n - 2};
    return !item.n || memchr(item.s, ',', item.n) ? t : item;
}

/* Whether a text may be a number, a truth value or a timestamp. Only those have several spellings. */
static bool may_have_spellings(struct text t)
{
    return t.n && (is_digit(t.s[0]) || (t.s[0] && strchr("-+.tTfF", t.s[0])));
}

static bool are_same_number(const struct values_cfg *cfg, struct text a, struct text b)
{
    struct value x, y;
    double u, v;
    if (values_number(cfg, a, &x) != VALUES_OK || values_number(cfg, b, &y) != VALUES_OK) return false;
    if (x.kind == VALUE_INT && y.kind == VALUE_INT) return x.i == y.i;
    return value_number(&x, &u) && value_number(&y, &v) && u == v;
}

static bool is_listed_by_value(const struct values_cfg *cfg, const struct list_cfg *list, bool is_numeric,
                               struct text t)
{
    const struct text item = only_item(t);
    if (item.n != t.n && values_in_list(list, item)) return true;
    for (size_t i = 0; i < list->n; i++) {
        char a[VALUES_ID], b[VALUES_ID];
        const struct text marker = raw_text_of(list->v[i]);
        if (!may_have_spellings(marker) || !may_have_spellings(item)) continue;
        if (is_numeric && are_same_number(cfg, marker, item)) return true;
        /* In a numeric column, a text is compared with the marker as a normalised id only if it is long enough to be
         * a date. Otherwise 1.000 would match the marker 1, although it may mean a thousand. */
        if (is_numeric && item.n < strlen("2026-01-05")) continue;
        if (raw_text_equal(values_id_by(cfg, marker, a), values_id_by(cfg, item, b))) return true;
    }
    return false;
}

bool values_present_as(const struct values_cfg *cfg, const struct list_cfg *missing, bool alone, bool is_numeric,
                       struct text *t)
{
    if (!values_normalized(cfg)) return !values_in_list(missing, *t);
    if (t->n && values_may_have_spaces(*t)) *t = values_trim(*t);
    if (values_in_list(missing, *t) || (!alone && values_missing(*t))) return false;
    const bool lists_nothing = !missing->n || (missing->n == 1 && !missing->v[0][0]); /* true of the default list */
    return lists_nothing || cfg->matches_spelling || !is_listed_by_value(cfg, missing, is_numeric, *t);
}

/* The reasons why a text may be missing or need trimming, as flags. The quick test (struct values_screen) has them
 * for each first and each last byte. A text needs the full test only if its first and its last byte share a flag. */
enum { SPACE_FIRST = 1, SPACE_LAST = 2, LISTED = 4, MARKER = 8, DIGIT_MARKER = 16, RESPELT = 32, LIST = 64 };

static void screen_word(struct values_screen *s, const char *word, uint8_t flag)
{
    size_t n = strlen(word);
    if (!n) return;
    s->first[(unsigned char)word[0]] |= flag;
    s->last[(unsigned char)word[n - 1]] |= flag;
}

static void screen_bytes(uint8_t *table, const char *bytes, uint8_t flag)
{
    for (; *bytes; bytes++) table[(unsigned char)*bytes] |= flag;
}

/* Adds to the quick test for missing values all bytes with which another spelling of this marker may begin or end.
 * For example, 7 may be written 07 or .7e1, 1 may be True, and a timestamp in another time zone may begin with
 * another year. */
static void screen_spellings(struct values_screen *s, const char *marker)
{
    char buf[VALUES_ID];
    if (*marker) screen_word(s, "[]", LIST);
    if (!may_have_spellings(raw_text_of(marker))) return;
    const char digit = marker[strspn(marker, "-+0.,")];
    const bool is_time = strlen(marker) >= strlen("2026-01-05") && marker[4] == '-';
    const bool is_word = !is_digit(digit) && digit && values_id(raw_text_of(marker), buf).n > 1;
    if (is_word) return;
    screen_bytes(s->last, "0123456789.,eEZzCT", RESPELT);
    if (marker[0] == '-' && digit) {
        screen_bytes(s->first, "-", RESPELT);
        return;
    }
    screen_bytes(s->first, (char[]){'0', '+', '.', digit, '\0'}, RESPELT);
    screen_bytes(s->first, is_time ? "129" : digit == '1' ? "tT" : is_digit(digit) ? "" : "1-tTfF", RESPELT);
}

void values_screen_init(struct values_screen *s, const struct values_cfg *cfg, const struct list_cfg *missing)
{
    struct text empty = {"", 0};
    *s = (struct values_screen){.cfg = cfg, .missing = missing, .empty = values_present(cfg, missing, false, &empty)};
    for (size_t i = 0; i < missing->n; i++) screen_word(s, missing->v[i], LISTED);
    if (!values_normalized(cfg)) return;
    for (size_t i = 0; !cfg->matches_spelling && i < missing->n; i++) screen_spellings(s, missing->v[i]);
    for (size_t i = 0; i < sizeof markers / sizeof *markers; i++)
        screen_word(s, markers[i], is_digit(markers[i][0]) ? DIGIT_MARKER : MARKER);
    for (size_t c = 0; c < sizeof s->first; c++) {
        bool space = values_may_have_spaces((struct text){&(char){(char)c}, 1});
        s->first[c] |= space ? SPACE_FIRST | SPACE_LAST : SPACE_LAST;
        s->last[c] |= space ? SPACE_FIRST | SPACE_LAST : SPACE_FIRST;
    }
}

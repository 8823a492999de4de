/* Parsing of values. Every text, whether from a file, a side table, a request or an
 * expression, is interpreted here and nowhere else, so a row gets the same score
 * however it was saved or sent. docs/reference/values.md describes the rules for users.
 *
 *   missing?        values_present  trims spaces; "", NaN, NULL, #N/A ... are missing
 *   an id           values_id       1005.0, 1.005e3 -> 1005; True -> 1
 *   true or false   values_truth    True, yes, t, 1
 *   a number        values_number   1,780.55; 1780,55; long integers exactly
 *   a time          values_time     2026-01-05T21:10:00Z, 5.1.2026, 20260105, epoch ms
 *   a list          values_items    a|b; a, b; ["a", "b"]; ['a' 'b']; [1, 2]
 *   a vector        values_vector   [0.1, 0.2]; 0.1 0.2
 *
 * These are the rules of data.values: normalized. With as_written, or with cfg NULL, a
 * text is its bytes, and anything but a plain number or time is rejected or missing.
 * Functions without a cfg always normalize, so callers check values_normalized()
 * first.
 *
 * A text's meaning depends only on the text and the configuration, never on other
 * rows, because a request may have just one row. If a text can mean two things,
 * data.decimal or data.dates decides; without them the result is VALUES_AMBIGUOUS.
 * The reader of a file that is spelt otherwise translates it first (spelling.h).
 *
 * No function allocates memory, and all are thread-safe. */
#ifndef MTPS_DATA_FEATURE_VALUES_VALUES_H
#define MTPS_DATA_FEATURE_VALUES_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/config/settings.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/text.h"

/* Whether t is in the list, such as the list of texts that mean "missing". */
bool values_in_list(const struct list_cfg *list, struct text t);

static inline bool values_normalized(const struct values_cfg *cfg)
{
    return cfg && cfg->reading == READ_NORMALIZED;
}

/* A quick test of whether values_trim() might change a text, which is not empty. */
static inline bool values_may_have_spaces(struct text t)
{
    unsigned char first = (unsigned char)t.s[0], last = (unsigned char)t.s[t.n - 1];
    return first <= ' ' || last <= ' ' || first >= 0x80 || last >= 0x80;
}
/* Trims spaces, tabs, line ends, and no-break and full-width spaces from both ends. */
struct text values_trim(struct text t);
/* Whether t is a common marker of a missing value. */
bool values_missing(struct text t);
/* Whether ids and markers of missing values match by their values, so that -1 is -1.0, and not by their spelling. */
static inline bool values_match_by_value(const struct values_cfg *cfg)
{
    return values_normalized(cfg) && !cfg->matches_spelling;
}
/* Trims *t and returns whether it is a value, and not missing. The markers in `missing` mean missing, and unless
 * `alone` is set, so do the common ones, such as NaN and NULL. A marker matches as an id, and also as a number if
 * `is_numeric`. A list of one item matches if its item does. With data.values: as_written nothing is trimmed, and
 * only the bytes of the listed markers count. */
bool values_present_as(const struct values_cfg *cfg, const struct list_cfg *missing, bool alone, bool is_numeric,
                       struct text *t);
static inline bool values_present(const struct values_cfg *cfg, const struct list_cfg *missing, bool alone,
                                  struct text *t)
{
    return values_present_as(cfg, missing, alone, false, t);
}

/* A fast test for missing values, for many texts with one list of markers. It gives the result of
 * values_present_as() with `alone` false, so the common markers such as NULL count too. Looking up a text's first
 * and last byte in a table decides nearly all texts. */
struct values_screen {
    const struct values_cfg *cfg;
    const struct list_cfg *missing;
    bool empty; /* an empty text counts as a value, and not as missing */
    uint8_t first[256], last[256];
};
void values_screen_init(struct values_screen *s, const struct values_cfg *cfg, const struct list_cfg *missing);
/* A quick test of a text that is not empty. If it is false, the text is certainly a value and needs no trimming;
 * otherwise the full test must decide. */
static inline bool values_screen_doubts(const struct values_screen *s, struct text t)
{
    return s->first[(unsigned char)t.s[0]] & s->last[(unsigned char)t.s[t.n - 1]];
}
static inline bool values_screen_present(const struct values_screen *s, bool is_numeric, struct text *t)
{
    if (!t->n) return s->empty;
    return !values_screen_doubts(s, *t) || values_present_as(s->cfg, s->missing, false, is_numeric, t);
}

/* Composes letters with their combining accents (macOS writes them apart) and turns
 * full-width letters and digits into ASCII. Works in place and returns the new length,
 * which is never greater. */
size_t values_compose(char *s, size_t n);
/* A quick test of whether values_compose() might change the text. */
static inline bool values_may_compose(struct text t)
{
    for (size_t i = 0; i < t.n; i++) {
        unsigned char c = (unsigned char)t.s[i];
        if (c >= 0xcc && (c == 0xcc || c == 0xcd || c == 0xe1 || c == 0xe3 || c == 0xef)) return true;
    }
    return false;
}

/* Returns the canonical text of an id: integers as plain digits, true and false as 1
 * and 0, anything else unchanged. It is idempotent. The result may point into buf,
 * which has VALUES_ID bytes. */
enum { VALUES_ID = 48 };
struct text values_id(struct text t, char *buf);
/* A quick test for a text that is certainly no number, and that values_id_by() therefore leaves unchanged. It is
 * true if one of the first eight bytes is a letter other than the e of an exponent, as in most hashed ids. */
static inline bool values_is_word(struct text t)
{
    const uint64_t each = UINT64_C(0x0101010101010101);
    uint64_t bytes;
    if (t.n < sizeof bytes) return false;
    memcpy(&bytes, t.s, sizeof bytes);
    /* Tests eight bytes at once for a letter other than e or E. ASCII letters have the bit 0x40. The XOR and the
     * mask leave 0 in a byte that is an e. Adding 0x3f then sets the bit 0x40 in every byte that is not 0. */
    uint64_t not_e = ((bytes ^ 'e' * each) & 0x1f * each) + 0x3f * each;
    return bytes & not_e & 0x40 * each;
}
/* The id of a text under a configuration: t itself with as_written, else values_id(),
 * except that data.hex_ids keeps texts such as 12e4, and that data.typed_values applies
 * values_timestamp_id(). With a decimal comma, 17,0 is 17 and 0,5 is 0.5. */
struct text values_id_by(const struct values_cfg *cfg, struct text t, char *buf);
/* Returns the id of a text as values_id_by() does, but for the input of an expression: a timestamp keeps its
 * characters so that substr() finds them, and a fraction its comma so that it stays the same number. */
struct text values_operand(const struct values_cfg *cfg, struct text t, char *buf);
/* An ISO timestamp in UTC, as 2026-01-05 21:10:07.25, or as its date at midnight. Any other
 * text is returned unchanged. */
struct text values_timestamp_id(const struct values_cfg *cfg, struct text t, char *buf);
/* Whether t is digits, an e and digits: a hexadecimal id that is also a number. */
bool values_is_hex_number(struct text t);

/* The text of a cell that its format marks as a number, such as a JSON number. With
 * data.typed_values it is the text that the same number has in a request: 3.10 is 3.1, and
 * 12e4 is 120000. Its point never separates thousands. buf has VALUES_ID bytes. */
struct text values_typed_number(const struct values_cfg *cfg, struct text t, char *buf);
/* Rewrites a number that was printed with a decimal point to use the decimal sign of data.decimal: 0.5 may become
 * 0,5. The result is t itself, or lies in buf[VALUES_ID]. t may already lie in buf. */
struct text values_with_decimal_sign(const struct values_cfg *cfg, struct text t, char *buf);
/* Keeps the point of a printed number from being read as a separator of thousands: with
 * data.decimal: comma, 54.781 becomes 54.7810. The result is t, or is in buf[VALUES_ID], where t may be. */
struct text values_ungrouped(const struct values_cfg *cfg, struct text t, char *buf);

/* Whether data.values: normalized would read this id differently from as_written, or reject it. */
bool values_differ(struct text t);

/* Returns 1 for true, 0 for false, and -1 for any other text. */
int values_truth(struct text t);
/* Turns the result of `where` or `present` into a truth value; missing is false. A
 * text that is neither true nor false is ST_DATA if normalized; with as_written any
 * non-empty text is true. */
enum status values_condition(const struct values_cfg *cfg, const struct value *v, bool *truth,
                             struct error *err) MUST_USE;

enum values_result {
    VALUES_OK,
    VALUES_NONE,      /* the text marks a missing value */
    VALUES_INVALID,   /* the text cannot be parsed */
    VALUES_AMBIGUOUS, /* the text is ambiguous */
    VALUES_TOO_SMALL  /* a time that is more likely a year or a spreadsheet day */
};
/* Parses 1 to 18 digits, as most numbers are. They mean the same under any configuration. */
static inline bool values_digits(struct text t, int64_t *out)
{
    int64_t v = 0;
    if (t.n == 0 || t.n > 18) return false;
    for (size_t i = 0; i < t.n; i++) {
        unsigned digit = (unsigned)(unsigned char)t.s[i] - '0';
        if (digit > 9) return false;
        v = 10 * v + (int)digit;
    }
    *out = v;
    return true;
}
/* Parses a number. With as_written this is text_number(). */
enum values_result values_number(const struct values_cfg *cfg, struct text t, struct value *out);
/* Parses PT1M30S or "0 days 00:01:30". values_number() reads these as seconds. */
bool values_duration(struct text t, double *seconds);
/* Parses a time into seconds since 1970-01-01 00:00 UTC. The default zone is UTC. */
enum values_result values_time(const struct values_cfg *cfg, struct text t, double *seconds);
/* The smallest number that is taken for a time, in seconds since 1970. A smaller one is more likely a position in a
 * sequence. */
#define VALUES_EARLIEST_TIME 1e8
/* Reads a number as a time: as the digits of a date (20260105, 20260105211000), or by
 * its magnitude as seconds, milliseconds, microseconds or nanoseconds. */
enum values_result values_time_of_number(double number, double *seconds);
/* Explains, for a message, why a number or a time could not be parsed. */
const char *values_why(enum values_result result, bool time);

/* An iterator over the items of a list:
 *
 *   struct values_items i = values_items(text, "|");
 *   while (values_next(&i, buffer, &item)) ...
 *
 * It understands the brackets and quotes of JSON, Python, numpy and Postgres; other
 * texts are split at `split`. Missing items are skipped. buffer must be as long as the
 * text. It receives quoted items, which stay valid until the end of the list. */
struct values_items {
    struct text rest;
    const char *split; /* separates items; NULL: spaces */
    const char *pair;  /* for a list written as a mapping: the text put between key and value, as ":" in a:2 */
    bool quotes;       /* the list is in brackets, so items may be quoted */
    bool nested;       /* the list consists of pairs in brackets, as in [["a", 2], ["b", 0.5]] */
    size_t used;       /* bytes of the buffer that hold items */
};
struct values_items values_items(struct text t, const char *split);
/* Returns an iterator like values_items() over weighted items, which may also be written as a mapping or a list of
 * pairs. With `pair` ":" the items of {"a": 2, 'b': 0.5} and of [["a", 2], ('b', 0.5)] are a:2 and b:0.5. The buffer
 * needs the text's length times strlen(pair) bytes. */
struct values_items values_pairs(struct text t, const char *split, const char *pair);
bool values_next(struct values_items *i, char *buffer, struct text *item);

/* Parses a vector into out[width]; a missing element is NaN. The elements are separated by
 * commas, semicolons, bars or spaces, and may be in brackets. These rules also apply with
 * as_written. The caller compares n with width; an empty vector has n = 0. */
struct values_vector {
    enum values_result result; /* if not VALUES_OK, the n-th element is at fault */
    size_t n;                  /* elements that were read, including those beyond width */
    struct text element;       /* the last element that was read */
};
struct values_vector values_vector(const struct values_cfg *cfg, struct text t, size_t width, float *out);

/* The reason that is given for a text that is no number. The report of bad rows keeps only their texts, so its hints
 * recognise this reason by its words. */
#define VALUES_NOT_A_NUMBER "not a number"

#endif

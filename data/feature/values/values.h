/* What a value means. Every text that comes in, from a file, a side table, a request or
 * an expression, gets its meaning here and nowhere else, so a row has one score however
 * it was saved, typed or sent. docs/values.md is the same for users.
 *
 *   is there one?   values_take     blanks around it go; "", NaN, NULL, #N/A ... are none
 *   an id           values_id       1005.0, 1.005e3 -> 1005; True -> 1
 *   yes or no       values_truth    True, yes, t, 1
 *   a number        values_number   1,780.55; 1780,55; 20 digits and more, all of them
 *   a time          values_time     2026-01-05T21:10:00Z, 5.1.2026, 20260105, epoch ms
 *   a list          values_items    a|b; a, b; ["a", "b"]; ['a' 'b']; [1, 2]
 *
 * That is data.values: normalized. as_written (cfg NULL or so set) is how models were
 * trained before: a text is its bytes, and what is no plain number or time is refused or
 * missing. Functions without a cfg are those of normalized; callers ask
 * values_normalized() first.
 *
 * What a text means depends on the text and the configuration alone, never on other rows:
 * a request has one row. Where a text can mean two things the configuration decides
 * (data.decimal, data.dates), and without it the value is VALUES_UNCLEAR: refused by
 * name.
 *
 * No memory is taken; any thread. */
#ifndef MTPS_DATA_FEATURE_VALUES_VALUES_H
#define MTPS_DATA_FEATURE_VALUES_VALUES_H

#include <stdbool.h>
#include <stddef.h>

#include "common/config/settings.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/text.h"

/* Is t one of the listed texts, such as those that mean "missing"? */
bool values_in_list(const struct list_cfg *list, struct text t);

static inline bool values_normalized(const struct values_cfg *cfg)
{
    return cfg && cfg->reading == READ_NORMALIZED;
}

/* Without blanks at both ends: spaces, tabs, line ends, no-break and wide spaces. */
struct text values_trim(struct text t);
/* One of the texts with which programs say that there is no value. */
bool values_missing(struct text t);
/* Is there a value in a cell? Cuts blanks off *t. missing: texts that mean no value;
 * `alone`: these decide, else the common ones count, too. As written: blanks stay, and
 * the list decides. */
bool values_take(const struct values_cfg *cfg, const struct list_cfg *missing, bool alone,
                 struct text *t);

/* Letters and their accents as one character each, as most systems write them and macOS does
 * not, and wide letters and digits as plain ones. In place; gives the length, never a longer one. */
size_t values_compose(char *s, size_t n);
/* May that change the text? */
static inline bool values_is_loose(struct text t)
{
    for (size_t i = 0; i < t.n; i++) {
        unsigned char c = (unsigned char)t.s[i];
        if (c >= 0xcc && (c == 0xcc || c == 0xcd || c == 0xe1 || c == 0xe3 || c == 0xef))
            return true;
    }
    return false;
}

/* The text that is hashed for an id: whole numbers as digits, true and false as 1 and 0,
 * all else as it is. The same text again gives itself. buf: VALUES_ID bytes, may hold the
 * result. */
enum { VALUES_ID = 48 };
struct text values_id(struct text t, char *buf);
/* The same where cfg is normalized, else t. */
static inline struct text values_id_by(const struct values_cfg *cfg, struct text t,
                                       char *buf)
{
    return values_normalized(cfg) ? values_id(t, buf) : t;
}

/* As written this text is another id than normalized, or normalized it is refused. */
bool values_differ(struct text t);

/* 1 or 0; -1: the text says neither. */
int values_truth(struct text t);
/* The answer of `where` and `present`; missing is no. Normalized, a text that says
 * neither is ST_DATA; as written it is yes unless empty. */
enum status values_decide(const struct values_cfg *cfg, const struct value *v,
                          bool *truth, struct error *err) MUST_USE;

enum values_fit {
    VALUES_FIT,
    VALUES_NONE,    /* it says that there is no value */
    VALUES_MISFIT,  /* it is none of these */
    VALUES_UNCLEAR, /* it can mean two values */
    VALUES_SMALL /* a time that is rather a year, or a day as spreadsheets count them */
};
/* A number; as written by text_number(). */
enum values_fit values_number(const struct values_cfg *cfg, struct text t,
                              struct value *out);
/* Seconds since 1970-01-01 00:00 UTC. A text without a zone counts as UTC. */
enum values_fit values_time(const struct values_cfg *cfg, struct text t, double *seconds);
/* The same of a number: seconds, milli-, micro- or nanoseconds by its size, or the digits
 * of a date (20260105, 20260105211000). */
enum values_fit values_time_of_number(double number, double *seconds);
/* "is 1780 or 1.78; set data.decimal ..." for a message, by what was asked for. */
const char *values_why(enum values_fit fit, bool time);

/* Items of a list, one after another:
 *
 *   struct values_items i = values_items(text, "|");
 *   while (values_next(&i, room, &item)) ...
 *
 * Brackets and quotes are those of JSON, Python, numpy and Postgres; other texts are cut
 * at `split`. Items that say that there is no value are left out. room: as many bytes as
 * the text has, for items with escapes; an item may lie there until the list is done. */
struct values_items {
    struct text rest;
    const char *split; /* what parts items; NULL: blanks */
    const char *pair;  /* of a mapping: what stands between key and value in an item */
    bool quotes;       /* in brackets */
    bool nested;       /* pairs in brackets of their own */
    size_t used;       /* bytes of room */
};
struct values_items values_items(struct text t, const char *split);
/* The same of a list whose items are pairs, which may also be a mapping or a list of lists as
 * JSON and Python print them: with `pair` ":" the items of {"a": 2, 'b': 0.5} and of
 * [["a", 2], ('b', 0.5)] are a:2 and b:0.5. room: as many bytes as the text has, for each
 * byte of `pair`. */
struct values_items values_pairs(struct text t, const char *split, const char *pair);
bool values_next(struct values_items *i, char *room, struct text *item);

#endif

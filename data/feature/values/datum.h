/* A *datum* is one typed value: a number, a time, a text, a list, or none. The readers of Parquet, JSON, data frames and
 * requests turn their own formats into data, and field_of_datum() (data/feature/field.h) hands them to the features.
 * A cell of a text file is a DATUM_TEXT, which the feature's kind interprets by the rules of values.h.
 *
 * A datum borrows its bytes and items. All functions are thread-safe. */
#ifndef MTPS_DATA_FEATURE_VALUES_DATUM_H
#define MTPS_DATA_FEATURE_VALUES_DATUM_H

#include <math.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/shortest.h"
#include "data/feature/values/values.h"

enum datum_kind {
    DATUM_MISSING,
    /* The kinds that are numbers. */
    DATUM_INT,     /* the value is i */
    DATUM_BOOL,    /* i is 1 or 0 */
    DATUM_REAL,    /* f is finite */
    DATUM_FLOAT32, /* f is a finite float32, and stands for its shortest decimal: 0.7, not 0.699999988 */
    DATUM_NUMERAL, /* s[n] are the exact digits, with a point, of a JSON number or a decimal */
    /* Times: i seconds and n nanoseconds since 1970. */
    DATUM_DATE,
    DATUM_LOCAL_TIME,
    DATUM_UTC_TIME,
    DATUM_TEXT, /* the bytes are s[n] */
    DATUM_KEY,  /* `key` is the hash of an id, in a column that is only read as one (COLUMN_KEY) */
    /* The kinds that are lists. */
    DATUM_LIST,   /* items[n]; an id with its weight is a list of two */
    DATUM_MAP,    /* items[n], each a list of a key and its value */
    DATUM_FLOATS, /* floats[n], each finite or NaN */
    DATUM_IDS,    /* ids[n] are the items of a counter's list */
    DATUM_KEYS    /* keys[n], the hashes of a counter's ids */
};

struct datum {
    enum datum_kind kind;
    size_t n;
    union {
        int64_t i;
        double f;
        uint64_t key;
        const char *s;
        const struct datum *items;
        const float *floats;
        const struct text *ids;
        const uint64_t *keys;
    };
};

static inline bool datum_is_number(const struct datum *d)
{
    return d->kind >= DATUM_INT && d->kind <= DATUM_NUMERAL;
}

static inline bool datum_is_list(const struct datum *d)
{
    return d->kind >= DATUM_LIST;
}

/* The number of items. A single value counts as a list of itself, here and in datum_item(). */
static inline size_t datum_count(const struct datum *d)
{
    return datum_is_list(d) ? d->n : 1;
}

/* Item i of anything but DATUM_KEYS. */
static inline struct datum datum_item(const struct datum *d, size_t i)
{
    if (d->kind == DATUM_FLOATS)
        return (struct datum){isnan(d->floats[i]) ? DATUM_MISSING : DATUM_FLOAT32, .f = (double)d->floats[i]};
    if (d->kind == DATUM_IDS) return (struct datum){DATUM_TEXT, d->ids[i].n, .s = d->ids[i].s};
    return datum_is_list(d) ? d->items[i] : *d;
}

/* Finds an id and its weight in a list or a map of two single values. */
bool datum_as_pair(const struct datum *d, const struct datum *pair[2]);
/* Whether a list has only single values. With `has_weights` it may also have pairs, or be a map. */
bool datum_is_flat(const struct datum *list, bool has_weights);

/* Makes a datum of a double. NaN and infinity are missing. */
static inline struct datum datum_of_real(double x)
{
    return (struct datum){isfinite(x) ? DATUM_REAL : DATUM_MISSING, .f = x};
}

/* Makes a text datum in which letters and their combining accents are composed (values_compose()). If that needs a
 * copy, it is made in the arena, which remembers a failure. */
struct datum datum_of_text(const struct values_cfg *cfg, struct text t, struct arena *arena);
/* Whether bytes would be damaged if they were normalized as a text. */
bool datum_is_binary(struct text t);
/* Bytes as a text. Binary ones get \xNN escapes, in the arena. */
struct datum datum_of_bytes(const struct values_cfg *cfg, struct text t, struct arena *arena);

/* The value that an expression reads: a whole number is an integer, and a text is a string. Times and lists give
 * VALUE_MISSING, because field_of_datum() hands them to expressions as texts. */
static inline struct value datum_value(const struct datum *d)
{
    static const struct values_cfg point = {.reading = READ_NORMALIZED, .decimal = DECIMAL_POINT};
    if (d->kind == DATUM_INT || d->kind == DATUM_BOOL) return (struct value){VALUE_INT, .i = d->i};
    if (d->kind == DATUM_REAL || d->kind == DATUM_FLOAT32) {
        const double x = d->kind == DATUM_REAL ? d->f : shortest_of(d->f, sizeof(float)).value;
        const int64_t whole = fabs(x) < 0x1p53 ? (int64_t)x : 0;
        return (struct value){(double)whole == x ? VALUE_INT : VALUE_FLOAT, .i = whole, .f = x};
    }
    if (d->kind != DATUM_NUMERAL && d->kind != DATUM_TEXT) return (struct value){VALUE_MISSING};
    struct value number, string = {VALUE_STRING, .s = {d->s, d->n}};
    return d->kind == DATUM_NUMERAL && values_number(&point, string.s, &number) == VALUES_OK ? number : string;
}

/* The number of a datum_is_number(), rounded to float32. It is infinite if it is out of range. */
static inline float datum_float(const struct datum *d)
{
    if (d->kind == DATUM_REAL || d->kind == DATUM_FLOAT32) return (float)d->f + 0.0f;
    if (d->kind != DATUM_NUMERAL) return (float)(double)d->i;
    const struct value v = datum_value(d);
    double x;
    return value_number(&v, &x) ? (float)x : INFINITY;
}

/* Element i of a DATUM_FLOATS, or a single number. */
static inline float datum_element(const struct datum *d, size_t i)
{
    return d->kind == DATUM_FLOATS ? d->floats[i] : datum_float(d);
}

/* The text of a datum that is no list: 17, 0.5, true, 2026-01-05 21:10:07+00. Ids are hashes of this text, so stored
 * models depend on it. It may be in buf[VALUES_ID], and its `s` is NULL for a missing value. */
struct text datum_text(const struct values_cfg *cfg, const struct datum *d, char *buf);
/* The text that a cell of the model's text files would hold: datum_text() with the sign of data.decimal. */
struct text datum_cell(const struct values_cfg *cfg, const struct datum *d, char *buf);
/* A float in the notation of Python's repr(), in buf[VALUES_ID]: 5.0, 0.25, 1e+20. */
struct text datum_notation(struct shortest x, char *buf);
/* Writes the digits with the last `scale` of them after a point, and returns the end. */
char *datum_put_scaled(char *at, struct text digits, int scale);

/* datum_put_json() and datum_put_joined() stop soon after so many bytes. Lists can be much longer as texts than in
 * their source. */
enum { DATUM_TEXT_LIMIT = 16 << 20 };
/* Appends a list or a map as JSON. With `has_weights`, its items are ids with weights. */
void datum_put_json(const struct values_cfg *cfg, const struct datum *d, bool has_weights, struct buffer *out);
/* Appends the items of a list or a map with `split` between them. `pair` joins an id and its weight, and may be NULL.
 * A missing item is written as null if `keeps_gaps` is set, and is otherwise left out. */
void datum_put_joined(const struct values_cfg *cfg, const struct datum *d, const char *split, const char *pair,
                      bool keeps_gaps, struct buffer *out);

#endif

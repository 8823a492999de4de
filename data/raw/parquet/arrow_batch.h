/* A record batch in Arrow's columnar layout, as serve/python/mtps_infer/_batches.py writes it.
 * The Parquet decoder sends such batches, and data frames are stored as them.
 *
 * A batch is a tree of columns in depth-first order, with a struct as its root. Each column
 * is eight 64-bit integers and five buffers, without padding:
 *
 *   length, first bit of the bitmaps, number of children, sizes of the five buffers
 *   name, format string, validity bitmap, values or offsets, data
 *
 * Formats and buffers are those of the Arrow C data interface, with these differences:
 * buffers hold only the column's own values, so offsets count from the first one; a
 * dictionary is the child of its indices; a dense union "+ud" has child indices as values
 * and 32-bit offsets as data; "uuid" and "interval" are Parquet's types of these names. */
#ifndef MTPS_DATA_RAW_PARQUET_ARROW_BATCH_H
#define MTPS_DATA_RAW_PARQUET_ARROW_BATCH_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/status.h"
#include "common/base/text/text.h"

enum arrow_type {
    ARROW_NULL,
    ARROW_UNSUPPORTED,
    ARROW_BOOL,
    ARROW_INT,
    ARROW_UINT,
    ARROW_FLOAT,
    ARROW_DECIMAL,
    ARROW_STRING,
    ARROW_BINARY,
    ARROW_FIXED_BINARY,
    ARROW_UUID,
    ARROW_DATE,
    ARROW_TIME,
    ARROW_TIMESTAMP,
    ARROW_DURATION,
    ARROW_INTERVAL,
    ARROW_LIST,
    ARROW_FIXED_LIST,
    ARROW_MAP, /* its child is a struct of key and value */
    ARROW_STRUCT,
    ARROW_DICTIONARY,
    ARROW_UNION
};

struct arrow_column {
    enum arrow_type type;
    size_t width; /* bytes of one value or offset; for a fixed-size list, its number of items */
    int scale;    /* decimal digits after the point, of decimals and of seconds */
    bool zoned;   /* a timestamp is an instant, not a local time */
    bool ascii;   /* all the column's strings are ASCII */
    size_t n, first_bit;
    const uint8_t *valid; /* the validity bitmap; NULL if there are no nulls */
    const char *values, *data;
    uint64_t base; /* the first offset of a column of strings or lists, subtracted from all */
    struct text name, format;
    const struct arrow_column *parent;
    struct arrow_column *children;
    size_t n_children;
};

/* The columns of a record batch. A zeroed struct is ready for parsing. */
struct arrow_batch {
    struct arrow_column *columns; /* the columns of the tree, the root first */
    size_t n, capacity;
    bool from_frame;
};

/* Parses a batch, and checks all sizes, offsets and indices, so that the accessors need no checks. ST_DATA if the
 * bytes are not a batch. The result points into them. */
enum status arrow_batch_parse(struct arrow_batch *b, struct text bytes, struct error *err) MUST_USE;
void arrow_batch_close(struct arrow_batch *b);

/* A value; `column` is NULL for a null. It is never in a dictionary or union column. */
struct arrow_value {
    const struct arrow_column *column;
    size_t i;
};
/* Consecutive values of a column: the items of a list or the entries of a map. */
struct arrow_span {
    const struct arrow_column *column;
    size_t begin, end;
};

static inline bool arrow_bit(const struct arrow_column *c, const void *bits, size_t i)
{
    i += c->first_bit;
    return ((const uint8_t *)bits)[i / 8] >> i % 8 & 1;
}

static inline bool arrow_is_valid(const struct arrow_column *c, size_t i)
{
    return !c->valid || arrow_bit(c, c->valid, i);
}

/* Loads an integer of 1, 2, 4 or 8 bytes from a buffer, which need not be aligned. */
static inline uint64_t arrow_load(const char *at, size_t width)
{
    uint16_t two;
    uint32_t four;
    uint64_t eight;
    if (width == 8) return memcpy(&eight, at, 8), eight;
    if (width == 4) return memcpy(&four, at, 4), four;
    if (width == 2) return memcpy(&two, at, 2), two;
    return (uint8_t)*at;
}

static inline uint64_t arrow_unsigned(const struct arrow_column *c, size_t i)
{
    return arrow_load(c->values + i * c->width, c->width);
}

static inline int64_t arrow_signed(const struct arrow_column *c, size_t i)
{
    size_t unused = 64 - 8 * c->width;
    return (int64_t)(arrow_unsigned(c, i) << unused) >> unused;
}

static inline struct arrow_value arrow_at(const struct arrow_column *c, size_t i)
{
    while (arrow_is_valid(c, i)) {
        if (c->type < ARROW_DICTIONARY) return (struct arrow_value){c, i};
        size_t index = arrow_unsigned(c, i);
        bool dictionary = c->type == ARROW_DICTIONARY;
        i = dictionary ? index : arrow_load(c->data + 4 * i, 4);
        c = &c->children[dictionary ? 0 : index];
    }
    return (struct arrow_value){0};
}

/* The bytes of a string, a binary value or any value of fixed width. */
static inline struct text arrow_bytes(struct arrow_value v)
{
    const struct arrow_column *c = v.column;
    if (c->type != ARROW_STRING && c->type != ARROW_BINARY) return (struct text){c->values + v.i * c->width, c->width};
    uint64_t begin = arrow_unsigned(c, v.i);
    return (struct text){c->data + (begin - c->base), arrow_unsigned(c, v.i + 1) - begin};
}

static inline bool arrow_is_list(const struct arrow_column *c)
{
    return c->type == ARROW_LIST || c->type == ARROW_FIXED_LIST;
}

static inline bool arrow_is_nested(const struct arrow_column *c)
{
    return c->type >= ARROW_LIST && c->type <= ARROW_STRUCT;
}

static inline struct arrow_span arrow_items(struct arrow_value v)
{
    const struct arrow_column *c = v.column;
    if (c->type == ARROW_FIXED_LIST) return (struct arrow_span){c->children, v.i * c->width, (v.i + 1) * c->width};
    return (struct arrow_span){c->children, arrow_unsigned(c, v.i) - c->base, arrow_unsigned(c, v.i + 1) - c->base};
}

/* A float of any width, exactly. */
double arrow_float(struct arrow_value v);

#endif

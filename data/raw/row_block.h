/* Lets threads share work on rows that depends on their order, such as numbering the values of a column.
 *
 * *Readers* parse different parts of the files at once, and put what is needed of each row into the byte
 * streams of a *block*. Each *consumer*, usually one for a column, then takes all blocks in the order of
 * the files. So no result depends on the number of threads. */
#ifndef MTPS_DATA_RAW_ROW_BLOCK_H
#define MTPS_DATA_RAW_ROW_BLOCK_H

#include <string.h>

#include "common/base/containers/buffer.h"
#include "data/raw/raw.h"

/* ROW_READERS is the most threads that parse rows, since more would only wait for the slowest consumer of the parsed
 * rows. Each of these threads has two blocks for its output, which are full at ROW_BLOCK_BYTES. */
enum { ROW_READERS = 16, ROW_BLOCK_BYTES = 1 << 20 };

struct row_block {
    struct buffer *streams; /* [n_streams] the rows' data, usually one buffer for each column */
    size_t reader;          /* the parsing thread that fills the block; below ROW_READERS */
    size_t n_rows;          /* the rows in the block; the put() callback must count them */
    uint64_t first_row;     /* for take(): the sum of n_rows in all earlier blocks */
    size_t bytes;
};

/* Puts a row into a block, on several threads at once. A reader that starts inside a quoted
 * cell may parse rows that do not exist. Their block is then discarded. */
typedef enum status row_put_fn(void *arg, const struct raw_row *row, struct row_block *b, struct error *err);
/* Gives a block of rows to one consumer, which usually handles one column. Different consumers run at once. Returns
 * false when memory is short. */
typedef bool row_take_fn(void *arg, size_t consumer, const struct row_block *b);

struct row_consumers {
    size_t n, n_streams;
    size_t threads; /* the most threads to use; 0 and 1 start none */
    row_put_fn *put;
    row_take_fn *take;
};

static inline bool row_block_is_full(const struct row_block *b)
{
    return b->bytes >= ROW_BLOCK_BYTES;
}

/* ---- writing; a stream remembers that memory was short ---- */

static inline void row_put(struct row_block *b, size_t stream, const void *from, size_t n)
{
    struct buffer *s = &b->streams[stream];
    b->bytes += n;
    if (UNLIKELY(s->n + n >= s->capacity)) {
        buffer_add(s, from, n);
        return;
    }
    s->n += n;
    memcpy(s->text + s->n - n, from, n);
}

static inline void row_put_size(struct row_block *b, size_t stream, size_t n)
{
    row_put(b, stream, &(uint8_t){n < UINT8_MAX ? (uint8_t)n : UINT8_MAX}, 1);
    if (n >= UINT8_MAX) row_put(b, stream, &n, sizeof n);
}

static inline void row_put_text(struct row_block *b, size_t stream, struct text t)
{
    row_put_size(b, stream, t.n);
    if (t.n) row_put(b, stream, t.s, t.n);
}

/* Puts the number of the field's values, and then their texts. */
static inline void row_put_field(struct row_block *b, size_t stream, const struct raw_field *f)
{
    struct buffer *s = &b->streams[stream];
    /* Nearly every field is one short text, for which one check of the capacity is enough. */
    if (LIKELY(f->n == 1 && f->v->n && f->v->n < UINT8_MAX && s->n + 2 + f->v->n < s->capacity)) {
        const struct text t = *f->v;
        uint8_t *to = (uint8_t *)s->text + s->n;
        s->n += 2 + t.n;
        b->bytes += 2 + t.n;
        to[0] = 1;
        to[1] = (uint8_t)t.n;
        memcpy(to + 2, t.s, t.n);
        return;
    }
    row_put_size(b, stream, f->n);
    for (size_t i = 0; i < f->n; i++) row_put_text(b, stream, f->v[i]);
}

/* Puts the first n fields into the first n streams, and counts the row. */
static inline void row_put_fields(struct row_block *b, const struct raw_row *row, size_t n)
{
    for (size_t i = 0; i < n; i++) row_put_field(b, i, &row->fields[i]);
    b->n_rows++;
}

/* ---- reading; *at begins as the `text` of a stream ---- */

static inline void row_get(const char **at, void *to, size_t n)
{
    memcpy(to, *at, n);
    *at += n;
}

static inline size_t row_get_size(const char **at)
{
    size_t n = (uint8_t) * *at;
    ++*at;
    if (n == UINT8_MAX) row_get(at, &n, sizeof n);
    return n;
}

static inline struct text row_get_text(const char **at)
{
    const size_t n = row_get_size(at);
    *at += n;
    return (struct text){*at - n, n};
}

/* Reads the field that row_put_field() has stored at *at, moves *at past it, and gives its first value. False if it
 * has none. */
static inline bool row_get_first(const char **at, struct text *first)
{
    const size_t n = row_get_size(at);
    if (!n) return false;
    *first = row_get_text(at);
    for (size_t i = 1; i < n; i++) row_get_text(at);
    return true;
}

/* Returns the values of a stream that holds nothing but doubles. */
static inline const double *row_numbers(const struct row_block *b, size_t stream)
{
    return (const void *)b->streams[stream].text;
}

#endif

/* Parses and checks record batches. */
#include "data/raw/parquet/arrow_batch.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"

enum { MAX_DEPTH = 100, MAX_SCALE = 76, MAX_ROWS = 1 << 30 };
enum { NAME, FORMAT, VALID, VALUES, DATA, N_BUFFERS };

struct column_header {
    uint64_t length, first_bit, n_children, sizes[N_BUFFERS];
};

/* ---- formats ---- */

static const struct {
    const char *format; /* Arrow's format string; one that ends in a colon has parameters after it */
    enum arrow_type type;
    uint8_t width, scale;
} formats[] = {
    {"u", ARROW_STRING, 4, 0},       {"l", ARROW_INT, 8, 0},          {"i", ARROW_INT, 4, 0},
    {"f", ARROW_FLOAT, 4, 0},        {"g", ARROW_FLOAT, 8, 0},        {"U", ARROW_STRING, 8, 0},
    {"c", ARROW_INT, 1, 0},          {"s", ARROW_INT, 2, 0},          {"C", ARROW_UINT, 1, 0},
    {"S", ARROW_UINT, 2, 0},         {"I", ARROW_UINT, 4, 0},         {"L", ARROW_UINT, 8, 0},
    {"e", ARROW_FLOAT, 2, 0},        {"b", ARROW_BOOL, 0, 0},         {"n", ARROW_NULL, 0, 0},
    {"z", ARROW_BINARY, 4, 0},       {"Z", ARROW_BINARY, 8, 0},       {"w:", ARROW_FIXED_BINARY, 0, 0},
    {"d:", ARROW_DECIMAL, 16, 0},    {"uuid", ARROW_UUID, 16, 0},     {"tdD", ARROW_DATE, 4, 0},
    {"tdm", ARROW_DATE, 8, 3},       {"tts", ARROW_TIME, 4, 0},       {"ttm", ARROW_TIME, 4, 3},
    {"ttu", ARROW_TIME, 8, 6},       {"ttn", ARROW_TIME, 8, 9},       {"tss:", ARROW_TIMESTAMP, 8, 0},
    {"tsm:", ARROW_TIMESTAMP, 8, 3}, {"tsu:", ARROW_TIMESTAMP, 8, 6}, {"tsn:", ARROW_TIMESTAMP, 8, 9},
    {"tDs", ARROW_DURATION, 8, 0},   {"tDm", ARROW_DURATION, 8, 3},   {"tDu", ARROW_DURATION, 8, 6},
    {"tDn", ARROW_DURATION, 8, 9},   {"tin", ARROW_INTERVAL, 16, 9},  {"interval", ARROW_INTERVAL, 12, 3},
    {"+l", ARROW_LIST, 4, 0},        {"+L", ARROW_LIST, 8, 0},        {"+w:", ARROW_FIXED_LIST, 0, 0},
    {"+m", ARROW_MAP, 4, 0},         {"+s", ARROW_STRUCT, 0, 0},      {"+ud", ARROW_UNION, 1, 0},
};

/* Reads up to three integers that commas separate, and returns how many there are. */
static size_t read_integers(struct text t, long out[3])
{
    char copy[64], *at = copy;
    size_t n = 0;
    snprintf(copy, sizeof copy, "%.*s", (int)(t.n < sizeof copy ? t.n : 0), t.s);
    while (n < 3 && *at) {
        out[n++] = strtol(at, &at, 10);
        if (*at && *at++ != ',') return 0;
    }
    return n;
}

static bool read_parameters(struct arrow_column *c, struct text t)
{
    long p[3] = {0, 0, 128};
    c->zoned = c->type == ARROW_TIMESTAMP && t.n;
    if (c->type == ARROW_TIMESTAMP) return true;
    size_t n = read_integers(t, p);
    if (c->type != ARROW_DECIMAL) {
        c->width = (size_t)p[0];
        return n == 1 && p[0] >= 0 && p[0] < MAX_ROWS;
    }
    c->scale = (int)p[1];
    c->width = (size_t)p[2] / 8;
    return n >= 2 && p[1] >= -MAX_SCALE && p[1] <= MAX_SCALE &&
           (p[2] == 32 || p[2] == 64 || p[2] == 128 || p[2] == 256);
}

static bool read_format(struct arrow_column *c)
{
    struct text t = c->format;
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        size_t n = strlen(formats[i].format);
        bool has_parameters = formats[i].format[n - 1] == ':';
        if ((has_parameters ? t.n < n : t.n != n) || memcmp(t.s, formats[i].format, n) != 0) continue;
        c->type = formats[i].type;
        c->width = formats[i].width;
        c->scale = formats[i].scale;
        if (c->n_children && (c->type == ARROW_INT || c->type == ARROW_UINT)) c->type = ARROW_DICTIONARY;
        return !has_parameters || read_parameters(c, (struct text){t.s + n, t.n - n});
    }
    if (!t.n || t.s[0] != '?') return false;
    c->type = ARROW_UNSUPPORTED;
    c->format = (struct text){t.s + 1, t.n - 1};
    return true;
}

/* ---- checks ---- */

static bool check_offsets(struct arrow_column *c, size_t bytes, size_t limit)
{
    if (bytes != (c->n + 1) * c->width) return false;
    uint64_t last = c->base = arrow_unsigned(c, 0);
    bool ordered = true;
    for (size_t i = 1; i <= c->n; i++) {
        uint64_t next = arrow_unsigned(c, i);
        ordered &= next >= last;
        last = next;
    }
    return ordered && last - c->base <= limit;
}

/* Whether all 32-bit indices of a dictionary-encoded column are below `limit`. It is a fast check that ignores
 * nulls. The index in a null's place may be anything, but is usually in range too; so false does not prove the
 * column invalid. */
static bool all_below(const struct arrow_column *c, size_t limit)
{
    uint32_t most = 0;
    if (c->width != 4) return false;
    for (size_t i = 0; i < c->n; i++) {
        uint32_t index = (uint32_t)arrow_load(c->values + 4 * i, 4);
        most = index > most ? index : most;
    }
    return most < limit;
}

static bool check_indices(const struct arrow_column *c)
{
    if (c->type == ARROW_DICTIONARY && all_below(c, c->children->n)) return true;
    for (size_t i = 0; i < c->n; i++) {
        if (!arrow_is_valid(c, i)) continue;
        uint64_t index = arrow_unsigned(c, i);
        if (c->type == ARROW_DICTIONARY
                ? index >= c->children->n
                : index >= c->n_children || arrow_load(c->data + 4 * i, 4) >= c->children[index].n)
            return false;
    }
    return true;
}

static bool all_null(const struct arrow_column *c)
{
    for (size_t i = 0; i < c->n; i++)
        if (arrow_is_valid(c, i)) return false;
    return true;
}

static bool check_nested(struct arrow_column *c, const uint64_t *sizes)
{
    const struct arrow_column *child = c->children;
    if (c->type == ARROW_STRUCT) {
        for (size_t i = 0; i < c->n_children; i++)
            if (child[i].n != c->n) return false;
        return true;
    }
    if (c->type == ARROW_UNION) return sizes[VALUES] == c->n && sizes[DATA] == 4 * c->n && check_indices(c);
    if (c->n_children != 1) return false;
    if (c->type == ARROW_DICTIONARY) return sizes[VALUES] == c->n * c->width && check_indices(c);
    if (c->type == ARROW_FIXED_LIST) return child->n == c->n * c->width;
    if (c->type == ARROW_MAP && (child->type != ARROW_STRUCT || child->n_children != 2)) return false;
    return check_offsets(c, sizes[VALUES], child->n);
}

static bool check(struct arrow_column *c, const uint64_t *sizes)
{
    size_t bitmap = (c->first_bit + c->n + 7) / 8;
    if (c->valid && sizes[VALID] < bitmap) return false;
    if (c->type >= ARROW_LIST) return check_nested(c, sizes);
    if (c->n_children) return false;
    if (c->type == ARROW_NULL || c->type == ARROW_UNSUPPORTED) return all_null(c);
    if (c->type == ARROW_BOOL) return sizes[VALUES] >= bitmap;
    if (c->type != ARROW_STRING && c->type != ARROW_BINARY) return sizes[VALUES] == c->n * c->width;
    c->ascii = raw_text_is_ascii((struct text){c->data, sizes[DATA]});
    return check_offsets(c, sizes[VALUES], sizes[DATA]);
}

/* ---- the tree ---- */

/* Takes a column's own bytes from the front of *rest. */
static bool take(struct text *rest, struct column_header *h, struct text *buffers)
{
    if (rest->n < sizeof *h) return false;
    memcpy(h, rest->s, sizeof *h);
    size_t at = sizeof *h;
    for (size_t i = 0; i < N_BUFFERS; i++) {
        if (h->sizes[i] > rest->n - at) return false;
        buffers[i] = (struct text){rest->s + at, h->sizes[i]};
        at += h->sizes[i];
    }
    *rest = (struct text){rest->s + at, rest->n - at};
    return true;
}

struct batch_parser {
    struct arrow_batch *batch;
    struct text rest;
    size_t used;       /* the batch's columns that are used so far */
    size_t max_length; /* bounds a column's length, since a value takes at least a bit */
};

static bool parse_column(struct batch_parser *p, struct arrow_column *c, const struct arrow_column *parent,
                         size_t depth)
{
    struct column_header h;
    struct text buffers[N_BUFFERS];
    if (!take(&p->rest, &h, buffers) || depth > MAX_DEPTH || h.first_bit > 7 || h.length > MAX_ROWS ||
        (parent && h.length > p->max_length) || h.n_children > p->batch->n - p->used)
        return false;
    *c = (struct arrow_column){.n = h.length,
                               .first_bit = h.first_bit,
                               .valid = buffers[VALID].n ? (const uint8_t *)buffers[VALID].s : NULL,
                               .values = buffers[VALUES].s,
                               .data = buffers[DATA].s,
                               .name = buffers[NAME],
                               .format = buffers[FORMAT],
                               .parent = parent,
                               .children = p->batch->columns + p->used,
                               .n_children = h.n_children};
    p->used += c->n_children;
    for (size_t i = 0; i < c->n_children; i++)
        if (!parse_column(p, &c->children[i], c, depth + 1)) return false;
    return read_format(c) && check(c, h.sizes);
}

enum status arrow_batch_parse(struct arrow_batch *b, struct text bytes, struct error *err)
{
    struct column_header h;
    struct text buffers[N_BUFFERS], rest = bytes;
    for (b->n = 0; take(&rest, &h, buffers);) b->n++;
    TRY(ARRAY_NEED(b->columns, b->capacity, b->n, "columns of a batch", err));
    struct batch_parser p = {b, bytes, 1, 8 * bytes.n};
    if (b->n && parse_column(&p, b->columns, NULL, 0) && !p.rest.n && b->columns->type == ARROW_STRUCT) return ST_OK;
    b->n = 0;
    return error_set(err, ST_DATA, "a batch of columns is malformed");
}

void arrow_batch_close(struct arrow_batch *b)
{
    mem_free(b->columns);
    *b = (struct arrow_batch){0};
}

static double half_to_double(uint64_t bits)
{
    int exponent = (int)(bits >> 10 & 31);
    double fraction = (double)(bits & 1023);
    double x = exponent == 31 ? (fraction == 0 ? (double)INFINITY : (double)NAN)
               : exponent     ? ldexp(fraction + 1024, exponent - 25)
                              : ldexp(fraction, -24);
    return bits >> 15 ? -x : x;
}

double arrow_float(struct arrow_value v)
{
    float single;
    double twice;
    const char *at = v.column->values + v.i * v.column->width;
    if (v.column->width == 4) return memcpy(&single, at, 4), (double)single;
    if (v.column->width == 8) return memcpy(&twice, at, 8), twice;
    return half_to_double(arrow_load(at, 2));
}

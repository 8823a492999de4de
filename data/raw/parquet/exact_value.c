#include "data/raw/parquet/exact_value.h"

#include <inttypes.h>

#include "data/feature/values/calendar.h"
#include "data/raw/parquet/arrow_datum.h"

static void put_bytes(struct text t, struct buffer *out)
{
    for (const char *special; t.n && (special = memchr(t.s, 0xFF, t.n));) {
        const size_t n = (size_t)(special - t.s) + 1;
        buffer_add(out, t.s, n);
        buffer_puts(out, "\xFE");
        t = (struct text){t.s + n, t.n - n};
    }
    if (t.n) buffer_add(out, t.s, t.n);
}

static void put_float(struct arrow_value v, struct buffer *out)
{
    char room[VALUES_ID];
    const double x = arrow_float(v);
    if (isfinite(x) && x != 0)
        put_bytes(datum_notation(shortest_of(x, v.column->width), room), out);
    else
        buffer_printf(out, "%g", x);
}

/* Appends an integer or a decimal. */
static void put_digits(struct arrow_value v, struct buffer *out)
{
    char room[VALUES_ID];
    struct arena arena = {0};
    const struct datum d = arrow_datum(&(struct arrow_reading){.arena = &arena}, v);
    put_bytes(d.kind == DATUM_NUMERAL ? (struct text){d.s, d.n} : datum_text(NULL, &d, room), out);
    out->failed |= d.kind == DATUM_MISSING;
    arena_close(&arena);
}

static void put_body(struct arrow_value v, size_t depth, struct buffer *out);

static void put_item(struct arrow_value v, size_t depth, struct buffer *out)
{
    const unsigned char head[] = {0xFF, (unsigned char)('A' + depth), '='};
    buffer_add(out, head, sizeof head - !v.column);
    if (v.column) put_body(v, depth + 1, out);
}

static void put_members(struct arrow_value v, size_t depth, struct buffer *out)
{
    for (const struct arrow_column *c = v.column->children; c < v.column->children + v.column->n_children; c++) {
        buffer_printf(out, "\xFF%c=", (int)('A' + depth));
        put_bytes(c->name, out);
        put_item(arrow_at(c, v.i), depth, out);
    }
}

static void put_items(struct arrow_value v, size_t depth, struct buffer *out)
{
    const struct arrow_span items = arrow_items(v);
    const bool is_map = v.column->type == ARROW_MAP;
    for (size_t i = items.begin; i < items.end; i++) {
        if (is_map) put_item(arrow_at(&items.column->children[0], i), depth, out);
        put_item(arrow_at(is_map ? &items.column->children[1] : items.column, i), depth, out);
    }
}

static void put_body(struct arrow_value v, size_t depth, struct buffer *out)
{
    const struct arrow_column *c = v.column;
    switch (c->type) {
    case ARROW_BOOL:
        buffer_puts(out, arrow_bit(c, c->values, v.i) ? "true" : "false");
        break;
    case ARROW_INT:
    case ARROW_UINT:
    case ARROW_DECIMAL:
        put_digits(v, out);
        break;
    case ARROW_FLOAT:
        put_float(v, out);
        break;
    case ARROW_DATE:
        buffer_printf(out, "%" PRId64, arrow_signed(c, v.i) / (c->width == 8 ? 1000 * CALENDAR_DAY_S : 1));
        break;
    case ARROW_TIME:
    case ARROW_TIMESTAMP:
    case ARROW_DURATION:
        buffer_printf(out, "%" PRId64 "e-%d", arrow_signed(c, v.i), c->scale);
        break;
    case ARROW_STRUCT:
        put_members(v, depth, out);
        break;
    case ARROW_LIST:
    case ARROW_FIXED_LIST:
    case ARROW_MAP:
        put_items(v, depth, out);
        break;
    default:
        put_bytes(arrow_bytes(v), out);
    }
}

void exact_value_put(struct arrow_value v, struct text text, struct buffer *out)
{
    buffer_puts(out, EXACT_VALUE_MARK);
    put_body(v, 0, out);
    const struct arrow_column *c = v.column;
    const bool is_time = c->type == ARROW_DATE || c->type == ARROW_TIME || c->type == ARROW_TIMESTAMP;
    if (!is_time && c->type != ARROW_DURATION && !c->n_children) return;
    buffer_puts(out, "\xFF\x03");
    put_bytes(text, out);
}

/* Values of a request that need no text, or another one: vectors, counters and bytes. */
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "serve/infer/row_parser.h"

/* ---- vectors ---- */

static bool to_float(const struct mtps_value *v, float *out)
{
    *out = NAN;
    if (v->kind == MTPS_INTEGER) *out = (float)(double)v->u.integer;
    if (v->kind == MTPS_REAL && isfinite(v->u.real)) *out = (float)v->u.real;
    bool number = v->kind == MTPS_INTEGER || v->kind == MTPS_REAL;
    return v->kind == MTPS_MISSING || (number && !isinf(*out));
}

bool row_take_vector(struct row_parser *s, size_t column, const struct mtps_value *v)
{
    static const struct text empty = {"", 0};
    struct row_vector *to = &s->vectors[column];
    if (v->kind != MTPS_LIST || !v->n || !ARRAY_RESERVE(to->numbers, to->capacity, v->n)) return false;
    for (size_t i = 0; i < v->n; i++)
        if (!to_float(&v->u.list[i], &to->numbers[i])) return false;
    to->typed = (struct datum){DATUM_FLOATS, v->n, .floats = to->numbers};
    s->fields[column] = (struct raw_field){.v = &empty, .n = 1, .typed = &to->typed};
    return true;
}

/* ---- counters ---- */

/* Whether the value is a number with a fraction. A text is parsed only with a decimal comma, since it otherwise has
 * the counter's own spelling. */
static bool to_fraction(const struct values_cfg *values, const struct mtps_value *v, double *out)
{
    struct value parsed = {.kind = VALUE_MISSING};
    const bool has_comma = values_normalized(values) && values->decimal == DECIMAL_COMMA;
    if (v->kind == MTPS_REAL) parsed = (struct value){.kind = VALUE_FLOAT, .f = v->u.real};
    if (v->kind == MTPS_TEXT && v->n && has_comma &&
        values_number(values, (struct text){v->u.text, v->n}, &parsed) != VALUES_OK)
        return false;
    *out = parsed.f;
    return parsed.kind == VALUE_FLOAT && isfinite(*out) && *out != floor(*out);
}

/* Whether one of the column's markers of missing values is this number, such as -0.5. */
static bool is_marker(const struct loaded_column *c, double x)
{
    for (size_t i = 0; i < c->missing->n; i++) {
        struct value v;
        if (values_number(c->values, raw_text_of(c->missing->v[i]), &v) == VALUES_OK && v.kind == VALUE_FLOAT &&
            v.f == x)
            return true;
    }
    return false;
}

bool row_take_count(struct row_parser *s, size_t column, const struct mtps_value *v)
{
    const struct loaded_column *c = &s->model->inputs.columns[column];
    struct counter_value count = {0};
    return to_fraction(c->values, v, &count.number) && !is_marker(c, count.number) &&
           counter_cell_set(&s->counts[column], &count, c->use, &s->fields[column], NULL) == ST_OK;
}

/* ---- bytes ---- */

enum { MOST_DEPTH = 2 }; /* a list of pairs */

static bool has_bytes(const struct mtps_value *v, size_t n, size_t depth)
{
    for (size_t i = 0; i < n; i++) {
        if (v[i].kind == MTPS_BYTES) return true;
        if (v[i].kind == MTPS_LIST && depth < MOST_DEPTH && has_bytes(v[i].u.list, v[i].n, depth + 1)) return true;
    }
    return false;
}

/* Returns false when memory is short. */
static bool bytes_to_text(struct row_parser *s, struct mtps_value *v)
{
    struct text bytes = {v->u.text, v->n};
    v->kind = MTPS_TEXT;
    if (!values_normalized(&s->model->settings->data.values)) return true;
    const struct datum text = datum_of_bytes(&s->model->settings->data.values, bytes, &s->row_arena);
    v->u.text = text.s;
    v->n = text.n;
    return !s->row_arena.failed_bytes;
}

/* Returns NULL when memory is short. */
static const struct mtps_value *copy_as_texts(struct row_parser *s, const struct mtps_value *from, size_t n,
                                              size_t depth)
{
    struct mtps_value *copy = arena_take(&s->row_arena, n + 1, sizeof *copy);
    for (size_t i = 0; copy && i < n; i++) {
        struct mtps_value *v = &copy[i];
        *v = from[i];
        if (v->kind == MTPS_BYTES && !bytes_to_text(s, v)) return NULL;
        if (v->kind != MTPS_LIST || depth == MOST_DEPTH) continue;
        v->u.list = copy_as_texts(s, v->u.list, v->n, depth + 1);
        if (!v->u.list) return NULL;
    }
    return copy;
}

enum status row_bytes_to_texts(struct row_parser *s, const struct mtps_value **row, struct error *err)
{
    size_t n = s->width;
    if (!has_bytes(*row, n, 0)) return ST_OK;
    arena_close(&s->row_arena);
    *row = copy_as_texts(s, *row, n, 0);
    return *row ? ST_OK : mem_error(err, "values", n * sizeof **row);
}

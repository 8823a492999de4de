/* Turns the values of a request into typed values (data/feature/values/datum.h), and those into fields. */
#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/feature/cell_parts.h"
#include "serve/infer/row_parser.h"

enum { VALUE_STEPS = 50, COMPOSED_BYTE_STEPS = 25 }; /* work counted for a value, and for a byte of built text */

static enum status misfit(const struct loaded_column *c, const struct mtps_value *v, struct error *err)
{
    return error_set(err, ST_DATA, "%s: %s", c->form.name,
                     v->kind == MTPS_LIST ? "got a list, but this input takes a single value"
                                          : "the value has an unknown kind");
}

/* Whether a text lies in the memory of the catalogue's item values. These are already spelt as the model expects. */
static bool is_of_catalogue(const struct mtps_model *m, struct text t)
{
    return (uintptr_t)t.s - (uintptr_t)m->catalogue.cells.bytes < m->catalogue.cells.n_bytes;
}

static enum status refuse_thousands(const struct loaded_column *c, struct error *err)
{
    return error_set(err, ST_DATA,
                     "%s: a text such as 2%c375 may have decimals or thousands; send a number, or leave the separator "
                     "of thousands out",
                     c->form.name, c->read.values->decimal == DECIMAL_COMMA ? '.' : ',');
}

/* ---- typed values ---- */

/* Converts a floating-point number of a request. Beyond 2^53 doubles skip integers, so with data.typed_values such a
 * number is read as the integer that its shortest decimal form spells, even if values are read `as_written`. */
static struct datum of_real(struct row_parser *s, const struct values_cfg *values, double x)
{
    static const struct values_cfg typed = {.reading = READ_NORMALIZED, .typed = true};
    const struct datum d = datum_of_real(x);
    if (!(fabs(x) > 0x1p53) || d.kind == DATUM_MISSING || values_normalized(values) || !values->typed) return d;
    char *digits = arena_take(&s->row_arena, VALUES_ID, 1);
    meter_note(&s->meter, METER_VALUES, expr_steps_to_print(x));
    return digits ? datum_of_text(values, datum_text(&typed, &d, digits), &s->row_arena) : d;
}

/* Converts one value of a request, which is not a list, to a typed value. Binary bytes are normally escaped. With
 * data.values: as_written they are kept unchanged, so that they can match a text of the training data that was not
 * UTF-8. */
static inline enum status read_single(struct row_parser *s, const struct loaded_column *c, const struct mtps_value *v,
                                      struct datum *out, struct error *err)
{
    if (v->kind == MTPS_TEXT || v->kind == MTPS_BYTES) {
        const struct text t = {v->u.text, v->n};
        if (c->read.values->decimal != DECIMAL_OPEN && cell_reads_thousands(c->read.values, &c->doubted, t) &&
            !is_of_catalogue(s->model, t))
            return refuse_thousands(c, err);
        *out = v->kind == MTPS_BYTES && values_normalized(c->read.values)
                   ? datum_of_bytes(c->read.values, t, &s->row_arena)
                   : datum_of_text(c->read.values, t, &s->row_arena);
        meter_note(&s->meter, METER_VALUES, t.n * (out->s == t.s ? 1 : COMPOSED_BYTE_STEPS));
        return ST_OK;
    }
    if (v->kind != MTPS_MISSING && v->kind != MTPS_INTEGER && v->kind != MTPS_REAL) return misfit(c, v, err);
    *out = v->kind == MTPS_REAL      ? of_real(s, c->read.values, v->u.real)
           : v->kind == MTPS_INTEGER ? (struct datum){DATUM_INT, .i = v->u.integer}
                                     : (struct datum){DATUM_MISSING};
    return ST_OK;
}

/* Charges the cost of converting one value to the request's limit on computation (s->meter). A floating-point number
 * that is used as a text or an id costs extra, because it must be printed. */
static void count(struct row_parser *s, enum column_use use, const struct datum *d)
{
    if (!s->meter.limit) return;
    const bool is_printed =
        d->kind == DATUM_REAL && use != COLUMN_FLOAT && use != COLUMN_NUMBER && use != COLUMN_VECTOR;
    meter_note(&s->meter, METER_VALUES, VALUE_STEPS + (is_printed ? expr_steps_to_print(d->f) : 0));
}

static enum status read_pair(struct row_parser *s, const struct loaded_column *c, const struct mtps_value *v,
                             struct datum *pair, struct error *err)
{
    if (!c->read.pair) return misfit(c, v, err);
    if (v->n != 2)
        return error_set(err, ST_DATA, "%s: expected an id and its weight, but got a list of %zu values", c->form.name,
                         v->n);
    for (size_t k = 0; k < 2; k++) {
        TRY(read_single(s, c, &v->u.list[k], &pair[k], err));
        count(s, k && c->read.use == COLUMN_WEIGHTED ? COLUMN_FLOAT : c->read.use, &pair[k]);
    }
    return ST_OK;
}

static enum status read_list(struct row_parser *s, const struct loaded_column *c, const struct mtps_value *v,
                             struct row_cell *cell, struct datum *out, struct error *err)
{
    TRY(ARRAY_NEED(cell->items, cell->max_items, v->n * (c->read.pair ? 3 : 1) + 1, "values", err));
    for (size_t i = 0; i < v->n; i++) {
        struct datum *item = &cell->items[i];
        if (v->u.list[i].kind == MTPS_LIST) {
            struct datum *pair = c->read.pair ? &cell->items[v->n + 2 * i] : NULL;
            TRY(read_pair(s, c, &v->u.list[i], pair, err));
            *item = (struct datum){DATUM_LIST, 2, .items = pair};
        } else {
            TRY(read_single(s, c, &v->u.list[i], item, err));
            count(s, c->read.use, item);
        }
    }
    *out = (struct datum){DATUM_LIST, v->n, .items = cell->items};
    return meter_add(&s->meter, METER_VALUES, 0, err);
}

/* ---- fields ---- */

static struct text trimmed(const struct loaded_column *c, struct text t)
{
    return (c->trim || c->trims_sent) && t.s ? raw_text_trim(t) : t;
}

/* Converts a sent list into a field with a separate text for each item. That is the form of a list counter's column,
 * and of slot data, whose columns may have several values in a row. */
static bool fill_slot(const struct loaded_column *c, const struct datum *list, struct row_cell *cell,
                      struct raw_field *out)
{
    struct buffer *all = &cell->room.list;
    if (!ARRAY_RESERVE(cell->texts, cell->max_texts, list->n + 1)) return false;
    buffer_clear(all);
    for (size_t i = 0; i < list->n; i++) {
        const size_t before = all->n;
        const struct text t = datum_cell(c->read.values, &list->items[i], cell->room.digits);
        if (datum_is_list(&list->items[i]))
            datum_put_joined(c->read.values, &(struct datum){DATUM_LIST, 1, .items = &list->items[i]}, "", c->read.pair,
                             false, all);
        else if (t.n)
            buffer_add(all, t.s, t.n);
        else if (c->read.keeps_gaps)
            buffer_puts(all, "[null]");
        cell->texts[i].n = all->n - before;
    }
    *out = (struct raw_field){.v = cell->texts};
    const char *at = all->n ? all->text : "";
    for (size_t i = 0; i < list->n && !all->failed; i++) {
        struct text t = {at, cell->texts[i].n};
        at += t.n;
        t = trimmed(c, t);
        if ((t.n || list->items[i].kind != DATUM_MISSING) && field_text_is_present(&c->read, &t))
            cell->texts[out->n++] = t;
    }
    return !all->failed;
}

/* With a decimal comma in the data's settings, rewrites a fraction that a request sends for a counter. A computed
 * counter's text always has a decimal point, and a sent value must give the same field. */
static enum status respell_count(struct row_parser *s, size_t column, const struct datum *d, struct error *err)
{
    const struct field_form *form = &s->model->inputs.columns[column].read;
    struct value x = {d->kind == DATUM_REAL ? VALUE_FLOAT : VALUE_MISSING, .f = d->kind == DATUM_REAL ? d->f : 0};
    if (!values_normalized(form->values) || form->values->decimal != DECIMAL_COMMA) return ST_OK;
    if (d->kind == DATUM_TEXT && values_number(form->values, (struct text){d->s, d->n}, &x) != VALUES_OK) return ST_OK;
    if (x.kind != VALUE_FLOAT || x.f == floor(x.f)) return ST_OK;
    return counter_cell_set(&s->counts[column], &(struct counter_value){.number = x.f}, form->use, &s->fields[column],
                            err);
}

enum status row_values_fill(struct row_parser *s, size_t column, const struct mtps_value *v, struct error *err)
{
    const struct loaded_column *c = &s->model->inputs.columns[column];
    struct row_cell *cell = &s->cells[column];
    struct raw_field *field = &s->fields[column];
    struct datum d = {DATUM_MISSING};
    if (v->kind == MTPS_LIST && (c->list || c->read.split)) {
        TRY(read_list(s, c, v, cell, &d, err));
    } else {
        TRY(read_single(s, c, v, &d, err));
        count(s, c->read.use, &d);
    }
    if (d.kind == DATUM_TEXT) {
        const struct text t = trimmed(c, (struct text){d.s, d.n});
        d = (struct datum){DATUM_TEXT, t.n, .s = t.s};
    }
    const bool is_slot = d.kind == DATUM_LIST && c->list;
    if (!(is_slot ? fill_slot(c, &d, cell, field) : field_of_datum(&c->read, &d, &cell->room, field)))
        return mem_error(err, "values", cell->room.list.n);
    if (d.kind == DATUM_LIST && !is_slot && field->n) cell->room.text = trimmed(c, cell->room.text);
    return c->is_counted && field->n ? respell_count(s, column, &d, err) : ST_OK;
}

/* Converts a request's value to the text that is looked up as a side table's key. If the column may have several
 * values in a row (the `slot` format), it takes the first that is not missing. */
enum status row_values_key(struct row_parser *s, const struct loaded_column *c, const struct mtps_value *v,
                           char *digits, struct text *out, struct error *err)
{
    const bool is_slot = v->kind == MTPS_LIST && c->list;
    for (size_t i = 0; i < (is_slot ? v->n : 1); i++) {
        struct datum d = {DATUM_MISSING};
        TRY(read_single(s, c, is_slot ? &v->u.list[i] : v, &d, err));
        count(s, COLUMN_TEXT, &d);
        *out = trimmed(c, datum_text(c->read.values, &d, digits));
        if (!is_slot || !row_text_is_missing(c, out)) break;
    }
    return ST_OK;
}

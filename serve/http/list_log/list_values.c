/* Chooses the type of a logged column, and converts values to it. */
#include "serve/http/list_log/list_values.h"

#include <assert.h>
#include <math.h>

#include "common/base/text/float_text.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/datum.h"
#include "data/feature/marked_items.h"
#include "data/feature/number_lists.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values_elements.h"
#include "serve/infer/loaded.h"

/* ---- forms ---- */

static bool reads_as_text(const struct feature_cfg *f, const char *column, bool is_time)
{
    struct expr *e;
    bool reads = false;
    if (!f->expr.text) {
        if (f->kind == FEATURE_DENSE || f->bucketize) return false;
        return f->column ? !strcmp(f->column, column)
                         : settings_names_fit(&f->names, column) && !settings_names_fit(&f->except, column);
    }
    if (!strstr(f->expr.text, column) || expr_parse(&f->expr, NULL, 0, &e, NULL) != ST_OK) return false;
    for (size_t i = 0; i < expr_n_columns(e); i++)
        if (!strcmp(expr_column(e, i), column))
            reads |= expr_column_is_string(e, i) || (!is_time && !expr_column_is_number(e, i));
    expr_destroy(e);
    return reads;
}

/* Whether the column must be logged as a string. Only that keeps the spelling, which matters to ids, to functions of
 * texts and to dates. */
static bool needs_spelling(const struct settings *s, const char *column, bool is_time)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (reads_as_text(&s->features[i], column, is_time)) return true;
    return s->data.user.text && !strcmp(s->data.user.text, column);
}

/* Whether the column's 3 may be written as 3.0. That must change neither an id nor a marker of missing values, such
 * as -1. */
static bool may_respell(const struct loaded_column *c)
{
    struct value number;
    for (size_t i = 0; c->read.missing && i < c->read.missing->n; i++)
        if (text_number(raw_text_of(c->read.missing->v[i]), &number)) return false;
    return values_normalized(c->read.values);
}

/* Returns the texts that mark missing items, such as padding, in the lists of this column. They are the `missing`
 * setting of the first feature that reads the column and drops such items. NULL if no feature does. */
static const struct list_cfg *skipped_markers(const struct schema *s, size_t column)
{
    for (size_t f = 0; f < s->n_features; f++) {
        const struct feature_plan *p = &s->plan->features[f];
        if (p->from == FROM_COLUMN && p->column == column && p->skipped) return &s->features[f].cfg->missing;
    }
    return NULL;
}

struct logged_form list_values_form(const struct mtps_model *m, struct text name, int64_t ticks)
{
    struct logged_form form = {
        .type = ticks ? LOGGED_TIME : LOGGED_TEXT, .values = &m->settings->data.values, .ticks = ticks};
    const char *column = NULL;
    for (size_t i = 0; i < m->schema->plan->n_columns; i++) {
        const struct loaded_column *c = &m->inputs.columns[i];
        if (!c->form.name || !raw_text_equal(raw_text_of(c->form.name), name)) continue;
        if (c->vector || c->form.is_list) {
            form.type = c->vector || c->form.is_number ? LOGGED_VECTOR : LOGGED_LIST;
            form.split = form.type == LOGGED_VECTOR ? number_list_split(m->schema, c->form.name) : c->read.split;
            form.pair = c->read.pair;
            form.markers = skipped_markers(m->schema, i);
            return form;
        }
        column = c->form.name;
        if (c->form.is_number && !ticks && may_respell(c)) form.type = LOGGED_NUMBER;
    }
    if (column && form.type != LOGGED_TEXT && needs_spelling(m->settings, column, ticks != 0)) form.type = LOGGED_TEXT;
    return form;
}

/* ---- texts ---- */

static void put_bytes(void *out, const char *bytes, size_t n)
{
    buffer_add(out, bytes, n);
}

void list_values_put_text(struct buffer *out, struct text t)
{
    json_quote(t, JSON_QUOTE_VALID, put_bytes, out);
}

static bool is_missing(const struct mtps_value *v)
{
    return v->kind == MTPS_MISSING || (v->kind == MTPS_REAL && !isfinite(v->u.real));
}

static struct text text_of(const struct mtps_value *v)
{
    assert(v->kind == MTPS_TEXT || v->kind == MTPS_BYTES);
    return (struct text){v->u.text, v->n};
}

/* Reads a sent value as a number, or gives VALUE_MISSING if it is none. */
static struct value number_of(const struct logged_form *form, const struct mtps_value *v)
{
    struct value x;
    if (v->kind == MTPS_INTEGER) return (struct value){.kind = VALUE_INT, .i = v->u.integer};
    if (v->kind == MTPS_REAL && !is_missing(v)) return (struct value){.kind = VALUE_FLOAT, .f = v->u.real};
    if (v->kind == MTPS_TEXT && values_number(form->values, values_trim(text_of(v)), &x) == VALUES_OK) return x;
    return (struct value){.kind = VALUE_MISSING};
}

/* Appends bytes in their escaped form, which is the id that the model makes of them. */
static void spell_binary(struct buffer *out, struct text bytes)
{
    struct arena arena = {0};
    const struct datum escaped = datum_of_bytes(&(struct values_cfg){.reading = READ_NORMALIZED}, bytes, &arena);
    buffer_add(out, escaped.s, escaped.n);
    out->failed |= arena.failed_bytes != 0;
    arena_close(&arena);
}

static void spell_number(struct buffer *out, const struct logged_form *form, struct value x)
{
    char digits[VALUES_ID];
    if (x.kind == VALUE_MISSING) return;
    const struct text t = values_with_decimal_sign(form->values, value_id_text(&x, digits), digits);
    buffer_add(out, t.s, t.n);
}

/* Appends the text that a CSV file would have for a single value. */
static void spell(struct buffer *out, const struct logged_form *form, const struct mtps_value *v)
{
    if (v->kind == MTPS_TEXT)
        buffer_add(out, v->u.text, v->n);
    else if (v->kind == MTPS_BYTES)
        spell_binary(out, text_of(v));
    else
        spell_number(out, form, number_of(form, v));
}

/* Appends a value as a JSON string. If it is a list, it holds one id and its weight. */
static void put_string(struct buffer *out, const struct logged_form *form, const struct mtps_value *v)
{
    if (v->kind == MTPS_TEXT) {
        list_values_put_text(out, text_of(v));
        return;
    }
    struct buffer text = {0};
    if (v->kind != MTPS_LIST) spell(&text, form, v);
    for (size_t i = 0; v->kind == MTPS_LIST && i < v->n; i++) {
        if (i) buffer_puts(&text, form->pair ? form->pair : " ");
        spell(&text, form, &v->u.list[i]);
    }
    list_values_put_text(out, (struct text){text.n ? text.text : "", text.n});
    out->failed |= text.failed;
    buffer_close(&text);
}

/* ---- numbers and times ---- */

void list_values_put_whole(struct buffer *out, uint64_t v)
{
    char digits[20], *end = digits + sizeof digits, *at = end;
    do *--at = (char)('0' + v % 10);
    while (v /= 10);
    buffer_add(out, at, (size_t)(end - at));
}

/* Appends a number, with .0 if it is whole. Otherwise readers would infer an integer column for a file in which all
 * values happen to be whole. */
static void put_with_point(struct buffer *out, struct text digits)
{
    buffer_add(out, digits.s, digits.n);
    if (!memchr(digits.s, '.', digits.n) && !memchr(digits.s, 'e', digits.n)) buffer_puts(out, ".0");
}

void list_values_put_float(struct buffer *out, float v)
{
    char digits[FLOAT_TEXT_BYTES];
    if (isfinite(v))
        put_with_point(out, (struct text){digits, float_text(v, digits)});
    else
        buffer_puts(out, "null");
}

/* Reads a truth value or a time as a number. An expression may read a numeric input as either, so such texts are
 * valid too. */
static struct value number_of_words(const struct logged_form *form, struct text t)
{
    double seconds;
    if (values_truth(t) >= 0) return (struct value){.kind = VALUE_INT, .i = values_truth(t)};
    if (values_time(form->values, t, &seconds) != VALUES_OK) return (struct value){.kind = VALUE_MISSING};
    return (struct value){.kind = VALUE_FLOAT, .f = seconds};
}

static void put_number(struct buffer *out, const struct logged_form *form, const struct mtps_value *v)
{
    char digits[VALUES_ID];
    struct value x = number_of(form, v);
    if (x.kind == VALUE_MISSING && v->kind == MTPS_TEXT) x = number_of_words(form, values_trim(text_of(v)));
    if (x.kind == VALUE_MISSING)
        buffer_puts(out, "null");
    else
        put_with_point(out, value_id_text(&x, digits));
}

struct mtps_value list_values_time(double seconds, int64_t ticks)
{
    const double whole = floor(seconds);
    if (!((fabs(whole) + 1) * (double)ticks < 0x1p63)) return (struct mtps_value){.kind = MTPS_MISSING};
    return mtps_integer((int64_t)whole * ticks + (int64_t)((seconds - whole) * (double)ticks));
}

/* Converts a sent time to a whole number. A number keeps the unit in which it was sent. */
static struct mtps_value whole_time(const struct logged_form *form, const struct mtps_value *v)
{
    const struct value x = number_of(form, v);
    double seconds;
    if (x.kind == VALUE_INT) return mtps_integer(x.i);
    if (x.kind == VALUE_FLOAT) return list_values_time(x.f, 1);
    if (v->kind == MTPS_TEXT && values_time(form->values, values_trim(text_of(v)), &seconds) == VALUES_OK)
        return list_values_time(seconds, form->ticks);
    return (struct mtps_value){.kind = MTPS_MISSING};
}

static void put_time(struct buffer *out, const struct logged_form *form, const struct mtps_value *v)
{
    const struct mtps_value time = whole_time(form, v);
    if (is_missing(&time))
        buffer_puts(out, "null");
    else
        spell(out, form, &time);
}

/* ---- arrays ---- */

static void put_items_of_text(struct buffer *out, const struct logged_form *form, struct text t)
{
    char *room = mem_array(t.n + 1, form->pair ? strlen(form->pair) + 1 : 1);
    struct values_items items = marked_items(t, form->split, form->pair, form->markers);
    struct text item;
    for (size_t i = 0; room && values_next(&items, room, &item); i++) {
        if (i) buffer_puts(out, ",");
        list_values_put_text(out, item);
    }
    out->failed |= !room;
    mem_free(room);
}

static void put_numbers_of_text(struct buffer *out, const struct logged_form *form, struct text t)
{
    float *numbers = mem_array(t.n + 1, sizeof *numbers);
    out->failed |= !numbers;
    if (!numbers) return;
    const struct values_vector read = values_vector(form->values, t, t.n + 1, numbers);
    for (size_t i = 0; read.result == VALUES_OK && i < read.n; i++) {
        if (i) buffer_puts(out, ",");
        list_values_put_float(out, numbers[i]);
    }
    mem_free(numbers);
}

static void put_number_list_of_text(struct buffer *out, const struct logged_form *form, struct text t)
{
    if (values_missing(values_trim(t))) return;
    struct values_elements e = values_elements(form->values, t, form->split);
    for (size_t i = 0; values_next_element(&e, &t); i++) {
        float x;
        if (i) buffer_puts(out, ",");
        list_values_put_float(out, values_element(e.cfg, t, &x) == VALUES_OK ? x : NAN);
    }
}

static void put_elements(struct buffer *out, const struct logged_form *form, const struct mtps_value *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (i) buffer_puts(out, ",");
        (form->type == LOGGED_VECTOR ? put_number : put_string)(out, form, &v[i]);
    }
}

/* Appends a list or a vector as a JSON array. A list that was sent as one delimited text is split into its items
 * only if the model normalizes values. Otherwise the text becomes the array's only element, and training later
 * splits it exactly as the model did. */
static void put_array(struct buffer *out, const struct logged_form *form, const struct mtps_value *v)
{
    buffer_puts(out, "[");
    if (v->kind == MTPS_LIST)
        put_elements(out, form, v->u.list, v->n);
    else if (v->kind == MTPS_TEXT && form->type == LOGGED_VECTOR)
        (form->split ? put_number_list_of_text : put_numbers_of_text)(out, form, text_of(v));
    else if (v->kind == MTPS_TEXT && form->split && values_normalized(form->values))
        put_items_of_text(out, form, values_trim(text_of(v)));
    else
        put_elements(out, form, v, 1);
    buffer_puts(out, "]");
}

void list_values_put(struct buffer *out, const struct logged_form *form, const struct mtps_value *v)
{
    if (is_missing(v))
        buffer_puts(out, "null");
    else if (form->type == LOGGED_TEXT)
        put_string(out, form, v);
    else if (form->type == LOGGED_NUMBER)
        put_number(out, form, v);
    else if (form->type == LOGGED_TIME)
        put_time(out, form, v);
    else
        put_array(out, form, v);
}

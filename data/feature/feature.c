#include "data/feature/feature.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "data/feature/expr/expr_code.h"
#include "data/feature/feature_impl.h"
#include "data/feature/feature_notes.h"
#include "data/feature/funnel.h"
#include "data/feature/id_advice.h"
#include "data/feature/values/currency.h"
#include "data/feature/vector_tables.h"

enum status feature_scratch_create(const struct schema *s, struct feature_scratch **out,
                                   struct error *err)
{
    struct feature_scratch *x = mem_zeroed(1, sizeof *x);
    if (!x) return mem_error(err, "feature scratch", sizeof *x);
    x->bad_column = SIZE_MAX;
    x->inputs = mem_array(s->plan->n_columns + 1, sizeof *x->inputs);
    x->typed = mem_array(s->plan->n_columns + 1, sizeof *x->typed);
    bool normalized = values_normalized(values_of(s));
    if (!normalized) x->notes = mem_zeroed(s->plan->n_columns + 1, sizeof *x->notes);
    enum status st = x->inputs && x->typed && (x->notes || normalized)
                         ? expr_scratch_create(&x->expr, err)
                         : mem_error(err, "feature scratch", s->plan->n_columns);
    if (st == ST_OK)
        *out = x;
    else
        feature_scratch_destroy(x);
    return st;
}

void feature_scratch_destroy(struct feature_scratch *x)
{
    if (!x) return;
    expr_scratch_destroy(x->expr);
    mem_free(x->inputs);
    mem_free(x->typed);
    mem_free(x->items);
    mem_free(x->texts);
    mem_free(x->weights);
    mem_free(x->room);
    list_gaps_close(&x->gaps);
    mem_free(x->notes);
    mem_free(x->shown);
    mem_free(x);
}

uint64_t feature_missing_key(void)
{
    return hash_id("missing", 7);
}

uint64_t feature_integer_key(int64_t i)
{
    char text[20], *end = text + sizeof text, *at = end;
    uint64_t left = i < 0 ? 0 - (uint64_t)i : (uint64_t)i;
    do *--at = (char)('0' + left % 10);
    while (left /= 10);
    if (i < 0) *--at = '-';
    return hash_id(at, (size_t)(end - at));
}

uint64_t feature_bucket_key(size_t bucket)
{
    return feature_integer_key((int64_t)bucket);
}

/* ---- values of columns and expressions ---- */

/* The column that kept an expression from its value. */
static size_t not_a_number(const struct values_cfg *values, const struct schema_expr *e,
                           const struct feature_scratch *x)
{
    struct value v;
    for (size_t i = 0; i < e->n; i++)
        if (x->inputs[i].s && !expr_column_is_string(e->expr, i) &&
            values_number(values, x->inputs[i], &v) > VALUES_NONE)
            return e->inputs[i];
    return e->n == 1 ? e->inputs[0] : SIZE_MAX;
}

/* Evaluates an expression some of whose inputs are typed; x->inputs has the others. */
static enum status evaluate_typed(const struct schema_expr *e, const struct raw_field *fields,
                                  struct feature_scratch *x, struct value *out,
                                  struct error *err)
{
    for (size_t i = 0; i < e->n; i++) {
        const struct raw_field *f = &fields[e->inputs[i]];
        if (f->typed) x->inputs[i] = (struct text){NULL, 0};
        x->typed[i] = f->typed ? datum_value(f->typed)
                               : (struct value){.kind = VALUE_STRING, .s = x->inputs[i]};
    }
    return expr_eval_values(e->expr, x->typed, x->expr, out, err);
}

enum status feature_evaluate(const struct schema *s, const struct schema_expr *e,
                            const struct raw_field *fields, struct feature_scratch *x, struct value *out,
                            struct error *err)
{
    bool typed = false;
    for (size_t i = 0; i < e->n; i++) {
        x->inputs[i] = raw_field_first(&fields[e->inputs[i]]);
        typed |= fields[e->inputs[i]].typed != NULL;
    }
    enum status st = typed ? evaluate_typed(e, fields, x, out, err)
                           : expr_eval(e->expr, x->inputs, x->expr, out, err);
    if (st == ST_DATA) x->bad_column = not_a_number(values_of(s), e, x);
    if (x->notes && e->n) feature_note_time(s, x, e->inputs[0]);
    for (size_t i = 0; x->notes && i < e->n; i++)
        if (x->inputs[i].n > 18 && !expr_column_is_string(e->expr, i))
            feature_note_number(s, x, e->inputs[i], x->inputs[i]);
    return st;
}

static enum status bad(struct feature_scratch *x, size_t column, struct error *err,
                       const char *what, const char *name)
{
    x->bad_column = column;
    return error_set(err, ST_DATA, "%s: %s", name, what);
}

struct text feature_result_id(const struct values_cfg *values, struct text t, char *buf)
{
    if (!values_normalized(values)) return t;
    t = values_trim(t);
    return t.n ? values_id_by(values, t, buf) : (struct text){NULL, 0};
}

/* The value of an expression as an id; s == NULL: missing. buf: ID_TEXT bytes. */
static enum status expression_id(const struct schema *s, const struct schema_expr *e,
                                 const struct raw_field *fields, struct feature_scratch *x,
                                 char *buf, struct text *out, struct error *err)
{
    struct value v;
    TRY(feature_evaluate(s, e, fields, x, &v, err));
    *out = v.kind == VALUE_MISSING ? (struct text){NULL, 0} : value_id_text(&v, buf);
    if (v.kind == VALUE_STRING) *out = feature_result_id(values_of(s), *out, buf);
    return ST_OK;
}

enum status feature_text(const struct schema *s, size_t feature,
                                const struct raw_field *fields, struct feature_scratch *x,
                                char *buf, struct text *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from == FROM_COLUMN) {
        const struct raw_field *f = &fields[p->column];
        *out = f->typed && !datum_is_list(f->typed) ? datum_text(values_of(s), f->typed, buf) : raw_field_first(f);
        if (!out->s || !values_normalized(values_of(s))) return ST_OK;
        struct text id = values_id_by(values_of(s), *out, buf);
        if (id.s == buf && !f->typed && !values_of(s)->hex_ids) feature_note_hex(s, x, p->column, *out);
        *out = id;
        return ST_OK;
    }
    return expression_id(s, &p->expr, fields, x, buf, out, err);
}

/* ---- ids ---- */

bool feature_number_key(struct text t, uint64_t *out)
{
    uint64_t v = 0;
    for (size_t i = 0; i < t.n; i++) {
        unsigned digit = (unsigned)(unsigned char)t.s[i] - '0';
        if (digit > 9 || v > (UINT64_MAX - digit) / 10) return false;
        v = 10 * v + digit;
    }
    *out = v;
    return t.n > 0;
}

enum status feature_text_key(const struct schema *s, size_t feature, struct text t,
                            struct feature_scratch *x, uint64_t *key, struct error *err)
{
    const struct schema_feature *f = &s->features[feature];
    if (x->notes) feature_note_id(s, x, column_at_fault(&s->plan->features[feature]), t);
    if (f->cfg->key == KEY_HASH) {
        *key = hash_id(t.s, t.n);
        return ST_OK;
    }
    if (feature_number_key(t, key)) return ST_OK;
    return bad(x, column_at_fault(&s->plan->features[feature]), err,
               "the id is not an integer from 0 to 2^64 - 1", f->name);
}

/* The key of the row's own vector, or without one that of its id. */
static enum status brought_key(const struct schema *s, size_t feature, const struct raw_field *fields,
                               struct feature_scratch *x, uint64_t *key, struct error *err)
{
    const struct table_cfg *cfg = s->tables[s->features[feature].table];
    const struct schema_expr *e = &s->plan->features[feature].expr;
    const struct text id = raw_field_first(&fields[e->inputs[e->n - 1]]);
    float v[VECTOR_MAX_DIM];
    char buf[ID_TEXT];
    const enum status st = vector_of_sent_field(values_of(s), cfg, &fields[e->inputs[0]], v, err);
    if (st != ST_OK)
        x->bad_column = e->inputs[0];
    else if (!vector_is_missing(v, cfg->dim))
        *key = vector_feature_key(v, cfg->dim);
    else if (id.s)
        return feature_text_key(s, feature, values_id_by(values_of(s), id, buf), x, key, err);
    else
        *key = feature_missing_key();
    return st;
}

static enum status any_id(const struct schema *s, size_t feature,
                          const struct raw_field *fields, struct feature_scratch *x,
                          uint64_t *key, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from == FROM_CROSS) {
        uint64_t a, b;
        TRY(feature_id(s, p->cross[0], fields, x, &a, err));
        TRY(feature_id(s, p->cross[1], fields, x, &b, err));
        *key = hash_pair(a, b);
        return ST_OK;
    }
    if (s->features[feature].cfg->column && vector_feature_is_brought(s, feature))
        return brought_key(s, feature, fields, x, key, err);
    char buf[ID_TEXT];
    struct text t;
    TRY(feature_text(s, feature, fields, x, buf, &t, err));
    if (t.s) return feature_text_key(s, feature, t, x, key, err);
    *key = feature_missing_key();
    return ST_OK;
}

/* Whether a word may be a number after all, with a no-break space before its last three digits. */
static bool may_have_gap(struct text word)
{
    return (unsigned char)word.s[word.n - 4] >= 0x80 && word.s[word.n - 1] >= '0' && word.s[word.n - 1] <= '9';
}

/* Whether a short text begins as no number, time or truth value does. */
static bool is_short_word(struct text t)
{
    const char first = t.n ? (char)(t.s[0] | 0x20) : '\0';
    return t.n < 8 && first >= 'a' && first <= 'z' && first != 't' && first != 'f' && (t.n < 4 || !may_have_gap(t));
}

/* Most ids are the hash of a column's text as it is. */
enum status feature_id(const struct schema *s, size_t feature,
                       const struct raw_field *fields, struct feature_scratch *x,
                       uint64_t *key, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from != FROM_COLUMN || s->features[feature].cfg->key != KEY_HASH ||
        !fields[p->column].n)
        return any_id(s, feature, fields, x, key, err);
    const struct datum *typed = fields[p->column].typed;
    if (typed) {
        if (typed->kind != DATUM_KEY && typed->kind != DATUM_INT) return any_id(s, feature, fields, x, key, err);
        *key = typed->kind == DATUM_KEY ? typed->key : feature_integer_key(typed->i);
        return ST_OK;
    }
    struct text t = fields[p->column].v[0];
    int64_t number;
    if (x->notes)
        feature_note_id(s, x, p->column, t);
    else if (values_is_word(t) ? may_have_gap(t) : !values_digits(t, &number) && !is_short_word(t))
        return any_id(s, feature, fields, x, key, err);
    *key = hash_id(t.s, t.n);
    return ST_OK;
}

enum status feature_level(const struct schema *s, size_t feature,
                          const struct raw_field *fields, struct feature_scratch *x,
                          uint64_t *key, bool *present, struct error *err)
{
    char buf[ID_TEXT];
    struct text t;
    TRY(feature_text(s, feature, fields, x, buf, &t, err));
    *present = t.s != NULL;
    if (t.s && x->notes) feature_note_id(s, x, column_at_fault(&s->plan->features[feature]), t);
    *key = t.s ? hash_id(t.s, t.n) : 0;
    return ST_OK;
}

enum status feature_group(const struct schema *s, const struct raw_field *fields,
                          struct feature_scratch *x, uint64_t *key, struct error *err)
{
    const struct schema_expr *e = &s->plan->group;
    char buf[ID_TEXT];
    struct text t;
    if (expr_is_column(e->expr)) {
        t = raw_field_first(&fields[e->inputs[0]]);
        if (t.s) t = values_id_by(values_of(s), t, buf);
    } else {
        TRY(expression_id(s, e, fields, x, buf, &t, err));
    }
    *key = t.s ? hash_id(t.s, t.n) : feature_missing_key();
    return ST_OK;
}

/* ---- numbers ---- */

static bool has_digit(struct text t)
{
    for (size_t i = 0; i < t.n; i++)
        if (t.s[i] >= '0' && t.s[i] <= '9') return true;
    return false;
}

static enum status text_float(const struct schema *s, struct text t, size_t column, const char *name,
                              struct feature_scratch *x, float *out, struct error *err)
{
    struct value v;
    double d;
    if (values_digits(t, &v.i)) { /* as labels are */
        *out = (float)(double)v.i;
        return ST_OK;
    }
    enum values_result fit = values_number(values_of(s), t, &v);
    *out = NAN;
    if (fit == VALUES_NONE) return ST_OK;
    if (fit != VALUES_OK || !value_number(&v, &d)) {
        const enum status st = bad(x, column, err, values_why(fit, false), name);
        return fit == VALUES_INVALID && has_digit(t) ? error_hint(err, st, ID_ADVICE) : st;
    }
    *out = (float)d;
    return isfinite(*out) ? ST_OK : bad(x, column, err, "number out of range", name);
}

static enum status value_float(const struct schema *s, const struct value *v, const char *name,
                               struct feature_scratch *x, float *out, struct error *err)
{
    double d;
    if (v->kind == VALUE_STRING) return text_float(s, v->s, SIZE_MAX, name, x, out, err);
    if (!value_number(v, &d)) {
        *out = NAN;
        return ST_OK;
    }
    *out = (float)d;
    return isfinite(*out) ? ST_OK : bad(x, SIZE_MAX, err, "number out of range", name);
}

/* Reads what strip_currency() has left of a column's text. */
static enum status amount_float(const struct schema *s, struct text t, size_t column, const char *name,
                                struct feature_scratch *x, float *out, struct error *err)
{
    struct value v;
    const enum status st = text_float(s, t, column, name, x, out, err);
    if (st != ST_DATA || values_number(values_of(s), t, &v) != VALUES_INVALID) return st;
    return bad(x, column, err, VALUES_NOT_A_NUMBER CURRENCY_OF_COLUMN, name);
}

/* An expression such as `coalesce(idle, price)` hands its columns on as texts. If its result is the text of a counter's
 * fraction, this takes the fraction itself, because with data.decimal: comma the text 54.781 would be 54781. */
static enum status evaluate_float(const struct schema *s, const struct schema_expr *e, const struct raw_field *fields,
                                  const char *name, struct feature_scratch *x, float *out, struct error *err)
{
    struct value v;
    TRY(feature_evaluate(s, e, fields, x, &v, err));
    for (size_t i = 0; v.kind == VALUE_STRING && i < e->n; i++) {
        const struct raw_field *f = &fields[e->inputs[i]];
        if (f->typed && f->typed->kind == DATUM_REAL && v.s.n && raw_text_equal(f->v[0], v.s)) v = datum_value(f->typed);
    }
    if (v.kind == VALUE_STRING && e->n == 1 && e->expr->code[e->expr->n_code - 1].op == OP_STRIP_CURRENCY)
        return amount_float(s, v.s, e->inputs[0], name, x, out, err);
    return value_float(s, &v, name, x, out, err);
}

/* The number of a field that is not missing. */
static enum status field_float(const struct schema *s, const struct raw_field *f, size_t column,
                               const char *name, struct feature_scratch *x, float *out,
                               struct error *err)
{
    if (!f->typed) return text_float(s, f->v[0], column, name, x, out, err);
    *out = datum_is_number(f->typed) ? datum_float(f->typed) : NAN;
    return isfinite(*out) ? ST_OK : bad(x, column, err, "number out of range", name);
}

static enum status wrong_width(const struct schema *s, size_t feature, size_t found,
                               struct feature_scratch *x, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    x->bad_column = p->column;
    return error_set(err, ST_DATA, "%s: found %zu number%s, expected %zu (the feature's width)",
                     s->features[feature].name, found, found == 1 ? "" : "s", p->width);
}

/* A vector that is written as one text. An empty one is missing. */
static enum status text_vector(const struct schema *s, size_t feature, struct text t,
                               struct feature_scratch *x, float *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    struct values_vector v = values_vector(values_of(s), t, p->width, out);
    if (v.result != VALUES_OK) {
        char shown[160];
        raw_text_print(v.element, 40, shown, sizeof shown);
        x->bad_column = p->column;
        return error_set(err, ST_DATA, "%s: element %zu of the vector, '%s', is not a float32 number",
                         s->features[feature].name, v.n, shown);
    }
    for (size_t i = 0; !v.n && i < p->width; i++) out[i] = NAN;
    return !v.n || v.n == p->width ? ST_OK : wrong_width(s, feature, v.n, x, err);
}

static enum status typed_vector(const struct schema *s, size_t feature,
                                const struct datum *v, struct feature_scratch *x, float *out,
                                struct error *err)
{
    const size_t width = s->plan->features[feature].width, n = datum_count(v);
    if (n && n != width) return wrong_width(s, feature, n, x, err);
    for (size_t i = 0; i < width; i++) out[i] = n ? datum_element(v, i) + 0.0f : NAN; /* -0 is 0 */
    return ST_OK;
}

static enum status any_numbers(const struct schema *s, size_t feature,
                               const struct raw_field *fields, struct feature_scratch *x,
                               float *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const char *name = s->features[feature].name;
    if (p->from == FROM_EXPR) return evaluate_float(s, &p->expr, fields, name, x, out, err);
    const struct raw_field *f = &fields[p->column];
    if (f->n == 1 && p->width == 1) return field_float(s, f, p->column, name, x, out, err);
    if (f->typed) return typed_vector(s, feature, f->typed, x, out, err);
    if (f->n == 1) return text_vector(s, feature, f->v[0], x, out, err);
    if (f->n && f->n != p->width) return wrong_width(s, feature, f->n, x, err);
    for (size_t i = 0; i < p->width; i++) {
        out[i] = NAN;
        if (f->n) TRY(text_float(s, f->v[i], p->column, name, x, &out[i], err));
    }
    return ST_OK;
}

/* Whether feature i reads single ids from the same column, or by the same expression, as the numeric feature. */
static bool reads_as_id(const struct schema *s, size_t i, size_t numeric, size_t column)
{
    const struct feature_plan *p = &s->plan->features[i];
    const char *own = s->features[numeric].cfg->expr.text;
    if (p->store != STORE_SINGLE && p->store != STORE_ONE_HOT) return false;
    if (p->from == FROM_COLUMN) return p->column == column;
    return p->from == FROM_EXPR && own && !strcmp(own, s->features[i].cfg->expr.text);
}

/* Whether the text that a numeric feature has failed to read is a word, which another feature reads as an id. */
static bool is_id_word(const struct schema *s, size_t feature, const struct raw_field *fields,
                       struct feature_scratch *x)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const size_t column = x->bad_column != SIZE_MAX ? x->bad_column : column_at_fault(p);
    struct value v;
    struct error unused;
    if (p->width != 1 || column == SIZE_MAX || fields[column].n != 1 || fields[column].typed) return false;
    bool is_id = false;
    for (size_t i = 0; i < s->n_features && !is_id; i++) is_id = reads_as_id(s, i, feature, column);
    if (!is_id) return false;
    const bool has_text = p->from == FROM_EXPR && feature_evaluate(s, &p->expr, fields, x, &v, &unused) == ST_OK &&
                          v.kind == VALUE_STRING;
    const struct text t = has_text ? v.s : fields[column].v[0];
    const enum values_result fit = values_number(values_of(s), t, &v);
    return (fit == VALUES_INVALID && !currency_sign_of(t).n) || (fit == VALUES_OK && values_is_hex_number(t));
}

/* Reads any numbers. For an id such as `guest` in a column that is also read as ids, the number is missing. */
static enum status numbers_or_word(const struct schema *s, size_t feature, const struct raw_field *fields,
                                   struct feature_scratch *x, float *out, struct error *err)
{
    const enum status st = any_numbers(s, feature, fields, x, out, err);
    if (st != ST_DATA || s->plan->refuses_id_words || !is_id_word(s, feature, fields, x)) return st;
    *out = NAN;
    return ST_OK;
}

/* Most numbers are a column with a few digits, or are missing. */
enum status feature_numbers(const struct schema *s, size_t feature,
                            const struct raw_field *fields, struct feature_scratch *x,
                            float *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from != FROM_COLUMN || p->width != 1) return numbers_or_word(s, feature, fields, x, out, err);
    const struct raw_field *f = &fields[p->column];
    int64_t digits;
    if (!f->n)
        *out = NAN;
    else if (f->typed && f->typed->kind == DATUM_INT)
        *out = (float)(double)f->typed->i;
    else if (f->typed && (f->typed->kind == DATUM_REAL || f->typed->kind == DATUM_FLOAT32) && fabs(f->typed->f) < 0x1p53)
        *out = (float)f->typed->f + 0.0f;
    else if (f->n == 1 && values_digits(f->v[0], &digits))
        *out = (float)(double)digits;
    else
        return numbers_or_word(s, feature, fields, x, out, err);
    return ST_OK;
}

/* ---- labels ---- */

/* An expression as a number; NaN when missing. A bare column is a number here. */
static enum status expr_float(const struct schema *s, const struct schema_expr *e, const struct raw_field *fields,
                              const char *name, struct feature_scratch *x, float *out,
                              struct error *err)
{
    if (expr_is_column(e->expr)) {
        const struct raw_field *f = &fields[e->inputs[0]];
        *out = NAN;
        return f->n ? field_float(s, f, e->inputs[0], name, x, out, err) : ST_OK;
    }
    return evaluate_float(s, e, fields, name, x, out, err);
}

/* A bare column of a bce label may say yes or no, too. */
static enum status label_float(const struct schema *s, size_t task, const struct raw_field *fields,
                               struct feature_scratch *x, float *out, struct error *err)
{
    const struct task_cfg *t = &s->settings->tasks[task];
    const struct schema_expr *e = &s->plan->tasks[task].label;
    enum status st = expr_float(s, e, fields, t->name, x, out, err);
    if (st != ST_DATA || !loss_is_binary(t->loss) || !expr_is_column(e->expr)) return st;
    int truth = values_truth(raw_field_first(&fields[e->inputs[0]]));
    if (truth < 0) return st;
    *out = (float)truth;
    return ST_OK;
}

static enum status is_present(const struct schema *s, const struct schema_expr *e, const struct raw_field *fields,
                              struct feature_scratch *x, bool *present, struct error *err)
{
    *present = true;
    if (!e->expr) return ST_OK;
    struct value v;
    if (expr_is_column(e->expr)) {
        struct text t = raw_field_first(&fields[e->inputs[0]]);
        v = (struct value){.kind = t.s ? VALUE_STRING : VALUE_MISSING, .s = t};
    } else {
        TRY(feature_evaluate(s, e, fields, x, &v, err));
    }
    enum status st = values_condition(values_of(s), &v, present, err);
    if (st == ST_DATA) x->bad_column = e->n == 1 ? e->inputs[0] : SIZE_MAX;
    return st;
}

enum status feature_duration(const struct schema *s, size_t task,
                             const struct raw_field *fields, struct feature_scratch *x,
                             float *duration, struct error *err)
{
    const struct schema_expr *e = &s->plan->tasks[task].duration;
    const char *name = expr_is_column(e->expr) ? s->plan->columns[e->inputs[0]].name
                                               : s->settings->tasks[task].name;
    *duration = 0;
    TRY(expr_float(s, e, fields, name, x, duration, err));
    if (!(*duration > 0)) *duration = 0;
    return ST_OK;
}

/* A message shows the cell of a column that is to blame. An expression's result is in no cell. */
static enum status bad_result(struct feature_scratch *x, const struct schema_expr *e, float result,
                              struct error *err, const char *what, const char *name)
{
    if (expr_is_column(e->expr)) return bad(x, e->inputs[0], err, what, name);
    x->bad_column = SIZE_MAX;
    return error_set(err, ST_DATA, "%s: %s (its expression gives %g)", name, what, (double)result);
}

/* Refuses a negative time as a label. The label of a completion becomes missing if the duration is 0. */
static enum status check_time(const struct schema *s, size_t task,
                              const struct raw_field *fields, struct feature_scratch *x,
                              float *y, struct error *err)
{
    const struct task_cfg *t = &s->settings->tasks[task];
    const struct task_plan *p = &s->plan->tasks[task];
    if (*y < 0) return bad_result(x, &p->label, *y, err, FEATURE_NEGATIVE_TIME, t->name);
    if (!p->duration.expr) return ST_OK;
    float d;
    TRY(feature_duration(s, task, fields, x, &d, err));
    if (d == 0) *y = NAN;
    return ST_OK;
}

static bool reads_absent(const struct feature_scratch *x, const struct schema_expr *e)
{
    for (size_t i = 0; x->absent && i < e->n; i++)
        if (x->absent[e->inputs[i]]) return true;
    return false;
}

/* Whether the row's file lacks a column of the expression. The readers of CSV and Parquet give such a field no array. */
static bool file_lacks(const struct schema *s, const struct schema_expr *e, const struct raw_field *fields)
{
    for (size_t i = 0; i < e->n && !source_names_values(s->settings->data.train.format); i++)
        if (!fields[e->inputs[i]].v && s->plan->columns[e->inputs[i]].owner < 0) return true;
    return false;
}

static enum status label_and_weight(const struct schema *s, size_t task,
                                    const struct raw_field *fields,
                                    struct feature_scratch *x, float *label,
                                    float *weight, struct error *err)
{
    const struct task_cfg *t = &s->settings->tasks[task];
    const struct task_plan *p = &s->plan->tasks[task];
    *label = LABEL_UNKNOWN;
    *weight = 0;
    bool present;
    if (!p->label.expr || reads_absent(x, &p->label) || reads_absent(x, &p->present)) return ST_OK;
    TRY(is_present(s, &p->present, fields, x, &present, err));
    if (!present) return ST_OK;
    float y, w = 1;
    TRY(label_float(s, task, fields, x, &y, err));
    if (isnan(y) && !file_lacks(s, &p->label, fields)) *label = NAN;
    if (isnan(y)) return ST_OK;
    if (loss_is_binary(t->loss) && (y < 0 || y > 1))
        return bad_result(x, &p->label, y, err, FEATURE_NOT_BINARY, t->name);
    if (loss_has_amounts(t->loss)) TRY(check_time(s, task, fields, x, &y, err));
    if (loss_is_retrieval(t->loss)) y = y > 0 ? 1 : NAN;
    if (isnan(y)) return ST_OK;
    if (p->weight.expr && !reads_absent(x, &p->weight)) TRY(expr_float(s, &p->weight, fields, t->name, x, &w, err));
    if (isnan(w)) return ST_OK;
    if (w < 0) return bad_result(x, &p->weight, w, err, "negative row_weight", t->name);
    *label = y;
    *weight = w;
    return ST_OK;
}

static bool has_weight_zero(const struct schema *s, size_t task, const struct raw_field *fields,
                            struct feature_scratch *x)
{
    const struct schema_expr *e = &s->plan->tasks[task].weight;
    const size_t bad_column = x->bad_column;
    struct error ignored = {0};
    float w = 1;
    if (!e->expr || reads_absent(x, e)) return false;
    const enum status st = expr_float(s, e, fields, s->settings->tasks[task].name, x, &w, &ignored);
    x->bad_column = bad_column;
    return st == ST_OK && w == 0;
}

enum status feature_label(const struct schema *s, size_t task,
                          const struct raw_field *fields, struct feature_scratch *x,
                          float *label, float *weight, struct error *err)
{
    enum status st = label_and_weight(s, task, fields, x, label, weight, err);
    /* A row to be scored needs no label, and one with the weight 0 may hold a placeholder, such as -1. */
    if (st != ST_DATA || !(s->plan->labels_optional || has_weight_zero(s, task, fields, x))) return st;
    *label = LABEL_UNKNOWN;
    *weight = 0;
    return ST_OK;
}

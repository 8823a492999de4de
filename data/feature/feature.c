#include "data/feature/feature.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "data/feature/feature_notes.h"
#include "data/feature/feature_uses.h"
#include "data/feature/funnel.h"
#include "data/feature/id_advice.h"
#include "data/feature/item_weights.h"
#include "data/feature/marked_items.h"
#include "data/feature/number_lists.h"
#include "data/feature/values/values.h"
#include "data/feature/vector_tables.h"

enum { ID_TEXT = 64 };

static const struct values_cfg *values_of(const struct schema *s)
{
    return &s->settings->data.values;
}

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
    mem_free(x->pieces);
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

uint64_t feature_bucket_key(size_t bucket)
{
    /* Scoring calls this for each number of a list, and snprintf() is slow. */
    char text[20], *end = text + sizeof text, *at = end;
    do *--at = (char)('0' + bucket % 10);
    while (bucket /= 10);
    return hash_id(at, (size_t)(end - at));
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
        x->typed[i] = f->typed ? f->typed->number
                               : (struct value){.kind = VALUE_STRING, .s = x->inputs[i]};
    }
    return expr_eval_values(e->expr, x->typed, x->expr, out, err);
}

static enum status evaluate(const struct schema *s, const struct schema_expr *e,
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

/* A text that an expression made, as an id; an empty one is none. */
static struct text result_id(const struct values_cfg *values, struct text t, char *buf)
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
    TRY(evaluate(s, e, fields, x, &v, err));
    *out = v.kind == VALUE_MISSING ? (struct text){NULL, 0} : value_id_text(&v, buf);
    if (v.kind == VALUE_STRING) *out = result_id(values_of(s), *out, buf);
    return ST_OK;
}

/* Text of a single-valued feature; s == NULL: missing. buf: ID_TEXT bytes. */
static enum status feature_text(const struct schema *s, size_t feature,
                                const struct raw_field *fields, struct feature_scratch *x,
                                char *buf, struct text *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from == FROM_COLUMN) {
        *out = raw_field_first(&fields[p->column]);
        if (!out->s || !values_normalized(values_of(s))) return ST_OK;
        struct text id = values_id_by(values_of(s), *out, buf);
        if (id.s == buf && !values_of(s)->hex_ids) feature_note_hex(s, x, p->column, *out);
        *out = id;
        return ST_OK;
    }
    return expression_id(s, &p->expr, fields, x, buf, out, err);
}

static size_t column_at_fault(const struct feature_plan *p)
{
    if (p->from == FROM_COLUMN) return p->column;
    return p->expr.n == 1 ? p->expr.inputs[0] : SIZE_MAX;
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

static enum status text_key(const struct schema *s, size_t feature, struct text t,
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
        return text_key(s, feature, values_id_by(values_of(s), id, buf), x, key, err);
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
    if (t.s) return text_key(s, feature, t, x, key, err);
    *key = feature_missing_key();
    return ST_OK;
}

/* Whether a word may be a number after all, with a no-break space before its last three digits. */
static bool may_have_gap(struct text word)
{
    return (unsigned char)word.s[word.n - 4] >= 0x80 && word.s[word.n - 1] >= '0' && word.s[word.n - 1] <= '9';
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
    if (fields[p->column].typed) {
        *key = fields[p->column].typed->key;
        return ST_OK;
    }
    struct text t = fields[p->column].v[0];
    int64_t number;
    if (x->notes)
        feature_note_id(s, x, p->column, t);
    else if (values_is_word(t) ? may_have_gap(t) : !values_digits(t, &number))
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

/* ---- lists of ids ---- */

static bool add_piece(struct feature_scratch *x, size_t *n, struct text piece)
{
    if (!piece.n) return true; /* nothing between two separators is no item */
    struct text *to = ARRAY_PUSH(x->pieces, *n, x->max_pieces);
    if (to) *to = piece;
    return to != NULL;
}

static bool cut(struct feature_scratch *x, struct text t, const char *separator,
                size_t *n)
{
    size_t width = strlen(separator);
    const char *end = t.s + t.n;
    while (t.s < end) {
        size_t left = (size_t)(end - t.s);
        const char *hit = memmem(t.s, left, separator, width);
        size_t piece = hit ? (size_t)(hit - t.s) : left;
        if (!add_piece(x, n, (struct text){t.s, piece})) return false;
        t.s += piece + (hit ? width : 0);
    }
    return true;
}

/* Items of normalized texts; x->room holds those with escapes, and pairs. */
static bool cut_items(struct feature_scratch *x, const struct text *v, size_t n,
                      const struct feature_cfg *c, bool skips_items, size_t *n_pieces)
{
    const char *pair = c->weight_split;
    size_t bytes = 0, times = pair ? strlen(pair) : 1;
    for (size_t i = 0; i < n; i++) bytes += times * v[i].n;
    if (!ARRAY_RESERVE(x->room, x->max_room, bytes + 1)) return false;
    char *room = x->room;
    for (size_t i = 0; i < n; i++) {
        struct values_items items = marked_items(v[i], c->split, pair, skips_items ? &c->missing : NULL);
        struct text item;
        while (values_next(&items, room, &item))
            if (!add_piece(x, n_pieces, item)) return false;
        room += times * v[i].n;
    }
    return true;
}

/* The weights of x->pieces into x->weights, their ids back into x->pieces. Items that weigh
 * nothing are none, and neither is a weight without an id. */
static enum status take_weights(const struct schema *s, size_t feature, struct feature_scratch *x,
                                size_t *n, struct error *err)
{
    const struct schema_feature *f = &s->features[feature];
    const struct values_cfg *values = values_of(s);
    TRY(ARRAY_NEED(x->weights, x->max_weights, *n, "weights of a list", err));
    size_t kept = 0;
    for (size_t i = 0; i < *n; i++) {
        struct text item = x->pieces[i];
        enum status st = item_weight_split(values, f->name, f->cfg->weight_split, &item,
                                           &x->weights[kept], err);
        if (st != ST_OK) {
            x->bad_column = column_at_fault(&s->plan->features[feature]);
            return st;
        }
        if (values_normalized(values)) item = values_trim(item);
        if (x->weights[kept] == 0 || !item.n || (values_normalized(values) && values_missing(item))) continue;
        x->pieces[kept++] = item;
    }
    *n = kept;
    return ST_OK;
}

/* The feature's items in x->pieces, all of them, and with their weights. */
static enum status written_pieces(const struct schema *s, size_t feature,
                                  const struct raw_field *fields, struct feature_scratch *x,
                                  char *buf, size_t *n, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const struct feature_cfg *c = s->features[feature].cfg;
    const char *split = c->split;
    *n = 0;
    bool ok = true, cuts = split && values_normalized(values_of(s));
    if (p->from == FROM_COLUMN) {
        const struct raw_field *f = &fields[p->column];
        for (size_t i = 0; ok && f->typed && i < f->typed->n; i++)
            ok = add_piece(x, n, f->typed->items[i]);
        if (cuts && !f->typed) ok = cut_items(x, f->v, f->n, c, p->skipped, n);
        for (size_t i = 0; ok && !cuts && !f->typed && i < f->n; i++)
            ok = split ? cut(x, f->v[i], split, n) : add_piece(x, n, f->v[i]);
    } else {
        struct value v;
        TRY(evaluate(s, &p->expr, fields, x, &v, err));
        struct text t = value_id_text(&v, buf);
        const bool is_list = split && t.n && strchr(split, ',') && memchr(t.s, ',', t.n); /* 3,7 is no fraction */
        if (v.kind == VALUE_STRING && !is_list) t = result_id(values_of(s), t, buf);
        if (t.s && cuts)
            ok = cut_items(x, &t, 1, c, p->skipped, n);
        else if (t.s)
            ok = split ? cut(x, t, split, n) : add_piece(x, n, t);
    }
    return ok ? ST_OK : mem_error(err, "items of a list", *n * sizeof(struct text));
}

/* Sets x->gaps for a list that follows another. */
static enum status find_gaps(const struct schema *s, size_t feature, const struct raw_field *fields,
                             struct feature_scratch *x, struct error *err)
{
    const size_t leader = s->plan->features[feature].leader;
    char buf[ID_TEXT];
    size_t n;
    TRY(ARRAY_NEED(x->pieces, x->max_pieces, 1, "items of a list", err));
    if (missing_items_has_gaps(s, leader, fields, &x->gaps)) return ST_OK;
    TRY(written_pieces(s, leader, fields, x, buf, &n, err));
    return missing_items_find_gaps(s, leader, fields, x->pieces, n, &x->gaps, err);
}

/* The ids of the feature's items in x->pieces, without the missing ones. */
static enum status list_pieces(const struct schema *s, size_t feature,
                               const struct raw_field *fields, struct feature_scratch *x,
                               char *buf, size_t *n, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->follows) TRY(find_gaps(s, feature, fields, x, err));
    TRY(written_pieces(s, feature, fields, x, buf, n, err));
    if (p->skipped && missing_items_leads(p))
        TRY(missing_items_find_gaps(s, feature, fields, x->pieces, *n, &x->gaps, err));
    if (p->skipped || p->follows) *n = missing_items_skip(s, feature, &x->gaps, x->pieces, *n);
    return s->features[feature].weighted ? take_weights(s, feature, x, n, err) : ST_OK;
}

/* The kept end of a list. */
static const struct text *kept_pieces(const struct feature_cfg *c,
                                      const struct feature_scratch *x, size_t *n)
{
    const struct text *first = x->pieces;
    if (!c->max_len || *n <= c->max_len) return first;
    if (c->keep == KEEP_LAST) first += *n - c->max_len;
    *n = c->max_len;
    return first;
}

/* A list whose ids are hashed already. */
static enum status copy_keys(const struct feature_cfg *c, const struct raw_typed *list,
                             struct feature_keys *out, struct error *err)
{
    size_t n = c->max_len && list->n > c->max_len ? c->max_len : list->n;
    out->n = 0;
    out->weights = NULL;
    TRY(ARRAY_NEED(out->v, out->max, n, "items of a list", err));
    memcpy(out->v, list->keys + (c->keep == KEEP_LAST ? list->n - n : 0), n * sizeof *out->v);
    out->n = n;
    return ST_OK;
}

static enum status list_numbers(const struct schema *s, size_t feature, const struct raw_field *fields,
                                struct feature_scratch *x, struct feature_keys *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    char buf[ID_TEXT];
    struct value v = {.kind = VALUE_MISSING};
    if (p->follows) TRY(find_gaps(s, feature, fields, x, err));
    if (p->from == FROM_EXPR) TRY(evaluate(s, &p->expr, fields, x, &v, err));
    const struct text t = value_id_text(&v, buf);
    const struct raw_field computed = {.v = &t, .n = t.s != NULL};
    enum status st = number_list_read(s, feature, p->from == FROM_EXPR ? &computed : &fields[p->column],
                                      p->follows ? &x->gaps : NULL, out, err);
    if (st == ST_DATA) x->bad_column = column_at_fault(p);
    return st;
}

enum status feature_ids(const struct schema *s, size_t feature,
                        const struct raw_field *fields, struct feature_scratch *x,
                        struct feature_keys *out, struct error *err)
{
    const struct feature_cfg *c = s->features[feature].cfg;
    char buf[ID_TEXT];
    size_t n;
    const struct feature_plan *p = &s->plan->features[feature];
    const struct raw_typed *typed = p->from == FROM_COLUMN ? fields[p->column].typed : NULL;
    if (c->bucketize) return list_numbers(s, feature, fields, x, out, err);
    if (typed && typed->keys) return copy_keys(c, typed, out, err);
    TRY(list_pieces(s, feature, fields, x, buf, &n, err));
    const struct text *pieces = kept_pieces(c, x, &n);
    out->n = 0;
    TRY(ARRAY_NEED(out->v, out->max, n, "items of a list", err));
    for (size_t i = 0; i < n; i++)
        TRY(text_key(s, feature, values_id_by(values_of(s), pieces[i], buf), x, &out->v[i], err));
    out->n = n;
    out->weights = s->features[feature].weighted ? x->weights + (pieces - x->pieces) : NULL;
    return ST_OK;
}

/* ---- showing ---- */

static enum status single_text(const struct schema *s, size_t feature,
                               const struct raw_field *fields, struct feature_scratch *x,
                               char *buf, size_t *n, struct error *err)
{
    struct text t;
    TRY(feature_text(s, feature, fields, x, buf, &t, err));
    if (t.s && !t.n) t.s = NULL;
    if (t.s && s->plan->features[feature].from == FROM_EXPR && t.s != buf) {
        /* The next evaluation may overwrite it. */
        if (t.n > ID_TEXT) t.n = ID_TEXT;
        memcpy(buf, t.s, t.n);
        t.s = buf;
    }
    return !t.s || add_piece(x, n, t) ? ST_OK : mem_error(err, "texts", sizeof t);
}

/* Items as they are hashed: each in a place of its own, as short ones may change. */
static bool show_ids(const struct values_cfg *values, struct feature_scratch *x, size_t n)
{
    if (!ARRAY_RESERVE(x->shown, x->max_shown, n * VALUES_ID + 1)) return false;
    for (size_t i = 0; i < n; i++)
        x->pieces[i] = values_id_by(values, x->pieces[i], x->shown + i * VALUES_ID);
    return true;
}

enum status feature_texts(const struct schema *s, size_t feature,
                          const struct raw_field *fields, struct feature_scratch *x,
                          char *buf, const struct text **out, const float **weights,
                          size_t *n, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    *n = 0;
    if (p->store == STORE_MULTI)
        TRY(list_pieces(s, feature, fields, x, buf, n, err));
    else if (p->from != FROM_CROSS)
        TRY(single_text(s, feature, fields, x, buf, n, err));
    else
        for (size_t i = 0; i < 2; i++)
            TRY(single_text(s, p->cross[i], fields, x, buf + i * ID_TEXT, n, err));
    if (p->store == STORE_MULTI && values_normalized(values_of(s)) && !show_ids(values_of(s), x, *n))
        return mem_error(err, "texts", *n * VALUES_ID);
    *out = kept_pieces(s->features[feature].cfg, x, n);
    *weights = s->features[feature].weighted ? x->weights + (*out - x->pieces) : NULL;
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

/* An expression such as `coalesce(idle, price)` hands its columns on as texts. If its result is the text of a counter's
 * fraction, this takes the fraction itself, because with data.decimal: comma the text 54.781 would be 54781. */
static enum status evaluate_float(const struct schema *s, const struct schema_expr *e, const struct raw_field *fields,
                                  const char *name, struct feature_scratch *x, float *out, struct error *err)
{
    struct value v;
    TRY(evaluate(s, e, fields, x, &v, err));
    for (size_t i = 0; v.kind == VALUE_STRING && i < e->n; i++) {
        const struct raw_field *f = &fields[e->inputs[i]];
        if (f->typed && f->typed->number.kind == VALUE_FLOAT && v.s.n && raw_text_equal(f->v[0], v.s)) v = f->typed->number;
    }
    return value_float(s, &v, name, x, out, err);
}

/* The number of a field that is not missing. */
static enum status field_float(const struct schema *s, const struct raw_field *f, size_t column,
                               const char *name, struct feature_scratch *x, float *out,
                               struct error *err)
{
    if (!f->typed) return text_float(s, f->v[0], column, name, x, out, err);
    const struct value *v = &f->typed->number;
    *out = (float)(v->kind == VALUE_INT ? (double)v->i : v->f);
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
                                const struct raw_typed *v, struct feature_scratch *x, float *out,
                                struct error *err)
{
    size_t width = s->plan->features[feature].width;
    if (v->n && v->n != width) return wrong_width(s, feature, v->n, x, err);
    for (size_t i = 0; i < width; i++) out[i] = v->n ? v->vector[i] : NAN;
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

/* Most numbers are a column with a few digits, or are missing. */
enum status feature_numbers(const struct schema *s, size_t feature,
                            const struct raw_field *fields, struct feature_scratch *x,
                            float *out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from != FROM_COLUMN || p->width != 1) return any_numbers(s, feature, fields, x, out, err);
    const struct raw_field *f = &fields[p->column];
    int64_t digits;
    if (!f->n)
        *out = NAN;
    else if (f->typed && f->typed->number.kind == VALUE_INT)
        *out = (float)(double)f->typed->number.i;
    else if (f->n == 1 && values_digits(f->v[0], &digits))
        *out = (float)(double)digits;
    else
        return any_numbers(s, feature, fields, x, out, err);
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
        TRY(evaluate(s, e, fields, x, &v, err));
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

enum status feature_label(const struct schema *s, size_t task,
                          const struct raw_field *fields, struct feature_scratch *x,
                          float *label, float *weight, struct error *err)
{
    enum status st = label_and_weight(s, task, fields, x, label, weight, err);
    if (st != ST_DATA || !s->plan->labels_optional) return st;
    /* A row to be scored needs no label. */
    *label = LABEL_UNKNOWN;
    *weight = 0;
    return ST_OK;
}

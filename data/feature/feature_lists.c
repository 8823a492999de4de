/* Finds the items of lists and their keys, and the texts that show a feature's ids. */
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "data/feature/feature_impl.h"
#include "data/feature/item_weights.h"
#include "data/feature/marked_items.h"
#include "data/feature/number_lists.h"

/* ---- lists of ids ---- */

static bool add_piece(struct feature_scratch *x, size_t *n, struct text piece)
{
    if (!piece.n) return true; /* skips an empty item, as in "a,,b" */
    if (!ARRAY_RESERVE(x->items, x->max_items, *n + 1)) return false;
    x->items[(*n)++] = (struct list_item){piece, NULL};
    return true;
}

static bool cut(struct feature_scratch *x, struct text t, const char *separator, size_t *n)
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

/* Splits the normalized texts v[n] into list items. x->room holds the text of items that had escapes or were
 * id-weight pairs. */
static bool cut_items(struct feature_scratch *x, const struct text *v, size_t n, const struct feature_cfg *c,
                      bool skips_items, size_t *n_pieces)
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

/* Adds the items of a typed list that are not missing. A counter's ids are all kept. */
static bool add_typed(const struct values_cfg *values, const struct datum *list, struct feature_scratch *x, size_t *n)
{
    const size_t count = list->n;
    if (!ARRAY_RESERVE(x->items, x->max_items, count)) return false;
    for (size_t i = 0; list->kind == DATUM_IDS && i < count; i++) add_piece(x, n, list->ids[i]);
    if (list->kind == DATUM_IDS) return true;
    if (!ARRAY_RESERVE(x->room, x->max_room, count * VALUES_ID)) return false;
    for (size_t i = 0; i < count; i++) {
        const struct datum item = datum_item(list, i), *pair[2] = {&item, NULL};
        if (datum_is_list(&item)) datum_as_pair(&item, pair);
        struct text id = values_trim(datum_text(values, pair[0], x->room + i * VALUES_ID));
        if (values_missing(id) && !pair[1]) continue;
        if (!id.n) id = raw_text_of("null"); /* a placeholder; the item is dropped after its weight is parsed */
        x->items[(*n)++] = (struct list_item){id, pair[1]};
    }
    return true;
}

/* Parses the weight of each list item in x->items into x->weights. Items with the weight 0 or without an id are
 * dropped, and *n is updated. */
static enum status take_weights(const struct schema *s, size_t feature, struct feature_scratch *x, size_t *n,
                                struct error *err)
{
    const struct schema_feature *f = &s->features[feature];
    const struct values_cfg *values = values_of(s);
    TRY(ARRAY_NEED(x->weights, x->max_weights, *n, "weights of a list", err));
    size_t kept = 0;
    for (size_t i = 0; i < *n; i++) {
        struct text item = x->items[i].text;
        const struct datum *typed = x->items[i].weight;
        const enum status st =
            typed ? item_weight_read(values, f->name, item, typed, &x->weights[kept], err)
                  : item_weight_split(values, f->name, f->cfg->weight_split, &item, &x->weights[kept], err);
        if (st != ST_OK) {
            x->bad_column = column_at_fault(&s->plan->features[feature]);
            return st;
        }
        if (values_normalized(values)) item = values_trim(item);
        if (x->weights[kept] == 0 || !item.n || (values_normalized(values) && values_missing(item))) continue;
        x->items[kept++].text = item;
    }
    *n = kept;
    return ST_OK;
}

/* Splits a list feature's value in one row into x->items, before any filtering. Weights that are written with the
 * items stay attached to them. */
static enum status written_pieces(const struct schema *s, size_t feature, const struct raw_field *fields,
                                  struct feature_scratch *x, char *buf, size_t *n, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const struct feature_cfg *c = s->features[feature].cfg;
    const char *split = c->split;
    *n = 0;
    bool ok = true, cuts = split && values_normalized(values_of(s));
    if (p->from == FROM_COLUMN) {
        const struct raw_field *f = &fields[p->column];
        const bool is_list = f->typed && datum_is_list(f->typed);
        /* A typed number is printed and then split like any text, since that may contain the separator: with `split:
         * .`, 10.25 has two items. */
        const struct text number = f->typed && !is_list ? datum_text(values_of(s), f->typed, buf) : (struct text){0};
        const struct text *v = number.s ? &number : f->v;
        if (is_list) ok = add_typed(values_of(s), f->typed, x, n);
        if (cuts && !is_list) ok = cut_items(x, v, f->n, c, p->skipped, n);
        for (size_t i = 0; ok && !cuts && !is_list && i < f->n; i++)
            ok = split ? cut(x, v[i], split, n) : add_piece(x, n, v[i]);
    } else {
        struct value v;
        TRY(feature_evaluate(s, &p->expr, fields, x, &v, err));
        struct text t = value_id_text(&v, buf);
        const bool is_list =
            split && t.n && strchr(split, ',') && memchr(t.s, ',', t.n); /* 3,7 is a list, and not a decimal number */
        if (v.kind == VALUE_STRING && !is_list) t = feature_result_id(values_of(s), t, buf);
        if (t.s && cuts)
            ok = cut_items(x, &t, 1, c, p->skipped, n);
        else if (t.s)
            ok = split ? cut(x, t, split, n) : add_piece(x, n, t);
    }
    return ok ? ST_OK : mem_error(err, "items of a list", *n * sizeof(struct text));
}

/* Sets x->gaps to the positions that this list must skip to stay aligned with its sequence's leading list
 * (missing_items.h). */
static enum status find_gaps(const struct schema *s, size_t feature, const struct raw_field *fields,
                             struct feature_scratch *x, struct error *err)
{
    const size_t leader = s->plan->features[feature].leader;
    char buf[ID_TEXT];
    size_t n;
    TRY(ARRAY_NEED(x->items, x->max_items, 1, "items of a list", err));
    if (missing_items_has_gaps(s, leader, fields, &x->gaps)) return ST_OK;
    TRY(written_pieces(s, leader, fields, x, buf, &n, err));
    return missing_items_find_gaps(s, leader, fields, x->items, n, &x->gaps, err);
}

/* Puts the ids of the feature's items into x->items, without the missing ones. */
static enum status list_pieces(const struct schema *s, size_t feature, const struct raw_field *fields,
                               struct feature_scratch *x, char *buf, size_t *n, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->follows) TRY(find_gaps(s, feature, fields, x, err));
    TRY(written_pieces(s, feature, fields, x, buf, n, err));
    if (p->skipped && missing_items_leads(p))
        TRY(missing_items_find_gaps(s, feature, fields, x->items, *n, &x->gaps, err));
    if (p->skipped || p->follows) *n = missing_items_skip(s, feature, &x->gaps, x->items, *n);
    return s->features[feature].weighted ? take_weights(s, feature, x, n, err) : ST_OK;
}

/* Cuts *n to `max_len`, and returns the position of the first item that is kept. */
static size_t first_kept(const struct feature_cfg *c, size_t *n)
{
    const size_t all = *n;
    if (c->max_len && all > c->max_len) *n = c->max_len;
    return c->keep == KEEP_LAST ? all - *n : 0;
}

/* Copies the keys of a list whose ids are already hashed, cut to the feature's `max_len`. */
static enum status copy_keys(const struct feature_cfg *c, const struct datum *list, struct feature_keys *out,
                             struct error *err)
{
    size_t n = list->n;
    const size_t first = first_kept(c, &n);
    out->n = 0;
    out->weights = NULL;
    TRY(ARRAY_NEED(out->v, out->max, n, "items of a list", err));
    memcpy(out->v, list->keys + first, n * sizeof *out->v);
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
    if (p->from == FROM_EXPR) TRY(feature_evaluate(s, &p->expr, fields, x, &v, err));
    const struct text t = value_id_text(&v, buf);
    const struct raw_field computed = {.v = &t, .n = t.s != NULL};
    enum status st = number_list_read(s, feature, p->from == FROM_EXPR ? &computed : &fields[p->column],
                                      p->follows ? &x->gaps : NULL, out, err);
    if (st == ST_DATA) x->bad_column = column_at_fault(p);
    return st;
}

enum status feature_ids(const struct schema *s, size_t feature, const struct raw_field *fields,
                        struct feature_scratch *x, struct feature_keys *out, struct error *err)
{
    const struct feature_cfg *c = s->features[feature].cfg;
    char buf[ID_TEXT];
    size_t n;
    const struct feature_plan *p = &s->plan->features[feature];
    const struct datum *typed = p->from == FROM_COLUMN ? fields[p->column].typed : NULL;
    if (c->bucketize) return list_numbers(s, feature, fields, x, out, err);
    if (typed && typed->kind == DATUM_KEYS) return copy_keys(c, typed, out, err);
    TRY(list_pieces(s, feature, fields, x, buf, &n, err));
    const size_t first = first_kept(c, &n);
    const bool is_hashed = c->key == KEY_HASH && !x->notes;
    out->n = 0;
    TRY(ARRAY_NEED(out->v, out->max, n, "items of a list", err));
    for (size_t i = 0; i < n; i++) {
        const struct text t = x->items[first + i].text;
        int64_t digits;
        if (is_hashed && values_digits(t, &digits))
            out->v[i] = hash_id(t.s, t.n);
        else
            TRY(feature_text_key(s, feature, values_id_by(values_of(s), t, buf), x, &out->v[i], err));
    }
    out->n = n;
    out->weights = s->features[feature].weighted ? x->weights + first : NULL;
    return ST_OK;
}

/* ---- showing ---- */

static enum status single_text(const struct schema *s, size_t feature, const struct raw_field *fields,
                               struct feature_scratch *x, char *buf, size_t *n, struct error *err)
{
    struct text t;
    TRY(feature_text(s, feature, fields, x, buf, &t, err));
    if (t.s && !t.n) t.s = NULL;
    if (t.s && s->plan->features[feature].from == FROM_EXPR && t.s != buf) {
        /* Copies the id's text to `buf`, since evaluating the next expression may overwrite the original. */
        if (t.n > ID_TEXT) t.n = ID_TEXT;
        memcpy(buf, t.s, t.n);
        t.s = buf;
    }
    return !t.s || add_piece(x, n, t) ? ST_OK : mem_error(err, "texts", sizeof t);
}

enum status feature_texts(const struct schema *s, size_t feature, const struct raw_field *fields,
                          struct feature_scratch *x, char *buf, const struct text **out, const float **weights,
                          size_t *n, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    *n = 0;
    if (p->store == STORE_MULTI)
        TRY(list_pieces(s, feature, fields, x, buf, n, err));
    else if (p->from != FROM_CROSS)
        TRY(single_text(s, feature, fields, x, buf, n, err));
    else
        for (size_t i = 0; i < 2; i++) TRY(single_text(s, p->cross[i], fields, x, buf + i * ID_TEXT, n, err));
    const size_t first = first_kept(s->features[feature].cfg, n);
    TRY(ARRAY_NEED(x->texts, x->max_texts, *n + 1, "texts", err));
    TRY(ARRAY_NEED(x->shown, x->max_shown, *n * VALUES_ID + 1, "texts", err));
    for (size_t i = 0; i < *n; i++) {
        const struct text t = x->items[first + i].text;
        x->texts[i] = p->store == STORE_MULTI ? values_id_by(values_of(s), t, x->shown + i * VALUES_ID) : t;
    }
    *out = x->texts;
    *weights = s->features[feature].weighted ? x->weights + first : NULL;
    return ST_OK;
}

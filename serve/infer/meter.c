/* Estimates the work for a model's rows, values and keys, in steps of about a nanosecond. The constants are rounded
 * up from the times of tests/bench/worst_requests.py. */
#include "serve/infer/meter.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "model/assemble/tables.h"
#include "model/ops/op.h"

enum {
    PRODUCTS_PER_STEP = 24, /* the multiplications of a matrix product that count as one step of work */
    ROW_STEPS = 300,
    FEATURE_STEPS = 30,
    ITEM_FEATURE_STEPS = 300, /* the work of an item's feature, with its side table cell and embedding row */
    TEXT_STEPS = 30,
    BYTE_STEPS = 2, /* the work of trimming and hashing a byte */
    EXPRESSION_BYTE_STEPS = 8,
    KEY_STEPS = 30,
    DRAWN_FLOAT_STEPS = 16,
    /* The work for each float that attention reads. A block of kind attention has a network of its own, and this is
     * the cost of the usual one. */
    ATTENDED_FLOAT_STEPS = 16
};

/* ---- the steps of a model ---- */

static size_t n_members(const struct model *model)
{
    return model->ensemble ? model_n_members(model) : 1;
}

static void price_split(struct column_steps *column, struct text separator)
{
    column->n_splits++;
    if (separator.n) column->separator = separator.s[0];
}

static void price_expression(struct meter *m, const struct schema_expr *e, struct text split)
{
    for (size_t i = 0; i < e->n; i++) {
        struct column_steps *column = &m->columns[e->inputs[i]];
        struct text own = expr_column_split(e->expr, i);
        column->per_byte += EXPRESSION_BYTE_STEPS;
        if (own.s || split.s) price_split(column, own.s ? own : split);
    }
}

static void price_columns(struct meter *m, const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const char *split = s->features[feature].cfg->split;
    if (p->store == STORE_NUMBER && p->width > 1) split = ",";
    const struct text separator = split ? raw_text_of(split) : (struct text){0};
    if (p->from == FROM_COLUMN) m->columns[p->column].per_byte++;
    if (p->from == FROM_COLUMN && split) price_split(&m->columns[p->column], separator);
    if (p->from == FROM_EXPR) price_expression(m, &p->expr, separator);
    if (p->follows) price_columns(m, s, p->leader);
    if (p->from != FROM_CROSS) return;
    for (size_t i = 0; i < 2; i++) price_columns(m, s, p->cross[i]);
}

static void price_keys(struct meter *m, const struct mtps_model *model)
{
    const struct schema *s = model->schema;
    for (size_t i = 0; i < s->n_ids; i++) {
        size_t dim = s->features[s->plan->ids[i]].width * n_members(model->model);
        const struct task_input *own = model->kinds->task_inputs_of[s->plan->ids[i]];
        for (; own; own = own->next) dim += model->kinds->dim[own->table];
        m->keys[i].in_row = KEY_STEPS + dim / 2;
        m->keys[i].if_unknown = DRAWN_FLOAT_STEPS * dim;
    }
}

static void price_pooling_by_attention(struct meter *m, const struct model *model)
{
    for (size_t i = 0; i < model->net.n_attentions; i++) {
        const struct net_attention *a = &model->net.attentions[i];
        uint64_t steps = KEY_STEPS + 2 * a->mlp.dim;
        for (const struct net_layer *l = a->mlp.layers; l < a->mlp.layers + a->mlp.n_layers; l++)
            steps += l->out + l->in * l->out / PRODUCTS_PER_STEP;
        m->keys[model->inputs[a->input].place].per_candidate += n_members(model) * steps;
    }
}

/* Adds the work of sequence models to the cost of each key of their lists. At worst, an item goes through all
 * matrices of the ops, and attends to all other items. */
static void price_sequences(struct meter *m, const struct model *model)
{
    const struct net *net = &model->net;
    uint64_t products = 0, members = n_members(model);
    bool has_attention = false;
    for (size_t i = 0; i < net->n_matrices; i++) products += net->matrices[i].in * net->matrices[i].out;
    for (size_t i = net->n_attentions; i < net->n_ops; i++)
        has_attention |= strcmp(net->ops[i].kind->name, "attention") == 0;
    for (const struct net_part *p = net->parts; p < net->parts + net->n_parts; p++) {
        if (!p->items.max_len) continue;
        const struct model_input *list = &model->inputs[p->inputs[0].input];
        struct key_steps *key = &m->keys[list->place];
        uint64_t meetings = products ? 4 * p->items.max_len * list->width : 0;
        key->in_row += members * (products + meetings) / PRODUCTS_PER_STEP;
        if (has_attention) key->per_candidate += members * ATTENDED_FLOAT_STEPS * list->width;
    }
}

enum status meter_open(struct meter *m, const struct mtps_model *model, struct arena *arena, struct error *err)
{
    const struct schema *s = model->schema;
    ARENA_ARRAY(arena, m->columns, s->plan->n_columns + 1);
    ARENA_ARRAY(arena, m->keys, s->n_ids + 1);
    TRY(arena_status(arena, "scorer", err));
    m->per_row = ROW_STEPS + FEATURE_STEPS * s->n_features + model_n_params(model->model) / PRODUCTS_PER_STEP;
    for (size_t i = 0; i < s->plan->n_columns; i++) m->columns[i].per_byte = BYTE_STEPS;
    for (size_t i = 0; i < model->named.ranking->n_terms; i++)
        price_expression(m, &model->named.term_exprs[i], (struct text){0});
    for (size_t i = 0; i < s->n_features; i++) price_columns(m, s, i);
    price_keys(m, model);
    price_pooling_by_attention(m, model->model);
    price_sequences(m, model->model);
    return ST_OK;
}

/* ---- a request ---- */

void meter_start(struct meter *m, uint64_t limit)
{
    m->limit = limit;
    m->total = 0;
    memset(m->parts, 0, sizeof m->parts);
}

enum status meter_refuse(const struct meter *m, struct error *err)
{
    static const struct {
        const char *name, *advice;
    } parts[METER_PARTS] = {
        [METER_VALUES] = {"reading its values", "send shorter texts and lists, or fewer rows and events"},
        [METER_MODEL] = {"scoring", "ask for fewer rows or candidates, or loosen max_per"},
        [METER_SEARCH] = {"the search", "limit fewer columns with max_per, or lower top_k"},
        [METER_FILTER] = {"its filter", "simplify the filter, and begin it with its cheapest test"}};
    size_t most = 0;
    for (size_t i = 1; i < METER_PARTS; i++)
        if (m->parts[i] > m->parts[most]) most = i;
    error_set(err, ST_DATA,
              "the request needs more than %g million steps of work, which is the limit; "
              "most of them are for %s",
              (double)m->limit / 1e6, parts[most].name);
    return error_hint(err, ST_DATA, "%s, or raise --max-work", parts[most].advice);
}

/* Returns the work of reading one field of a row. The ids of a typed list need no splitting. */
static uint64_t steps_of_field(const struct raw_field *f, const struct column_steps *column)
{
    uint64_t steps = f->n * TEXT_STEPS;
    for (const struct text *t = f->v; t < f->v + f->n; t++) {
        steps += t->n * (f->typed ? 1 : column->per_byte);
        if (column->n_splits && !f->typed) steps += column->n_splits * expr_steps_to_split(*t, column->separator);
    }
    return steps;
}

enum status meter_add_fields(struct meter *m, const struct raw_field *fields, const size_t *columns, size_t n,
                             struct error *err)
{
    uint64_t steps = 0;
    if (m->limit)
        for (size_t i = 0; i < n; i++)
            if (fields[columns[i]].n) steps += steps_of_field(&fields[columns[i]], &m->columns[columns[i]]);
    return meter_add(m, METER_VALUES, steps, err);
}

enum status meter_add_keys(struct meter *m, const struct chunk *c, struct error *err)
{
    uint64_t steps = 0;
    if (m->limit)
        for (size_t i = 0; i < c->model->schema->n_ids; i++)
            steps += (c->ids[i].n - c->ids[i].off[c->n_rows]) * (m->keys[i].in_row + m->keys[i].per_candidate);
    return meter_add(m, METER_VALUES, steps, err);
}

enum status meter_add_unknown_keys(struct meter *m, const struct chunk *c, struct error *err)
{
    uint64_t steps = 0, width = model_layer1_width(c->model->model);
    /* Charges each id of the row as if it were unknown: for a lookup, and for generating its initial embedding row.
     * That row may also have to be multiplied by the first layer's weights, so the charge grows with that layer's
     * width. */
    if (m->limit)
        for (size_t i = 0; i < c->model->schema->n_ids; i++)
            steps += (c->ids[i].n - c->ids[i].off[c->n_rows - 1]) *
                     (ITEM_FEATURE_STEPS + width + m->keys[i].if_unknown * (1 + width / 64));
    return meter_add(m, METER_VALUES, steps, err);
}

enum status meter_add_candidates(struct meter *m, const struct chunk *user, size_t n, struct error *err)
{
    const struct schema *s = user->model->schema;
    uint64_t each = m->per_row + ITEM_FEATURE_STEPS * s->n_features;
    if (m->limit)
        for (size_t i = 0; i < s->n_ids; i++) each += user->ids[i].n * m->keys[i].per_candidate;
    return meter_add(m, METER_MODEL, m->per_row + n * each, err);
}

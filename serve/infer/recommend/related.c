#include "serve/infer/recommend/related.h"

#include <math.h>
#include <string.h>

#include "common/config/config.h"
#include "common/math/vec.h"
#include "data/feature/vector_tables.h"
#include "model/assemble/tables.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/scorer.h"

/* When an item's vector serves as the query for related items, it is scaled so that the item itself would get this
 * dot product. A candidate's score is its dot product plus its popularity bias. At 20, similarity decides the order,
 * but the bias is still large enough to keep out rare items that are similar only by chance. */
static const float OWN_SCORE = 20;

/* A history feature of the user's side, which is filled with the items of a request for related ones. */
struct history_list {
    size_t place;              /* the list's index in a request's row */
    size_t column;             /* the catalogue column whose values it lists; SIZE_MAX: it gets only `filler` */
    const char *filler;        /* the id that pads the list where an item has no value, or NULL */
    const char *where;         /* the `where` of the counter that makes this history; "" if it lists all rows */
    struct mtps_value *values; /* [MTPS_MAX_RELATED] the list's elements, made from the request's items */
};

/* ---- the lists of the user's side ---- */

static bool shares_item_table(const struct mtps_model *m, size_t feature)
{
    const struct schema *s = m->schema;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_plan *p = &s->plan->features[i];
        if (s->features[i].kind == FEATURE_ID && p->from == FROM_COLUMN && p->column == m->catalogue.id_column &&
            s->features[i].table == s->features[feature].table)
            return true;
    }
    return false;
}

/* Returns whether a feature is a history of the user, and if so describes it in *list. A history is a list counter,
 * or a column of the log that shares the items' embedding table. */
static bool describe_list(const struct mtps_model *m, size_t feature, struct history_list *list)
{
    const struct feature_plan *p = &m->schema->plan->features[feature];
    if (!m->kinds->side[SIDE_USER][feature] || p->from != FROM_COLUMN) return false;
    if (m->schema->features[feature].kind != FEATURE_ID) return false;
    const struct counter_cfg *counter = counter_named(&m->settings->data, m->schema->plan->columns[p->column].name);
    *list = (struct history_list){.place = m->inputs.columns[p->column].sent, .where = ""};
    if (list->place >= m->inputs.n_wide) return false;
    if (counter && counter->where.text) list->where = counter->where.text;
    if (counter) list->filler = counter->filler;
    if (shares_item_table(m, feature)) return true;
    if (!counter || counter->kind != COUNTER_LIST) return false;
    list->column = loaded_catalogue_find(&m->catalogue, counter->value.text);
    return list->column != SIZE_MAX || list->filler;
}

/* Keeps only the history features that share one `where` condition: the empty one if a history of item ids has it,
 * and otherwise that of the first history of item ids. The others, such as a history of disliked items, are not
 * filled with the request's items. */
static void keep_one_history(struct related_items *r)
{
    const char *where = NULL;
    size_t n = 0;
    for (const struct history_list *l = r->lists; l < r->lists + r->n_lists; l++)
        if (l->column == 0 && (!where || !*l->where)) where = l->where;
    for (size_t i = 0; where && i < r->n_lists; i++)
        if (!strcmp(r->lists[i].where, where)) r->lists[n++] = r->lists[i];
    r->n_lists = n;
}

static enum status open_related(struct related_items *r, const struct mtps_model *m, struct error *err)
{
    ARENA_ARRAY(&r->arena, r->row, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->vector, mtps_vector_width(m));
    ARENA_ARRAY(&r->arena, r->sum, mtps_vector_width(m));
    ARENA_ARRAY(&r->arena, r->trained, MTPS_MAX_RELATED);
    ARENA_ARRAY(&r->arena, r->lists, m->schema->n_features);
    TRY(arena_status(&r->arena, "related items", err));
    for (size_t i = 0; i < m->schema->n_features; i++) r->n_lists += describe_list(m, i, &r->lists[r->n_lists]);
    keep_one_history(r);
    for (size_t i = 0; i < r->n_lists; i++) ARENA_ARRAY(&r->arena, r->lists[i].values, MTPS_MAX_RELATED);
    return sides_part(m, SIDE_ITEM, &r->arena, &r->item_side, err);
}

void related_close(struct related_items *r)
{
    user_close(&r->imagined);
    arena_close(&r->arena);
    *r = (struct related_items){0};
}

/* ---- the given items ---- */

/* The state of reading the items of one request for related items. */
struct reading {
    struct related_items *r;
    struct mtps_scorer *s;
    struct item_rules *rules;
    struct item_source *vectors;
    size_t n_trained, n_described; /* the request's items that occurred in training, and those known only by features */
    float lengths;                 /* the sum of the lengths of the items' vectors */
    struct error *err;
};

/* Copies the values that the request sends for one item to r->row. *has_columns tells whether it has sent more than
 * the item's id. */
static enum status take_row(const struct reading *g, const struct mtps_value *values, size_t width, bool *has_columns)
{
    const struct mtps_model *m = g->s->model;
    bool is_empty = true;
    *has_columns = false;
    memset(g->r->row, 0, m->inputs.n_wide * sizeof *g->r->row);
    for (size_t i = 0; i < width; i++) {
        if (values[i].kind == MTPS_MISSING) continue;
        if (!m->catalogue.is_item_input[i]) {
            error_set(g->err, ST_DATA, "%s: this column does not belong to the items", m->inputs.v[i].name);
            return error_hint(g->err, ST_DATA, "send it with the user or the context");
        }
        g->r->row[i] = values[i];
        *has_columns |= i != m->catalogue.places[0];
        is_empty = false;
    }
    if (!is_empty) return ST_OK;
    return error_set(g->err, ST_DATA, "expected an item's id or its columns");
}

/* Whether the row that the parser has just read has a value of the item besides the id. */
static bool has_features(const struct reading *g)
{
    const struct mtps_model *m = g->s->model;
    const struct row_part *part = &g->r->item_side;
    for (const size_t *c = part->columns; c < part->columns + part->n_columns; c++) {
        size_t own = loaded_catalogue_find(&m->catalogue, m->schema->plan->columns[*c].name);
        if (own != 0 && own != SIZE_MAX && g->s->parser.fields[*c].n) return true;
    }
    return false;
}

/* Whether the item that was just parsed has a content vector: one that the request has sent, or one that the bundle
 * stores for it. */
static bool has_content(const struct reading *g)
{
    const struct mtps_model *m = g->s->model;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct schema_feature *f = &m->schema->features[i];
        if (!vector_table_is_read_by(m->schema, f)) continue;
        const struct chunk_ids *ids = &g->s->chunk.ids[f->place];
        if (ids->has_sent || (ids->n && !loaded_is_unknown_id(m, i, ids->keys[0]))) return true;
    }
    return false;
}

/* Runs the item tower on the inputs in r->row, and writes the result to r->vector. Missing inputs are first taken
 * from the catalogue's entry `item`, unless that is SET_NONE. *is_described tells whether anything but the item's id
 * was known. */
static enum status compute_vector(const struct reading *g, uint32_t item, bool *is_described)
{
    const struct loaded_catalogue *c = &g->s->model->catalogue;
    struct related_items *r = g->r;
    struct meter *meter = &g->s->parser.meter;
    for (size_t cell = 0; item != SET_NONE && cell < c->cells.n_cells; cell++)
        if (c->places[cell] != SIZE_MAX && r->row[c->places[cell]].kind == MTPS_MISSING)
            r->row[c->places[cell]] = items_input(g->rules->items, item, cell);
    TRY(row_parser_add(&g->s->parser, r->row, &r->item_side, &g->s->chunk, g->err));
    *is_described = has_features(g) || has_content(g);
    TRY(meter_add(meter, METER_MODEL, meter->per_row, g->err));
    return sides_run_chunk(g->s, SIDE_ITEM, r->vector, g->err);
}

/* Adds an item's vector, scaled to length 1, to the sum from which the query is made. So each item has the same
 * weight. */
static void add_direction(struct reading *g, const float *vector)
{
    size_t d = model_retrieval_width(g->s->model->model);
    float length = sqrtf(vec_dot(d, vector, vector));
    if (!isnormal(length)) return;
    for (size_t i = 0; i < d; i++) g->r->sum[i] += vector[i] / length;
    g->lengths += length;
}

static enum status read_item(struct reading *g, const struct mtps_value *values, size_t width)
{
    const struct item_index *items = g->rules->items;
    bool has_columns, is_described = false;
    uint32_t item;
    TRY(take_row(g, values, width, &has_columns));
    TRY(user_find_item(g->s, items, g->r->row, &item, g->err));
    rules_drop(g->rules, item);
    if (item != SET_NONE && isnan(items->biases[item]) && !has_columns) return ST_OK;
    bool is_trained = item != SET_NONE && items_count(items, item) > 0;
    bool is_stored = is_trained && !has_columns;
    if (!is_stored) TRY(compute_vector(g, item, &is_described));
    if (is_trained)
        g->r->trained[g->n_trained++] = item;
    else if (is_described)
        g->n_described++;
    else
        return ST_OK;
    const float *vector = g->r->vector;
    if (is_stored) TRY(item_source_vector(g->vectors, item, &vector, g->err));
    add_direction(g, vector);
    return ST_OK;
}

/* ---- the imagined user ---- */

/* Copies the real user's context into r->row: all values but the user's id and lists. */
static void take_context(const struct reading *g, const struct related_request *request)
{
    const struct mtps_model *m = g->s->model;
    ptrdiff_t id = mtps_find_user_input(m);
    memset(g->r->row, 0, m->inputs.n_wide * sizeof *g->r->row);
    for (size_t i = 0; request->user && i < request->width; i++)
        if ((ptrdiff_t)i != id && !m->inputs.v[i].is_list) g->r->row[i] = request->user[i];
}

static void fill_history(const struct reading *g, const struct history_list *list)
{
    for (size_t i = 0; i < g->n_trained; i++) {
        struct text t = {0};
        if (list->column != SIZE_MAX) t = items_value(g->rules->items, g->r->trained[i], list->column);
        list->values[i] =
            t.s ? (struct mtps_value){.kind = MTPS_TEXT, .n = t.n, .u.text = t.s} : mtps_text(list->filler);
    }
    g->r->row[list->place] = g->s->model->inputs.v[list->place].is_list ? mtps_list(list->values, g->n_trained)
                                                                        : list->values[g->n_trained - 1];
}

/* Points the query vector along the sum of the request's item vectors. False if those are zero, or cancel each
 * other. */
static bool point_along_items(const struct reading *g)
{
    size_t d = model_retrieval_width(g->s->model->model);
    struct related_items *r = g->r;
    float mean_length = g->lengths / (float)(g->n_trained + g->n_described);
    float divisor = sqrtf(vec_dot(d, r->sum, r->sum)) * mean_length / OWN_SCORE;
    if (!isnormal(divisor)) return false;
    for (size_t i = 0; i < d; i++) r->imagined.vector[i] = r->sum[i] / divisor;
    return true;
}

static enum status imagine_user(const struct reading *g, const struct related_request *request)
{
    struct related_items *r = g->r;
    bool has_history = r->n_lists && g->n_trained && !g->n_described;
    take_context(g, request);
    for (size_t i = 0; has_history && i < r->n_lists; i++) fill_history(g, &r->lists[i]);
    r->imagined.is_imagined = true;
    TRY(user_read(&r->imagined, g->s, r->row, g->s->model->inputs.n_wide, g->err));
    if (has_history && r->imagined.is_known) return ST_OK;
    r->imagined.is_known = g->n_trained + g->n_described > 0 && point_along_items(g);
    return ST_OK;
}

enum status related_read(struct related_items *r, struct mtps_scorer *s, const struct related_request *request,
                         struct item_rules *rules, struct error *err)
{
    const struct mtps_related *given = request->related;
    struct reading g = {.r = r, .s = s, .rules = rules, .vectors = request->vectors, .err = err};
    if (given->n < 1 || given->n > MTPS_MAX_RELATED)
        return error_set(err, ST_USAGE, "items: expected 1 to %d items, but got %zu", MTPS_MAX_RELATED, given->n);
    enum status st = r->row ? ST_OK : open_related(r, s->model, err);
    if (st != ST_OK) {
        related_close(r);
        return st;
    }
    memset(r->sum, 0, mtps_vector_width(s->model) * sizeof *r->sum);
    for (size_t i = 0; i < given->n; i++) {
        st = read_item(&g, given->items + i * request->width, request->width);
        if (st != ST_OK) return error_wrap(err, st, "items: item %zu", i);
    }
    return imagine_user(&g, request);
}

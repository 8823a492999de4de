#include "serve/infer/recommend/user.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/feature/list_rules.h"
#include "model/assemble/tables.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/scorer.h"

static enum status open_user(struct asking_user *u, const struct mtps_model *m, struct error *err)
{
    ARENA_ARRAY(&u->arena, u->row, m->inputs.n_wide);
    ARENA_ARRAY(&u->arena, u->id_row, m->inputs.n_wide);
    size_t n_vectors = m->settings->retrieve ? sides_n_tasks(m) : 1;
    ARENA_ARRAY(&u->arena, u->vector, n_vectors * mtps_vector_width(m));
    ARENA_ARRAY(&u->arena, u->own, m->catalogue.n_lists + 1);
    size_t widest = 1;
    for (size_t t = 0; t < m->kinds->n; t++)
        if (m->kinds->dim[t] > widest) widest = m->kinds->dim[t];
    ARENA_ARRAY(&u->arena, u->stored_row, widest);
    ARENA_ARRAY(&u->arena, u->initial_row, widest);
    enum status st = sides_part(m, SIDE_USER, &u->arena, &u->part, err);
    if (st == ST_OK) u->n_lists = m->catalogue.n_lists;
    if (st != ST_OK) user_close(u);
    return st;
}

void user_close(struct asking_user *u)
{
    for (size_t i = 0; i < u->n_lists; i++) mem_free(u->own[i].v);
    mem_free(u->unquoted);
    arena_close(&u->arena);
    *u = (struct asking_user){0};
}

/* ---- the vector ---- */

/* For each number format of a bundle's embedding rows, the error that quantisation may cause, as a share of the
 * row's largest value. It is 0 for f32. */
static const float ROUNDING[SECTION_TYPES] = {[SECTION_F16] = 0x1p-9F, [SECTION_I8] = 0x1p-7F};

/* Whether training has learnt an embedding for one of the user's ids in this feature. A feature that is only used in
 * a feature cross has no embedding table to check, so its ids count as learnt. */
static bool has_learnt_id(struct asking_user *u, const struct mtps_model *m, size_t feature,
                          const struct chunk_ids *ids)
{
    size_t t = model_tables_of(m->kinds, m->schema, feature);
    for (size_t k = 0; k < ids->n; k++) {
        if (loaded_is_unknown_id(m, feature, ids->keys[k])) continue;
        if (!m->catalogue.lately || t == SIZE_MAX) return true;
        const struct lookup *table = &m->tables.v[t];
        size_t place;
        lookup_places(&(struct lookup_request){table, &ids->keys[k], 1, &place}, 1);
        const float *row = lookup_row(table, ids->keys[k], place, u->stored_row);
        const float *initial = lookup_row(table, ids->keys[k], SIZE_MAX, u->initial_row);
        if (list_is_learnt(row, initial, table->dim, ROUNDING[table->type])) return true;
    }
    return false;
}

/* Whether training has learnt an embedding for an id in one of the user tower's personal features
 * (data/feature/list_rules.h). It is also true if the tower has no such feature. The chunk holds just the user's
 * row. */
static bool is_known(struct asking_user *u, const struct mtps_model *m, const struct chunk *chunk)
{
    bool has_personal = false;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        if (!m->kinds->side[SIDE_USER][i] || !list_is_personal(m->schema, i)) continue;
        if (has_learnt_id(u, m, i, &chunk->ids[m->schema->features[i].place])) return true;
        has_personal = true;
    }
    return !has_personal;
}

/* Hashes a sent id, such that 7, 7.0, "7" and [7] are one. */
static uint64_t hash_of_id(const struct mtps_model *m, const struct mtps_value *id)
{
    char number[VALUES_ID], digits[VALUES_ID];
    struct text t = {0};
    if (id->kind == MTPS_LIST && id->n == 1) id = id->u.list;
    if (id->kind == MTPS_TEXT || id->kind == MTPS_BYTES)
        t = (struct text){id->u.text, id->n};
    else if (id->kind == MTPS_INTEGER)
        t = value_id_text(&(struct value){.kind = VALUE_INT, .i = id->u.integer}, number);
    else if (id->kind == MTPS_REAL && isfinite(id->u.real))
        t = value_id_text(&(struct value){.kind = VALUE_FLOAT, .f = id->u.real}, number);
    return t.n ? side_table_hash(side_key(&m->settings->data.values, t, digits)) : 0;
}

/* Returns a hash that tells users apart: that of the request's value of data.user. If there is none, it hashes the
 * keys of the user tower's id features, which have just been parsed into the scorer's chunk. */
static uint64_t identity_of(const struct asking_user *u, const struct mtps_scorer *s)
{
    const struct mtps_model *m = s->model;
    ptrdiff_t input = mtps_find_user_input(m);
    uint64_t hash = input < 0 ? 0 : hash_of_id(m, &u->row[input]);
    if (hash || !m->settings->retrieve) return hash;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct schema_feature *f = &m->schema->features[i];
        if (!m->kinds->side[SIDE_USER][i] || f->kind != FEATURE_ID) continue;
        const struct chunk_ids *ids = &s->chunk.ids[f->place];
        for (size_t k = 0; k < ids->n; k++) hash = hash_pair(hash, ids->keys[k]);
    }
    return hash;
}

enum status user_read(struct asking_user *u, struct mtps_scorer *s, const struct mtps_value *values, size_t n_values,
                      struct error *err)
{
    const struct mtps_model *m = s->model;
    if (!u->row) TRY(open_user(u, m, err));
    memset(u->row, 0, m->inputs.n_wide * sizeof *u->row);
    if (values) memcpy(u->row, values, n_values * sizeof *values);
    u->part.is_timeless = u->is_imagined;
    enum status st = row_parser_add(&s->parser, u->row, &u->part, &s->chunk, err);
    if (st != ST_OK) return error_wrap(err, st, "user");
    u->is_known = !m->settings->retrieve || is_known(u, m, &s->chunk);
    u->identity = identity_of(u, s);
    if (!m->settings->retrieve) return sides_run_chunk(s, SIDE_USER, u->vector, err);
    struct chunk_batch b;
    TRY(embeddings_look_up_for_side(&s->embeddings, &b, err));
    infer_side_of_tasks(m->infer, &b.batch, &b.rows, SIDE_USER, s->work, u->vector);
    chunk_empty(&s->chunk);
    return ST_OK;
}

/* ---- the user's items ---- */

/* Calls `visit` for each id in the user's history in this column, the oldest first, and then for the ids in the
 * request's events that the history does not include yet. */
static enum status visit_list(struct asking_user *u, const struct mtps_scorer *s, size_t column,
                              event_id_visitor *visit, void *arg, struct error *err)
{
    const struct raw_field *list = &s->parser.fields[column];
    const struct loaded_column *c = &s->model->inputs.columns[column];
    /* For a feature with `split`, a request may send the list as one delimited text, which is split here. */
    if (c->read.split && list->n && !list->typed) {
        TRY(ARRAY_NEED(u->unquoted, u->max_unquoted, list->v[0].n + 1, "seen items", err));
        struct values_items walk = values_items(list->v[0], c->read.split);
        for (struct text id; values_next(&walk, u->unquoted, &id);) visit(arg, id);
    } else {
        for (size_t i = 0; i < list->n; i++) visit(arg, list->v[i]);
    }
    if (c->counter) row_history_visit_pending(&s->parser.history, c->counter, visit, arg);
    return ST_OK;
}

static void drop_id(void *item_rules, struct text id)
{
    struct item_rules *rules = item_rules;
    rules_drop(rules, items_find(rules->items, id));
}

struct gathering {
    const struct item_index *items;
    struct item_numbers *own;
    bool failed;
};

static void gather_id(void *gathering, struct text id)
{
    struct gathering *g = gathering;
    uint32_t item = items_find(g->items, id);
    if (item == SET_NONE) return;
    if (ARRAY_RESERVE(g->own->v, g->own->max, g->own->n + 1))
        g->own->v[g->own->n++] = item;
    else
        g->failed = true;
}

static enum status gather_list(struct asking_user *u, const struct mtps_scorer *s, size_t list,
                               const struct item_index *items, struct error *err)
{
    struct item_numbers *own = &u->own[list];
    struct gathering g = {.items = items, .own = own};
    TRY(visit_list(u, s, s->model->catalogue.lists[list].column, gather_id, &g, err));
    if (g.failed) return mem_error(err, "the user's items", own->n * sizeof *own->v);
    for (size_t i = 0; i < own->n / 2; i++) {
        uint32_t older = own->v[i];
        own->v[i] = own->v[own->n - 1 - i];
        own->v[own->n - 1 - i] = older;
    }
    return ST_OK;
}

static enum status refuse_dropping(const struct mtps_model *m, struct error *err)
{
    error_set(err, ST_USAGE, "drop_seen: the model has no list of the items that a user has seen");
    if (m->settings->retrieve->seen.text)
        return error_hint(err, ST_USAGE, "export it with its counters, or send the ids as `exclude`");
    return error_hint(err, ST_USAGE, "train it with %s, or send the ids as `exclude`",
                      m->settings->data.user.text ? "retrieve.keep_seen: true in place of seen: none" : "data.user");
}

enum status user_read_lists(struct asking_user *u, const struct mtps_scorer *s, const struct mtps_query *query,
                            struct item_rules *rules, struct error *err)
{
    const struct mtps_model *m = s->model;
    bool drops_all = query->keeps_seen == MTPS_DROP_SEEN;
    bool drops_seen = !query->keeps_seen && !m->settings->retrieve->keep_seen;
    if (drops_all && !u->n_lists) return refuse_dropping(m, err);
    for (size_t i = 0; i < u->n_lists; i++) {
        const struct user_list *list = &m->catalogue.lists[i];
        u->own[i].n = 0;
        if (drops_all || (drops_seen && list->is_seen))
            TRY(visit_list(u, s, list->column, drop_id, rules, err));
        else if (list->adds_candidates)
            TRY(gather_list(u, s, i, rules->items, err));
    }
    return ST_OK;
}

enum status user_find_item(struct mtps_scorer *s, const struct item_index *items, const struct mtps_value *row,
                           uint32_t *item, struct error *err)
{
    const struct loaded_catalogue *c = &s->model->catalogue;
    const struct row_part id_alone = {&c->id_column, 1, .keeps_times = true};
    const struct raw_field *id = &s->parser.fields[c->id_column];
    TRY(row_parser_read_part(&s->parser, row, &id_alone, err));
    char digits[VALUES_ID];
    const struct text text =
        id->typed ? datum_text(&s->model->settings->data.values, id->typed, digits) : raw_field_first(id);
    *item = text.s ? items_find(items, text) : SET_NONE;
    return ST_OK;
}

enum status user_drop_ids(struct asking_user *u, struct mtps_scorer *s, const struct mtps_query *query,
                          struct item_rules *rules, struct error *err)
{
    for (size_t i = 0; i < query->n_excluded; i++) {
        uint32_t item = SET_NONE;
        u->id_row[s->model->catalogue.places[0]] = query->excluded[i];
        enum status st = user_find_item(s, rules->items, u->id_row, &item, err);
        if (st != ST_OK) return error_wrap(err, st, "exclude: id %zu", i);
        rules_drop(rules, item);
    }
    return ST_OK;
}

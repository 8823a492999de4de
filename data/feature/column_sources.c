#include "data/feature/column_sources.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/config/config.h"
#include "data/feature/ranking/ranking.h"
#include "data/feature/schema_index.h"

#define WHAT "the columns of a feature"

void column_sources_close(struct column_sources *c)
{
    mem_free(c->names);
    name_index_close(&c->index);
    arena_close(&c->arena);
}

int column_owner(const struct schema *s, const char *name)
{
    size_t i = name_index_find(&s->plan->index->known, name);
    return i == SIZE_MAX ? -1 : s->plan->known_owner[i];
}

size_t column_plain_feature(const struct schema *s, const char *name)
{
    for (size_t f = 0; f < s->n_features; f++) {
        const struct feature_plan *p = &s->plan->features[f];
        if (p->from != FROM_COLUMN || s->features[f].cfg->training_only) continue;
        if (!strcmp(s->plan->columns[p->column].name, name)) return f;
    }
    return SIZE_MAX;
}

const char *column_of_keys(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->store != STORE_SINGLE && p->store != STORE_MULTI) return NULL;
    if (s->features[feature].cfg->bucketize) return NULL;
    if (p->from == FROM_COLUMN) return s->plan->columns[p->column].name;
    const bool is_column = p->from == FROM_EXPR && expr_is_column(p->expr.expr);
    return is_column ? s->plan->columns[p->expr.inputs[0]].name : NULL;
}

uint64_t column_id_hash(const struct schema *s, size_t feature, uint64_t key)
{
    char digits[sizeof "18446744073709551615"];
    if (s->features[feature].cfg->key != KEY_UINT64) return key;
    return hash_id(digits, (size_t)snprintf(digits, sizeof digits, "%" PRIu64, key));
}

static enum status add_column(struct column_sources *c, const char *name, struct error *err);

/* Ignores mistakes in the expression: those of a counter are reported when it is computed. */
enum status column_sources_add_text(struct column_sources *c, const struct text_cfg *text, struct error *err)
{
    if (!text->text) return ST_OK;
    const struct schema_plan *p = c->schema->plan;
    struct expr *e;
    enum status st = expr_parse(text, p->known, p->n_known, &e, NULL);
    if (st != ST_OK) return st == ST_NOMEM ? mem_error(err, WHAT, 0) : ST_OK;
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++) st = add_column(c, expr_column(e, i), err);
    expr_destroy(e);
    return st;
}

enum status column_sources_add_group(struct column_sources *c, const struct counter_cfg *counter, struct error *err)
{
    for (size_t k = 0; k < counter->of.n; k++) {
        const struct text_cfg text = {counter->of.v[k], counter->of.at, counter->time.values};
        TRY(column_sources_add_text(c, &text, err));
    }
    return ST_OK;
}

static enum status add_column(struct column_sources *c, const char *name, struct error *err)
{
    const struct data_cfg *data = &c->schema->settings->data;
    if (column_sources_have(c, name)) return ST_OK;
    const char *copy = arena_strdup(&c->arena, name);
    if (!copy) return mem_error(err, WHAT, strlen(name));
    TRY(ARRAY_NEED(c->names, c->capacity, c->n + 1, WHAT, err));
    TRY(name_index_add(&c->index, copy, c->n, err));
    c->names[c->n++] = copy;
    int owner = column_owner(c->schema, name);
    if (owner == COLUMN_OF_COUNTER) return column_sources_add_group(c, counter_named(data, name), err);
    if (owner < 0) return ST_OK;
    for (size_t k = 0; k < data->joins[owner].keys.n; k++) TRY(add_column(c, data->joins[owner].keys.v[k], err));
    return ST_OK;
}

static enum status add_inputs(struct column_sources *c, const struct schema_expr *e, struct error *err)
{
    for (size_t i = 0; i < e->n; i++) TRY(add_column(c, c->schema->plan->columns[e->inputs[i]].name, err));
    return ST_OK;
}

enum status column_sources_add_feature(struct column_sources *c, size_t feature, struct error *err)
{
    const struct schema_plan *plan = c->schema->plan;
    const struct feature_plan *p = &plan->features[feature];
    if (p->from == FROM_COLUMN) return add_column(c, plan->columns[p->column].name, err);
    if (p->from == FROM_EXPR) return add_inputs(c, &p->expr, err);
    TRY(column_sources_add_feature(c, p->cross[0], err));
    return column_sources_add_feature(c, p->cross[1], err);
}

/* Ignores mistakes in named scores, which are reported when they are compiled for use. */
enum status column_sources_add_scores(struct column_sources *c, struct error *err)
{
    const struct schema *s = c->schema;
    struct ranking *ranking;
    for (size_t k = 0; k < s->settings->n_tasks; k++) TRY(add_inputs(c, &s->plan->tasks[k].duration, err));
    enum status st = ranking_create(s->settings, NULL, 0, &ranking, NULL);
    if (st != ST_OK) return st == ST_NOMEM ? mem_error(err, WHAT, 0) : ST_OK;
    for (size_t i = 0; st == ST_OK && i < ranking->n_columns; i++) st = add_column(c, ranking->columns[i], err);
    ranking_destroy(ranking);
    return st;
}

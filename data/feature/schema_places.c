#include "data/feature/schema_places.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/order.h"
#include "common/config/config.h"
#include "data/feature/schema_index.h"

/* ---- tables ---- */

static size_t table_index(const struct schema *s, const char *name)
{
    const char **found = bsearch(&name, s->table_names, s->n_tables, sizeof name, order_strings);
    return (size_t)(found - s->table_names);
}

static const char *table_of(const struct schema_feature *f)
{
    return f->cfg->table ? f->cfg->table : f->name;
}

static enum status build_tables(struct schema *s, struct error *err)
{
    s->table_names = arena_take(s->arena, s->n_features + 1, sizeof *s->table_names);
    ARENA_ARRAY(s->arena, s->tables, s->n_features + 1);
    if (!s->table_names || !s->tables) return mem_error(err, "schema", sizeof *s);
    size_t n = 0;
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].cfg->kind == FEATURE_ID) s->table_names[n++] = table_of(&s->features[i]);
    qsort(s->table_names, n, sizeof *s->table_names, order_strings);
    for (size_t i = 0; i < n; i++)
        if (!i || strcmp(s->table_names[i], s->table_names[s->n_tables - 1]) != 0)
            s->table_names[s->n_tables++] = s->table_names[i];
    struct name_index *written = &s->plan->index->tables;
    for (size_t i = 1; i < s->settings->n_tables; i++)
        TRY(name_index_add(written, s->settings->tables[i].name, i, err));
    for (size_t t = 0; t < s->n_tables; t++) {
        size_t i = name_index_find(written, s->table_names[t]);
        s->tables[t] = &s->settings->tables[i == SIZE_MAX ? 0 : i];
    }
    return ST_OK;
}

/* ---- places ---- */

static enum status place_dense(struct schema *s, struct schema_feature *f, struct feature_plan *p, struct error *err)
{
    const struct feature_cfg *c = f->cfg;
    f->width = c->width ? c->width : 1;
    f->place = s->n_dense;
    s->n_dense += f->width;
    p->store = STORE_NUMBER;
    p->at = f->place;
    p->width = f->width;
    if (f->width == 1) return ST_OK;
    enum source_format format = s->settings->data.train.format;
    if (p->from != FROM_COLUMN)
        return config_fail(err, c->at,
                           "feature %s: an expression gives one number, so width %zu needs "
                           "`column` instead of `expr`",
                           f->name, f->width);
    if (p->owner < 0 && source_is_sparse(format) && format != SOURCE_SLOT)
        return config_fail(err, c->at,
                           "feature %s: width %zu needs a column of vectors, but a column of "
                           "this format contains one number; list the columns in `names`",
                           f->name, f->width);
    return ST_OK;
}

static void place_id(struct schema *s, struct schema_feature *f, struct feature_plan *p)
{
    const struct feature_cfg *c = f->cfg;
    struct schema_plan *plan = s->plan;
    f->place = s->n_ids;
    plan->ids[s->n_ids++] = (size_t)(f - s->features);
    f->table = table_index(s, table_of(f));
    f->width = s->tables[f->table]->dim;
    bool is_list = p->from == FROM_COLUMN && schema_column_is_list(s, p->column);
    f->multi = (c->split || ((c->multi || is_list) && !c->bucketize)) && p->from != FROM_CROSS;
    f->weighted = f->multi && c->weight_split;
    f->pool = c->pool;
    if (c->bucketize && !f->multi) {
        p->store = STORE_NUMBER; /* a row stores the number, not its bucket, after the dense features */
        p->width = 1;
    } else if (f->multi) {
        p->store = STORE_MULTI;
        p->at = plan->n_multi;
        plan->multi[plan->n_multi++] = (size_t)(f - s->features);
    } else {
        p->store = STORE_SINGLE;
        p->at = plan->n_single;
        plan->single[plan->n_single++] = (size_t)(f - s->features);
    }
}

enum status schema_place_features(struct schema *s, struct error *err)
{
    struct schema_plan *plan = s->plan;
    size_t n = s->n_features + 1;
    TRY(build_tables(s, err));
    plan->single = arena_take(s->arena, n, sizeof *plan->single);
    plan->multi = arena_take(s->arena, n, sizeof *plan->multi);
    plan->one_hot = arena_take(s->arena, n, sizeof *plan->one_hot);
    plan->ids = arena_take(s->arena, n, sizeof *plan->ids);
    if (!plan->single || !plan->multi || !plan->one_hot || !plan->ids) return mem_error(err, "schema", sizeof *s);
    for (size_t i = 0; i < s->n_features; i++) {
        struct schema_feature *f = &s->features[i];
        struct feature_plan *p = &plan->features[i];
        f->kind = f->cfg->kind;
        if (f->kind == FEATURE_DENSE) {
            TRY(place_dense(s, f, p, err));
        } else if (f->kind == FEATURE_ONE_HOT) {
            f->place = s->n_one_hot++;
            p->store = STORE_ONE_HOT;
            p->at = plan->n_one_hot;
            plan->one_hot[plan->n_one_hot++] = i;
        } else {
            place_id(s, f, p);
        }
    }
    plan->n_number = s->n_dense;
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].kind == FEATURE_ID && plan->features[i].store == STORE_NUMBER)
            plan->features[i].at = plan->n_number++;
    return ST_OK;
}

/* Finds the embedding tables in the files of an open model. Their rows are not copied, so those
 * files must stay open as long as the model. */
#include "serve/infer/loaded_tables.h"

#include <assert.h>
#include <string.h>

#include "common/base/parallel.h"
#include "common/math/tiny.h"
#include "model/assemble/tables.h"
#include "serve/infer/loaded_impl.h"

/* Links a delta's table to the base's table of the same name, where the keys that it lacks are looked up. */
static enum status join_base(struct mtps_model *m, size_t t, struct error *err)
{
    const struct mtps_model *b = m->base;
    const char *name = m->kinds->name[t];
    size_t i = 0;
    if (!b) return ST_OK;
    while (i < b->kinds->n && strcmp(b->kinds->name[i], name) != 0) i++;
    if (i == b->kinds->n || b->kinds->dim[i] != m->kinds->dim[t])
        return error_set(err, ST_DATA, "%s: table %s is missing from this delta's base version", m->bundle->path, name);
    m->tables.v[t].base = &b->tables.v[i];
    return ST_OK;
}

/* The state for opening a model's embedding tables. In a published version, a table's rows may be spread over
 * several files. The rows in one file are a *layer* of the table, and newer layers override older ones. */
struct layers {
    struct mtps_model *model;
    bool check;
    size_t n;             /* the number of files that hold rows of each table */
    struct lookup *older; /* [n_tables, n - 1] each table in each file but the newest */
};

static struct lookup *layer_of(const struct layers *all, size_t t, size_t i)
{
    return i ? &all->older[t * (all->n - 1) + i - 1] : &all->model->tables.v[t];
}

static enum status open_layer(void *layers, UNUSED size_t thread, size_t index, struct error *err)
{
    const struct layers *all = layers;
    const struct mtps_model *m = all->model;
    const size_t t = index / all->n, i = index % all->n;
    const struct table_cfg cfg = model_tables_cfg(m->settings, m->kinds->name[t]);
    const struct shared_part *part = m->parts.n_of_rows ? m->parts.v[i] : NULL;
    struct lookup *l = layer_of(all, t, i);
    TRY(lookup_open(part ? part->bundle : m->bundle, m->kinds->name[t], m->kinds->dim[t], &cfg.init, m->settings->seed,
                    all->check && (!part || m->parts.is_new[i]), l, err));
    if (part) l->buckets = part->buckets;
    if (i + 1 < all->n) l->base = layer_of(all, t, i + 1);
    return ST_OK;
}

static struct lent_threads threads_to_check(const struct mtps_model *m)
{
    uint64_t bytes = m->bundle->bytes;
    for (size_t i = 0; i < m->parts.n_of_rows; i++)
        if (m->parts.is_new[i]) bytes += m->parts.v[i]->bundle->bytes;
    return bytes > BUNDLE_SMALL ? m->bundle->threads : (struct lent_threads){0};
}

static enum status open_tables(struct mtps_model *m, bool check, struct error *err)
{
    size_t n = m->kinds->n;
    struct layers all = {m, check, m->parts.n_of_rows ? m->parts.n_of_rows : 1, NULL};
    m->tables.v = arena_take(m->arena, n + 1, sizeof *m->tables.v);
    all.older = arena_take(m->arena, n * (all.n - 1) + 1, sizeof *all.older);
    if (!m->tables.v || !all.older) return loaded_no_memory(err);
    TRY(parallel_on(threads_to_check(m), n * all.n, open_layer, &all, err));
    for (size_t t = 0; t < n; t++) {
        for (size_t i = 0; i < all.n; i++) m->info.n_rows += layer_of(&all, t, i)->keys.n;
        TRY(join_base(m, t, err));
    }
    m->info.rows = n ? section_type_name(m->tables.v[0].type) : section_type_name(SECTION_F32);
    return ST_OK;
}

/* Whether the feature's embedding rows can be multiplied by the first layer in advance. They cannot in a model with
 * a wide part. Scoring looks such a feature up only once, for its multiplied row, and would so miss its wide
 * weights. */
bool loaded_can_project(const struct model_tables *kinds, const struct infer *infer, size_t feature)
{
    return kinds->deep[feature] && !model_tables_have_wide(kinds) && infer_projects(infer, kinds->deep_input[feature]);
}

const struct lookup *loaded_embeddings(const struct mtps_model *m, size_t feature)
{
    assert(m->kinds->deep[feature] && m->schema->features[feature].kind == FEATURE_ID);
    return &m->tables.v[m->kinds->deep_table[m->schema->features[feature].table]];
}

void loaded_project(const struct mtps_model *m, size_t feature, const float *row, float *out)
{
    assert(m->kinds->deep[feature]);
    infer_project(m->infer, m->kinds->deep_input[feature], row, out);
    tiny_flush_values(infer_projected_width(m->infer), out, out);
}

static enum status project_missing(struct mtps_model *m, size_t feature, struct error *err)
{
    const struct lookup *l = loaded_embeddings(m, feature);
    float *row = arena_take(m->arena, l->dim, sizeof *row);
    float *to = arena_take(m->arena, m->tables.projected_width, sizeof *to);
    if (!row || !to) return loaded_no_memory(err);
    row_init(&l->init, &l->rng, m->tables.missing_key, l->dim, row);
    loaded_project(m, feature, row, to);
    m->tables.missing[feature] = to;
    return ST_OK;
}

static enum status open_projected(struct mtps_model *m, size_t feature, bool check, struct error *err)
{
    const struct bundle_section *s;
    struct lookup *l = &m->tables.of_projected[feature];
    *l = *loaded_embeddings(m, feature);
    TRY(lookup_section(m->bundle, "projected", m->schema->features[feature].name, SECTION_F32, l->keys.n,
                       m->tables.projected_width, &s, err));
    if (s->pieces && !lookup_is_paged(l))
        return error_set(err, ST_DATA, "%s: section %s has checksums of its pieces, but its table has none",
                         m->bundle->path, s->name);
    if (check && !s->pieces && !bundle_is_finite(s))
        return error_set(err, ST_DATA, "%s: section %s contains a number that is not finite", m->bundle->path, s->name);
    l->paged.all.rows = s->pieces;
    l->paged.frequent = (struct paged_rows){0};
    m->tables.projected[feature] = s->data;
    return project_missing(m, feature, err);
}

/* Finds the rows that are multiplied by the first layer already, if the header's `projected` says that the bundle
 * has them. */
static enum status find_projected(struct mtps_model *m, bool check, struct error *err)
{
    uint64_t inside = 0;
    size_t n = m->schema->n_features;
    m->tables.projected = arena_take(m->arena, n + 1, sizeof *m->tables.projected);
    m->tables.missing = arena_take(m->arena, n + 1, sizeof *m->tables.missing);
    if (!m->tables.projected || !m->tables.missing) return loaded_no_memory(err);
    m->tables.missing_key = feature_missing_key();
    if (!node_get(m->bundle->header, "projected")) return ST_OK;
    TRY(bundle_number(m->bundle, "projected", &inside, err));
    if (!inside) return ST_OK;
    if (m->base || m->parts.n)
        return loaded_fault(m, err, "header: projected: a delta cannot contain projected embedding rows");
    if (!model_tables_have_wide(m->kinds)) m->tables.projected_width = infer_projected_width(m->infer);
    if (!m->tables.projected_width)
        return loaded_fault(m, err,
                            "header: projected: this model type does not support "
                            "projected embedding rows");
    m->tables.of_projected = arena_take(m->arena, n + 1, sizeof *m->tables.of_projected);
    if (!m->tables.of_projected) return loaded_no_memory(err);
    for (size_t i = 0; i < n; i++)
        if (loaded_can_project(m->kinds, m->infer, i)) TRY(open_projected(m, i, check, err));
    m->info.projected = 1;
    return ST_OK;
}

enum status loaded_tables_open(struct mtps_model *m, bool check, struct error *err)
{
    TRY(open_tables(m, check, err));
    return find_projected(m, check, err);
}

enum status loaded_find_id(const struct mtps_model *m, size_t feature, uint64_t key, bool *is_unknown,
                           struct error *err)
{
    const struct model_tables *kinds = m->kinds;
    size_t table = m->schema->features[feature].table, place;
    *is_unknown = false;
    if (!kinds->deep[feature] && !kinds->wide[feature]) return ST_OK;
    table = kinds->deep[feature] ? kinds->deep_table[table] : kinds->wide_table[table];
    const struct lookup_request request = {&m->tables.v[table], &key, 1, &place};
    TRY(pieces_report(lookup_places(&request, 1), err));
    *is_unknown = place == SIZE_MAX;
    return ST_OK;
}

bool loaded_is_unknown_id(const struct mtps_model *m, size_t feature, uint64_t key)
{
    bool is_unknown;
    return loaded_find_id(m, feature, key, &is_unknown, NULL) == ST_OK && is_unknown;
}

#include "worker/eval/item_content.h"

#include <assert.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/math/vec.h"
#include "data/feature/schema_plan.h"

static const char WHAT[] = "the vectors of new items";

/* ---- features ---- */

/* Returns a feature's column; NULL unless the model reads the feature, and it is a single id from a column. */
static const char *column_of(const struct session *s, size_t feature)
{
    const struct schema_feature *f = &s->schema->features[feature];
    const struct feature_plan *p = &s->schema->plan->features[feature];
    bool is_plain = f->kind == FEATURE_ID && !f->multi && p->from == FROM_COLUMN;
    if (!is_plain || !s->tables->deep[feature]) return NULL;
    return s->schema->plan->columns[p->column].name;
}

static bool reads_column(const struct session *s, size_t feature, const char *column)
{
    const char *own = column_of(s, feature);
    return column && own && !strcmp(own, column);
}

static bool reads_vectors(const struct session *s, size_t feature)
{
    return s->schema->tables[s->schema->features[feature].table]->vectors.text != NULL;
}

/* Finds the feature with the item's content vector. Only a retrieval task names the item's column. Without one, it
 * takes the first feature that reads a table of vectors by a column other than data.user and data.group. */
static size_t find_vector(const struct session *s)
{
    const struct settings *c = s->spec.settings;
    for (size_t f = 0; f < s->schema->n_features; f++) {
        if (!column_of(s, f) || !reads_vectors(s, f)) continue;
        bool is_of_user = reads_column(s, f, c->data.user.text) || reads_column(s, f, c->data.group.text);
        if (c->retrieve ? reads_column(s, f, c->retrieve->item_column) : !is_of_user) return f;
    }
    return SIZE_MAX;
}

static size_t find_id(const struct session *s, const char *column)
{
    for (size_t f = 0; f < s->schema->n_features; f++)
        if (reads_column(s, f, column) && !reads_vectors(s, f)) return f;
    return SIZE_MAX;
}

static size_t find_history(const struct session *s, size_t table)
{
    size_t best = SIZE_MAX, longest = 0;
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        if (f->kind != FEATURE_ID || !f->multi || f->table != table) continue;
        size_t length = f->cfg->max_len ? f->cfg->max_len : SIZE_MAX;
        if (!s->tables->side[SIDE_USER][i] || length <= longest) continue;
        best = i;
        longest = length;
    }
    return best;
}

struct item_content item_content_find(const struct session *s)
{
    struct item_content c = {find_vector(s), SIZE_MAX, SIZE_MAX, SIZE_MAX};
    if (c.vector == SIZE_MAX) return c;
    c.id = find_id(s, column_of(s, c.vector));
    c.user = find_id(s, s->spec.settings->data.user.text);
    c.history = find_history(s, s->schema->features[c.vector].table);
    return c;
}

/* ---- their values ---- */

enum status feature_rows_open(const struct scorer_spec *spec, size_t feature, struct feature_rows *out,
                              struct error *err)
{
    const struct session *s = spec->session;
    const size_t table = model_tables_of(s->tables, s->schema, feature);
    *out = (struct feature_rows){
        .spec = spec, .place = s->schema->features[feature].place, .table = table, .dim = s->tables->dim[table]};
    ARENA_WITH(mem_array, &out->arena, out->sums, SCORE_BLOCK * out->dim);
    ARENA_ARRAY(&out->arena, out->wanted, s->tables->n);
    ARENA_ARRAY(&out->arena, out->answers, s->tables->n);
    TRY(arena_status(&out->arena, WHAT, err));
    return batch_view_make(s->tables, &out->view, err);
}

void feature_rows_close(struct feature_rows *f)
{
    if (f->answers) mem_free(f->answers[f->table]);
    mem_free(f->keys);
    batch_view_close(&f->view);
    arena_close(&f->arena);
}

enum status feature_rows_next(struct feature_rows *f, struct scan *scan, const struct batch **out, struct error *err)
{
    TRY(scan_next(scan, out, err));
    if (*out) *out = batch_view_set(&f->view, f->spec->session->tables, *out);
    return ST_OK;
}

static bool is_key_wanted(const struct batch_id *ids, size_t key, const bool *is_wanted)
{
    for (size_t k = ids->t_off[key]; k < ids->t_off[key + 1]; k++)
        if (is_wanted[ids->t_row[k]]) return true;
    return false;
}

/* Pulls and sums the embedding rows. An example's rows are added in the order of their keys, whatever else the batch
 * has. */
enum status feature_rows_pull(struct feature_rows *f, const struct batch *b, const bool *is_wanted, struct error *err)
{
    const struct batch_id *ids = &b->ids[f->place];
    assert(b->n_rows <= SCORE_BLOCK);
    TRY(ARRAY_NEED(f->keys, f->max_keys, ids->n_distinct + 1, WHAT, err));
    size_t n = 0;
    for (size_t i = 0; i < ids->n_distinct; i++)
        if (is_key_wanted(ids, i, is_wanted)) f->keys[n++] = b->tables[f->table].keys[ids->row[i]];
    TRY(ARRAY_NEED(f->answers[f->table], f->max_floats, n * f->dim + 1, WHAT, err));
    for (size_t t = 0; t < b->n_tables; t++) f->wanted[t] = (struct wire_keys){0, f->keys};
    f->wanted[f->table] = (struct wire_keys){n, f->keys};
    if (n) TRY(client_pull(f->spec->client, f->wanted, f->answers, NULL, err));

    for (size_t i = 0; i < b->n_rows; i++)
        if (is_wanted[i]) memset(f->sums + i * f->dim, 0, f->dim * sizeof *f->sums);
    const float *row = f->answers[f->table];
    for (size_t i = 0; i < ids->n_distinct; i++) {
        if (!is_key_wanted(ids, i, is_wanted)) continue;
        for (size_t k = ids->t_off[i]; k < ids->t_off[i + 1]; k++)
            if (is_wanted[ids->t_row[k]]) vec_add(f->dim, row, f->sums + ids->t_row[k] * f->dim);
        row += f->dim;
    }
    return ST_OK;
}

void item_content_normalize(size_t dim, float *vector)
{
    const float squares = vec_dot(dim, vector, vector);
    if (squares > 0) vec_scale(dim, 1 / __builtin_sqrtf(squares), vector);
}

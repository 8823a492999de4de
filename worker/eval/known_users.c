/* Finds the known users of a batch (known_users.h). For an unknown key the servers return its initial embedding, so
 * comparing the pulled rows with that is enough, and needs no further request. */
#include "worker/eval/known_users.h"

#include "common/math/row_init.h"
#include "data/feature/list_rules.h"

static void mark_rows_of(const struct batch_id *ids, size_t distinct, bool *is_known)
{
    for (size_t k = ids->t_off[distinct]; k < ids->t_off[distinct + 1]; k++) is_known[ids->t_row[k]] = true;
}

static bool are_rows_marked(const struct batch_id *ids, size_t distinct, const bool *is_known)
{
    for (size_t k = ids->t_off[distinct]; k < ids->t_off[distinct + 1]; k++)
        if (!is_known[ids->t_row[k]]) return false;
    return true;
}

/* Marks the rows whose id in this feature is known. A feature that only a cross reads has no table, and so no
 * unknown id. */
static enum status mark_feature(const struct session *s, const struct batch *b, const float *const *rows,
                                size_t feature, bool *is_known, struct error *err)
{
    const struct batch_id *ids = &b->ids[s->schema->features[feature].place];
    size_t t = model_tables_of(s->tables, s->schema, feature);
    if (t == SIZE_MAX) {
        for (size_t i = 0; i < ids->n_distinct; i++) mark_rows_of(ids, i, is_known);
        return ST_OK;
    }
    const struct table_cfg cfg = model_tables_cfg(s->spec.settings, s->tables->name[t]);
    const struct rng rng = row_init_rng(s->spec.settings->seed, s->tables->name[t]);
    size_t dim = s->tables->dim[t];
    float *initial = mem_array(dim, sizeof *initial);
    if (!initial) return mem_error(err, "an embedding row", dim * sizeof *initial);
    for (size_t i = 0; i < ids->n_distinct; i++) {
        if (are_rows_marked(ids, i, is_known)) continue;
        row_init(&cfg.init, &rng, b->tables[t].keys[ids->row[i]], dim, initial);
        if (list_is_learnt(rows[t] + ids->row[i] * dim, initial, dim, 0)) mark_rows_of(ids, i, is_known);
    }
    mem_free(initial);
    return ST_OK;
}

static bool is_personal(const struct session *s, size_t feature)
{
    return s->tables->side[SIDE_USER][feature] && list_is_personal(s->schema, feature);
}

enum status known_users_find(const struct session *s, const struct batch *b, const float *const *rows, bool *is_known,
                             struct error *err)
{
    bool has_personal = false;
    for (size_t f = 0; f < s->schema->n_features; f++) has_personal |= is_personal(s, f);
    for (size_t i = 0; i < b->n_rows; i++) is_known[i] = !has_personal;
    for (size_t f = 0; f < s->schema->n_features; f++)
        if (is_personal(s, f)) TRY(mark_feature(s, b, rows, f, is_known, err));
    return ST_OK;
}

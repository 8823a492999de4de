/* Scores rows of a bundle that was exported with --shared. Only neighbouring rows of one user share that user's part
 * of the forward pass. */
#include "serve/infer/rank/shared.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "serve/infer/loaded_impl.h"
#include "serve/infer/rank/roles.h"
#include "serve/infer/scorer.h"

/* ---- opening ---- */

static bool is_named(const struct node *list, const struct schema_feature *f)
{
    for (size_t i = 0; i < list->n; i++)
        if (list->items[i]->kind == NODE_SCALAR && !strcmp(list->items[i]->text, f->name)) return true;
    return false;
}

enum status shared_open(struct mtps_model *m, struct error *err)
{
    const struct node *list = node_get(m->bundle->header, "shared");
    const struct schema *schema = m->schema;
    if (!list) return ST_OK;
    if (list->kind != NODE_LIST) return loaded_fault(m, err, "header: shared: expected a list of feature names");
    enum infer_role *role = arena_take(m->arena, schema->n_features + 1, sizeof *role);
    m->shared.features = arena_take(m->arena, schema->n_features + 1, sizeof *m->shared.features);
    if (!role || !m->shared.features) return loaded_no_memory(err);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        bool attended = f->kind == FEATURE_ID && f->pool == POOL_ATTENTION;
        m->shared.features[i] = is_named(list, f) && (!attended || is_named(list, &schema->features[f->target]));
        role[i] = m->shared.features[i] ? ROLE_USER : ROLE_PAIR;
    }
    return roles_split(m, role, NULL, true, &m->shared.split, err);
}

/* ---- scoring ---- */

static bool same_keys(const struct chunk_ids *ids, size_t row)
{
    size_t before = ids->off[row - 1], begin = ids->off[row], n = begin - before;
    if (ids->off[row + 1] - begin != n || ids->has_sent) return false;
    for (size_t i = 0; i < n; i++) {
        if (ids->keys[before + i] != ids->keys[begin + i]) return false;
        if (ids->weighted && ids->factor[before + i] != ids->factor[begin + i]) return false;
    }
    return true;
}

/* Does the feature have the same value in this row as in the one before? */
static bool same_value(const struct chunk *c, const struct schema_feature *f, size_t row)
{
    if (f->kind == FEATURE_ID) return same_keys(&c->ids[f->place], row);
    if (f->kind == FEATURE_ONE_HOT) return c->one_hot[f->place][row] == c->one_hot[f->place][row - 1];
    size_t ld = c->model->schema->n_dense;
    const float *x = c->dense + row * ld + f->place;
    return memcmp(x, x - ld, f->width * sizeof *x) == 0;
}

/* Whether the feature is a single id that all rows of the chunk have. That is the usual case, and takes one
 * comparison. */
static bool is_constant_id(const struct chunk *c, const struct schema_feature *f)
{
    if (f->kind != FEATURE_ID || f->multi || c->n_rows < 2 || c->ids[f->place].has_sent) return false;
    const uint64_t *keys = c->ids[f->place].keys;
    return memcmp(keys, keys + 1, (c->n_rows - 1) * sizeof *keys) == 0;
}

static void find_new_users(const struct chunk *c, bool *is_new)
{
    const struct schema *schema = c->model->schema;
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (!c->model->shared.features[i] || is_constant_id(c, f)) continue;
        for (size_t row = 1; row < c->n_rows; row++) is_new[row] = is_new[row] || !same_value(c, f, row);
    }
}

enum status shared_forward(struct mtps_scorer *s, const struct chunk_batch *b, struct error *err)
{
    const struct infer_split *split = s->model->shared.split;
    size_t width = infer_split_width(split, ROLE_USER), n = s->chunk.n_rows;
    struct infer_split_rows in = {&b->batch, &b->rows, b->projected, 0, 0};
    struct infer_partials partials[CHUNK_ROWS];
    bool is_new[CHUNK_ROWS + 1] = {true};
    TRY(ARRAY_NEED(s->shared.users, s->shared.max_users, CHUNK_ROWS * width + 1, "scorer", err));
    find_new_users(&s->chunk, is_new);
    for (size_t row = 0; row < n; row++) {
        partials[row] =
            is_new[row] ? (struct infer_partials){.user = s->shared.users + row * width} : partials[row - 1];
        if (!is_new[row]) in.first = row + 1;
        if (!is_new[row] || is_new[row + 1]) continue;
        /* Computes the user's part of the forward pass for the rows in.first to `row`. Each of these consecutive
         * rows has another user than the row before it, so they all need that part, and one call computes it for
         * them. */
        in.n = row + 1 - in.first;
        infer_split_partials(split, ROLE_USER, &in, s->work, s->shared.users + in.first * width);
    }
    in = (struct infer_split_rows){&b->batch, &b->rows, b->projected, 0, n};
    infer_split_finish(split, partials, &in, s->work, s->logits);
    return ST_OK;
}

void shared_work_close(struct shared_work *w)
{
    mem_free(w->users);
}

#include "serve/infer/recommend/sides.h"

#include <string.h>

#include "model/assemble/tables.h"
#include "serve/infer/rank/roles.h"
#include "serve/infer/scorer.h"

/* ---- what a side reads ---- */

/* A subset of the model's features and columns, as a flag for each. */
struct side_choice {
    bool *features, *columns;
};

static enum status choose_side(const struct mtps_model *m, enum model_side side, struct arena *arena,
                               struct side_choice *c, struct error *err)
{
    ARENA_ARRAY(arena, c->features, m->schema->n_features);
    ARENA_ARRAY(arena, c->columns, m->schema->plan->n_columns);
    TRY(arena_status(arena, "the features of a side", err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (m->kinds->side[side][i]) roles_choose_feature(m, i, c->features, c->columns);
    return ST_OK;
}

static enum status make_part(const struct mtps_model *m, struct side_choice c, struct arena *arena,
                             struct row_part *part, struct error *err)
{
    size_t *list;
    ARENA_ARRAY(arena, list, m->schema->plan->n_columns);
    TRY(arena_status(arena, "the features of a side", err));
    loaded_choose_groups(m, c.columns);
    loaded_choose_clocks(m, c.columns);
    *part = (struct row_part){.columns = list, .features = c.features, .features_only = true};
    for (size_t i = 0; i < m->schema->plan->n_columns; i++)
        if (c.columns[i]) list[part->n_columns++] = i;
    return ST_OK;
}

enum status sides_part(const struct mtps_model *m, enum model_side side, struct arena *arena, struct row_part *part,
                       struct error *err)
{
    struct side_choice c;
    TRY(choose_side(m, side, arena, &c, err));
    for (size_t i = 0; side == SIDE_USER && i < m->catalogue.n_lists; i++)
        c.columns[m->catalogue.lists[i].column] = true;
    if (!model_vectors(m->model).is_apart) {
        memset(c.features, 1, m->schema->n_features);
        memset(c.columns, 1, m->schema->plan->n_columns);
    }
    TRY(make_part(m, c, arena, part, err));
    part->is_timeless = side == SIDE_ITEM;
    return ST_OK;
}

static bool is_of_item(const struct mtps_model *m, const struct feature_plan *p)
{
    const struct schema_column *columns = m->schema->plan->columns;
    if (p->from == FROM_CROSS) return false; /* a cross reads other features, not columns */
    if (p->follows && !is_of_item(m, &m->schema->plan->features[p->leader])) return false;
    if (p->from == FROM_COLUMN) return loaded_catalogue_find(&m->catalogue, columns[p->column].name) != SIZE_MAX;
    for (size_t i = 0; i < p->expr.n; i++)
        if (loaded_catalogue_find(&m->catalogue, columns[p->expr.inputs[i]].name) == SIZE_MAX) return false;
    return true;
}

enum status sides_whole_item(const struct mtps_model *m, struct arena *arena, struct row_part *part, struct error *err)
{
    struct side_choice c;
    TRY(choose_side(m, SIDE_ITEM, arena, &c, err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (is_of_item(m, &m->schema->plan->features[i])) roles_choose_feature(m, i, c.features, c.columns);
    TRY(make_part(m, c, arena, part, err));
    part->is_timeless = true;
    return ST_OK;
}

enum status sides_find_places(const struct mtps_model *m, enum model_side side, bool *is_read, struct error *err)
{
    struct arena arena = {0};
    struct side_choice c;
    enum status st = choose_side(m, side, &arena, &c, err);
    if (st == ST_OK) {
        loaded_choose_groups(m, c.columns);
        loaded_find_places(m, c.columns, is_read);
    }
    arena_close(&arena);
    return st;
}

/* ---- vectors ---- */

enum status sides_run_chunk(struct mtps_scorer *s, enum model_side side, float *vectors, struct error *err)
{
    struct chunk_batch b;
    TRY(embeddings_look_up_for_side(&s->embeddings, &b, err));
    infer_vectors(s->model->infer, &b.batch, &b.rows, side, s->work, vectors);
    chunk_empty(&s->chunk);
    return ST_OK;
}

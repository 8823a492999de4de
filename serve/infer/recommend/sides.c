#include "serve/infer/recommend/sides.h"

#include <string.h>

#include "model/assemble/tables.h"
#include "serve/infer/rank/roles.h"
#include "serve/infer/scorer.h"

size_t sides_width(const struct mtps_model *m)
{
    if (m->settings->retrieve) return model_retrieval_width(m->model) + 1;
    return m->settings->n_tasks * model_vector_width(m->model);
}

enum status sides_check(const struct mtps_model *m, struct error *err)
{
    if (sides_width(m)) return ST_OK;
    error_set(err, ST_USAGE, "the model has no vectors of users and items");
    return error_hint(err, ST_USAGE,
                      "they need a task with `retrieve`, the model type two_tower, or "
                      "blocks of kind match");
}

/* ---- what a side reads ---- */

/* A choice among the model's features and columns. */
struct side_choice {
    bool *features, *columns;
};

static enum status open_choice(const struct mtps_model *m, struct arena *arena,
                               struct side_choice *c, struct error *err)
{
    ARENA_ARRAY(arena, c->features, m->schema->n_features);
    ARENA_ARRAY(arena, c->columns, m->schema->plan->n_columns);
    return arena_status(arena, "the features of a side", err);
}

/* The blocks of a graph begin with its features. A match reads the user first. */
static const bool *features_of_towers(const struct graph *g, enum model_side side,
                                      struct arena *arena)
{
    bool *reached;
    if (!ARENA_ARRAY(arena, reached, g->n_blocks)) return NULL;
    for (size_t k = 0; k < g->n_tasks; k++)
        reached[g->tasks[k].output.v[0]->of.v[side]->index] = true;
    graph_mark_sources(g, reached);
    return reached;
}

static enum status choose_side(const struct mtps_model *m, enum model_side side,
                               struct arena *arena, struct side_choice *c,
                               struct error *err)
{
    const bool *reads = m->settings->retrieve
                            ? m->kinds->side[side]
                            : features_of_towers(m->kinds->graph, side, arena);
    TRY(open_choice(m, arena, c, err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (reads[i]) roles_choose_feature(m, i, c->features, c->columns);
    return ST_OK;
}

static enum status make_part(const struct mtps_model *m, struct side_choice c,
                             struct arena *arena, struct row_part *part,
                             struct error *err)
{
    size_t *list;
    ARENA_ARRAY(arena, list, m->schema->plan->n_columns);
    TRY(arena_status(arena, "the features of a side", err));
    loaded_choose_groups(m, c.columns);
    loaded_choose_clocks(m, c.columns);
    *part =
        (struct row_part){.columns = list, .features = c.features, .features_only = true};
    for (size_t i = 0; i < m->schema->plan->n_columns; i++)
        if (c.columns[i]) list[part->n_columns++] = i;
    return ST_OK;
}

enum status sides_part(const struct mtps_model *m, enum model_side side,
                       struct arena *arena, struct row_part *part, struct error *err)
{
    struct side_choice c;
    TRY(choose_side(m, side, arena, &c, err));
    if (side == SIDE_USER && m->catalogue.seen_column != SIZE_MAX)
        c.columns[m->catalogue.seen_column] = true;
    if (side == SIDE_USER && m->catalogue.longest_column != SIZE_MAX)
        c.columns[m->catalogue.longest_column] = true;
    /* The towers of a match are computed together. */
    if (!m->settings->retrieve) memset(c.features, 1, m->schema->n_features);
    if (!m->settings->retrieve) memset(c.columns, 1, m->schema->plan->n_columns);
    return make_part(m, c, arena, part, err);
}

static bool is_of_item(const struct mtps_model *m, const struct feature_plan *p)
{
    const struct schema_column *columns = m->schema->plan->columns;
    if (p->from == FROM_CROSS) return false; /* its parts are features themselves */
    if (p->from == FROM_COLUMN)
        return loaded_catalogue_find(&m->catalogue, columns[p->column].name) != SIZE_MAX;
    for (size_t i = 0; i < p->expr.n; i++)
        if (loaded_catalogue_find(&m->catalogue, columns[p->expr.inputs[i]].name) ==
            SIZE_MAX)
            return false;
    return true;
}

enum status sides_whole_item(const struct mtps_model *m, struct arena *arena,
                             struct row_part *part, struct error *err)
{
    struct side_choice c;
    TRY(choose_side(m, SIDE_ITEM, arena, &c, err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (is_of_item(m, &m->schema->plan->features[i]))
            roles_choose_feature(m, i, c.features, c.columns);
    return make_part(m, c, arena, part, err);
}

enum status sides_find_places(const struct mtps_model *m, enum model_side side,
                              bool *is_read, struct error *err)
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

/* Spreads vectors[n, d] out to [n, d + 1], from the last on. */
static void append_numbers(float *vectors, size_t n, size_t d, const float *numbers)
{
    while (n-- > 0) {
        memmove(vectors + n * (d + 1), vectors + n * d, d * sizeof *vectors);
        vectors[n * (d + 1) + d] = numbers ? numbers[n] : 1;
    }
}

enum status sides_run_chunk(struct mtps_scorer *s, enum model_side side, float *vectors,
                            struct error *err)
{
    const struct mtps_model *m = s->model;
    struct chunk_batch b;
    TRY(embeddings_look_up(&s->embeddings, &b, err));
    if (m->settings->retrieve) {
        float biases[CHUNK_ROWS];
        infer_side(m->infer, &b.batch, &b.rows, side, 0, s->work, vectors, biases);
        append_numbers(vectors, s->chunk.n_rows, model_retrieval_width(m->model),
                       side == SIDE_ITEM ? biases : NULL);
    } else {
        infer_vectors(m->infer, &b.batch, &b.rows, side, s->work, vectors);
    }
    chunk_empty(&s->chunk);
    return ST_OK;
}

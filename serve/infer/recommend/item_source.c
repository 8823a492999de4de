#include "serve/infer/recommend/item_source.h"

#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/scorer.h"

enum { NUMBER_STEPS = 6 }; /* work counted against a request's limit for each float of a vector */

void item_source_close(struct item_source *s)
{
    mtps_scorer_destroy(s->scorer);
    arena_close(&s->arena);
}

static size_t floats_of_item(const struct item_source *s)
{
    return sides_n_tasks(s->items->model) * (s->items->vectors.dim + 1);
}

static enum status prepare(struct item_source *s, struct error *err)
{
    struct mtps_model *m = s->asking->model;
    arena_close(&s->arena); /* Frees what a failed earlier call has left. */
    ARENA_ARRAY(&s->arena, s->row, m->inputs.n_wide);
    ARENA_ARRAY(&s->arena, s->vectors, CHUNK_ROWS * floats_of_item(s));
    TRY(arena_status(&s->arena, "the vectors of items", err));
    TRY(sides_whole_item(m, &s->arena, &s->part, err));
    if (mtps_scorer_create(m, &s->scorer, NULL) != MTPS_OK)
        return mem_error(err, "the vectors of items", sizeof *s->scorer);
    s->scorer->parser.width = m->inputs.n_wide;
    return ST_OK;
}

/* Runs the item tower for the catalogue items which[n], and writes their vectors to s->vectors. n is at most
 * CHUNK_ROWS. */
static enum status compute(struct item_source *s, const uint32_t *which, size_t n, struct error *err)
{
    struct meter *meter = &s->asking->parser.meter;
    struct chunk_batch b;
    TRY(meter_add(meter, METER_SEARCH, n * (meter->per_row + NUMBER_STEPS * s->items->vectors.dim), err));
    if (!s->scorer) TRY(prepare(s, err));
    struct mtps_scorer *own = s->scorer;
    chunk_empty(&own->chunk);
    for (size_t i = 0; i < n; i++) {
        items_put_inputs(s->items, which[i], s->row);
        TRY(row_parser_add(&own->parser, s->row, &s->part, &own->chunk, err));
    }
    TRY(embeddings_look_up_for_side(&own->embeddings, &b, err));
    infer_side_of_tasks(own->model->infer, &b.batch, &b.rows, SIDE_ITEM, own->work, s->vectors);
    return ST_OK;
}

enum status item_source_dots(void *source, const float *query, const uint32_t *which, size_t n, float *out,
                             struct error *err)
{
    struct item_source *s = source;
    if (items_keep_vectors(s->items)) {
        scan_dots(&s->items->vectors, query, which, n, out);
        return ST_OK;
    }
    for (size_t first = 0; first < n; first += CHUNK_ROWS) {
        const size_t some = smaller(n - first, CHUNK_ROWS);
        TRY(compute(s, which + first, some, err));
        for (size_t i = 0; i < some; i++)
            out[first + i] = vec_dot(s->items->vectors.dim, query, s->vectors + i * floats_of_item(s));
    }
    return ST_OK;
}

enum status item_source_vector(struct item_source *s, uint32_t item, const float **out, struct error *err)
{
    const bool is_kept = items_keep_vectors(s->items);
    if (!is_kept) TRY(compute(s, &item, 1, err));
    *out = is_kept ? scan_vector(&s->items->vectors, item) : s->vectors;
    return ST_OK;
}

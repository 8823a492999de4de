/* The vectors of the retrieval task, one side at a time. They are always computed in f32. */
#include <string.h>

#include "common/base/smaller.h"
#include "model/infer/infer_impl.h"
#include "model/param_zones.h"
#include "model/retrieval/sides.h"

enum status infer_sides_create(struct infer *f, struct error *err)
{
    for (size_t i = 0; f->m->sides != NULL && i < N_SIDES; i++) {
        const struct side *s = &f->m->sides[i];
        ARENA_ARRAY(&f->arena, f->side_params[i], s->m.net.n_params + 1);
        TRY(arena_status(&f->arena, "weights for scoring", err));
        side_take_params(s, f->params, f->side_params[i]);
        param_zones_mark(&s->m, f->side_params[i]);
    }
    return ST_OK;
}

enum status infer_sides_work_create(struct infer_work *w, size_t max_rows, struct error *err)
{
    const struct side *sides = w->f->m->sides;
    const size_t rows = smaller(max_rows > 0 ? max_rows : 1, NET_CHUNK);
    for (size_t i = 0; sides != NULL && i < N_SIDES; i++)
        TRY(level_chunk_create(&sides[i].m.net, false, rows, &w->side_chunk[i], err));
    return ST_OK;
}

/* The retrieval tasks [first, end) of one side. */
struct side_tasks {
    enum model_side side;
    size_t first, end;
};

/* Copies one row's user or item vector for each of these retrieval tasks to `vectors`, and returns the end of what
 * it has written. Each vector is followed by one float: 1 for a user, and the bias for an item. */
static float *copy_vectors(const struct net *net, struct level_chunk *c, size_t row, struct side_tasks tasks,
                           float *vectors)
{
    for (size_t task = tasks.first; task < tasks.end; task++) {
        const struct net_retrieval *at = &net->retrieval[task];
        const size_t d = at->vector.width;
        memcpy(vectors, net_row(net, c->act, at->vector, row), d * sizeof *vectors);
        vectors[d] = tasks.side == SIDE_USER ? 1 : 0;
        if (at->bias.width > 0) vectors[d] = *net_row(net, c->act, at->bias, row);
        vectors += d + 1;
    }
    return vectors;
}

static void run_side(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                     struct side_tasks tasks, struct infer_work *w, float *vectors)
{
    const struct side *s = &f->m->sides[tasks.side];
    struct level_chunk *c = w->side_chunk[tasks.side];
    for (size_t first = 0; first < b->n_rows; first += c->max) {
        c->n = smaller(b->n_rows - first, c->max);
        side_forward(s, f->side_params[tasks.side], PRODUCT_SCORING, b, rows, first, c);
        for (size_t r = 0; r < c->n; r++) vectors = copy_vectors(&s->m.net, c, r, tasks, vectors);
    }
}

void infer_side(const struct infer *f, const struct batch *b, const struct model_rows *rows, enum model_side side,
                size_t task, struct infer_work *w, float *vectors)
{
    run_side(f, b, rows, (struct side_tasks){side, task, task + 1}, w, vectors);
}

void infer_side_of_tasks(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                         enum model_side side, struct infer_work *w, float *vectors)
{
    const struct side_tasks all = {side, 0, f->m->sides[side].m.net.n_retrieval};
    run_side(f, b, rows, all, w, vectors);
}

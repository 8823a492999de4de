/* Scores with an ensemble (model/ensemble.h): each member scores the batch, and the scores
 * are averaged. The members share one infer_work, which then stays in the cache, and lists
 * of ids are pooled once for all of them. */
#include <assert.h>

#include "model/ensemble.h"
#include "model/infer/infer_impl.h"
#include "model/layers/gather.h"

enum status infer_ensemble_work_create(const struct ensemble *e, size_t max_rows, struct arena *arena,
                                       struct infer_ensemble_work **out, struct error *err)
{
    const struct model *m = e->members[0];
    struct infer_ensemble_work *w = ARENA_ARRAY(arena, *out, 1);
    if (w == NULL) return arena_status(arena, "the ensemble's scores", err);
    size_t width = 0;
    for (size_t i = 0; i < m->n_inputs; i++)
        if (m->inputs[i].kind == INPUT_ID) width += m->inputs[i].width;
    w->max_rows = max_rows;
    ARENA_ARRAY(arena, w->pooled, m->n_ids);
    ARENA_WITH(mem_array, arena, w->pooled_floats, max_rows * e->n * width);
    ARENA_ARRAY(arena, w->logits, e->n);
    for (size_t i = 0; w->logits != NULL && i < e->n; i++) ARENA_ARRAY(arena, w->logits[i], max_rows * m->n_tasks);
    return arena_status(arena, "the ensemble's scores", err);
}

/* Pools the lists of ids once for all members. Pooling is elementwise, so pooling full rows gives each member the
 * bits that it would compute itself. */
static void pool_lists(const struct ensemble *e, const struct batch *b, const struct model_rows *rows,
                       struct infer_ensemble_work *w)
{
    const struct model *m = e->members[0];
    float *to = w->pooled_floats;
    for (size_t i = 0; i < m->n_inputs; i++) {
        struct model_input full = m->inputs[i];
        if (full.kind != INPUT_ID || full.direct || model_input_attends(&full)) continue;
        if (full.own_feature != NULL) continue; /* one task's extra embeddings of a feature are not pooled here */
        const struct batch_id *id = &b->ids[full.place];
        w->pooled[full.place] = id->off != NULL ? to : NULL;
        if (id->off == NULL) continue;
        if (!full.is_given) full.width *= e->n;
        gather_pooled_rows(id, &full, rows, 0, b->n_rows, to, full.width);
        to += b->n_rows * full.width;
    }
}

void infer_ensemble_forward(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                            struct infer_work *w, float *logits)
{
    const struct ensemble *e = f->m->ensemble;
    infer_see *see = w->see;
    assert(b->n_rows <= w->ensemble->max_rows);
    pool_lists(e, b, rows, w->ensemble);
    for (size_t i = 0; i < e->n; i++) {
        const struct infer *member = infer_of_member(f, i);
        struct model_rows own = ensemble_rows(e, i, rows);
        own.pooled = w->ensemble->pooled;
        w->chunk->weights = member->rounded;
        infer_one_model(member, b, &own, w, w->ensemble->logits[i]);
        w->see = NULL; /* the callback for health statistics sees only the ensemble's first member */
    }
    w->see = see;
    ensemble_mean(e, (const float *const *)w->ensemble->logits, b->n_rows, logits);
}

const float *infer_member(const struct infer_work *w, size_t member)
{
    assert(member < model_n_members(w->f->m));
    return w->ensemble->logits[member];
}

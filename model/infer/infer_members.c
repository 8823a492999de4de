/* Scoring with several members: each scores by itself, then their mean is taken.
 * They take turns in one infer_work, which stays in the cache, and lists are pooled once
 * for all. */
#include "model/layers/gather.h"
#include "model/infer/infer_impl.h"
#include "model/members.h"

enum status infer_members_create(struct infer *f, const float *params, const bool *shared,
                                 struct error *err)
{
    const struct members *m = f->m->members;
    f->members = mem_zeroed(m->n, sizeof(struct infer *));
    if (f->members == NULL) return mem_error(err, "inference", m->n);
    for (size_t i = 0; i < m->n; i++)
        TRY(infer_create_shared(m->model[i], params + i * m->n_params, shared,
                                &f->members[i], err));
    return ST_OK;
}

enum status infer_members_use_bf16(struct infer *f, struct error *err)
{
    for (size_t i = 0; i < f->m->members->n; i++) TRY(infer_use_bf16(f->members[i], err));
    return ST_OK;
}

void infer_members_destroy(struct infer *f)
{
    for (size_t i = 0; i < f->m->members->n; i++) infer_destroy(f->members[i]);
    mem_free(f->members);
}

static enum status make_pooled(const struct model *m, size_t max_rows,
                               struct infer_work *w, struct error *err)
{
    size_t n_ids = 0, floats = 0;
    for (size_t i = 0; i < m->n_inputs; i++) {
        const struct model_input *in = &m->inputs[i];
        if (in->kind != INPUT_ID) continue;
        if (in->place >= n_ids) n_ids = in->place + 1;
        floats += max_rows * m->members->n * in->width;
    }
    w->pooled = mem_zeroed(n_ids, sizeof(float *));
    w->pooled_floats = mem_array(floats, sizeof(float));
    if (w->pooled != NULL && w->pooled_floats != NULL) return ST_OK;
    return mem_error(err, "inference", floats * sizeof(float));
}

enum status infer_members_work(const struct infer *f, size_t max_rows,
                               struct infer_work *w, struct error *err)
{
    size_t n = f->m->members->n, floats = max_rows * f->m->n_tasks;
    w->logits = mem_zeroed(n, sizeof(float *));
    if (w->logits == NULL) return mem_error(err, "inference", n);
    for (size_t i = 0; i < n; i++) {
        w->logits[i] = mem_zeroed(floats, sizeof(float));
        if (w->logits[i] == NULL)
            return mem_error(err, "inference", floats * sizeof(float));
    }
    TRY(make_pooled(f->m, max_rows, w, err));
    return infer_work_create(f->members[0], max_rows, &w->members, err);
}

void infer_members_work_destroy(struct infer_work *w)
{
    size_t n = w->f->m->members->n;
    infer_work_destroy(w->members);
    for (size_t i = 0; w->logits != NULL && i < n; i++) mem_free(w->logits[i]);
    mem_free(w->logits);
    mem_free(w->pooled);
    mem_free(w->pooled_floats);
}

/* Whole rows: each float has the bits that its member would give it. A model with
 * attention reads a batch of its own, and pools by itself. */
static void pool_lists(const struct model *m, const struct batch *b,
                       const struct model_rows *rows, struct infer_work *w)
{
    float *to = w->pooled_floats;
    for (size_t i = 0; i < m->n_inputs && m->n_attention == 0; i++) {
        struct model_input all = m->inputs[i];
        if (all.kind != INPUT_ID || all.direct) continue;
        const struct batch_id *id = &b->ids[all.place];
        w->pooled[all.place] = id->off != NULL ? to : NULL;
        if (id->off == NULL) continue;
        all.width *= m->members->n;
        gather_pooled_rows(id, &all, rows, 0, b->n_rows, to, all.width);
        to += b->n_rows * all.width;
    }
}

void infer_members_forward(const struct infer *f, const struct batch *b,
                           const struct model_rows *rows, struct infer_work *w,
                           float *logits)
{
    const struct members *m = f->m->members;
    struct infer_work *shared = w->members;
    infer_see *see = shared->see;
    pool_lists(f->m, b, rows, w);
    for (size_t i = 0; i < m->n; i++) {
        struct model_rows own = members_rows(m, i, rows);
        own.pooled = w->pooled;
        shared->chunk->rounded = f->members[i]->rounded;
        shared->has_user = false;
        infer_forward(f->members[i], b, &own, shared, w->logits[i]);
        shared->see = NULL; /* the first member is the one that is watched */
    }
    shared->see = see;
    members_mean(f->m, (const float *const *)w->logits, b->n_rows, logits);
}

size_t model_n_members(const struct model *m)
{
    return m->members != NULL ? m->members->n : 0;
}

const float *infer_member(const struct infer_work *w, size_t member)
{
    return w->logits[member];
}

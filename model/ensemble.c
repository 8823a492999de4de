/* Creates the members of an ensemble, and averages their outputs. */
#include "model/ensemble.h"

#include <assert.h>

#include "common/math/target.h"

/* The specification of one member: its embedding rows have 1/n of the columns. */
static enum status member_spec(const struct model_spec *all, struct arena *arena, struct model_spec *out,
                               struct error *err)
{
    size_t n = all->cfg.members;
    struct model_input *inputs = arena_take(arena, all->n_inputs, sizeof *inputs);
    size_t *dim = arena_take(arena, all->n_tables, sizeof *dim);
    TRY(arena_status(arena, "the ensemble", err));
    for (size_t t = 0; t < all->n_tables; t++) dim[t] = all->table_dim[t] / n;
    for (size_t i = 0; i < all->n_inputs; i++) {
        inputs[i] = all->inputs[i];
        if (inputs[i].is_given)
            dim[inputs[i].table] = inputs[i].width;
        else if (inputs[i].kind == INPUT_ID)
            inputs[i].width /= n;
    }
    *out = *all;
    out->cfg.members = 1;
    out->inputs = inputs;
    out->table_dim = dim;
    return ST_OK;
}

static enum status slice_rows(const struct model_spec *spec, struct ensemble *e, struct error *err)
{
    for (size_t i = 0; i < e->n; i++) {
        ARENA_ARRAY(&e->arena, e->slices[i], spec->n_tables);
        TRY(arena_status(&e->arena, "the ensemble", err));
        for (size_t t = 0; t < spec->n_tables; t++) {
            size_t width = spec->table_dim[t];
            size_t own = e->members[i]->table_dim[t];
            e->slices[i][t] = (struct model_part){own == width ? 0 : i * own, width};
        }
    }
    return ST_OK;
}

/* Lists the tensors of all members. Member 0 keeps the plain names, so that a single model can hot-start an
 * ensemble. */
static enum status list_tensors(struct ensemble *e, struct error *err)
{
    ARENA_ARRAY(&e->arena, e->tensors, e->n * e->members[0]->n_tensors);
    for (size_t i = 0; e->tensors != NULL && i < e->n; i++) {
        const struct model *member = e->members[i];
        assert(member->n_tensors == e->members[0]->n_tensors);
        for (size_t j = 0; j < member->n_tensors; j++) {
            struct model_tensor t = member->tensors[j];
            t.offset += i * e->stride;
            if (i > 0) t.name = arena_printf(&e->arena, "member%zu/%s", i, t.name);
            e->tensors[e->n_tensors++] = t;
        }
    }
    return arena_status(&e->arena, "the ensemble", err);
}

static enum status build(const struct model_spec *spec, struct ensemble *e, struct error *err)
{
    struct model_spec member;
    ARENA_ARRAY(&e->arena, e->members, spec->cfg.members);
    ARENA_ARRAY(&e->arena, e->slices, spec->cfg.members);
    TRY(member_spec(spec, &e->arena, &member, err));
    for (; e->n < spec->cfg.members; e->n++, member.seed++) TRY(model_create(&member, &e->members[e->n], err));
    e->stride = net_round(e->members[0]->net.n_params, NET_PAD_X);
    TRY(slice_rows(spec, e, err));
    return list_tensors(e, err);
}

enum status ensemble_create(const struct model_spec *spec, struct model **out, struct error *err)
{
    assert(spec->cfg.members > 1 && spec->cfg.members <= ENSEMBLE_MAX_MEMBERS);
    struct ensemble *e = mem_zeroed(1, sizeof *e);
    if (e == NULL) return mem_error(err, "the ensemble", sizeof *e);
    enum status st = build(spec, e, err);
    if (st != ST_OK) {
        if (e->n > 0) model_destroy(e->members[0]);
        ensemble_destroy(e);
        return st;
    }
    e->members[0]->ensemble = e;
    *out = e->members[0];
    return ST_OK;
}

void ensemble_destroy(struct ensemble *e)
{
    if (e == NULL) return;
    for (size_t i = 1; i < e->n; i++) model_destroy(e->members[i]);
    arena_close(&e->arena);
    mem_free(e);
}

size_t model_n_members(const struct model *m)
{
    return m->ensemble != NULL ? m->ensemble->n : 0;
}

void ensemble_mean(const struct ensemble *e, const float *const *z, size_t n_rows, float *logits)
{
    float of_members[ENSEMBLE_MAX_MEMBERS];
    const struct model *m = e->members[0];
    size_t K = m->n_tasks;
    for (size_t i = 0; i < n_rows * K; i++) {
        for (size_t j = 0; j < e->n; j++) of_members[j] = z[j][i];
        logits[i] = (float)target_mean(m->tasks[i % K].loss, of_members, e->n);
    }
}

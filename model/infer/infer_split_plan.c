/* Sorts a model's inputs into the user's, the item's and the pair's, and lays out the partial results
 * (infer_split.h). */
#include <string.h>

#include "common/math/gemm/gemm.h"
#include "model/infer/infer_split_impl.h"

enum { PARTIAL_PAD = 16 }; /* floats of a cache line */

/* ---- inputs ---- */

static void make_lists(struct infer_split *s, struct role_plan *p)
{
    struct input_list *lists[] = {&p->multiplied, &p->projected, &p->levels, &p->direct};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        ARENA_WITH(mem_array, &s->arena, lists[i]->v, s->f->m->n_inputs);
    ARENA_ARRAY(&s->arena, p->weights, s->n_members);
}

static void list_add(struct input_list *l, size_t input, size_t width)
{
    l->v[l->n++] = input;
    l->width += width;
}

static void add_input(const struct model *m, size_t input, bool projected, struct role_plan *p)
{
    const struct model_input *in = &m->inputs[input];
    if (in->direct) {
        list_add(&p->direct, input, in->width);
        return;
    }
    if (m->x_offset[input] == NET_NONE) return;
    if (in->kind == INPUT_ONE_HOT)
        list_add(&p->levels, input, in->width);
    else
        list_add(projected ? &p->projected : &p->multiplied, input, in->width);
}

/* ---- weights ---- */

/* Packs one member's rows of layer 1's weights for these inputs. `rows` is scratch for [k, N]. */
static void pack_member(struct infer_split *s, const struct infer *member, const struct input_list *inputs, float *rows,
                        struct role_weights *to)
{
    size_t k = 0, n = s->n_sums;
    for (size_t i = 0; i < inputs->n; i++) {
        size_t width = member->m->inputs[inputs->v[i]].width;
        memcpy(rows + k * n, split_weights(member, inputs->v[i]), width * n * sizeof *rows);
        k += width;
    }
    if (member->rounded_w != NULL) {
        ARENA_WITH(mem_array, &s->arena, to->rounded, bf16_packed(k, n));
        if (to->rounded != NULL) bf16_pack(false, k, n, rows, n, to->rounded);
        return;
    }
    ARENA_WITH(mem_array, &s->arena, to->packed, k * gemm_packed_width(n));
    if (to->packed != NULL) gemm_pack((struct gemm_operand){rows, n, false}, k, n, 0, 1, to->packed);
}

static enum status pack_role(struct infer_split *s, struct role_plan *p, struct error *err)
{
    size_t floats = p->multiplied.width * s->n_sums;
    if (floats == 0) return ST_OK;
    float *rows = mem_array(floats, sizeof *rows);
    if (rows == NULL) return mem_error(err, "weights for ranking", floats * sizeof *rows);
    for (size_t i = 0; i < s->n_members; i++)
        pack_member(s, infer_of_member(s->f, i), &p->multiplied, rows, &p->weights[i]);
    mem_free(rows);
    return arena_status(&s->arena, "weights for ranking", err);
}

/* ---- the whole ---- */

/* Ranking computes partial results once for a user and once for an item, and reuses them for every pair. Returns
 * whether those of this role (user or item) include a partial sum of the first layer. That is possible only if the
 * layer's output depends on both the user and the item. The user's results then always include one, because it
 * carries the layer's bias. The item's do only if the layer reads an input of the item. So the layout of an item's
 * results does not depend on whether the other inputs count as the user's or the pair's, and cached items stay valid
 * when that changes. */
static bool holds_sums(const struct infer_split *s, enum infer_role role)
{
    const struct role_plan *p = &s->roles[role];
    bool has_terms = p->multiplied.n + p->projected.n + p->levels.n > 0;
    return s->x_role == ROLE_PAIR && (has_terms || role == ROLE_USER);
}

static void lay_out(struct infer_split *s, enum infer_role role)
{
    const struct model *m = s->f->m;
    struct role_plan *p = &s->roles[role];
    size_t at = p->at_kept = holds_sums(s, role) ? s->n_sums : 0;
    for (size_t i = 0; i < p->n_kept; i++) at += p->kept[i].width;
    p->at_logits = at;
    p->width = net_round(at + (p->direct.n > 0 ? m->n_ranking : 0), PARTIAL_PAD);
}

static enum status plan(struct infer_split *s, const struct infer_split_spec *spec, struct error *err)
{
    const struct model *m = s->f->m;
    s->n_members = s->f->n_others + 1;
    s->n_sums = model_layer1_width(m);
    for (size_t role = 0; role < N_ROLES; role++) make_lists(s, &s->roles[role]);
    TRY(arena_status(&s->arena, "the plan for ranking", err));
    for (size_t i = 0; i < m->n_inputs; i++) {
        size_t input = m->by_name[i];
        add_input(m, input, spec->projected[input], &s->roles[spec->role[input]]);
    }
    TRY(split_sort_nodes(s, spec->role, err));
    for (enum infer_role role = 0; role < N_ROLES; role++) {
        lay_out(s, role);
        /* With one user in each call, the weights for the user's inputs are not repacked for the matrix kernels. A
         * product with a single row is just as fast on the original weights, and all threads can share those. */
        bool in_place = role == ROLE_USER && !spec->many_users && s->f->rounded_w == NULL;
        if (!in_place) TRY(pack_role(s, &s->roles[role], err));
    }
    return ST_OK;
}

enum status infer_split_create(const struct infer *f, const struct infer_split_spec *spec, struct infer_split **out,
                               struct error *err)
{
    struct infer_split *s = *out = mem_zeroed(1, sizeof *s);
    if (s == NULL) return mem_error(err, "the plan for ranking", sizeof *s);
    s->f = f;
    enum status st = plan(s, spec, err);
    if (st == ST_OK) return ST_OK;
    infer_split_destroy(s);
    *out = NULL;
    return st;
}

void infer_split_destroy(struct infer_split *s)
{
    if (s != NULL) arena_close(&s->arena);
    mem_free(s);
}

size_t infer_split_width(const struct infer_split *s, enum infer_role role)
{
    return s->n_members * s->roles[role].width;
}

/* Assigns each node of a net to the user, the item or the pair (its role), by the inputs that it depends on. A
 * buffer can hold the values of several roles side by side, so single columns are tracked. */
#include "model/infer/infer_split_impl.h"

/* Flags of a column of activations: whether it is computed for the user, the item or the pair, and who needs it. */
enum { ROLE_BITS = (1 << N_ROLES) - 1, READ_BY_PAIR = 1 << N_ROLES };

struct sorting {
    struct infer_split *s;
    const struct net *net;
    uint8_t **columns; /* [n_buffers][width] the flags of each column of activations */
};

/* Returns whether a node is computed once for the user, once for each item, or for each user-item pair. `roles` has
 * a bit for each of these that one of its inputs is. A node without inputs counts as the user's. */
static enum infer_role role_of(unsigned roles)
{
    if (roles == 0 || roles == 1U << ROLE_USER) return ROLE_USER;
    return roles == 1U << ROLE_ITEM ? ROLE_ITEM : ROLE_PAIR;
}

static struct net_columns columns_at(size_t buf, size_t col, size_t width)
{
    return (struct net_columns){.buf = buf, .col = col, .width = width};
}

static unsigned roles_in(const struct sorting *g, struct net_columns c)
{
    unsigned roles = 0;
    for (size_t j = 0; j < c.width; j++) roles |= g->columns[c.buf][c.col + j];
    return roles & ROLE_BITS;
}

static void mark(const struct sorting *g, struct net_columns c, unsigned bits)
{
    for (size_t j = 0; j < c.width; j++) g->columns[c.buf][c.col + j] |= (uint8_t)bits;
}

static void mark_read(const struct sorting *g, struct net_columns c, enum infer_role reader)
{
    if (reader == ROLE_PAIR) mark(g, c, READ_BY_PAIR);
}

static struct net_level *add_step(const struct sorting *g, enum infer_role role)
{
    struct role_plan *p = &g->s->roles[role];
    return &p->steps[p->n_steps++];
}

/* ---- nodes ---- */

static void sort_part(const struct sorting *g, const struct net_part *part, const enum infer_role *roles)
{
    for (const struct net_gathered *in = part->inputs; in < part->inputs + part->n_inputs; in++) {
        struct role_plan *p = &g->s->roles[roles[in->input]];
        size_t width = part->items.max_len > 0 ? g->net->buffers[part->buf].width : g->s->f->m->inputs[in->input].width;
        p->gathered[p->n_gathered++] = (struct role_gathered){part, in};
        mark(g, columns_at(part->buf, in->col, width), 1U << roles[in->input]);
    }
}

static void sort_block(const struct sorting *g, size_t i)
{
    const struct net_block *b = &g->net->blocks[i];
    enum infer_role role = g->s->x_role;
    if (b->src != NET_X) {
        const struct net_columns in = columns_at(b->src, b->src_col, b->in);
        role = role_of(roles_in(g, in));
        mark_read(g, in, role);
    }
    for (size_t j = 0; j < b->n_units; j++) {
        const struct net_unit *u = &g->net->units[b->first_unit + j];
        const struct net_layer *last = &g->net->layers[u->first + u->n_layers - 1];
        mark(g, columns_at(last->dst, last->dst_col, last->out), 1U << role);
    }
    *add_step(g, role) =
        (struct net_level){.first_block = i, .n_blocks = 1, .first_unit = b->first_unit, .n_units = b->n_units};
}

/* Returns the columns of input i of a mixture of experts, which reads its experts and then its gate. */
static struct net_columns mix_input(const struct net *net, const struct net_mix *m, size_t i)
{
    if (i == m->n) return columns_at(m->gate_buf, m->gate_col, m->n);
    const struct net_expert *e = &net->experts[m->expert[i]];
    return columns_at(e->buf, e->col, e->width);
}

/* Decides whether each mixture of experts in this level of the net is computed once for the user, once for each
 * item, or for each user-item pair. Consecutive mixtures of the same kind are put into one step of the computation,
 * so that the experts' outputs, which they share, stay in the processor's cache. */
static void sort_mixes(const struct sorting *g, const struct net_level *level)
{
    struct net_level *step = NULL;
    enum infer_role before = N_ROLES;
    for (size_t i = level->first_mix; i < level->first_mix + level->n_mixes; i++) {
        const struct net_mix *m = &g->net->mixes[i];
        unsigned roles = 0;
        for (size_t j = 0; j <= m->n; j++) roles |= roles_in(g, mix_input(g->net, m, j));
        enum infer_role role = role_of(roles);
        for (size_t j = 0; j <= m->n; j++) mark_read(g, mix_input(g->net, m, j), role);
        mark(g, columns_at(m->dst, 0, m->width), 1U << role);
        if (step == NULL || role != before) {
            step = add_step(g, role);
            step->first_mix = i;
        }
        step->n_mixes++;
        before = role;
    }
}

/* Decides from its inputs whether op i is computed once for the user, once for each item, or for each user-item
 * pair. An op that pools a list by attention reads that list from the batch, so it is not among the inputs. Whether
 * the list is the user's or the item's was therefore marked on the op's first output beforehand, and that mark
 * counts like an input. */
static void sort_op(const struct sorting *g, size_t i)
{
    const struct net_op *op = &g->net->ops[i];
    unsigned roles = roles_in(g, op->out[0]);
    for (size_t j = 0; j < op->n_in; j++) roles |= roles_in(g, op->in[j]);
    enum infer_role role = role_of(roles);
    for (size_t j = 0; j < op->n_in; j++) mark_read(g, op->in[j], role);
    for (size_t j = 0; j < op->n_out; j++) mark(g, op->out[j], 1U << role);
    *add_step(g, role) = (struct net_level){.first_op = i, .n_ops = 1};
}

/* ---- what a partial keeps ---- */

/* Finds the activations that are computed once for the user or the item (`role`), but read for each user-item pair,
 * and so must be stored. Returns the number of their runs of adjacent columns, and lists these if `out` is not NULL. */
static size_t list_kept(const struct sorting *g, enum infer_role role, struct net_columns *out)
{
    const unsigned kept = 1U << role | READ_BY_PAIR;
    size_t n = 0;
    for (size_t buf = 0; buf < g->net->n_buffers; buf++)
        for (size_t j = 0; j < g->net->buffers[buf].width; j++) {
            size_t first = j;
            while (j < g->net->buffers[buf].width && g->columns[buf][j] == kept) j++;
            if (j > first && out != NULL) out[n] = columns_at(buf, first, j - first);
            n += j > first;
        }
    return n;
}

/* ---- the whole ---- */

static enum status make_room(struct sorting *g, struct arena *scratch, struct error *err)
{
    const struct net *net = g->net;
    size_t n_gathered = 0;
    for (size_t i = 0; i < net->n_parts; i++) n_gathered += net->parts[i].n_inputs;
    for (struct role_plan *p = g->s->roles; p < g->s->roles + N_ROLES; p++) {
        ARENA_ARRAY(&g->s->arena, p->gathered, n_gathered + 1);
        ARENA_ARRAY(&g->s->arena, p->steps, net->n_blocks + net->n_mixes + net->n_ops + 1);
    }
    g->columns = (uint8_t **)arena_take(scratch, net->n_buffers, sizeof *g->columns);
    for (size_t i = 0; g->columns != NULL && i < net->n_buffers; i++)
        g->columns[i] = arena_take(scratch, net->buffers[i].width + 1, 1);
    TRY(arena_status(scratch, "the plan for ranking", err));
    return arena_status(&g->s->arena, "the plan for ranking", err);
}

static void sort_all(const struct sorting *g, const enum infer_role *roles)
{
    const struct model *m = g->s->f->m;
    const struct net *net = g->net;
    unsigned x_roles = 0;
    for (size_t i = 0; i < m->n_x_inputs; i++) x_roles |= 1U << roles[m->x_inputs[i]];
    g->s->x_role = x_roles == 0 ? ROLE_PAIR : role_of(x_roles);
    for (size_t i = 0; i < net->n_parts; i++) sort_part(g, &net->parts[i], roles);
    for (size_t i = 0; i < net->n_attentions; i++) mark(g, net->ops[i].out[0], 1U << roles[net->attentions[i].input]);
    for (const struct net_level *level = net->levels; level < net->levels + net->n_levels; level++) {
        for (size_t i = 0; i < level->n_blocks; i++) sort_block(g, level->first_block + i);
        sort_mixes(g, level);
        for (size_t i = 0; i < level->n_ops; i++) sort_op(g, level->first_op + i);
        if (level >= net->levels + net_early_levels(net)) continue;
        for (struct role_plan *p = g->s->roles; p < g->s->roles + N_ROLES; p++) p->n_early_steps = p->n_steps;
    }
    for (size_t k = 0; k < m->n_tasks; k++) mark(g, columns_at(net->heads[k].buf, net->heads[k].col, 1), READ_BY_PAIR);
    for (enum infer_role role = 0; role < ROLE_PAIR; role++) {
        struct role_plan *p = &g->s->roles[role];
        ARENA_ARRAY(&g->s->arena, p->kept, list_kept(g, role, NULL) + 1);
        if (p->kept != NULL) p->n_kept = list_kept(g, role, p->kept);
    }
}

enum status split_sort_nodes(struct infer_split *s, const enum infer_role *roles, struct error *err)
{
    struct arena scratch = {0};
    struct sorting g = {.s = s, .net = &s->f->m->net};
    enum status st = make_room(&g, &scratch, err);
    if (st == ST_OK) sort_all(&g, roles);
    arena_close(&scratch);
    return st == ST_OK ? arena_status(&s->arena, "the plan for ranking", err) : st;
}

#include "model/layers/bf16_weights.h"

struct rounded {
    struct arena *arena;
    size_t n, n_blocks;
    struct rounded_weights *weights; /* [n]: blocks, then layers; kernels NULL: f32 */
    bool *narrow;                    /* [layers] */
};

bool rounded_has(const struct net *net, size_t block)
{
    const struct net_block *b = &net->blocks[block];
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_unit *u = &net->units[b->first_unit + i];
        if (u->role == UNIT_TOWER && net->layers[u->first].linear) return false;
    }
    return true;
}

static void choose(const struct net *net, const struct bf16_kernels *kernels,
                   struct rounded *r)
{
    for (size_t i = 0; i < net->n_blocks; i++) {
        const struct net_block *b = &net->blocks[i];
        if (b->src != NET_X && rounded_has(net, i))
            r->weights[i] = (struct rounded_weights){
                .kernels = kernels, .in = b->in, .out = b->n, .w = b->w, .ldw = b->n};
    }
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        for (size_t j = u->first + 1; j < u->first + u->n_layers; j++) {
            const struct net_layer *l = &net->layers[j];
            if (l->linear && u->role == UNIT_TOWER) continue;
            r->weights[net->n_blocks + j] = (struct rounded_weights){
                .kernels = kernels, .in = l->in, .out = l->out, .w = l->w, .ldw = l->ldw};
        }
    }
}

static void choose_narrow_layers(const struct net *net, struct rounded *r)
{
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        for (size_t j = u->first; j + 1 < u->first + u->n_layers; j++) {
            const struct net_layer *l = &net->layers[j];
            r->narrow[j] = !l->linear && l->act == ACT_RELU && l->norm == NET_NONE &&
                           l->dropout.below == 0 && rounded_layer(r, j + 1) != NULL;
        }
    }
}

/* One product writes the first layers of a block, all or none of them as bf16. Where tasks
 * meet, surgery.h reads their gradients as floats. */
static void choose_narrow_blocks(const struct net *net, struct rounded *r)
{
    for (size_t i = 0; i < net->n_blocks; i++) {
        const struct net_block *b = &net->blocks[i];
        const struct net_unit *units = &net->units[b->first_unit];
        bool all = !b->meeting;
        if (b->src == NET_X) continue;
        for (size_t j = 0; j < b->n_units; j++) all &= r->narrow[units[j].first];
        for (size_t j = 0; j < b->n_units; j++) r->narrow[units[j].first] = all;
    }
}

/* At the start of a cache line: a row of a tile is one line. */
static enum status take(struct rounded *r, size_t n, uint32_t **out, struct error *err)
{
    enum { LINE = 64 };
    uint32_t *p = arena_take(r->arena, n + LINE / sizeof *p, sizeof *p);
    if (!p) return mem_error(err, "rounded weights", n * sizeof *p);
    *out = p + -(uintptr_t)p % LINE / sizeof *p;
    return ST_OK;
}

static enum status make(const struct net *net, const struct bf16_kernels *kernels,
                        size_t rows, struct rounded *r, struct error *err)
{
    size_t widest = 0;
    uint32_t *space = NULL;
    TRY(arena_create(&r->arena, err));
    r->n_blocks = net->n_blocks;
    r->n = net->n_blocks + net->n_layers;
    r->weights = arena_take(r->arena, r->n, sizeof *r->weights);
    r->narrow = arena_take(r->arena, net->n_layers, sizeof *r->narrow);
    if (!r->weights || !r->narrow)
        return mem_error(err, "rounded weights", r->n * sizeof *r->weights);
    choose(net, kernels, r);
    choose_narrow_layers(net, r);
    choose_narrow_blocks(net, r);
    for (size_t i = 0; i < r->n; i++)
        if (r->weights[i].kernels && r->weights[i].out > widest)
            widest = r->weights[i].out;
    TRY(take(r, bf16_packed(rows, widest), &space, err));
    for (size_t i = 0; i < r->n; i++) {
        struct rounded_weights *w = &r->weights[i];
        if (!w->kernels) continue;
        TRY(take(r, bf16_packed(w->in, w->out), &w->forward, err));
        w->space = space;
        if (rows > 0) TRY(take(r, bf16_packed(w->out, w->in), &w->back, err));
    }
    return ST_OK;
}

enum status rounded_create(const struct net *net, const struct bf16_kernels *kernels,
                           size_t rows, struct rounded **out, struct error *err)
{
    struct rounded *r = *out = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "rounded weights", sizeof *r);
    enum status st = make(net, kernels, rows, r, err);
    if (st != ST_OK) {
        rounded_destroy(r);
        *out = NULL;
    }
    return st;
}

void rounded_destroy(struct rounded *r)
{
    if (!r) return;
    arena_destroy(r->arena);
    mem_free(r);
}

void rounded_set(struct rounded *r, const float *params)
{
    for (size_t i = 0; i < r->n; i++) {
        const struct rounded_weights *w = &r->weights[i];
        if (!w->kernels) continue;
        bf16_pack(false, w->in, w->out, params + w->w, w->ldw, w->forward);
        if (w->back) bf16_pack(true, w->out, w->in, params + w->w, w->ldw, w->back);
    }
}

static const struct rounded_weights *weights_of(const struct rounded *r, size_t i)
{
    return r->weights[i].kernels ? &r->weights[i] : NULL;
}

const struct rounded_weights *rounded_block(const struct rounded *r, size_t i)
{
    return r ? weights_of(r, i) : NULL;
}

const struct rounded_weights *rounded_layer(const struct rounded *r, size_t i)
{
    return r ? weights_of(r, r->n_blocks + i) : NULL;
}

bool rounded_narrow(const struct rounded *r, size_t i)
{
    return r != NULL && r->narrow[i];
}

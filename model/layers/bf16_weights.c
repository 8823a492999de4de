/* Decides which dense layers run in bf16, and keeps their rounded, packed weights. */
#include "model/layers/bf16_weights.h"

#include <assert.h>

struct bf16_weights {
    struct arena arena;
    size_t n, n_blocks;
    struct bf16_matrix *weights; /* [n] blocks, then layers; kernels is NULL in f32 */
    bool *narrow;                /* [n_layers] the layer's output is stored as bf16 */
};

bool bf16_weights_allow_block(const struct net *net, size_t block)
{
    assert(block < net->n_blocks);
    const struct net_block *b = &net->blocks[block];
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_unit *u = &net->units[b->first_unit + i];
        if (u->role == UNIT_TOWER && net->layers[u->first].linear) return false;
    }
    return true;
}

static void choose_products(const struct net *net, const struct bf16_kernels *kernels,
                            struct bf16_weights *r)
{
    for (size_t i = 0; i < net->n_blocks; i++) {
        const struct net_block *b = &net->blocks[i];
        if (b->src != NET_X && bf16_weights_allow_block(net, i))
            r->weights[i] = (struct bf16_matrix){
                .kernels = kernels, .in = b->in, .out = b->n, .w = b->w, .ldw = b->n};
    }
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        for (size_t j = u->first + 1; j < u->first + u->n_layers; j++) {
            const struct net_layer *l = &net->layers[j];
            if (l->linear && u->role == UNIT_TOWER) continue;
            r->weights[net->n_blocks + j] = (struct bf16_matrix){
                .kernels = kernels, .in = l->in, .out = l->out, .w = l->w, .ldw = l->ldw};
        }
    }
}

static void choose_narrow_layers(const struct net *net, struct bf16_weights *r)
{
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        for (size_t j = u->first; j + 1 < u->first + u->n_layers; j++) {
            const struct net_layer *l = &net->layers[j];
            r->narrow[j] = !l->linear && l->act == ACT_RELU && l->norm == NET_NONE &&
                           l->dropout.below == 0 &&
                           bf16_weights_of_layer(r, j + 1) != NULL;
        }
    }
}

/* One product writes the first layers of all units of a block, so either all of their
 * outputs are bf16 or none is. Gradient surgery (surgery.h) needs f32 gradients of a block
 * that several tasks' towers share. */
static void choose_narrow_blocks(const struct net *net, struct bf16_weights *r)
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

static enum status allocate(const struct net *net, const struct bf16_kernels *kernels,
                            size_t rows, struct bf16_weights *r, struct error *err)
{
    size_t widest = 0;
    uint32_t *scratch;
    r->n_blocks = net->n_blocks;
    r->n = net->n_blocks + net->n_layers;
    ARENA_ARRAY(&r->arena, r->weights, r->n);
    ARENA_ARRAY(&r->arena, r->narrow, net->n_layers);
    TRY(arena_status(&r->arena, "bf16 weights", err));
    choose_products(net, kernels, r);
    choose_narrow_layers(net, r);
    choose_narrow_blocks(net, r);
    for (size_t i = 0; i < r->n; i++)
        if (r->weights[i].kernels && r->weights[i].out > widest)
            widest = r->weights[i].out;
    /* These arrays start on cache lines, so that a row of an AMX tile is one line. */
    ARENA_ARRAY(&r->arena, scratch, bf16_packed(rows, widest));
    for (size_t i = 0; i < r->n; i++) {
        struct bf16_matrix *w = &r->weights[i];
        if (!w->kernels) continue;
        ARENA_ARRAY(&r->arena, w->forward, bf16_packed(w->in, w->out));
        if (rows > 0) ARENA_ARRAY(&r->arena, w->backward, bf16_packed(w->out, w->in));
        w->scratch = scratch;
    }
    return arena_status(&r->arena, "bf16 weights", err);
}

enum status bf16_weights_create(const struct net *net, const struct bf16_kernels *kernels,
                                size_t rows, struct bf16_weights **out, struct error *err)
{
    assert(kernels != NULL);
    struct bf16_weights *r = *out = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "bf16 weights", sizeof *r);
    enum status st = allocate(net, kernels, rows, r, err);
    if (st != ST_OK) {
        bf16_weights_destroy(r);
        *out = NULL;
    }
    return st;
}

void bf16_weights_destroy(struct bf16_weights *r)
{
    if (r) arena_close(&r->arena);
    mem_free(r);
}

void bf16_weights_update(struct bf16_weights *r, const float *params)
{
    for (size_t i = 0; i < r->n; i++) {
        const struct bf16_matrix *w = &r->weights[i];
        if (!w->kernels) continue;
        bf16_pack(false, w->in, w->out, params + w->w, w->ldw, w->forward);
        if (w->backward)
            bf16_pack(true, w->out, w->in, params + w->w, w->ldw, w->backward);
    }
}

static const struct bf16_matrix *weights_of(const struct bf16_weights *r, size_t i)
{
    assert(i < r->n);
    return r->weights[i].kernels ? &r->weights[i] : NULL;
}

const struct bf16_matrix *bf16_weights_of_block(const struct bf16_weights *r, size_t i)
{
    return r ? weights_of(r, i) : NULL;
}

const struct bf16_matrix *bf16_weights_of_layer(const struct bf16_weights *r, size_t i)
{
    return r ? weights_of(r, r->n_blocks + i) : NULL;
}

bool bf16_weights_narrow_output(const struct bf16_weights *r, size_t i)
{
    return r != NULL && r->narrow[i];
}

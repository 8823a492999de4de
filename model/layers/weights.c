/* Decides which dense layers run in bf16, and keeps their packed weights. */
#include "model/layers/weights.h"

#include <assert.h>

struct weights {
    struct arena arena;
    const struct bf16_kernels *bf16;
    size_t n;
    struct matrix *matrices; /* [n] the memory of the four arrays below; an unused matrix has `in` 0 */
    struct matrix *blocks, *blocks_backward, *layers, *ops;
    bool *narrow; /* [n_layers] the layer's output is stored as bf16 */
};

bool weights_allow_bf16(const struct net *net, size_t block)
{
    assert(block < net->n_blocks);
    const struct net_block *b = &net->blocks[block];
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_unit *u = &net->units[b->first_unit + i];
        if (u->role == UNIT_TOWER && net->layers[u->first].linear) return false;
    }
    return true;
}

static struct matrix block_matrix(const struct net_block *b)
{
    return (struct matrix){.in = b->in, .out = b->n, .w = b->w, .ldw = b->n};
}

static struct matrix block_backward_matrix(const struct net_block *b)
{
    return (struct matrix){
        .in = b->learns.end - b->learns.first, .out = b->n, .w = b->w + b->learns.first * b->n, .ldw = b->n};
}

static struct matrix op_matrix(const struct net_matrix *m)
{
    return (struct matrix){.in = m->in, .out = m->out, .w = m->w, .ldw = m->ldw};
}

static struct matrix layer_matrix(const struct net_layer *l)
{
    return (struct matrix){.in = l->in, .out = l->out, .w = l->w, .ldw = l->ldw};
}

/* Describes each weight matrix, and chooses f32 or bf16 for it. The first layer of a stack has no matrix of its own:
 * it is fused into a net_block, or into the model's first layer. */
static void choose_products(const struct net *net, const struct bf16_kernels *bf16, bool trains, struct weights *r)
{
    for (size_t i = 0; i < net->n_blocks; i++) {
        if (net->blocks[i].src == NET_X) continue;
        r->blocks[i] = block_matrix(&net->blocks[i]);
        r->blocks_backward[i] = block_backward_matrix(&net->blocks[i]);
        if (weights_allow_bf16(net, i)) r->blocks[i].bf16 = r->blocks_backward[i].bf16 = bf16;
    }
    for (size_t i = 0; i < net->n_matrices; i++) {
        const struct net_matrix *m = &net->matrices[i];
        r->ops[i] = op_matrix(m);
        if (!(trains ? m->trains_in_f32 : m->scores_in_f32)) r->ops[i].bf16 = bf16;
    }
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        for (size_t j = u->first + 1; j < u->first + u->n_layers; j++) {
            struct matrix *m = &r->layers[j];
            *m = layer_matrix(&net->layers[j]);
            if (!net->layers[j].linear || u->role != UNIT_TOWER) m->bf16 = bf16;
        }
    }
}

static void choose_narrow_layers(const struct net *net, struct weights *r)
{
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        for (size_t j = u->first; j + 1 < u->first + u->n_layers; j++) {
            const struct net_layer *l = &net->layers[j];
            r->narrow[j] = !l->linear && l->act == ACT_RELU && l->norm == NET_NONE && l->dropout.below == 0 &&
                           r->layers[j + 1].bf16 != NULL;
        }
    }
}

/* Decides which net_blocks store their outputs as bf16. A net_block computes the first layers of several MLPs as one
 * matrix product, so its output is bf16 only if all these layers allow that. The output stays in f32 if it receives
 * gradients from several tasks, because gradient surgery (surgery.h) needs f32 there. */
static void choose_narrow_blocks(const struct net *net, struct weights *r)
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

static enum status allocate(const struct net *net, const struct bf16_kernels *bf16, bool backward, struct weights *r,
                            struct error *err)
{
    r->n = 2 * net->n_blocks + net->n_layers + net->n_matrices;
    ARENA_ARRAY(&r->arena, r->matrices, r->n);
    ARENA_ARRAY(&r->arena, r->narrow, net->n_layers);
    TRY(arena_status(&r->arena, "packed weights", err));
    r->blocks = r->matrices;
    r->blocks_backward = r->blocks + net->n_blocks;
    r->layers = r->blocks_backward + net->n_blocks;
    r->ops = r->layers + net->n_layers;
    r->bf16 = bf16;
    choose_products(net, bf16, backward, r);
    choose_narrow_layers(net, r);
    choose_narrow_blocks(net, r);
    for (size_t i = 0; i < r->n; i++) {
        struct matrix *m = &r->matrices[i];
        if (m->bf16 == NULL && (!backward || m->ldw <= 1)) continue;
        bool is_block = m < r->blocks_backward, is_backward = !is_block && m < r->layers;
        if (!is_backward) matrix_keep_forward(m, &r->arena);
        if (backward && !is_block) matrix_keep_backward(m, &r->arena);
    }
    return arena_status(&r->arena, "packed weights", err);
}

enum status weights_create(const struct net *net, const struct bf16_kernels *bf16, bool backward, struct weights **out,
                           struct error *err)
{
    struct weights *r = *out = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "packed weights", sizeof *r);
    enum status st = allocate(net, bf16, backward, r, err);
    if (st != ST_OK) {
        weights_destroy(r);
        *out = NULL;
    }
    return st;
}

void weights_destroy(struct weights *r)
{
    if (r) arena_close(&r->arena);
    mem_free(r);
}

void weights_pack(const struct weights *r, const float *params, struct share *share)
{
    for (size_t i = 0; i < r->n; i++) matrix_pack(&r->matrices[i], params, share);
}

struct matrix weights_of_block(const struct weights *r, const struct net *net, size_t i)
{
    assert(i < net->n_blocks);
    return r ? r->blocks[i] : block_matrix(&net->blocks[i]);
}

struct matrix weights_of_layer(const struct weights *r, const struct net *net, size_t i)
{
    assert(i < net->n_layers);
    return r ? r->layers[i] : layer_matrix(&net->layers[i]);
}

struct matrix weights_of_block_backward(const struct weights *r, const struct net *net, size_t i)
{
    assert(i < net->n_blocks);
    return r ? r->blocks_backward[i] : block_backward_matrix(&net->blocks[i]);
}

struct matrix weights_of_op(const struct weights *r, const struct net *net, size_t i)
{
    assert(i < net->n_matrices);
    return r ? r->ops[i] : op_matrix(&net->matrices[i]);
}

const struct bf16_kernels *weights_bf16(const struct weights *r)
{
    return r ? r->bf16 : NULL;
}

bool weights_narrow_output(const struct weights *r, size_t i)
{
    return r != NULL && r->narrow[i];
}

/* The memory of activations (chunk.h). */
#include "model/chunk.h"

#include "model/chunk_bytes.h"
#include "model/layers/carver.h"
#include "model/layers/norm.h"

static size_t most_experts(const struct net *net)
{
    size_t n = 1;
    for (size_t i = 0; i < net->n_mixes; i++)
        if (net->mixes[i].n > n) n = net->mixes[i].n;
    return n;
}

/* Counts the experts that all gates mix together. An expert counts each time that it is read, even by the same gate. */
static size_t all_uses(const struct net *net)
{
    size_t n = 0;
    for (size_t i = 0; i < net->n_experts; i++) n += net->experts[i].n_seen;
    return n;
}

/* Lays out the chunk's buffers in `block`, and returns the floats that they need. */
static size_t place_buffers(const struct net *net, bool backward, float *block, struct level_chunk *c)
{
    struct carver carver = {.memory = block};
    for (size_t i = 0; i < net->n_buffers; i++) {
        size_t n = net->buffers[i].width * c->max;
        if (i != NET_Y) c->act[i] = carve(&carver, n);
        if (net->buffers[i].pre) c->pre[i] = carve(&carver, n);
        if (i != NET_Y && backward) c->grad[i] = carve(&carver, n);
    }
    if (!backward) return carver.used;
    for (size_t i = 0; i < net->n_layers; i++) {
        const struct net_layer *l = &net->layers[i];
        if (l->norm != NET_NONE) c->norm[l->norm] = carve(&carver, c->max * NORM_MEMORY(l->out));
    }
    return carver.used;
}

uint64_t level_chunk_bytes(const struct net *net, bool backward, size_t rows)
{
    uint64_t floats = 0;
    for (size_t i = 0; i < net->n_buffers; i++)
        floats += net->buffers[i].width * ((i == NET_Y ? 0U : 1U + backward) + net->buffers[i].pre);
    for (size_t i = 0; backward && i < net->n_layers; i++)
        if (net->layers[i].norm != NET_NONE) floats += NORM_MEMORY(net->layers[i].out);
    return (rows * floats + net->scratch) * sizeof(float);
}

enum status level_chunk_create(const struct net *net, bool backward, size_t rows, struct level_chunk **out,
                               struct error *err)
{
    struct level_chunk *c = *out = mem_zeroed(1, sizeof *c);
    if (c == NULL) return mem_error(err, "activations", sizeof *c);
    c->max = rows;
    c->is_scoring = !backward;
    ARENA_ARRAY(&c->arena, c->act, net->n_buffers);
    ARENA_ARRAY(&c->arena, c->grad, net->n_buffers);
    ARENA_ARRAY(&c->arena, c->act16, net->n_buffers);
    ARENA_ARRAY(&c->arena, c->grad16, net->n_buffers);
    ARENA_ARRAY(&c->arena, c->pre, net->n_buffers);
    ARENA_ARRAY(&c->arena, c->norm, net->n_norms);
    ARENA_ARRAY(&c->arena, c->rows, most_experts(net));
    ARENA_ARRAY(&c->arena, c->experts, net->n_experts);
    ARENA_ARRAY(&c->arena, c->uses, all_uses(net));
    ARENA_ARRAY(&c->arena, c->scratch, net->scratch);
    if (rows > 0 && arena_status(&c->arena, "activations", err) == ST_OK) {
        size_t floats = place_buffers(net, backward, NULL, c);
        float *block;
        if (backward)
            ARENA_WITH(mem_hot, &c->arena, block, floats);
        else
            ARENA_ARRAY(&c->arena, block, floats);
        place_buffers(net, backward, block, c);
    }
    if (arena_status(&c->arena, "activations", err) == ST_OK) return ST_OK;
    level_chunk_destroy(c);
    *out = NULL;
    return ST_NOMEM;
}

enum status level_chunk_use(struct level_chunk *c, const struct net *net, const struct weights *weights,
                            struct error *err)
{
    c->weights = weights;
    for (size_t i = 0; i < net->n_layers; i++) {
        size_t buf = net->layers[i].dst, n = net->buffers[buf].width * c->max;
        if (!weights_narrow_output(weights, i) || buf == NET_Y || c->act16[buf] != NULL) continue;
        ARENA_ARRAY(&c->arena, c->act16[buf], n);
        if (c->grad[buf] != NULL) ARENA_ARRAY(&c->arena, c->grad16[buf], n);
    }
    return arena_status(&c->arena, "activations", err);
}

void level_chunk_destroy(struct level_chunk *c)
{
    if (c != NULL) arena_close(&c->arena);
    mem_free(c);
}

void level_chunk_view(struct level_chunk *view, const struct net *net, const struct level_chunk *of, size_t first)
{
    for (size_t i = 0; i < net->n_buffers; i++) {
        size_t at = first * net->buffers[i].width;
        if (of->act[i] != NULL) view->act[i] = of->act[i] + at;
        if (of->grad[i] != NULL) view->grad[i] = of->grad[i] + at;
        if (of->act16[i] != NULL) view->act16[i] = of->act16[i] + at;
        if (of->grad16[i] != NULL) view->grad16[i] = of->grad16[i] + at;
        if (of->pre[i] != NULL) view->pre[i] = of->pre[i] + at;
    }
    if (net->n_norms == 0) return;
    for (size_t i = 0; i < net->n_layers; i++) {
        const struct net_layer *l = &net->layers[i];
        if (l->norm != NET_NONE && of->norm[l->norm] != NULL)
            view->norm[l->norm] = of->norm[l->norm] + first * NORM_MEMORY(l->out);
    }
}

/* Sums the lanes' dense gradients (dense_sums.h). The sums form a stack that works like a binary counter: a node is
 * added to the one below it whenever they are siblings. */
#include "worker/step/dense_sums.h"

#include <assert.h>

#include "common/base/bfloat16.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "common/net/wire.h"

enum {
    MAX_NODES = 2 * 32, /* the most partial sums at a time: two for each of the 32 levels of the lanes' tree */
    PIECE = 1024,       /* gradients are summed in pieces of so many floats, which fit the processor's cache */
    LINE_FLOATS = 16
};

struct addition {
    float *right;
    float *left;
};

struct dense_sums {
    struct dense_sums_spec spec;
    struct arena arena;
    size_t next_lane;
    struct wire_node nodes[MAX_NODES]; /* for each partial sum so far: the subtree of lanes that it covers */
    float *sums[MAX_NODES];
    size_t n_nodes;
    float **unused; /* a stack of free vectors, so that the next lane gets one that is in the cache */
    size_t n_unused;
    struct addition *additions; /* the additions for the lanes that were just computed, in their order */
    size_t n_additions;
};

size_t dense_sums_vectors(struct range lanes, size_t wave)
{
    size_t most = 0;
    for (size_t done = lanes.first; done < lanes.end; done += wave) {
        size_t n = smaller(wave, lanes.end - done);
        for (size_t lane = lanes.first; lane < done; n++) lane += (size_t)1 << wire_largest_node(lane, done).level;
        if (n > most) most = n;
    }
    return most;
}

enum status dense_sums_create(const struct dense_sums_spec *spec, struct dense_sums **out, struct error *err)
{
    assert(spec->wave > 0);
    struct dense_sums *d = mem_zeroed(1, sizeof *d);
    if (!d) return mem_error(err, "dense gradients", sizeof *d);
    d->spec = *spec;
    d->n_unused = dense_sums_vectors(spec->lanes, spec->wave);
    ARENA_ARRAY(&d->arena, d->additions, d->n_unused);
    ARENA_ARRAY(&d->arena, d->unused, d->n_unused);
    for (size_t i = 0; d->unused && i < d->n_unused; i++) ARENA_WITH(mem_hot, &d->arena, d->unused[i], spec->n_params);
    const enum status st = arena_status(&d->arena, "dense gradients", err);
    if (st == ST_OK)
        *out = d;
    else
        dense_sums_destroy(d);
    return st;
}

void dense_sums_destroy(struct dense_sums *d)
{
    if (!d) return;
    arena_close(&d->arena);
    mem_free(d);
}

void dense_sums_begin(struct dense_sums *d)
{
    for (size_t i = 0; i < d->n_nodes; i++)
        if (d->sums[i]) d->unused[d->n_unused++] = d->sums[i];
    d->n_nodes = 0;
    d->next_lane = d->spec.lanes.first;
}

static size_t next_wave(const struct dense_sums *d)
{
    return smaller(d->spec.wave, d->spec.lanes.end - d->next_lane);
}

float *dense_sums_place(const struct dense_sums *d, size_t i)
{
    assert(i < next_wave(d) && next_wave(d) <= d->n_unused);
    return d->unused[d->n_unused - next_wave(d) + i];
}

/* Plans the additions of gradients that become possible with the next lane. `sum` is that lane's gradient, or NULL. */
static void push(struct dense_sums *d, float *sum)
{
    struct wire_node node = {0, (uint32_t)d->next_lane++};
    while (node.index % 2 && d->n_nodes && d->nodes[d->n_nodes - 1].level == node.level) {
        float *left = d->sums[--d->n_nodes];
        if (left && sum) d->additions[d->n_additions++] = (struct addition){sum, left};
        if (left) sum = left;
        node = (struct wire_node){node.level + 1, node.index / 2};
    }
    assert(d->n_nodes < MAX_NODES);
    d->nodes[d->n_nodes] = node;
    d->sums[d->n_nodes++] = sum;
}

static void add_share(void *arg, size_t thread)
{
    const struct dense_sums *d = arg;
    const size_t lines = (d->spec.n_params + LINE_FLOATS - 1) / LINE_FLOATS;
    const struct range own = partition_part(lines, thread, threads_size(d->spec.threads));
    const size_t end = smaller(own.end * LINE_FLOATS, d->spec.n_params);
    for (size_t at = own.first * LINE_FLOATS; at < end; at += PIECE)
        for (const struct addition *a = d->additions; a < d->additions + d->n_additions; a++)
            (d->spec.bf16 ? bfloat16_add_both : vec_add)(smaller(PIECE, end - at), a->right + at, a->left + at);
}

void dense_sums_add(struct dense_sums *d, const struct batch *const *batches)
{
    const size_t wave = next_wave(d);
    assert(wave > 0);
    d->n_additions = 0;
    d->n_unused -= wave;
    float *const *grads = d->unused + d->n_unused;
    for (size_t i = 0; i < wave; i++) {
        push(d, batches[i]->n_rows ? grads[i] : NULL);
        if (!batches[i]->n_rows) d->unused[d->n_unused++] = grads[i];
    }
    for (size_t i = 0; i < d->n_additions; i++) d->unused[d->n_unused++] = d->additions[i].right;
    if (d->n_additions && d->spec.n_params) threads_run(d->spec.threads, "reduce", add_share, d);
}

float *const *dense_sums_of_parts(const struct dense_sums *d)
{
    assert(d->next_lane == d->spec.lanes.end);
    return d->sums;
}

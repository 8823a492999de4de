#include "model/metrics/health.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/order.h"
#include "common/math/fmath.h"
#include "model/metrics/watch.h"

/* A block: its index, then the watch's values. */
struct health {
    const struct model *m; /* must outlive it */
    size_t n_values, n_units;
    double *blocks; /* [n_blocks, 1 + n_values] in no order; the index as a number */
    size_t n_blocks, capacity; /* capacity counts doubles */
    uint8_t *alive; /* [n_units] */
    double *sum;    /* [n_values] */
    struct health_gate *gates;
    struct health_stack *stacks;
    size_t n_stacks;
    double *cosine;
    struct arena arena; /* owns all but blocks */
};

static size_t stride(const struct health *h)
{
    return 1 + h->n_values;
}

/* ---- making ---- */

/* The gate "gate/level0/click" is called "0/click". Any other keeps the name of its block. */
static const char *gate_label(const char *name)
{
    static const char prefix[] = "gate/level";
    return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : name;
}

static void name_gates(struct health *h)
{
    const struct net *net = &h->m->net;
    for (size_t i = 0; i < net->n_mixes; i++) {
        double *load = arena_take(&h->arena, net->mixes[i].n, sizeof *load);
        h->gates[i] = (struct health_gate){gate_label(net->mixes[i].name), net->mixes[i].n, load, NAN};
    }
}

static void name_stacks(struct health *h)
{
    const struct net *net = &h->m->net;
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        bool relu = false;
        for (size_t j = 0; j < u->n_layers; j++)
            relu |= watch_relu(&net->layers[u->first + j]);
        if (relu) h->stacks[h->n_stacks++] = (struct health_stack){u->name, NAN};
    }
}

static enum status fill(struct health *h, struct error *err)
{
    size_t K = h->m->n_tasks;
    h->n_values = watch_n_values(h->m);
    h->n_units = watch_n_units(h->m);
    ARENA_ARRAY(&h->arena, h->alive, h->n_units);
    ARENA_ARRAY(&h->arena, h->sum, h->n_values);
    ARENA_ARRAY(&h->arena, h->cosine, K * K);
    ARENA_ARRAY(&h->arena, h->gates, h->m->net.n_mixes);
    ARENA_ARRAY(&h->arena, h->stacks, h->m->net.n_units);
    TRY(arena_status(&h->arena, "health statistics", err));
    name_gates(h);
    name_stacks(h);
    return arena_status(&h->arena, "health statistics", err);
}

enum status health_create(const struct model *m, struct health **out, struct error *err)
{
    struct health *h = mem_zeroed(1, sizeof *h);
    *out = NULL;
    if (h == NULL) return mem_error(err, "health statistics", sizeof *h);
    h->m = m;
    enum status st = fill(h, err);
    if (st != ST_OK) {
        health_destroy(h);
        return st;
    }
    *out = h;
    return ST_OK;
}

void health_destroy(struct health *h)
{
    if (h == NULL) return;
    arena_close(&h->arena);
    mem_free(h->blocks);
    mem_free(h);
}

/* ---- collecting ---- */

static enum status room(struct health *h, size_t n, struct error *err)
{
    return ARRAY_NEED(h->blocks, h->capacity, (h->n_blocks + n) * stride(h), "health statistics", err);
}

static void join_alive(struct health *h, const uint8_t *alive)
{
    for (size_t i = 0; i < h->n_units; i++) h->alive[i] |= alive[i];
}

enum status health_take(struct health *h, uint64_t block, struct watch *w,
                        struct error *err)
{
    TRY(room(h, 1, err));
    double *at = h->blocks + h->n_blocks++ * stride(h);
    at[0] = (double)block;
    memcpy(at + 1, w->values, h->n_values * sizeof *at);
    memset(w->values, 0, h->n_values * sizeof *at);
    join_alive(h, w->alive);
    return ST_OK;
}

/* ---- results ---- */

static void add_blocks(struct health *h, double *sum)
{
    if (h->n_blocks > 1)
        qsort(h->blocks, h->n_blocks, stride(h) * sizeof(double), order_doubles);
    for (size_t i = 0; i < h->n_blocks; i++)
        for (size_t v = 0; v < h->n_values; v++) sum[v] += h->blocks[i * stride(h) + 1 + v];
}

/* The state is the sums, then the flags of the units that are alive. */
static void add_own(void *arg, void *state)
{
    struct health *h = arg;
    uint8_t *alive = (uint8_t *)state + h->n_values * sizeof(double);
    add_blocks(h, state);
    for (size_t i = 0; i < h->n_units; i++) alive[i] |= h->alive[i];
}

enum status health_combine(struct health *h, const struct team *team, struct error *err)
{
    size_t bytes = h->n_values * sizeof(double) + h->n_units;
    double *state = mem_zeroed(1, bytes);
    enum status st = state ? room(h, 1, err) : mem_error(err, "health statistics", bytes);
    st = team_agree(team, st, err);
    if (st == ST_OK) st = team_fold(team, state, bytes, add_own, h, err);
    if (st == ST_OK) {
        h->n_blocks = 1;
        h->blocks[0] = 0;
        memcpy(h->blocks + 1, state, h->n_values * sizeof *state);
        join_alive(h, (const uint8_t *)(state + h->n_values));
    }
    mem_free(state);
    return st;
}

/* Gives what follows in the sums. */
static const double *make_gates(struct health *h)
{
    const double *v = h->sum;
    double rows = h->sum[h->n_values - 1];
    for (size_t i = 0; i < h->m->net.n_mixes; i++) {
        struct health_gate *g = &h->gates[i];
        for (size_t e = 0; e < g->n; e++, v++) g->load[e] = rows > 0 ? *v / rows : NAN;
        bool several = rows > 0 && g->n > 1;
        g->entropy = several ? *v / rows / fmath_log((double)g->n) : NAN;
        v++;
    }
    return v;
}

static void make_stacks(struct health *h)
{
    const struct net *net = &h->m->net;
    const uint8_t *alive = h->alive;
    size_t at = 0;
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        size_t n = 0, dead = 0;
        for (size_t j = 0; j < u->n_layers; j++) {
            const struct net_layer *l = &net->layers[u->first + j];
            if (!watch_relu(l)) continue;
            for (size_t k = 0; k < l->out; k++) dead += !alive[k];
            alive += l->out;
            n += l->out;
        }
        if (n > 0) h->stacks[at++].dead = (double)dead / (double)n;
    }
}

static void make_cosine(struct health *h, const double *gram)
{
    size_t K = h->m->n_tasks;
    for (size_t j = 0; j < K; j++)
        for (size_t k = 0; k < K; k++) {
            double square = gram[j * K + j] * gram[k * K + k];
            h->cosine[j * K + k] =
                square > 0 ? gram[j * K + k] / __builtin_sqrt(square) : NAN;
        }
}

enum status health_finalize(struct health *h, struct health_result *out,
                            struct error *err)
{
    memset(h->sum, 0, h->n_values * sizeof *h->sum);
    add_blocks(h, h->sum);
    for (size_t i = 1; i < h->n_blocks; i++)
        if (h->blocks[i * stride(h)] == h->blocks[(i - 1) * stride(h)])
            return error_set(err, ST_INTERNAL, "model health statistics: block %.0f of the examples was counted twice",
                             h->blocks[i * stride(h)]);
    const double *gram = make_gates(h);
    bool meet = gram < h->sum + h->n_values - 1;
    make_stacks(h);
    if (meet) make_cosine(h, gram);
    *out = (struct health_result){.n_gates = h->m->net.n_mixes,
                                  .n_stacks = h->n_stacks,
                                  .n_tasks = h->m->n_tasks,
                                  .gates = h->gates,
                                  .stacks = h->stacks,
                                  .cosine = meet ? h->cosine : NULL};
    return ST_OK;
}

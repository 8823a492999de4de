/* Threads split the dense gradient by range and take whole tables one at a time. The
 * order of additions depends on neither. */
#include "ps/rank/combine.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"
#include "ps/join.h"

/* A maximal aligned subtree of the lanes, with the sum of its gradients. */
struct subtree {
    struct wire_node node;
    struct join_plan plan;
    float *dense;          /* [n_dense] */
    struct wire_run *runs; /* [n_tables] */
    struct buffer *memory; /* [n_tables] of the runs */
};

enum { MAX_SUBTREES = 2 * 32 }; /* at most two on each level */

struct combine {
    struct combine_spec spec;
    struct arena arena;
    struct subtree subtrees[MAX_SUBTREES];
    struct wire_part parts[MAX_SUBTREES];
    size_t n_subtrees;
    struct wire_keys *keys; /* [n_tables] */
    struct join_work *work; /* [threads] */

    /* The state of the current call. */
    const struct wire_step *in;
    struct combine_pull *pulls;
    atomic_size_t next_table, failed_bytes; /* failed_bytes: of a failed allocation */
};

/* ---- making ---- */

static void add_subtree(struct combine *c, struct wire_node node)
{
    assert(c->n_subtrees < MAX_SUBTREES);
    struct subtree *s = &c->subtrees[c->n_subtrees++];
    s->node = node;
    ARENA_WITH(mem_array, &c->arena, s->dense, c->spec.n_dense);
    ARENA_ARRAY(&c->arena, s->runs, c->spec.n_tables);
    ARENA_ARRAY(&c->arena, s->memory, c->spec.n_tables);
    join_plan_make(&c->arena, c->spec.n_lanes, c->spec.bf16, &s->plan);
}

static enum status fill(struct combine *c, struct error *err)
{
    const struct combine_spec *spec = &c->spec;
    size_t n_threads = threads_size(spec->threads), max_dim = 1;
    ARENA_ARRAY(&c->arena, c->keys, spec->n_tables);
    ARENA_ARRAY(&c->arena, c->work, n_threads);
    for (size_t t = 0; t < spec->n_tables; t++)
        if (spec->dim[t] > max_dim) max_dim = spec->dim[t];
    for (size_t i = 0; c->work && i < n_threads; i++)
        join_work_make(&c->arena, spec->n_lanes, max_dim, &c->work[i]);
    for (size_t lane = spec->lanes.first; lane < spec->lanes.end;) {
        struct wire_node node = wire_largest_node(lane, spec->lanes.end);
        add_subtree(c, node);
        lane += (size_t)1 << node.level;
    }
    return arena_status(&c->arena, "gradient sums of this host's workers", err);
}

enum status combine_create(const struct combine_spec *spec, struct combine **out,
                           struct error *err)
{
    struct combine *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "gradient sums of this host's workers", sizeof *c);
    c->spec = *spec;
    enum status st = fill(c, err);
    if (st == ST_OK)
        *out = c;
    else
        combine_destroy(c);
    return st;
}

void combine_destroy(struct combine *c)
{
    if (!c) return;
    for (struct subtree *s = c->subtrees; s < c->subtrees + c->n_subtrees; s++)
        for (size_t t = 0; s->memory && t < c->spec.n_tables; t++)
            buffer_close(&s->memory[t]);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- the work of the threads ---- */

static void *reserve(struct combine *c, struct buffer *b, size_t bytes)
{
    void *p = wire_scratch(b, bytes);
    if (!p) atomic_store(&c->failed_bytes, bytes + 1);
    return p;
}

static void sum_dense(struct subtree *s, struct join_work *work, struct range floats)
{
    for (size_t f = floats.first; s->plan.n_parts && f < floats.end; f += DENSE_BLOCK) {
        size_t n = floats.end - f < DENSE_BLOCK ? floats.end - f : DENSE_BLOCK;
        memcpy(s->dense + f, join_dense(&s->plan, work, f, n), n * sizeof *s->dense);
    }
}

static void sum_rows(struct combine *c, struct subtree *s, struct join_work *work,
                     size_t table)
{
    size_t dim = c->spec.dim[table], most = 0, n = 0;
    for (size_t i = 0; i < s->plan.n_parts; i++) most += s->plan.parts[i]->runs[table].n;
    size_t row_bytes = sizeof(uint64_t) + sizeof(uint32_t) + dim * sizeof(float);
    uint64_t *keys = reserve(c, &s->memory[table], most * row_bytes);
    if (!keys) return;
    uint32_t *counts = (void *)(keys + most);
    float *grads = (void *)(counts + most);
    struct join_rows rows;
    const struct range all = {0, N_BUCKETS};
    join_runs_begin(&s->plan, work, table, all, all);
    for (; join_runs_next(&s->plan, work, dim, &rows); n += rows.n) {
        memcpy(keys + n, rows.keys, rows.n * sizeof *keys);
        memcpy(counts + n, rows.counts, rows.n * sizeof *counts);
        memcpy(grads + n * dim, rows.grads, rows.n * dim * sizeof *grads);
    }
    s->runs[table] = (struct wire_run){n, keys, counts, grads};
}

/* The smallest key at the workers' cursors at[n_workers], or NULL when all are at their
 * end. */
static const uint64_t *least_key(const struct combine *c, size_t table, const size_t *at)
{
    const uint64_t *least = NULL;
    for (size_t w = 0; w < c->spec.n_workers; w++) {
        const struct wire_keys *k = &c->in[w].pulls[table];
        if (at[w] < k->n && (!least || partition_before(k->keys[at[w]], *least)))
            least = &k->keys[at[w]];
    }
    return least;
}

static void unite_keys(struct combine *c, size_t table)
{
    struct combine_pull *p = &c->pulls[table];
    size_t workers = c->spec.n_workers, most = 0;
    for (size_t w = 0; w < workers; w++) most += c->in[w].pulls[table].n;
    size_t *at = reserve(c, &p->memory,
                         (2 * workers + 1) * sizeof *at +
                             most * (sizeof(uint64_t) + sizeof *p->indices));
    if (!at) return;
    p->first = at + workers;
    uint64_t *keys = (void *)(p->first + workers + 1);
    p->indices = (void *)(keys + most);
    p->n = p->first[0] = 0;
    for (size_t w = 0; w < workers; w++) {
        at[w] = 0;
        p->first[w + 1] = p->first[w] + c->in[w].pulls[table].n;
    }
    for (const uint64_t *key; (key = least_key(c, table, at)); keys[p->n++] = *key)
        for (size_t w = 0; w < workers; w++) {
            const struct wire_keys *k = &c->in[w].pulls[table];
            if (at[w] < k->n && k->keys[at[w]] == *key)
                p->indices[p->first[w] + at[w]++] = (uint32_t)p->n;
        }
    c->keys[table] = (struct wire_keys){p->n, keys};
}

static void combine_phase(void *arg, size_t thread)
{
    struct combine *c = arg;
    struct join_work *work = &c->work[thread];
    struct range floats =
        partition_dense(c->spec.n_dense, thread, threads_size(c->spec.threads));
    for (size_t i = 0; i < c->n_subtrees; i++) sum_dense(&c->subtrees[i], work, floats);
    for (size_t t; (t = atomic_fetch_add(&c->next_table, 1)) < c->spec.n_tables;) {
        for (size_t i = 0; i < c->n_subtrees; i++) sum_rows(c, &c->subtrees[i], work, t);
        unite_keys(c, t);
    }
}

/* ---- a step ---- */

static enum status add_part(struct combine *c, const struct wire_part *p,
                            struct error *err)
{
    for (struct subtree *s = c->subtrees; s < c->subtrees + c->n_subtrees; s++)
        if (p->node.level <= s->node.level &&
            p->node.index >> (s->node.level - p->node.level) == s->node.index)
            return join_plan_add(&s->plan, p, err);
    return error_set(
        err, ST_PEER,
        "received a partial gradient sum (tree level %u, index %u) for lanes that "
        "another host computes",
        p->node.level, p->node.index);
}

static enum status plan(struct combine *c, uint32_t *flags, struct error *err)
{
    for (size_t i = 0; i < c->n_subtrees; i++) join_plan_clear(&c->subtrees[i].plan);
    for (const struct wire_step *m = c->in; m < c->in + c->spec.n_workers; m++) {
        if (m->step != c->in->step ||
            (m->flags ^ c->in->flags) & (WIRE_NO_PUSH | WIRE_NO_PULL))
            return error_set(
                err, ST_PEER,
                "the workers of this host are out of sync at step %llu: their step "
                "numbers or push and pull flags differ",
                (unsigned long long)m->step);
        *flags |= m->flags;
        for (size_t i = 0; i < m->n_parts; i++) TRY(add_part(c, &m->parts[i], err));
    }
    for (size_t i = 0; i < c->n_subtrees; i++)
        TRY(join_plan_finish(&c->subtrees[i].plan, err));
    return ST_OK;
}

enum status combine_steps(struct combine *c, const struct wire_step *in,
                          struct combine_pull *pulls, struct wire_step *out,
                          struct error *err)
{
    *out = (struct wire_step){.step = in->step,
                              .n_tables = c->spec.n_tables,
                              .n_dense = c->spec.n_dense,
                              .parts = c->parts,
                              .pulls = c->keys};
    c->in = in;
    c->pulls = pulls;
    c->next_table = c->failed_bytes = 0;
    TRY(plan(c, &out->flags, err));
    threads_run(c->spec.threads, "combine", combine_phase, c);
    if (c->failed_bytes)
        return mem_error(err, "gradient sums of this host's workers", c->failed_bytes);
    for (const struct subtree *s = c->subtrees; s < c->subtrees + c->n_subtrees; s++)
        if (s->plan.n_parts)
            c->parts[out->n_parts++] =
                (struct wire_part){.node = s->node, .dense = s->dense, .runs = s->runs};
    return ST_OK;
}

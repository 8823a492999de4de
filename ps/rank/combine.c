/* Combines the step messages of several workers (combine.h). Threads split the dense gradient by range, and each
 * table's keys by hash range; the order of additions depends on neither. A thread knows how many distinct keys it
 * has only after merging them, so their position in the combined message is unknown at first. It therefore merges
 * into a staging array, and copies the result into the message after a barrier. */
#include "ps/rank/combine.h"

#include <assert.h>
#include <string.h>

#include "common/base/bucket_range.h"
#include "common/base/mem.h"
#include "common/net/same_keys.h"
#include "common/net/step_halves.h"
#include "ps/join.h"

/* The arrays of one table's keys, their occurrence counts and their gradients. */
struct run_arrays {
    uint64_t *keys;
    uint32_t *counts;
    float *grads;
};

/* One table's gradients, summed over a subtree of the lanes. */
struct table_sum {
    struct buffer memory;
    struct run_arrays joined, staged;
};

/* The keys that one thread has merged into the staging array, before they are copied into the combined message. */
struct staged {
    size_t first, n;
};

/* One thread's memory for merging the workers' messages. */
struct combiner {
    struct join_work work;
    /* [n_tables, n_subtrees + 1] The keys that this thread has merged. Each table has one list of gradient keys for
     * each subtree of lanes, and then one of the pulled keys. */
    struct staged *shares;
    struct range *keys;     /* [n_tables, n_workers] the range of each worker's pulled keys that this thread merges */
    struct key_merge merge; /* merges this thread's ranges of the workers' pulled keys */
};

/* The summed gradients of some lanes. Lanes are always summed along one fixed binary tree, and this is a maximal
 * subtree of it whose lanes all belong to the combined workers. */
struct subtree {
    struct wire_node node;
    struct join_plan plan;
    float *dense;           /* [n_dense] the summed gradient of the dense parameters */
    struct wire_run *runs;  /* [n_tables] each table's keys, counts and summed gradients */
    struct table_sum *sums; /* [n_tables] the memory for each table's keys and summed gradients in `runs` */
};

enum { MAX_SUBTREES = 2 * 32 }; /* a range of lanes has at most two maximal subtrees on each level */

struct combine {
    struct combine_spec spec;
    struct arena arena;
    struct subtree subtrees[MAX_SUBTREES];
    struct wire_part parts[MAX_SUBTREES];
    size_t n_subtrees;
    struct wire_keys *keys; /* [n_tables] the distinct keys that the workers pull */
    /* [n_tables] Links the tables whose gradients have the same keys, so these are merged once. */
    struct join_chain *chains;
    struct combiner *combiners; /* [n_threads] each thread's working memory */
    size_t n_threads;

    /* The state of the current call. */
    const struct wire_step *in;
    struct combine_pull *pulls;
};

/* ---- making ---- */

static void add_subtree(struct combine *c, struct wire_node node)
{
    assert(c->n_subtrees < MAX_SUBTREES);
    struct subtree *s = &c->subtrees[c->n_subtrees++];
    s->node = node;
    ARENA_WITH(mem_array, &c->arena, s->dense, c->spec.n_dense);
    ARENA_ARRAY(&c->arena, s->runs, c->spec.n_tables);
    ARENA_ARRAY(&c->arena, s->sums, c->spec.n_tables);
    join_plan_make(&c->arena, c->spec.n_lanes, c->spec.bf16, &s->plan);
}

static enum status fill(struct combine *c, struct error *err)
{
    const struct combine_spec *spec = &c->spec;
    size_t max_dim = 1;
    c->n_threads = threads_size(spec->threads);
    ARENA_ARRAY(&c->arena, c->keys, spec->n_tables);
    ARENA_ARRAY(&c->arena, c->chains, spec->n_tables);
    ARENA_ARRAY(&c->arena, c->combiners, c->n_threads);
    for (size_t t = 0; t < spec->n_tables; t++)
        if (spec->dim[t] > max_dim) max_dim = spec->dim[t];
    for (size_t lane = spec->lanes.first; lane < spec->lanes.end;) {
        struct wire_node node = wire_largest_node(lane, spec->lanes.end);
        add_subtree(c, node);
        lane += (size_t)1 << node.level;
    }
    for (struct combiner *x = c->combiners; x && x < c->combiners + c->n_threads; x++) {
        join_work_make(&c->arena, spec->n_lanes, max_dim, &x->work);
        ARENA_ARRAY(&c->arena, x->shares, spec->n_tables * (c->n_subtrees + 1));
        ARENA_ARRAY(&c->arena, x->keys, spec->n_tables * spec->n_workers);
        key_merge_make(&c->arena, spec->n_workers, &x->merge);
    }
    return arena_status(&c->arena, "gradient sums of this host's workers", err);
}

enum status combine_create(const struct combine_spec *spec, struct combine **out, struct error *err)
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
        for (size_t t = 0; s->sums && t < c->spec.n_tables; t++) buffer_close(&s->sums[t].memory);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- memory for a step ---- */

static enum status no_memory(size_t bytes, struct error *err)
{
    return mem_error(err, "gradient sums of this host's workers", bytes);
}

static enum status reserve_sum(struct subtree *s, size_t table, size_t dim, struct error *err)
{
    struct table_sum *sum = &s->sums[table];
    size_t most = 0;
    for (size_t i = 0; i < s->plan.n_parts; i++) most += s->plan.parts[i]->runs[table].n;
    size_t bytes = 2 * most * (sizeof(uint64_t) + sizeof(uint32_t) + dim * sizeof(float));
    uint64_t *keys = wire_scratch(&sum->memory, bytes);
    if (!keys) return no_memory(bytes, err);
    uint32_t *counts = (void *)(keys + 2 * most);
    float *grads = (void *)(counts + 2 * most);
    sum->joined = (struct run_arrays){keys, counts, grads};
    sum->staged = (struct run_arrays){keys + most, counts + most, grads + most * dim};
    return ST_OK;
}

/* Reserves the memory for merging the keys that the workers pull from one table. It holds each worker's offset
 * (first[]), the merged keys, a staging array of the same size, and each pulled key's index among the merged ones. */
static enum status reserve_pull(struct combine *c, size_t table, struct error *err)
{
    struct combine_pull *p = &c->pulls[table];
    size_t workers = c->spec.n_workers, most = 0;
    for (size_t w = 0; w < workers; w++) most += c->in[w].pulls[table].n;
    size_t bytes = (workers + 1) * sizeof *p->first + most * (2 * sizeof(uint64_t) + sizeof *p->indices);
    p->first = wire_scratch(&p->memory, bytes);
    if (!p->first) return no_memory(bytes, err);
    p->first[0] = 0;
    for (size_t w = 0; w < workers; w++) p->first[w + 1] = p->first[w] + c->in[w].pulls[table].n;
    p->indices = (void *)((uint64_t *)(void *)(p->first + workers + 1) + 2 * most);
    return ST_OK;
}

/* Returns the array into which a thread merges its range of the keys that the workers pull. That is the staging
 * array, except for thread 0, whose keys begin the combined list and so can be written in place. */
static uint64_t *pull_keys(const struct combine *c, size_t table, size_t thread)
{
    const struct combine_pull *p = &c->pulls[table];
    uint64_t *united = (void *)(p->first + c->spec.n_workers + 1);
    return thread ? united + p->first[c->spec.n_workers] : united;
}

/* ---- the work of the threads ---- */

static const struct range all_buckets = {0, N_BUCKETS};

/* Returns one list of the keys that a thread has merged for a table. With `which` below n_subtrees, these are the
 * keys with gradients in that subtree of lanes. With n_subtrees, they are the keys that the workers pull. */
static struct staged *staged_by(const struct combine *c, size_t thread, size_t table, size_t which)
{
    return &c->combiners[thread].shares[table * (c->n_subtrees + 1) + which];
}

/* Returns where a thread's merged keys of one table begin in the combined list: the number of keys that all lower
 * threads have. `which` selects the list, as in staged_by(). */
static size_t keys_before(const struct combine *c, size_t thread, size_t table, size_t which)
{
    size_t n = 0;
    for (size_t i = 0; i < thread; i++) n += staged_by(c, i, table, which)->n;
    return n;
}

static void sum_dense(struct subtree *s, struct join_work *work, struct range floats)
{
    for (size_t f = floats.first; s->plan.n_parts && f < floats.end; f += DENSE_BLOCK) {
        size_t n = floats.end - f < DENSE_BLOCK ? floats.end - f : DENSE_BLOCK;
        memcpy(s->dense + f, join_dense(&s->plan, work, f, n), n * sizeof *s->dense);
    }
}

static void put_rows(const struct run_arrays *to, size_t at, const struct wire_run *rows, size_t dim)
{
    memcpy(to->keys + at, rows->keys, rows->n * sizeof *to->keys);
    memcpy(to->counts + at, rows->counts, rows->n * sizeof *to->counts);
    memcpy(to->grads + at * dim, rows->grads, rows->n * dim * sizeof *to->grads);
}

static void sum_rows(const struct combine *c, size_t thread, size_t table, size_t subtree)
{
    const struct subtree *s = &c->subtrees[subtree];
    const struct run_arrays *to = thread ? &s->sums[table].staged : &s->sums[table].joined;
    struct join_work *work = &c->combiners[thread].work;
    size_t dim = c->spec.dim[table];
    struct staged share = {0};
    join_runs_begin(&s->plan, work, table, all_buckets, partition_buckets(thread, c->n_threads));
    for (size_t i = 0; i < s->plan.n_parts; i++) share.first += join_runs_range(work, i).first;
    for (struct join_rows r; join_runs_next(&s->plan, work, dim, &r); share.n += r.n)
        put_rows(to, share.first + share.n, &(struct wire_run){r.n, r.keys, r.counts, r.grads}, dim);
    *staged_by(c, thread, table, subtree) = share;
}

static void place_rows(const struct combine *c, size_t thread, size_t table, size_t subtree)
{
    const struct subtree *s = &c->subtrees[subtree];
    const struct run_arrays *from = &s->sums[table].staged, *to = &s->sums[table].joined;
    const struct staged *share = staged_by(c, thread, table, subtree);
    size_t at = keys_before(c, thread, table, subtree), dim = c->spec.dim[table];
    const struct wire_run staged = {share->n, from->keys + share->first, from->counts + share->first,
                                    from->grads + share->first * dim};
    if (thread) put_rows(to, at, &staged, dim);
    if (thread + 1 == c->n_threads) s->runs[table] = (struct wire_run){at + share->n, to->keys, to->counts, to->grads};
}

/* Merges a thread's range of the keys that the workers pull from one table. The indices that it records count from
 * the start of that range. */
static void unite_keys(const struct combine *c, size_t thread, size_t table)
{
    const struct combine_pull *p = &c->pulls[table];
    size_t workers = c->spec.n_workers;
    struct key_merge *merge = &c->combiners[thread].merge;
    struct range *own = c->combiners[thread].keys + table * workers;
    struct staged share = {0};
    for (size_t w = 0; w < workers; w++) {
        const struct wire_keys *k = &c->in[w].pulls[table];
        own[w] = bucket_range(k->keys, k->n, all_buckets, partition_buckets(thread, c->n_threads));
        key_merge_set(merge, w, k->keys, own[w]);
        share.first += own[w].first;
    }
    uint64_t *keys = pull_keys(c, table, thread) + share.first;
    for (key_merge_begin(merge, workers); !key_merge_ended(merge);) {
        const uint64_t key = keys[share.n] = key_merge_key(merge);
        const struct key_source from = key_merge_take(merge);
        p->indices[p->first[from.list] + from.index] = (uint32_t)share.n;
        share.n += !key_merge_is_at(merge, key);
    }
    *staged_by(c, thread, table, c->n_subtrees) = share;
}

static void place_keys(const struct combine *c, size_t thread, size_t table)
{
    struct combine_pull *p = &c->pulls[table];
    const struct staged *share = staged_by(c, thread, table, c->n_subtrees);
    const struct range *own = c->combiners[thread].keys + table * c->spec.n_workers;
    size_t at = keys_before(c, thread, table, c->n_subtrees);
    uint64_t *keys = pull_keys(c, table, 0);
    if (thread) memcpy(keys + at, pull_keys(c, table, thread) + share->first, share->n * sizeof *keys);
    if (at)
        for (size_t w = 0; w < c->spec.n_workers; w++)
            for (size_t i = own[w].first; i < own[w].end; i++) p->indices[p->first[w] + i] += (uint32_t)at;
    if (thread + 1 < c->n_threads) return;
    p->n = at + share->n;
    c->keys[table] = (struct wire_keys){p->n, keys};
}

static void combine_phases(void *arg, size_t thread)
{
    struct combine *c = arg;
    struct range floats = partition_dense(wire_dense_floats(c->in->flags, c->spec.n_dense), thread, c->n_threads);
    for (size_t i = 0; i < c->n_subtrees; i++) sum_dense(&c->subtrees[i], &c->combiners[thread].work, floats);
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        for (size_t i = 0; i < c->n_subtrees; i++) sum_rows(c, thread, t, i);
        unite_keys(c, thread, t);
    }
    threads_barrier(c->spec.threads, thread, "place combined rows");
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        for (size_t i = 0; i < c->n_subtrees; i++) place_rows(c, thread, t, i);
        place_keys(c, thread, t);
    }
}

/* ---- a step ---- */

static enum status add_part(struct combine *c, const struct wire_part *p, struct error *err)
{
    for (struct subtree *s = c->subtrees; s < c->subtrees + c->n_subtrees; s++)
        if (p->node.level <= s->node.level && p->node.index >> (s->node.level - p->node.level) == s->node.index)
            return join_plan_add(&s->plan, p, err);
    return error_set(err, ST_PEER,
                     "received a partial gradient sum (tree level %u, index %u) for lanes that "
                     "another host computes",
                     p->node.level, p->node.index);
}

static enum status plan(struct combine *c, uint32_t *flags, struct error *err)
{
    for (size_t i = 0; i < c->n_subtrees; i++) join_plan_clear(&c->subtrees[i].plan);
    for (const struct wire_step *m = c->in; m < c->in + c->spec.n_workers; m++) {
        if (m->step != c->in->step || (m->flags ^ c->in->flags) & (WIRE_NO_PUSH | WIRE_NO_PULL | WIRE_HALVES))
            return error_set(err, ST_PEER,
                             "the workers of this host are out of sync at step %llu: their step "
                             "numbers or push and pull flags differ",
                             (unsigned long long)m->step);
        *flags |= m->flags;
        for (size_t i = 0; i < m->n_parts; i++) TRY(add_part(c, &m->parts[i], err));
    }
    for (size_t i = 0; i < c->n_subtrees; i++) TRY(join_plan_finish(&c->subtrees[i].plan, err));
    return ST_OK;
}

/* Makes tables that share one list of keys in the workers' messages share it in the combined message too. */
static void share_runs(const struct combine *c, const struct subtree *s)
{
    join_plan_chains(&s->plan, c->spec.n_tables, c->chains);
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        s->runs[t].keys = s->runs[c->chains[t].first].keys;
        s->runs[t].counts = s->runs[c->chains[t].first].counts;
    }
}

static void share_pulls(const struct combine *c)
{
    const struct wire_step *end = c->in + c->spec.n_workers;
    struct same_keys same;
    same_keys_begin(&same, c->spec.n_tables);
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        const struct wire_step *m = c->in;
        while (m + 1 < end && !m->pulls[t].n) m++;
        const size_t earlier = same_keys_add(&same, t, m->pulls[t]);
        bool follows = earlier != t;
        for (m = c->in; follows && m < end; m++) follows = same_keys_in_pulls(&m->pulls[earlier], &m->pulls[t]);
        if (follows) c->keys[t] = c->keys[earlier];
    }
}

enum status combine_steps(struct combine *c, const struct wire_step *in, struct combine_pull *pulls,
                          struct wire_step *out, struct error *err)
{
    *out = (struct wire_step){.step = in->step,
                              .n_tables = c->spec.n_tables,
                              .n_dense = c->spec.n_dense,
                              .parts = c->parts,
                              .pulls = c->keys};
    c->in = in;
    c->pulls = pulls;
    TRY(plan(c, &out->flags, err));
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        for (size_t i = 0; i < c->n_subtrees; i++) TRY(reserve_sum(&c->subtrees[i], t, c->spec.dim[t], err));
        TRY(reserve_pull(c, t, err));
    }
    threads_run(c->spec.threads, "combine", combine_phases, c);
    for (size_t i = 0; i < c->n_subtrees; i++) share_runs(c, &c->subtrees[i]);
    share_pulls(c);
    for (const struct subtree *s = c->subtrees; s < c->subtrees + c->n_subtrees; s++)
        if (s->plan.n_parts)
            c->parts[out->n_parts++] = (struct wire_part){.node = s->node, .dense = s->dense, .runs = s->runs};
    return ST_OK;
}

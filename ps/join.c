#include "ps/join.h"

#include <assert.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/bucket_range.h"
#include "common/base/mem.h"
#include "common/net/same_keys.h"

/* ---- plan ---- */

static size_t tree_levels(size_t n_lanes)
{
    size_t levels = 0;
    while (((size_t)1 << levels) < n_lanes) levels++;
    return levels;
}

void join_plan_make(struct arena *a, size_t n_lanes, bool bf16, struct join_plan *p)
{
    *p = (struct join_plan){.n_lanes = n_lanes, .bf16 = bf16};
    ARENA_ARRAY(a, p->parts, n_lanes);
    ARENA_ARRAY(a, p->ops, 2 * n_lanes);
}

void join_plan_clear(struct join_plan *p)
{
    p->n_parts = p->n_ops = p->depth = 0;
}

static uint64_t first_lane(const struct wire_part *part)
{
    return (uint64_t)part->node.index << part->node.level;
}

static uint64_t end_lane(const struct wire_part *part)
{
    return ((uint64_t)part->node.index + 1) << part->node.level;
}

enum status join_plan_add(struct join_plan *p, const struct wire_part *part,
                          struct error *err)
{
    if (p->n_parts == p->n_lanes)
        return error_set(err, ST_PEER,
                         "received more than %zu partial gradient sums in one step", p->n_lanes);
    if (part->node.level > 31 || first_lane(part) >= p->n_lanes)
        return error_set(err, ST_PEER,
                         "received a partial gradient sum (tree level %u, index %u) that lies "
                         "outside the job's %zu lanes",
                         part->node.level, part->node.index, p->n_lanes);
    size_t i = p->n_parts++;
    for (; i && first_lane(p->parts[i - 1]) > first_lane(part); i--)
        p->parts[i] = p->parts[i - 1];
    p->parts[i] = part;
    return ST_OK;
}

/* Emits the program of the subtree that starts at part *next; true when it holds
 * a part. The recursion is as deep as the tree, at most 32. */
static bool plan_subtree(struct join_plan *p, size_t level, uint64_t lane, size_t *next,
                         size_t depth)
{
    if (*next == p->n_parts) return false;
    const struct wire_part *part = p->parts[*next];
    uint64_t end = lane + ((uint64_t)1 << level);
    if (first_lane(part) >= end) return false;
    /* A part is a whole subtree and parts do not overlap: there is one at or below this node. */
    assert(part->node.level <= level);
    if (part->node.level == level) {
        p->ops[p->n_ops++] = (int)(*next)++;
        if (depth + 1 > p->depth) p->depth = depth + 1;
        return true;
    }
    bool left = plan_subtree(p, level - 1, lane, next, depth);
    bool right = plan_subtree(p, level - 1, lane + ((uint64_t)1 << (level - 1)), next,
                              depth + left);
    if (left && right) p->ops[p->n_ops++] = JOIN_ADD;
    return left || right;
}

enum status join_plan_finish(struct join_plan *p, struct error *err)
{
    for (size_t i = 1; i < p->n_parts; i++)
        if (end_lane(p->parts[i - 1]) > first_lane(p->parts[i]))
            return error_set(err, ST_PEER, "received the gradients of lane %llu twice in one step",
                             (unsigned long long)first_lane(p->parts[i]));
    size_t levels = tree_levels(p->n_lanes), next = 0;
    for (size_t i = 0; i < p->n_parts; i++)
        if (p->parts[i]->node.level > levels) levels = p->parts[i]->node.level;
    plan_subtree(p, levels, 0, &next, 0);
    assert(next == p->n_parts && p->n_ops <= 2 * p->n_lanes); /* each part once; one less add */
    return ST_OK;
}

void join_plan_chains(const struct join_plan *p, size_t n_tables, struct join_chain *chains)
{
    struct same_keys same;
    same_keys_begin(&same, n_tables);
    for (size_t t = 0; t < n_tables; t++) {
        struct wire_keys some = {0};
        for (size_t i = 0; !some.n && i < p->n_parts; i++)
            some = (struct wire_keys){p->parts[i]->runs[t].n, p->parts[i]->runs[t].keys};
        const size_t earlier = same_keys_add(&same, t, some);
        bool follows = earlier != t;
        for (size_t i = 0; follows && i < p->n_parts; i++)
            follows = same_keys_in_runs(&p->parts[i]->runs[earlier], &p->parts[i]->runs[t]);
        chains[t] = (struct join_chain){follows ? chains[earlier].first : t, 0};
        if (follows) chains[earlier].next = t;
    }
}

/* ---- sums ---- */

void join_work_make(struct arena *a, size_t n_lanes, size_t max_dim, struct join_work *w)
{
    size_t depth = tree_levels(n_lanes) + 1;
    ARENA_ARRAY(a, w->stack, depth * DENSE_BLOCK);
    ARENA_ARRAY(a, w->terms, n_lanes);
    ARENA_WITH(mem_array, a, w->taken, JOIN_KEYS * n_lanes);
    w->n_taken[0] = 0;
    ARENA_ARRAY(a, w->sums, JOIN_KEYS * max_dim);
    ARENA_ARRAY(a, w->slots, depth);
    key_merge_make(a, n_lanes, &w->merge);
}

VECTOR_CLONES
static void add(size_t n, const float *a, const float *b, float *restrict out)
{
    for (size_t i = 0; i < n; i++) out[i] = a[i] + b[i];
}

VECTOR_CLONES
static void add_to(size_t n, const float *b, float *restrict a)
{
    for (size_t i = 0; i < n; i++) a[i] += b[i];
}

/* Adds the two values on top of the stack. The lower one is at place i, and so is their sum. */
static void join_two(struct join_work *w, size_t i, size_t n, bool bf16)
{
    float *sum = w->stack + i * DENSE_BLOCK;
    if (w->slots[i] == sum)
        (bf16 ? bfloat16_add : add_to)(n, w->slots[i + 1], sum);
    else
        (bf16 ? bfloat16_sum : add)(n, w->slots[i], w->slots[i + 1], sum);
    w->slots[i] = sum;
}

/* In the part itself, or widened or rounded into `buffer`. */
static const float *dense_of(const struct wire_part *part, struct range floats, bool bf16,
                             float *buffer)
{
    size_t n = floats.end - floats.first;
    if (!bf16 && !part->dense16) return part->dense + floats.first;
    if (part->dense16)
        bfloat16_to_floats(n, part->dense16 + floats.first, buffer);
    else
        bfloat16_round(n, memcpy(buffer, part->dense + floats.first, n * sizeof *buffer));
    return buffer;
}

/* Whether the program, from op i on, adds two parts whose dense gradients are in 16 bits. */
static bool adds_narrow_parts(const struct join_plan *p, size_t i)
{
    const int *op = p->ops + i;
    return p->bf16 && i + 2 < p->n_ops && op[0] != JOIN_ADD && op[1] != JOIN_ADD &&
           op[2] == JOIN_ADD && p->parts[op[0]]->dense16 && p->parts[op[1]]->dense16;
}

const float *join_dense(const struct join_plan *p, struct join_work *w, size_t first,
                        size_t n)
{
    size_t top = 0;
    for (size_t i = 0; i < p->n_ops; i++) {
        float *place = w->stack + top * DENSE_BLOCK;
        if (adds_narrow_parts(p, i)) {
            bfloat16_sum_narrow(n, p->parts[p->ops[i]]->dense16 + first,
                                p->parts[p->ops[i + 1]]->dense16 + first, place);
            w->slots[top++] = place;
            i += 2;
        } else if (p->ops[i] != JOIN_ADD) {
            w->slots[top++] = dense_of(p->parts[p->ops[i]], (struct range){first, first + n}, p->bf16, place);
        } else {
            assert(top > 1);
            top--;
            join_two(w, top - 1, n, p->bf16);
        }
    }
    assert(top <= 1); /* the program leaves one sum */
    return top ? w->slots[0] : NULL;
}

/* ---- runs ---- */

size_t join_runs_begin(const struct join_plan *p, struct join_work *w, size_t table,
                       struct range all, struct range some)
{
    size_t n = 0;
    w->table = table;
    for (size_t i = 0; i < p->n_parts; i++) {
        const struct wire_run *run = &p->parts[i]->runs[table];
        struct range r = bucket_range(run->keys, run->n, all, some);
        key_merge_set(&w->merge, i, run->keys, r);
        n += r.end - r.first;
    }
    if (p->n_parts != 1) key_merge_begin(&w->merge, p->n_parts);
    return n;
}

struct range join_runs_range(const struct join_work *w, size_t part)
{
    return (struct range){w->merge.lists[part].first, w->merge.lists[part].end};
}

/* One part: nothing to merge, to add or to copy. */
static bool single_next(const struct wire_run *run, struct key_list *c, size_t dim, struct join_rows *out)
{
    size_t n = out->n = c->end - c->at < JOIN_KEYS ? c->end - c->at : JOIN_KEYS;
    if (!n) return false;
    out->keys = run->keys + c->at;
    out->counts = run->counts + c->at;
    out->grads = run->grads + c->at * dim;
    uint32_t index = (uint32_t)(c->at - c->first);
    for (uint32_t i = 0; i < n; i++) out->from[i] = (struct join_source){0, index + i};
    c->at += n;
    return true;
}

/* Takes the least key from every part that has it, and makes it key i of the group. */
static struct join_source take_key(const struct join_plan *p, struct join_work *w, size_t dim, size_t i)
{
    const uint64_t key = w->keys[i] = key_merge_key(&w->merge);
    struct join_source *taken = w->taken + w->n_taken[i];
    struct key_source from;
    uint32_t count = 0;
    size_t n = 0;
    do {
        from = key_merge_take(&w->merge);
        const struct wire_part *part = p->parts[from.list];
        const struct wire_run *run = &part->runs[w->table];
        const float *grad = run->grads + from.index * dim;
        PREFETCH(grad + 2 * dim);
        count += run->counts[from.index];
        assert(n < p->n_parts); /* a part has a key only once */
        taken[n] = (struct join_source){(uint32_t)from.list, (uint32_t)from.index};
        w->terms[n++] = (struct lane_term){(uint32_t)first_lane(part), grad};
    } while (key_merge_is_at(&w->merge, key));
    w->counts[i] = count;
    w->n_taken[i + 1] = w->n_taken[i] + (uint32_t)n;
    lane_sum(w->terms, n, dim, p->bf16, w->sums + i * dim);
    return (struct join_source){(uint32_t)from.list, (uint32_t)(from.index - w->merge.lists[from.list].first)};
}

bool join_runs_next(const struct join_plan *p, struct join_work *w, size_t dim,
                    struct join_rows *out)
{
    if (p->n_parts == 1) return single_next(&p->parts[0]->runs[w->table], w->merge.lists, dim, out);
    size_t n = 0;
    for (; n < JOIN_KEYS && !key_merge_ended(&w->merge); n++) out->from[n] = take_key(p, w, dim, n);
    out->n = n;
    out->keys = w->keys;
    out->counts = w->counts;
    out->grads = w->sums;
    return n > 0;
}

void join_runs_again(const struct join_plan *p, struct join_work *w, size_t table, size_t dim,
                     struct join_rows *rows)
{
    if (p->n_parts == 1) {
        rows->grads = p->parts[0]->runs[table].grads + (w->merge.lists->at - rows->n) * dim;
        return;
    }
    for (size_t i = 0; i < rows->n; i++) {
        const struct join_source *taken = w->taken + w->n_taken[i];
        const size_t n = w->n_taken[i + 1] - w->n_taken[i];
        for (size_t k = 0; k < n; k++) {
            const struct wire_part *part = p->parts[taken[k].part];
            w->terms[k] = (struct lane_term){(uint32_t)first_lane(part), part->runs[table].grads + taken[k].index * dim};
        }
        lane_sum(w->terms, n, dim, p->bf16, w->sums + i * dim);
    }
}

#include "ps/join.h"

#include <assert.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/bucket_range.h"
#include "common/base/mem.h"

/* Reads one part's run. */
struct join_cursor {
    const struct wire_run *run;
    size_t first, at, end;
    __uint128_t order; /* of the key at `at`: its bucket, then the key; AT_END after the last */
};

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

/* ---- sums ---- */

void join_work_make(struct arena *a, size_t n_lanes, size_t max_dim, struct join_work *w)
{
    size_t depth = tree_levels(n_lanes) + 1;
    w->width = max_dim > DENSE_BLOCK ? max_dim : DENSE_BLOCK;
    ARENA_ARRAY(a, w->stack, (depth + 1) * w->width);
    ARENA_ARRAY(a, w->block, DENSE_BLOCK);
    ARENA_ARRAY(a, w->values, n_lanes);
    ARENA_ARRAY(a, w->sums, JOIN_KEYS * max_dim);
    ARENA_ARRAY(a, w->slots, depth);
    ARENA_ARRAY(a, w->cursors, n_lanes);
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

/* Sums of stack place i live here; the bottom one is the result. */
static float *place(const struct join_work *w, size_t i, float *out)
{
    return i ? w->stack + i * w->width : out;
}

/* a + b, both of which may be missing, at stack place i; b may be the sum at
 * place i + 1. A sum never stays in another place's memory. */
static const float *join_two(const struct join_work *w, size_t i, size_t n, bool bf16,
                             const float *a, const float *b, float *out)
{
    float *sum = place(w, i, out);
    if (!b) return a;
    if (!a) {
        if (b != place(w, i + 1, out)) return b; /* a part passes through */
        memcpy(sum, b, n * sizeof *sum);
    } else if (a == sum) {
        (bf16 ? bfloat16_add : add_to)(n, b, sum);
    } else {
        (bf16 ? bfloat16_sum : add)(n, a, b, sum);
    }
    return sum;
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

/* Runs the program over w->values, one pointer per part, NULL when the part has
 * nothing here. The sum goes to `out`; when only one part has something, its own
 * pointer comes back. dense: these floats of the parts' dense gradients instead. */
ALWAYS_INLINE const float *run_plan(const struct join_plan *p, struct join_work *w, size_t n,
                                    const struct range *dense, float *out)
{
    size_t top = 0;
    for (size_t i = 0; i < p->n_ops; i++) {
        if (dense && adds_narrow_parts(p, i)) {
            float *sum = place(w, top, out);
            bfloat16_sum_narrow(n, p->parts[p->ops[i]]->dense16 + dense->first,
                                p->parts[p->ops[i + 1]]->dense16 + dense->first, sum);
            w->slots[top++] = sum;
            i += 2;
            continue;
        }
        if (p->ops[i] != JOIN_ADD) {
            w->slots[top] = dense ? dense_of(p->parts[p->ops[i]], *dense, p->bf16, place(w, top, out))
                                  : w->values[p->ops[i]];
            top++;
            continue;
        }
        assert(top > 1);
        top--;
        w->slots[top - 1] =
            join_two(w, top - 1, n, p->bf16, w->slots[top - 1], w->slots[top], out);
    }
    assert(top <= 1); /* the program leaves one sum */
    return top ? w->slots[0] : NULL;
}

const float *join_dense(const struct join_plan *p, struct join_work *w, size_t first,
                        size_t n)
{
    return run_plan(p, w, n, &(struct range){first, first + n}, w->block);
}

/* ---- runs ---- */

#define AT_END ((__uint128_t)N_BUCKETS << 64)

static void load_order(struct join_cursor *c)
{
    const uint64_t *key = c->at < c->end ? &c->run->keys[c->at] : NULL;
    c->order = key ? (__uint128_t)partition_bucket(*key) << 64 | *key : AT_END;
}

size_t join_runs_begin(const struct join_plan *p, struct join_work *w, size_t table,
                       struct range all, struct range some)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_parts; i++) {
        const struct wire_run *run = &p->parts[i]->runs[table];
        struct range r = bucket_range(run->keys, run->n, all, some);
        w->cursors[i] = (struct join_cursor){run, r.first, r.first, r.end, 0};
        if (p->n_parts > 1) load_order(&w->cursors[i]);
        n += r.end - r.first;
    }
    return n;
}

struct range join_runs_range(const struct join_work *w, size_t part)
{
    return (struct range){w->cursors[part].first, w->cursors[part].end};
}

/* One part: nothing to merge, to add or to copy. */
static bool single_next(struct join_cursor *c, size_t dim, struct join_rows *out)
{
    size_t n = out->n = c->end - c->at < JOIN_KEYS ? c->end - c->at : JOIN_KEYS;
    if (!n) return false;
    out->keys = c->run->keys + c->at;
    out->counts = c->run->counts + c->at;
    out->grads = c->run->grads + c->at * dim;
    uint32_t index = (uint32_t)(c->at - c->first);
    for (uint32_t i = 0; i < n; i++) out->from[i] = (struct join_source){0, index + i};
    c->at += n;
    return true;
}

/* The first part whose cursor is at the least key. *shared: another one is there too. */
static size_t least(const struct join_cursor *c, size_t n, bool *shared)
{
    __uint128_t order = c[0].order;
    size_t best = 0, n_same = 0;
    for (size_t i = 1; i < n; i++) {
        best = c[i].order < order ? i : best;
        order = c[best].order;
    }
    for (size_t i = 0; i < n; i++) n_same += c[i].order == order;
    *shared = n_same > 1;
    return best;
}

/* Moves a cursor past its key, and gives the key's gradient. */
static const float *take(struct join_cursor *c, size_t dim, uint32_t *count)
{
    size_t at = c->at++;
    *count += c->run->counts[at];
    load_order(c);
    return c->run->grads + at * dim;
}

/* Takes a key from every part that has it, and gives the sum of its gradients. */
static const float *take_all(const struct join_plan *p, struct join_work *w, __uint128_t order,
                             size_t dim, uint32_t *count, float *sum)
{
    for (size_t i = 0; i < p->n_parts; i++)
        w->values[i] = w->cursors[i].order == order ? take(&w->cursors[i], dim, count) : NULL;
    return run_plan(p, w, dim, NULL, sum);
}

bool join_runs_next(const struct join_plan *p, struct join_work *w, size_t dim,
                    struct join_rows *out)
{
    if (p->n_parts == 1) return single_next(w->cursors, dim, out);
    size_t n = 0;
    for (; n < JOIN_KEYS && p->n_parts; n++) {
        bool shared;
        size_t part = least(w->cursors, p->n_parts, &shared);
        struct join_cursor *c = &w->cursors[part];
        if (c->order == AT_END) break;
        w->keys[n] = (uint64_t)c->order;
        w->counts[n] = 0;
        out->from[n] = (struct join_source){(uint32_t)part, (uint32_t)(c->at - c->first)};
        float *sum = w->sums + n * dim;
        const float *grad = shared ? take_all(p, w, c->order, dim, &w->counts[n], sum)
                                   : take(c, dim, &w->counts[n]);
        if (grad != sum) memcpy(sum, grad, dim * sizeof *sum);
    }
    out->n = n;
    out->keys = w->keys;
    out->counts = w->counts;
    out->grads = w->sums;
    return n > 0;
}

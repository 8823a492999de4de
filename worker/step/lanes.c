#include "worker/step/lanes.h"

#include <assert.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/bucket_range.h"
#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/math/vec.h"

#define NO_ROW UINT32_MAX

/* A maximal aligned subtree of the worker's lanes. */
struct lane_subtree {
    struct wire_node node;
    size_t first, end; /* local lanes */
};

struct table_union {
    uint64_t *keys;   /* [cap]; unused when the keys of the only part serve */
    uint32_t **place; /* [n_local] -> [max_keys] */
};

/* Where the threads merge the keys of one table, each in a stretch of its own. */
struct merge_space {
    uint64_t *of_parts, *of_all, *scratch; /* [cap] */
};

/* What one thread knows while it unites the keys of its buckets. */
struct uniter {
    struct range *shares; /* [n_tables, n_local] its keys in each lane */
    size_t *n_united;     /* [n_tables, n_parts + 1] of each part, then of all lanes */
};

/* What one part pushes of one table. Unused when the part is a single lane. */
struct part_run {
    size_t n;
    uint64_t *keys;   /* [cap] */
    uint32_t *counts; /* [cap] */
    uint32_t **at;    /* [lanes of the part] -> [cap] row of the lane, or NO_ROW */
    float *grads;     /* [cap, dim], shared by all slots */
};

struct step_slot {
    const struct batch **batches; /* [n_local] */
    struct table_union *unions;   /* [n_tables] */
    struct part_run *runs;        /* [n_parts * n_tables] */
    struct wire_keys *pull;       /* [n_tables] */
    const uint32_t **place;       /* [n_local * n_tables] */
    bool *has_dense;              /* [n_local] the lane has rows */
};

struct lanes {
    size_t first, n_local, n_tables, n_params, n_parts;
    bool bf16;
    size_t *dim, *max_keys;
    struct lane_subtree *parts;
    size_t n_slots;
    struct step_slot *slots;
    struct wire_run *wire_runs;
    struct wire_part *wire_parts;
    struct threads *threads;
    struct merge_space *spaces; /* [n_tables]; these two only with several lanes */
    struct uniter *uniters;     /* [threads] */
    struct arena arena;
};

/* Cuts lanes [first, end) into the fewest aligned subtrees, from left to right. Which lanes a
 * part holds follows from the tree alone, so all workers' parts fit together. */
static size_t find_parts(size_t first, size_t end, struct lane_subtree *out)
{
    size_t n = 0;
    for (size_t a = first; a < end;) {
        struct wire_node node = wire_largest_node(a, end);
        out[n++] = (struct lane_subtree){node, a - first, a - first + ((size_t)1 << node.level)};
        a += (size_t)1 << node.level;
    }
    return n;
}

static void make_union(struct lanes *l, struct table_union *u, size_t t)
{
    if (l->n_local == 1) return;
    if (l->n_parts > 1) ARENA_ARRAY(&l->arena, u->keys, l->n_local * l->max_keys[t]);
    ARENA_ARRAY(&l->arena, u->place, l->n_local);
    for (size_t i = 0; u->place && i < l->n_local; i++)
        ARENA_ARRAY(&l->arena, u->place[i], l->max_keys[t]);
}

/* first: the same run of slot 0, whose gradients all slots share. */
static void make_run(struct lanes *l, struct part_run *r, const struct lane_subtree *p, size_t t,
                     const struct part_run *first)
{
    size_t width = p->end - p->first, cap = width * l->max_keys[t];
    if (width == 1) return;
    ARENA_ARRAY(&l->arena, r->keys, cap);
    ARENA_ARRAY(&l->arena, r->counts, cap);
    ARENA_ARRAY(&l->arena, r->at, width);
    for (size_t i = 0; r->at && i < width; i++) ARENA_ARRAY(&l->arena, r->at[i], cap);
    if (r == first) ARENA_ARRAY(&l->arena, r->grads, cap * l->dim[t]);
    r->grads = first->grads;
}

static enum status make_slot(struct lanes *l, struct step_slot *slot, struct error *err)
{
    struct arena *a = &l->arena;
    ARENA_ARRAY(a, slot->batches, l->n_local);
    ARENA_ARRAY(a, slot->has_dense, l->n_local);
    ARENA_ARRAY(a, slot->unions, l->n_tables);
    ARENA_ARRAY(a, slot->runs, l->n_parts * l->n_tables);
    ARENA_ARRAY(a, slot->pull, l->n_tables);
    ARENA_ARRAY(a, slot->place, l->n_local * l->n_tables);
    TRY(arena_status(a, "lanes", err));
    for (size_t t = 0; t < l->n_tables; t++) {
        make_union(l, &slot->unions[t], t);
        for (size_t i = 0; slot->unions[t].place && i < l->n_local; i++)
            slot->place[i * l->n_tables + t] = slot->unions[t].place[i];
        for (size_t p = 0, i = t; p < l->n_parts; p++, i += l->n_tables)
            make_run(l, &slot->runs[i], &l->parts[p], t, &l->slots[0].runs[i]);
    }
    return ST_OK;
}

static void make_uniters(struct lanes *l)
{
    struct arena *a = &l->arena;
    ARENA_ARRAY(a, l->spaces, l->n_tables);
    for (size_t t = 0; l->spaces && t < l->n_tables; t++) {
        size_t cap = l->n_local * l->max_keys[t];
        ARENA_WITH(mem_array, a, l->spaces[t].of_parts, cap);
        ARENA_WITH(mem_array, a, l->spaces[t].scratch, cap);
        if (l->n_parts > 1) ARENA_WITH(mem_array, a, l->spaces[t].of_all, cap);
    }
    ARENA_ARRAY(a, l->uniters, threads_size(l->threads));
    for (size_t i = 0; l->uniters && i < threads_size(l->threads); i++) {
        ARENA_ARRAY(a, l->uniters[i].shares, l->n_tables * l->n_local);
        ARENA_ARRAY(a, l->uniters[i].n_united, l->n_tables * (l->n_parts + 1));
    }
}

static enum status fill(struct lanes *l, const struct lanes_spec *spec, struct error *err)
{
    struct arena *a = &l->arena;
    ARENA_ARRAY(a, l->dim, l->n_tables);
    ARENA_ARRAY(a, l->max_keys, l->n_tables);
    ARENA_ARRAY(a, l->parts, l->n_local);
    ARENA_ARRAY(a, l->slots, l->n_slots);
    TRY(arena_status(a, "lanes", err));
    memcpy(l->dim, spec->dim, l->n_tables * sizeof *l->dim);
    memcpy(l->max_keys, spec->max_keys, l->n_tables * sizeof *l->max_keys);
    l->n_parts = find_parts(spec->first, spec->end, l->parts);
    ARENA_ARRAY(a, l->wire_parts, l->n_parts);
    ARENA_ARRAY(a, l->wire_runs, l->n_parts * l->n_tables);
    if (l->n_local > 1) make_uniters(l);
    for (size_t s = 0; s < l->n_slots; s++) TRY(make_slot(l, &l->slots[s], err));
    return arena_status(a, "lanes", err);
}

enum status lanes_create(const struct lanes_spec *spec, struct lanes **out, struct error *err)
{
    struct lanes *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "lanes", sizeof *l);
    assert(spec->first <= spec->end && spec->end <= spec->n_lanes); /* a worker may have none */
    l->first = spec->first;
    l->n_local = spec->end - spec->first;
    l->n_tables = spec->n_tables;
    l->n_params = spec->n_params;
    l->n_slots = spec->n_slots;
    l->bf16 = spec->bf16;
    l->threads = spec->threads;
    enum status st = fill(l, spec, err);
    if (st != ST_OK) {
        lanes_destroy(l);
        return st;
    }
    *out = l;
    return ST_OK;
}

void lanes_destroy(struct lanes *l)
{
    if (!l) return;
    arena_close(&l->arena);
    mem_free(l);
}

/* ---- unions: each thread takes an equal range of buckets, of every table ---- */

/* One thread's share of one table. */
struct table_share {
    const struct lanes *lanes;
    struct step_slot *slot;
    size_t thread, table;
    struct range *of_lane; /* [n_local] indices of its keys */
    size_t *n_united;      /* [n_parts + 1] */
};

static struct table_share table_share_of(const struct lanes *l, struct step_slot *slot, size_t thread, size_t table)
{
    const struct uniter *u = &l->uniters[thread];
    return (struct table_share){l, slot, thread, table, u->shares + table * l->n_local,
                          u->n_united + table * (l->n_parts + 1)};
}

static const struct batch_table *lane_keys(const struct table_share *s, size_t lane)
{
    return &s->slot->batches[lane]->tables[s->table];
}

/* Where the share's keys of this lane and the later ones are merged: after all keys of earlier
 * threads, and after the share's own of earlier lanes. */
static size_t merge_offset(const struct table_share *s, size_t lane)
{
    size_t at = 0;
    for (size_t i = 0; i < s->lanes->n_local; i++) at += i < lane ? s->of_lane[i].end : s->of_lane[i].first;
    return at;
}

/* out = sorted union of a and b, in (bucket, key) order. out may not overlap. */
static size_t merge_keys(const uint64_t *a, size_t na, const uint64_t *b, size_t nb, uint64_t *out)
{
    size_t i = 0, j = 0, n = 0;
    while (i < na && j < nb) {
        uint64_t x = a[i], y = b[j];
        bool take_a = x == y || partition_before(x, y);
        i += take_a;
        j += x == y || !take_a;
        out[n++] = take_a ? x : y;
    }
    memcpy(out + n, a + i, (na - i) * sizeof *out);
    n += na - i;
    memcpy(out + n, b + j, (nb - j) * sizeof *out);
    return n + (nb - j);
}

/* The union of the lanes [first, end), in `keys` or in a lane; scratch is of the same size.
 * Halves are merged first, so that each key moves log2(lanes) times. */
static struct wire_keys unite(const struct table_share *s, size_t first, size_t end, uint64_t *keys,
                              uint64_t *scratch)
{
    if (end - first == 1) {
        struct range r = s->of_lane[first];
        return (struct wire_keys){r.end - r.first, r.end ? lane_keys(s, first)->keys + r.first : keys};
    }
    size_t middle = first + (end - first) / 2;
    struct wire_keys a = unite(s, first, middle, scratch, keys);
    struct wire_keys b = unite(s, middle, end, scratch + a.n, keys + a.n);
    return (struct wire_keys){merge_keys(a.keys, a.n, b.keys, b.n, keys), keys};
}

static void merge_share(const struct table_share *s)
{
    const struct lanes *l = s->lanes;
    const struct merge_space *space = &l->spaces[s->table];
    struct range buckets = partition_buckets(s->thread, threads_size(l->threads));
    for (size_t lane = 0; lane < l->n_local; lane++) {
        const struct batch_table *t = lane_keys(s, lane);
        s->of_lane[lane] = bucket_range(t->keys, t->n, (struct range){0, N_BUCKETS}, buckets);
    }
    for (size_t p = 0; p < l->n_parts; p++) {
        const struct lane_subtree *part = &l->parts[p];
        size_t at = merge_offset(s, part->first);
        s->n_united[p] = unite(s, part->first, part->end, space->of_parts + at, space->scratch + at).n;
    }
    if (l->n_parts == 1) return;
    size_t at = merge_offset(s, 0);
    s->n_united[l->n_parts] = unite(s, 0, l->n_local, space->of_all + at, space->scratch + at).n;
}

/* Copies the share of union number `which` to its place among all keys of that union. */
static struct range copy_share(const struct table_share *s, size_t which, const uint64_t *merged, uint64_t *keys)
{
    size_t first = 0, index = s->table * (s->lanes->n_parts + 1) + which;
    for (size_t i = 0; i < s->thread; i++) first += s->lanes->uniters[i].n_united[index];
    memcpy(keys + first, merged, s->n_united[which] * sizeof *keys);
    return (struct range){first, first + s->n_united[which]};
}

/* Sets the index of each of a lane's keys in all[], of which the share has the range r. */
static const uint32_t *find_places(const struct table_share *s, size_t lane, const uint64_t *all, struct range r)
{
    const uint64_t *keys = lane_keys(s, lane)->keys;
    uint32_t *place = s->slot->unions[s->table].place[lane];
    size_t i = s->of_lane[lane].first, end = s->of_lane[lane].end;
    for (size_t k = r.first; k < r.end && i < end; k++) {
        place[i] = (uint32_t)k;
        i += all[k] == keys[i]; /* at random: no branch on it */
    }
    assert(i == end); /* a union holds every key of its lanes, in their order */
    return place;
}

/* Gives the end of the share in the part's run. */
static size_t write_run(const struct table_share *s, size_t p, struct part_run *run)
{
    const struct lane_subtree *part = &s->lanes->parts[p];
    const uint64_t *merged = s->lanes->spaces[s->table].of_parts + merge_offset(s, part->first);
    struct range r = copy_share(s, p, merged, run->keys);
    memset(run->counts + r.first, 0, (r.end - r.first) * sizeof *run->counts);
    for (size_t lane = part->first; lane < part->end; lane++) {
        const uint32_t *count = lane_keys(s, lane)->count, *place = find_places(s, lane, run->keys, r);
        uint32_t *at = run->at[lane - part->first];
        memset(at + r.first, 0xff, (r.end - r.first) * sizeof *at); /* NO_ROW */
        for (size_t i = s->of_lane[lane].first; i < s->of_lane[lane].end; i++) {
            at[place[i]] = (uint32_t)i;
            run->counts[place[i]] += count[i];
        }
    }
    return r.end;
}

/* The last thread knows the sizes of the unions. */
static void write_share(const struct table_share *s)
{
    const struct lanes *l = s->lanes;
    bool last = s->thread + 1 == threads_size(l->threads);
    struct wire_keys all = {0};
    for (size_t p = 0; p < l->n_parts; p++) {
        struct part_run *run = &s->slot->runs[p * l->n_tables + s->table];
        if (l->parts[p].end - l->parts[p].first == 1) continue;
        all = (struct wire_keys){write_run(s, p, run), run->keys};
        if (last) run->n = all.n;
    }
    if (l->n_parts > 1) {
        uint64_t *keys = s->slot->unions[s->table].keys;
        struct range r = copy_share(s, l->n_parts, l->spaces[s->table].of_all + merge_offset(s, 0), keys);
        for (size_t lane = 0; lane < l->n_local; lane++) find_places(s, lane, keys, r);
        all = (struct wire_keys){r.end, keys};
    }
    if (last) s->slot->pull[s->table] = all;
}

struct uniting {
    const struct lanes *lanes;
    struct step_slot *slot;
};

static void unite_phases(void *arg, size_t thread)
{
    const struct uniting *u = arg;
    for (size_t t = 0; t < u->lanes->n_tables; t++) {
        const struct table_share s = table_share_of(u->lanes, u->slot, thread, t);
        merge_share(&s);
    }
    threads_barrier(u->lanes->threads, thread, "index keys of lanes");
    for (size_t t = 0; t < u->lanes->n_tables; t++) {
        const struct table_share s = table_share_of(u->lanes, u->slot, thread, t);
        write_share(&s);
    }
}

void lanes_set(struct lanes *l, size_t s, const struct batch *const *batches)
{
    struct step_slot *slot = &l->slots[s];
    for (size_t i = 0; i < l->n_local; i++) {
        slot->batches[i] = batches[i];
        slot->has_dense[i] = batches[i]->n_rows > 0;
    }
    if (l->n_local > 1) threads_run(l->threads, "merge keys of lanes", unite_phases, &(struct uniting){l, slot});
    for (size_t t = 0; l->n_local == 1 && t < l->n_tables; t++)
        slot->pull[t] = (struct wire_keys){batches[0]->tables[t].n, batches[0]->tables[t].keys};
}

const struct wire_keys *lanes_pull(const struct lanes *l, size_t slot)
{
    return l->slots[slot].pull;
}

const uint32_t *const *lanes_place(const struct lanes *l, size_t slot, size_t lane)
{
    return &l->slots[slot].place[lane * l->n_tables];
}

/* ---- sums ---- */

static bool present(const struct step_slot *slot, size_t lane)
{
    return slot->batches[lane]->n_rows > 0;
}

/* Two levels of the tree in one pass over memory. */
VECTOR_CLONES
static void add_four(struct range r, float *restrict a, const float *b, const float *c, const float *d)
{
    typedef float v8 LOOSE_VECTOR_OF(32);
    size_t i = r.first;
    for (; i + 8 <= r.end; i += 8)
        *(v8 *)(a + i) =
            (*(v8 *)(a + i) + *(const v8 *)(b + i)) + (*(const v8 *)(c + i) + *(const v8 *)(d + i));
    for (; i < r.end; i++) a[i] = (a[i] + b[i]) + (c[i] + d[i]);
}

static bool all_have_dense(const struct step_slot *slot, size_t first, size_t end)
{
    while (first < end && slot->has_dense[first]) first++;
    return first == end;
}

/* Sum grad[lanes of p][first..end) up the tree in place; NO_ROW when no lane is present, else the
 * lane that holds the sum. */
static size_t reduce_dense(const struct step_slot *slot, size_t first, size_t end, float *const *grad,
                           struct range r, bool bf16)
{
    if (end - first == 1) return slot->has_dense[first] ? first : NO_ROW;
    if (end - first == 4 && !bf16 && all_have_dense(slot, first, end)) {
        add_four(r, grad[first], grad[first + 1], grad[first + 2], grad[first + 3]);
        return first;
    }
    size_t middle = first + (end - first) / 2;
    size_t left = reduce_dense(slot, first, middle, grad, r, bf16);
    size_t right = reduce_dense(slot, middle, end, grad, r, bf16);
    if (left == NO_ROW) return right;
    if (right == NO_ROW) return left;
    (bf16 ? bfloat16_add_both : vec_add)(r.end - r.first, grad[right] + r.first, grad[left] + r.first);
    return left;
}

/* Long rows are summed piece by piece; the tree is the same for each float. train.lanes is
 * 2^MAX_LEVELS at most. */
enum { ROW_PIECE = 256, MAX_LEVELS = 16 };

/* One key of a part's run: where its floats [from, from + n) stand in each lane. */
struct row_sum {
    const struct lane_subtree *part;
    const struct part_run *run;
    float *const *const *row_grad;
    size_t table, dim, from, n, place; /* place of the key in the run */
    bool bf16;
};

/* NULL: the lane does not have the key. */
static const float *row_of_lane(const struct row_sum *r, size_t lane)
{
    uint32_t at = r->run->at[lane][r->place];
    return at == NO_ROW ? NULL : r->row_grad[r->part->first + lane][r->table] + at * r->dim + r->from;
}

/* The same for one row: gives a pointer to the sum, which is a lane's row or
 * `space` itself, or NULL. A tree of depth d needs d + 1 rows of space. */
static const float *reduce_row(const struct row_sum *r, size_t first, size_t end, float *space)
{
    if (end - first == 1) return row_of_lane(r, first);
    size_t middle = first + (end - first) / 2, n = r->n;
    const float *left = reduce_row(r, first, middle, space + n);
    if (left == space + n) { /* keep it while the right half uses the space */
        memcpy(space, left, n * sizeof *space);
        left = space;
    }
    const float *right = reduce_row(r, middle, end, space + n);
    if (!left && right == space + n) right = memcpy(space, right, n * sizeof *space);
    if (!left) return right;
    if (!right) return left;
    for (size_t d = 0; d < n; d++) space[d] = left[d] + right[d];
    if (r->bf16) bfloat16_round(n, space);
    return space;
}

/* The key's row where one lane alone has it, as most rare ids are; else NULL. */
static const float *only_row(const struct row_sum *r)
{
    size_t n = 0, only = 0;
    for (size_t lane = 0; lane < r->part->end - r->part->first; lane++) {
        size_t has = r->run->at[lane][r->place] != NO_ROW;
        n += has;
        only += has * lane;
    }
    return n == 1 ? row_of_lane(r, only) : NULL;
}

static void reduce_rows(const struct lane_subtree *p, struct part_run *run, size_t table, size_t dim,
                        float *const *const *row_grad, struct range r, bool bf16)
{
    float space[(MAX_LEVELS + 1) * ROW_PIECE];
    assert(p->end - p->first <= (size_t)1 << MAX_LEVELS);
    struct row_sum row = {
        .part = p, .run = run, .row_grad = row_grad, .table = table, .dim = dim, .bf16 = bf16};
    for (row.from = 0; row.from < dim; row.from += ROW_PIECE) {
        row.n = dim - row.from < ROW_PIECE ? dim - row.from : ROW_PIECE;
        for (row.place = r.first; row.place < r.end; row.place++) {
            const float *sum = only_row(&row);
            if (!sum) sum = reduce_row(&row, 0, p->end - p->first, space);
            memcpy(run->grads + row.place * dim + row.from, sum, row.n * sizeof *sum);
        }
    }
}

enum { DENSE_PIECE = 8192 }; /* floats that go up the whole tree while they are in the cache */

static void reduce_pieces(const struct step_slot *slot, size_t first, size_t end, float *const *grad,
                          struct range r, bool bf16)
{
    for (struct range piece = r; piece.first < r.end; piece.first = piece.end) {
        piece.end = r.end - piece.first > DENSE_PIECE ? piece.first + DENSE_PIECE : r.end;
        reduce_dense(slot, first, end, grad, piece, bf16);
    }
}

/* A thread's part of n floats, in whole cache lines. */
static struct range whole_lines(size_t n, size_t thread, size_t n_threads)
{
    enum { FLOATS = 16 };
    struct range r = partition_part((n + FLOATS - 1) / FLOATS, thread, n_threads);
    return (struct range){r.first * FLOATS < n ? r.first * FLOATS : n, r.end * FLOATS < n ? r.end * FLOATS : n};
}

void lanes_reduce(struct lanes *l, size_t s, float *const *grad, float *const *const *row_grad,
                  size_t thread, size_t n_threads)
{
    const struct step_slot *slot = &l->slots[s];
    struct range dense = whole_lines(l->n_params, thread, n_threads);
    for (size_t p = 0; p < l->n_parts; p++) {
        const struct lane_subtree *part = &l->parts[p];
        if (part->end - part->first == 1) continue;
        reduce_pieces(slot, part->first, part->end, grad, dense, l->bf16);
        for (size_t t = 0; t < l->n_tables; t++) {
            struct part_run *run = &slot->runs[p * l->n_tables + t];
            /* The parts rotate, or the last thread would get a key of every small table. */
            struct range keys = partition_part(run->n, (thread + t) % n_threads, n_threads);
            reduce_rows(part, run, t, l->dim[t], row_grad, keys, l->bf16);
        }
    }
}

const struct wire_part *lanes_parts(struct lanes *l, size_t s, float *const *grad,
                                    float *const *const *row_grad, size_t *n_parts)
{
    const struct step_slot *slot = &l->slots[s];
    size_t n = 0;
    for (size_t p = 0; p < l->n_parts; p++) {
        const struct lane_subtree *part = &l->parts[p];
        size_t holder = part->first;
        while (holder < part->end && !present(slot, holder)) holder++;
        if (holder == part->end) continue;
        struct wire_run *runs = &l->wire_runs[n * l->n_tables];
        for (size_t t = 0; t < l->n_tables; t++) {
            const struct part_run *run = &slot->runs[p * l->n_tables + t];
            const struct batch_table *bt = &slot->batches[part->first]->tables[t];
            runs[t] = part->end - part->first == 1
                          ? (struct wire_run){bt->n, bt->keys, bt->count, row_grad[part->first][t]}
                          : (struct wire_run){run->n, run->keys, run->counts, run->grads};
        }
        l->wire_parts[n++] = (struct wire_part){.node = part->node, .dense = grad[holder], .runs = runs};
    }
    *n_parts = n;
    return l->wire_parts;
}

uint64_t lanes_message_bytes(const struct lanes *l)
{
    uint64_t bytes = l->n_parts * l->n_params * sizeof(float);
    for (size_t t = 0; t < l->n_tables; t++) {
        uint64_t pulled = sizeof(uint64_t);
        uint64_t pushed = sizeof(uint64_t) + sizeof(uint32_t) + l->dim[t] * sizeof(float);
        bytes += l->n_local * l->max_keys[t] * (pulled + pushed);
    }
    return bytes;
}

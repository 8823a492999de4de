/* Builds several batches at once, and divides that work equally among the threads (ahead.h). With 3 batches and 2
 * threads, each thread gets one and a half. A batch can be divided only between its parts (builder.h), so a part
 * goes to the thread whose share has the part's middle. */
#include "data/prepared/stream/ahead.h"

#include <assert.h>

#include "data/prepared/items/item_rows.h"

struct ahead_thread {
    struct builder *builder;
    enum status status;
    struct error err;
};

struct ahead {
    struct arena arena; /* owns the arrays */
    struct threads *pool;
    size_t n_threads, n_lanes, n_parts;
    size_t most_steps;
    struct ahead_thread *threads;
    /* [n_threads + 1] Divides a batch's parts (builder.h) into n_threads shares of equal cost. Entry i is the first
     * part of share i. */
    size_t *first_part;
    struct batch_buffer **buffers; /* [n_ring, n_lanes] a ring of steps, with a batch for each lane */
    size_t n_ring;
    uint64_t seed;
    const struct item_rows *items; /* or NULL */
    size_t n_negatives;
    uint32_t *drawn;         /* [n_ring, n_negatives] each step's negative items, as catalogue indices */
    uint64_t first, end;     /* the steps that were built last */
    struct batch_rows *rows; /* [most_steps, n_lanes] of the steps [first, end) */
};

size_t ahead_steps(size_t n_lanes, size_t n_threads)
{
    size_t steps = 1;
    while (steps * n_lanes % n_threads) steps++;
    return steps;
}

static void divide_parts(struct ahead *a, const double *costs)
{
    double total = 0, before = 0;
    for (size_t part = 0; part < a->n_parts; part++) total += costs[part];
    for (size_t i = 1, part = 0; i < a->n_threads; i++) {
        double start = total * (double)i / (double)a->n_threads;
        while (part < a->n_parts && before + costs[part] / 2 < start) before += costs[part++];
        a->first_part[i] = part;
    }
    a->first_part[a->n_threads] = a->n_parts;
}

static enum status fill(struct ahead *a, const struct record *record, size_t lane_rows, struct error *err)
{
    double *costs = ARENA_ARRAY(&a->arena, costs, a->n_parts);
    ARENA_ARRAY(&a->arena, a->threads, a->n_threads);
    ARENA_ARRAY(&a->arena, a->first_part, a->n_threads + 1);
    ARENA_ARRAY(&a->arena, a->buffers, a->n_ring * a->n_lanes);
    ARENA_ARRAY(&a->arena, a->rows, a->most_steps * a->n_lanes);
    ARENA_ARRAY(&a->arena, a->drawn, a->n_ring * a->n_negatives);
    TRY(arena_status(&a->arena, "batches", err));
    builder_costs(record, costs);
    divide_parts(a, costs);
    for (size_t i = 0; i < a->n_threads; i++) TRY(builder_create(record, lane_rows, &a->threads[i].builder, err));
    for (size_t i = 0; i < a->n_ring * a->n_lanes; i++) {
        TRY(batch_buffer_create(record, lane_rows, &a->buffers[i], err));
        if (a->items) TRY(batch_buffer_add_pool(a->buffers[i], a->n_negatives, err));
    }
    return ST_OK;
}

enum status ahead_create(const struct record *record, const struct stream_spec *spec, size_t most_steps,
                         struct ahead **out, struct error *err)
{
    struct ahead *a = mem_zeroed(1, sizeof *a);
    if (!a) return mem_error(err, "batches", sizeof *a);
    a->pool = spec->threads;
    a->seed = spec->seed;
    a->items = spec->items;
    a->n_negatives = a->items ? item_rows_pool_size(a->items) : 0;
    a->n_threads = a->pool ? threads_size(a->pool) : 1;
    a->n_lanes = spec->lane_end - spec->lane_first;
    a->n_parts = builder_n_parts(record);
    a->most_steps = ahead_steps(a->n_lanes, a->n_threads);
    if (a->most_steps > most_steps) a->most_steps = most_steps;
    /* The ring needs room for the batches of most_steps new steps, and for those of the n_slots - 1 earlier steps
     * that are still in use. */
    a->n_ring = spec->n_slots + a->most_steps - 1;
    enum status st = fill(a, record, spec->batch_size / spec->n_lanes, err);
    if (st == ST_OK)
        *out = a;
    else
        ahead_destroy(a);
    return st;
}

void ahead_destroy(struct ahead *a)
{
    if (!a) return;
    for (size_t i = 0; a->threads && i < a->n_threads; i++) builder_destroy(a->threads[i].builder);
    for (size_t i = 0; a->buffers && i < a->n_ring * a->n_lanes; i++) batch_buffer_destroy(a->buffers[i]);
    arena_close(&a->arena);
    mem_free(a);
}

static struct batch_buffer *buffer_of(const struct ahead *a, uint64_t step, size_t lane)
{
    return a->buffers[step % a->n_ring * a->n_lanes + lane];
}

/* Builds one thread's share of the batches. Each batch is divided into n_threads units of equal cost, and each
 * thread takes n_batches consecutive units. So a share may begin or end inside a batch. */
static void build_stretch(void *arg, size_t thread)
{
    struct ahead *a = arg;
    struct ahead_thread *own = &a->threads[thread];
    const size_t n_batches = (a->end - a->first) * a->n_lanes, unit = a->n_threads;
    own->status = ST_OK;
    for (size_t at = thread * n_batches, end = at + n_batches, stop; at < end && own->status == ST_OK; at = stop) {
        size_t i = at / unit, begin = i * unit;
        stop = end < begin + unit ? end : begin + unit;
        struct range parts = {a->first_part[at - begin], a->first_part[stop - begin]};
        if (parts.first == parts.end) continue;
        own->status =
            builder_build(own->builder, &a->rows[i], parts, buffer_of(a, a->rows[i].step, i % a->n_lanes), &own->err);
    }
}

/* Begins the description of a lane's batch. The first lane of a step draws the negatives that all share. */
static struct batch_rows begin_rows(struct ahead *a, uint64_t step, size_t lane)
{
    struct batch_rows rows = {.step = step, .trains = true, .seed = a->seed};
    if (!a->items) return rows;
    uint32_t *drawn = a->drawn + step % a->n_ring * a->n_negatives;
    if (!lane) item_rows_draw(a->items, a->seed, step, drawn);
    rows.pool = &a->items->pool;
    rows.drawn = drawn;
    return rows;
}

enum status ahead_build(struct ahead *a, uint64_t step, uint64_t end, ahead_rows *rows, void *arg, struct error *err)
{
    size_t n_steps = end - step < a->most_steps ? end - step : a->most_steps;
    a->first = a->end = step;
    for (size_t i = 0; i < n_steps * a->n_lanes; i++) {
        a->rows[i] = begin_rows(a, step + i / a->n_lanes, i % a->n_lanes);
        TRY(rows(arg, i % a->n_lanes, &a->rows[i], err));
    }
    a->end = step + n_steps;
    if (a->pool)
        threads_run(a->pool, "batches", build_stretch, a);
    else
        build_stretch(a, 0);
    for (const struct ahead_thread *t = a->threads; t < a->threads + a->n_threads; t++) {
        if (t->status == ST_OK) continue;
        a->end = step;
        if (err) *err = t->err;
        return t->status;
    }
    return ST_OK;
}

bool ahead_has(const struct ahead *a, uint64_t step)
{
    return step >= a->first && step < a->end;
}

const struct batch *ahead_batch(const struct ahead *a, uint64_t step, size_t lane)
{
    assert(lane < a->n_lanes);
    return batch_buffer_batch(buffer_of(a, step, lane));
}

/* Chooses where the rows come from, and lends builders to the threads that make batches. */
#include "data/prepared/stream/stream.h"

#include <pthread.h>
#include <unistd.h>

#include "data/prepared/dataset_impl.h"
#include "data/prepared/stream/passes.h"
#include "data/prepared/stream/windows.h"

struct stream {
    struct stream_spec spec;
    struct record record;
    struct windows *windows; /* one of these two */
    struct passes *passes;
    uint64_t step;
    struct batch_buffer **buffers; /* [own lanes, n_slots] */
    size_t n_buffers;
    struct builder **builders; /* the first n_free are free */
    size_t n_free;
    pthread_mutex_t lock;
    pthread_cond_t builder_free;
    struct arena arena;
};

uint64_t stream_steps_per_epoch(uint64_t rows, size_t batch_size, size_t n_lanes)
{
    uint64_t lane_rows = batch_size / n_lanes, longest = (rows + n_lanes - 1) / n_lanes;
    return (longest + lane_rows - 1) / lane_rows;
}

/* There are only as many builders as threads can run. What finding distinct ids touches then
 * stays in the cache of a core, whichever lane is built. */
static enum status make_builders(struct stream *s, struct error *err)
{
    const struct stream_spec *spec = &s->spec;
    long cores = sysconf(_SC_NPROCESSORS_ONLN);
    size_t n_lanes = spec->lane_end - spec->lane_first;
    size_t n = cores > 0 && (size_t)cores < n_lanes ? (size_t)cores : n_lanes;
    ARENA_ARRAY(&s->arena, s->builders, n);
    ARENA_ARRAY(&s->arena, s->buffers, n_lanes * spec->n_slots);
    TRY(arena_status(&s->arena, "batches", err));
    for (; s->n_free < n; s->n_free++)
        TRY(builder_create(&s->record, &s->builders[s->n_free], err));
    for (; s->n_buffers < n_lanes * spec->n_slots; s->n_buffers++)
        TRY(batch_buffer_create(&s->record, spec->batch_size / spec->n_lanes,
                                &s->buffers[s->n_buffers], err));
    return ST_OK;
}

static enum status fill(struct stream *s, const struct dataset *d, const struct fit *fit,
                        struct error *err)
{
    TRY(record_open(d->spec.schema, fit, &s->record, err));
    TRY(make_builders(s, err));
    if (d->spec.schema->settings->data.shuffle && !s->spec.position)
        return windows_open(d, &s->record, &s->spec, &s->windows, err);
    return passes_open(d, &s->record, &s->spec, &s->passes, err);
}

enum status stream_open(struct dataset *train, const struct fit *fit,
                        const struct stream_spec *spec, struct stream **out,
                        struct error *err)
{
    if (!dataset_rows(train)) return error_set(err, ST_DATA, "no rows to train on");
    struct stream *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "stream", sizeof *s);
    s->spec = *spec;
    if (!spec->n_slots) s->spec.n_slots = STREAM_SLOTS;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->builder_free, NULL);
    enum status st = fill(s, train, fit, err);
    if (st == ST_OK)
        *out = s;
    else
        stream_close(s);
    return st;
}

void stream_close(struct stream *s)
{
    if (!s) return;
    windows_close(s->windows);
    passes_close(s->passes);
    for (size_t i = 0; i < s->n_buffers; i++) batch_buffer_destroy(s->buffers[i]);
    for (size_t i = 0; i < s->n_free; i++) builder_destroy(s->builders[i]);
    record_close(&s->record);
    arena_close(&s->arena);
    pthread_mutex_destroy(&s->lock);
    pthread_cond_destroy(&s->builder_free);
    mem_free(s);
}

enum status stream_reach(struct stream *s, uint64_t step, bool *ended, struct error *err)
{
    s->step = step;
    *ended = false;
    return s->passes ? passes_reach(s->passes, step, ended, err) : ST_OK;
}

enum status stream_next(struct stream *s, size_t lane, size_t slot,
                        const struct batch **out, struct error *err)
{
    struct batch_rows rows = {.step = s->step};
    size_t own = lane - s->spec.lane_first;
    if (s->windows)
        TRY(windows_rows(s->windows, own, &rows, err));
    else
        passes_rows(s->passes, own, &rows);
    pthread_mutex_lock(&s->lock);
    while (!s->n_free) pthread_cond_wait(&s->builder_free, &s->lock);
    struct builder *builder = s->builders[--s->n_free];
    pthread_mutex_unlock(&s->lock);
    enum status st =
        builder_build(builder, &rows, s->buffers[own * s->spec.n_slots + slot], out, err);
    pthread_mutex_lock(&s->lock);
    if (!s->n_free) pthread_cond_broadcast(&s->builder_free);
    s->builders[s->n_free++] = builder;
    pthread_mutex_unlock(&s->lock);
    return st;
}

void stream_position(const struct stream *s, uint64_t step, struct pass_position *out)
{
    passes_position(s->passes, step, out);
}

double stream_wait_s(const struct stream *s)
{
    return s->windows ? windows_wait_s(s->windows) : passes_wait_s(s->passes);
}

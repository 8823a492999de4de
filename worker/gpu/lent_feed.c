#include "worker/gpu/lent_feed.h"

#include <stdatomic.h>
#include <string.h>

#include "common/base/smaller.h"
#include "data/prepared/read/gathering.h"

enum { CHUNK_ROWS = 256 }; /* examples whose stored rows stay in the cache while all their features are copied */
enum { LINE_WORDS = 16, LINE_KEYS = 8, AHEAD_ROWS = 16 };

/* An id feature that is no list: the word of its key in a stored row, and its first occurrence in a block. */
struct single {
    size_t word, first;
};

struct feed_thread {
    _Alignas(64) struct builder *builder;
    struct batch_buffer *buffer;
    struct gathering gathering;
    enum status status;
    struct error err;
};

struct lent_feed {
    const struct record *record;
    struct arena arena;
    struct threads *pool;
    struct feed_thread *threads;
    size_t *lists, n_lists; /* the id features with offsets */
    struct single *singles;
    size_t n_singles;
    size_t n_chunks; /* of a lane */
    /* The run at work. Each block has a job for each list, and then one for each chunk. */
    const struct lent_blocks *blocks;
    bool counts;
    atomic_size_t next;
};

static enum status fill(struct lent_feed *f, size_t lane_rows, struct error *err)
{
    ARENA_ARRAY(&f->arena, f->threads, threads_size(f->pool));
    ARENA_ARRAY(&f->arena, f->lists, f->record->schema->n_ids);
    ARENA_ARRAY(&f->arena, f->singles, f->record->schema->n_ids);
    TRY(arena_status(&f->arena, "the card's batches", err));
    f->n_chunks = (lane_rows + CHUNK_ROWS - 1) / CHUNK_ROWS;
    for (struct feed_thread *t = f->threads; t < f->threads + threads_size(f->pool); t++) {
        TRY(builder_create(f->record, CHUNK_ROWS, &t->builder, err));
        TRY(batch_buffer_create(f->record, CHUNK_ROWS, &t->buffer, err));
        if (!gathering_reserve(&t->gathering, lane_rows)) return mem_error(err, "the card's batches", lane_rows);
    }
    return ST_OK;
}

enum status lent_feed_create(const struct record *record, size_t lane_rows, struct threads *threads,
                             struct lent_feed **out, struct error *err)
{
    struct lent_feed *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "the card's batches", sizeof *f);
    f->record = record;
    f->pool = threads;
    const enum status st = fill(f, lane_rows, err);
    if (st == ST_OK)
        *out = f;
    else
        lent_feed_destroy(f);
    return st;
}

void lent_feed_destroy(struct lent_feed *f)
{
    if (!f) return;
    for (size_t i = 0; f->threads && i < threads_size(f->pool); i++) {
        builder_destroy(f->threads[i].builder);
        batch_buffer_destroy(f->threads[i].buffer);
        gathering_close(&f->threads[i].gathering);
    }
    arena_close(&f->arena);
    mem_free(f);
}

static uint64_t *keys_of(const struct gpu_layout *l, size_t id, unsigned char *block)
{
    return GPU_IN_BLOCK(uint64_t, block, l->ids) + l->features[id].first;
}

static void feed_list(const struct lent_feed *f, struct gathering *g, const struct batch_rows *rows, size_t id,
                      unsigned char *block)
{
    const struct gpu_layout *l = f->blocks->layout;
    const struct gpu_feature *list = &l->features[id];
    uint32_t *offsets = GPU_IN_BLOCK(uint32_t, block, list->offsets),
             *count = GPU_IN_BLOCK(uint32_t, block, list->count);
    gathering_begin(g, rows);
    if (f->counts)
        *count = (uint32_t)gathering_count(g, id, offsets);
    else if (*count)
        gathering_write(g, id, offsets, keys_of(l, id, block),
                        list->factors == GPU_NONE ? NULL : GPU_IN_BLOCK(float, block, list->factors));
}

ALWAYS_INLINE void prefetch_rows(const struct gathering *g, size_t first, size_t end)
{
    for (size_t r = first; r < smaller(end, g->rows->n); r++) {
        for (size_t word = 0; word < g->record->lists; word += LINE_WORDS) PREFETCH_FAR(g->own[r] + word);
        PREFETCH_FAR(g->own[r] + g->record->lists - 1);
    }
}

/* Copies the keys of the features that are no lists. Both the stored rows and the block are cold, so it takes as many
 * rows at a time as fill a cache line of each feature, and asks for later lines early. */
static void feed_singles(const struct lent_feed *f, const struct gathering *g, uint64_t *keys)
{
    const size_t n = g->rows->n;
    prefetch_rows(g, 0, AHEAD_ROWS);
    for (size_t first = 0; first < n; first += LINE_KEYS) {
        const uint32_t *const *rows = g->own + first;
        const size_t n_rows = smaller(n - first, LINE_KEYS);
        prefetch_rows(g, first + AHEAD_ROWS, first + AHEAD_ROWS + LINE_KEYS);
        for (const struct single *s = f->singles; s < f->singles + f->n_singles; s++) {
            uint64_t *to = keys + s->first + first;
            const size_t word = s->word;
            if (first + AHEAD_ROWS < n) PREFETCH_FAR(to + AHEAD_ROWS);
#pragma GCC unroll 8
            for (size_t r = 0; r < n_rows; r++) memcpy(to + r, rows[r] + word, sizeof *to);
        }
    }
}

static enum status feed_chunk(const struct lent_feed *f, struct feed_thread *t, struct batch_rows rows, size_t first,
                              unsigned char *block)
{
    const struct gpu_layout *l = f->blocks->layout;
    const size_t parts = builder_n_parts(f->record);
    if (first >= rows.n) return ST_OK;
    rows.order += first;
    rows.n = smaller(rows.n - first, CHUNK_ROWS);
    gathering_begin(&t->gathering, &rows);
    feed_singles(f, &t->gathering, GPU_IN_BLOCK(uint64_t, block, l->ids) + first);
    TRY(builder_build(t->builder, &rows, (struct range){parts - 1, parts}, t->buffer, &t->err));
    gpu_layout_put_examples(l, batch_buffer_batch(t->buffer), first, block);
    return ST_OK;
}

static size_t count_jobs(const struct lent_feed *f)
{
    return f->blocks->n * (f->n_lists + (f->counts ? 0 : f->n_chunks));
}

static void take_jobs(void *feed, size_t thread)
{
    struct lent_feed *f = feed;
    struct feed_thread *t = &f->threads[thread];
    const struct lent_blocks *b = f->blocks;
    for (size_t i; t->status == ST_OK && (i = atomic_fetch_add(&f->next, 1)) < count_jobs(f);) {
        const size_t lane = i % b->n, job = i / b->n;
        unsigned char *block = b->first + lane * b->layout->bytes;
        if (job < f->n_lists)
            feed_list(f, &t->gathering, &b->rows[lane], f->lists[job], block);
        else
            t->status = feed_chunk(f, t, b->rows[lane], (job - f->n_lists) * CHUNK_ROWS, block);
    }
}

static void run_jobs(struct lent_feed *f, const struct lent_blocks *b, bool counts)
{
    f->blocks = b;
    f->counts = counts;
    atomic_store(&f->next, 0);
    if (count_jobs(f)) threads_run(threads_first(f->pool, count_jobs(f)), "batches", take_jobs, f);
}

void lent_feed_count(struct lent_feed *f, const struct lent_blocks *b, size_t *needed)
{
    const struct gpu_layout *l = b->layout;
    const size_t n_ids = f->record->schema->n_ids;
    f->n_lists = f->n_singles = 0;
    for (size_t id = 0; id < n_ids; id++) {
        if (!l->features[id].capacity) continue;
        if (l->features[id].offsets == GPU_NONE)
            f->singles[f->n_singles++] = (struct single){f->record->id_word[id], l->features[id].first};
        else
            f->lists[f->n_lists++] = id;
    }
    run_jobs(f, b, true);
    for (size_t lane = 0; lane < b->n; lane++)
        for (size_t id = 0; id < n_ids; id++) {
            if (!l->features[id].capacity) continue;
            uint32_t *count = GPU_IN_BLOCK(uint32_t, b->first + lane * l->bytes, l->features[id].count);
            if (l->features[id].offsets == GPU_NONE) *count = (uint32_t)b->rows[lane].n;
            if (*count > needed[id]) needed[id] = *count;
        }
}

enum status lent_feed_write(struct lent_feed *f, const struct lent_blocks *b, struct error *err)
{
    run_jobs(f, b, false);
    for (const struct feed_thread *t = f->threads; t < f->threads + threads_size(f->pool); t++) {
        if (t->status == ST_OK) continue;
        *err = t->err;
        return t->status;
    }
    return ST_OK;
}

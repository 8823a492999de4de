/* Reads selected rows in batches, a window of them at a time. */
#include "common/base/parallel.h"
#include "data/prepared/read/builder.h"
#include "data/prepared/read/loader.h"

/* Finding a window's first row may read up to a block, so windows are larger than that. */
enum { LEAST_WINDOW = 2 * BLOCK_ROWS };

struct scan {
    const struct dataset *d;
    uint64_t at, end; /* positions in the sequence of rows */
    size_t batch_rows, window_rows;
    uint64_t first, n_loaded; /* the window in memory */
    struct record record;
    struct loader *loader;
    struct store *store;
    const struct store *stored; /* in place of the data set and of `store`, or NULL */
    const bool *only;
    struct builder *builder;
    struct batch_buffer *buffer;
    uint32_t *order;                  /* 0, 1, 2 ... */
    const struct scan_exchange *what; /* NULL: in input order, and nothing is exchanged */
    uint32_t *donor;                  /* [window_rows] */
    struct block_order blocks;
    struct arena arena;
};

static enum status fill(struct scan *s, const struct fit *fit, struct error *err)
{
    TRY(record_open(s->d->spec.schema, fit, dataset_negative_weight(s->d), &s->record,
                    err));
    TRY(loader_open(s->d, 1, &s->loader, err));
    TRY(store_create(&s->record, 1, &s->store, err));
    TRY(builder_create(&s->record, s->batch_rows, &s->builder, err));
    TRY(batch_buffer_create(&s->record, s->batch_rows, &s->buffer, err));
    ARENA_WITH(mem_array, &s->arena, s->order, s->window_rows);
    if (s->what) ARENA_WITH(mem_array, &s->arena, s->donor, s->window_rows);
    TRY(arena_status(&s->arena, "scan", err));
    for (size_t i = 0; i < s->window_rows; i++) s->order[i] = (uint32_t)i;
    return s->what ? block_order_shuffle(s->d, s->what->seed, 0, &s->blocks, err) : ST_OK;
}

enum status scan_open_exchanged(struct dataset *d, const struct fit *fit, uint64_t first,
                                uint64_t end, size_t batch_rows,
                                const struct scan_exchange *what, struct scan **out,
                                struct error *err)
{
    struct scan *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "scan", sizeof *s);
    uint64_t rows = dataset_rows(d);
    uint64_t window = what ? d->spec.schema->settings->data.shuffle_window : LEAST_WINDOW;
    if (window > rows) window = rows ? rows : 1;
    *s = (struct scan){.d = d,
                       .at = first < rows ? first : rows,
                       .end = end < rows ? end : rows,
                       .batch_rows = batch_rows,
                       .window_rows = (window + batch_rows - 1) / batch_rows * batch_rows,
                       .what = what};
    enum status st = fill(s, fit, err);
    if (st == ST_OK)
        *out = s;
    else
        scan_close(s);
    return st;
}

enum status scan_open(struct dataset *d, const struct fit *fit, uint64_t first,
                      uint64_t end, size_t batch_rows, struct scan **out,
                      struct error *err)
{
    return scan_open_exchanged(d, fit, first, end, batch_rows, NULL, out, err);
}

static enum status fill_stored(struct scan *s, struct error *err)
{
    TRY(builder_create(s->stored->record, s->batch_rows, &s->builder, err));
    TRY(batch_buffer_create(s->stored->record, s->batch_rows, &s->buffer, err));
    ARENA_WITH(mem_array, &s->arena, s->order, s->n_loaded);
    TRY(arena_status(&s->arena, "scan", err));
    for (size_t i = 0; i < s->n_loaded; i++) s->order[i] = (uint32_t)(s->first + i);
    return ST_OK;
}

enum status scan_open_stored(const struct store *store, const bool *only, uint64_t first,
                             uint64_t end, size_t batch_rows, struct scan **out,
                             struct error *err)
{
    struct scan *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "scan", sizeof *s);
    *s = (struct scan){.at = first,
                       .end = end,
                       .batch_rows = batch_rows,
                       .first = first,
                       .n_loaded = end - first,
                       .stored = store,
                       .only = only};
    enum status st = fill_stored(s, err);
    if (st == ST_OK)
        *out = s;
    else
        scan_close(s);
    return st;
}

void scan_close(struct scan *s)
{
    if (!s) return;
    batch_buffer_destroy(s->buffer);
    builder_destroy(s->builder);
    store_destroy(s->store);
    loader_close(s->loader);
    record_close(&s->record);
    block_order_close(&s->blocks);
    arena_close(&s->arena);
    mem_free(s);
}

/* Rows exchange values within a whole window, whichever part of it is scanned. */
static enum status load_window(struct scan *s, struct error *err)
{
    uint64_t window = s->at / s->window_rows;
    uint64_t first = s->what ? window * s->window_rows : s->at;
    uint64_t end = s->what ? dataset_rows(s->d) : s->end;
    if (end - first > s->window_rows) end = first + s->window_rows;
    s->n_loaded = 0;
    TRY(loader_load(s->loader, s->what ? &s->blocks : NULL, first, end, s->store, err));
    if (s->what) {
        struct rng r = rng_make(s->what->seed, RNG_IMPORTANCE, window);
        rng_permutation(&r, (uint32_t)(end - first), s->donor);
    }
    s->first = first;
    s->n_loaded = end - first;
    return ST_OK;
}

enum status scan_next(struct scan *s, const struct batch **out, struct error *err)
{
    *out = NULL;
    if (s->at >= s->end) return ST_OK;
    if (s->at - s->first >= s->n_loaded) TRY(load_window(s, err));
    size_t from = s->at - s->first;
    struct batch_rows rows = {.store = s->stored ? s->stored : s->store,
                              .order = s->order + from,
                              .only = s->only};
    rows.n = s->end - s->at < s->batch_rows ? s->end - s->at : s->batch_rows;
    if (s->what) {
        rows.exchanged = s->what->features;
        rows.n_exchanged = s->what->n;
        rows.donor = s->donor + from;
    }
    const struct range parts = {0, builder_n_parts(rows.store->record)};
    TRY(builder_build(s->builder, &rows, parts, s->buffer, err));
    *out = batch_buffer_batch(s->buffer);
    s->at += rows.n;
    return ST_OK;
}

enum status dataset_read(struct dataset *d, const struct fit *fit, struct error *err)
{
    const uint64_t window = d->spec.schema->settings->data.shuffle_window;
    const size_t n_threads = parallel_threads(d->spec.threads, d->n_blocks);
    struct record record;
    struct loader *loader = NULL;
    struct store *store = NULL;
    enum status st =
        record_open(d->spec.schema, fit, dataset_negative_weight(d), &record, err);
    if (st == ST_OK) st = loader_open(d, n_threads, &loader, err);
    if (st == ST_OK) st = store_create(&record, n_threads, &store, err);
    for (uint64_t at = 0, n = dataset_rows(d); st == ST_OK && at < n; at += window)
        st = loader_load(loader, NULL, at, n - at < window ? n : at + window, store, err);
    store_destroy(store);
    loader_close(loader);
    record_close(&record);
    return st;
}

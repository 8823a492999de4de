/* One thread chooses the windows of all lanes, the most urgent first. It reads each with as many
 * helpers as there are computing threads: those wait for each other at every barrier, so a
 * short load on all cores delays them less than a long one on a few. */
#include "data/prepared/stream/windows.h"

#include <assert.h>
#include <pthread.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/parallel.h"
#include "common/base/partition.h"
#include "data/prepared/read/loader.h"
#include "data/prepared/stream/shuffle.h"

struct window {
    struct store *store; /* NULL if all rows are in one store */
    uint32_t *order;
    bool ready;
};

/* Windows are numbered over all epochs. */
struct lane {
    uint64_t first, n;         /* positions of the epoch's sequence */
    uint64_t current, loading; /* the window in use, and the next one to read */
    struct window window[2];
};

struct windows {
    const struct dataset *d;
    const struct stream_spec *spec;
    uint64_t steps_per_epoch, windows_per_epoch, last_window;
    size_t lane_rows, window_rows, n_lanes, n_threads;
    struct lane *lanes;
    /* These belong to the reading thread. */
    struct loader *loader;
    struct block_order order;
    uint64_t epoch;      /* of that order */
    struct store *all;   /* every selected row in file order, or NULL */
    uint32_t *positions; /* [window_rows] in `all` */
    struct background reader;
    pthread_mutex_t lock; /* guards the rest, and the lanes' state */
    pthread_cond_t changed;
    bool stop;
    enum status status;
    struct error err;
    double wait_s;
    struct arena arena;
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t window_of_step(const struct windows *s, uint64_t step)
{
    uint64_t position = step % s->steps_per_epoch * s->lane_rows;
    return step / s->steps_per_epoch * s->windows_per_epoch + position / s->window_rows;
}

/* The number of the lane's rows in a window, which has them from *from on. A shorter lane may
 * have none in the last window of an epoch. */
static size_t rows_in_window(const struct windows *s, const struct lane *l,
                             uint64_t window, uint64_t *from)
{
    *from = window % s->windows_per_epoch * s->window_rows;
    return *from < l->n ? smaller(l->n - *from, s->window_rows) : 0;
}

/* ---- reading ---- */

/* Loads the rows of a lane's window, and shuffles them. The order depends only on the seed, the
 * epoch, the lane and the window, so every layout of workers gets the same. */
static enum status read_window(struct windows *s, size_t lane, uint64_t window,
                               struct error *err)
{
    struct lane *l = &s->lanes[lane];
    struct window *w = &l->window[window % 2];
    uint64_t from, epoch = window / s->windows_per_epoch;
    size_t n = rows_in_window(s, l, window, &from);
    if (s->epoch != epoch) block_order_shuffle(s->d, s->spec->seed, epoch, &s->order);
    s->epoch = epoch;
    uint64_t stream = hash_pair(hash_pair(epoch, s->spec->lane_first + lane),
                                window % s->windows_per_epoch);
    struct rng r = rng_make(s->spec->seed, RNG_WINDOW_ORDER, stream);
    uint64_t first = l->first + from;
    if (!s->all) {
        TRY(loader_load(s->loader, &s->order, first, first + n, w->store, err));
        return shuffle_order(&(struct shuffle_rows){w->store, .n = n}, &r, w->order, err);
    }
    if (!s->all->n) TRY(loader_load(s->loader, NULL, 0, dataset_rows(s->d), s->all, err));
    block_order_positions(s->d, &s->order, first, first + n, s->positions);
    const struct shuffle_rows rows = {s->all, s->positions, .n = n};
    return shuffle_order(&rows, &r, w->order, err);
}

/* The first of the lanes that need a window soonest; SIZE_MAX if none has space for one. */
static size_t lane_to_read(const struct windows *s)
{
    size_t best = SIZE_MAX;
    for (size_t i = 0; i < s->n_lanes; i++) {
        const struct lane *l = &s->lanes[i];
        bool has_space = l->loading <= l->current + 1; /* of its two windows */
        if (l->loading > s->last_window || !has_space) continue;
        if (best == SIZE_MAX || l->loading < s->lanes[best].loading) best = i;
    }
    return best;
}

static void *reader_main(void *arg)
{
    struct windows *s = arg;
    pthread_mutex_lock(&s->lock);
    while (!s->stop && s->status == ST_OK) {
        size_t lane = lane_to_read(s);
        if (lane == SIZE_MAX) {
            pthread_cond_wait(&s->changed, &s->lock);
            continue;
        }
        uint64_t window = s->lanes[lane].loading;
        pthread_mutex_unlock(&s->lock);
        enum status st = read_window(s, lane, window, &s->err);
        pthread_mutex_lock(&s->lock);
        s->status = st;
        s->lanes[lane].window[window % 2].ready = st == ST_OK;
        s->lanes[lane].loading++;
        pthread_cond_broadcast(&s->changed);
    }
    pthread_mutex_unlock(&s->lock);
    return NULL;
}

/* ---- opening ---- */

static enum status make_store(const struct windows *s, const struct record *record,
                              struct store **out, struct error *err)
{
    TRY(store_create(record, s->n_threads, out, err));
    (*out)->spares = s->d->spares;
    return ST_OK;
}

static enum status make_lane(struct windows *s, const struct record *record, size_t i,
                             struct error *err)
{
    struct lane *l = &s->lanes[i];
    struct range part =
        partition_part(dataset_rows(s->d), s->spec->lane_first + i, s->spec->n_lanes);
    l->first = part.first;
    l->n = part.end - part.first;
    l->current = l->loading = window_of_step(s, s->spec->start_step);
    for (struct window *w = l->window; w < l->window + 2; w++) {
        ARENA_WITH(mem_array, &s->arena, w->order, smaller(l->n, s->window_rows));
        if (!s->all) TRY(make_store(s, record, &w->store, err));
    }
    return arena_status(&s->arena, "window", err);
}

static enum status start_reading(struct windows *s, const struct record *record,
                                 struct error *err)
{
    const struct stream_spec *spec = s->spec;
    uint64_t n = dataset_rows(s->d), longest = (n + spec->n_lanes - 1) / spec->n_lanes;
    size_t window = s->d->spec.schema->settings->data.shuffle_window;
    s->lane_rows = spec->batch_size / spec->n_lanes;
    /* A window holds a whole number of batches, so no batch spans two windows. */
    s->window_rows =
        window < s->lane_rows ? s->lane_rows : window - window % s->lane_rows;
    s->steps_per_epoch = stream_steps_per_epoch(n, spec->batch_size, spec->n_lanes);
    s->windows_per_epoch = (longest + s->window_rows - 1) / s->window_rows;
    if (spec->end_step > spec->start_step)
        s->last_window = window_of_step(s, spec->end_step - 1);
    window = smaller(longest, s->window_rows);
    block_order_allocate(s->d, &s->arena, &s->order);
    ARENA_ARRAY(&s->arena, s->lanes, s->n_lanes);
    ARENA_WITH(mem_array, &s->arena, s->positions, window);
    TRY(arena_status(&s->arena, "row order", err));
    s->n_threads = parallel_threads(s->d->spec.threads, s->d->n_blocks);
    TRY(loader_open(s->d, s->n_threads, &s->loader, err));
    /* If the windows of the lanes would hold all rows anyway, these are read once, and a
     * window is only an order of them. */
    bool fits_windows = n <= 2 * window * s->n_lanes;
    if (fits_windows && n <= UINT32_MAX) TRY(make_store(s, record, &s->all, err));
    for (size_t i = 0; i < s->n_lanes; i++) TRY(make_lane(s, record, i, err));
    return background_start(&s->reader, "rows", "the thread that reads training rows",
                            reader_main, s, err);
}

enum status windows_open(const struct dataset *d, const struct record *record,
                         const struct stream_spec *spec, struct windows **out,
                         struct error *err)
{
    struct windows *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "stream", sizeof *s);
    s->d = d;
    s->spec = spec;
    s->n_lanes = spec->lane_end - spec->lane_first;
    s->epoch = UINT64_MAX;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->changed, NULL);
    enum status st = start_reading(s, record, err);
    if (st == ST_OK)
        *out = s;
    else
        windows_close(s);
    return st;
}

void windows_close(struct windows *s)
{
    if (!s) return;
    pthread_mutex_lock(&s->lock);
    s->stop = true;
    pthread_cond_broadcast(&s->changed);
    pthread_mutex_unlock(&s->lock);
    background_join(&s->reader);
    for (size_t i = 0; s->lanes && i < 2 * s->n_lanes; i++)
        store_destroy(s->lanes[i / 2].window[i % 2].store);
    store_destroy(s->all);
    loader_close(s->loader);
    arena_close(&s->arena);
    pthread_mutex_destroy(&s->lock);
    pthread_cond_destroy(&s->changed);
    mem_free(s);
}

/* ---- batches ---- */

/* Gives the lane's previous window back, and waits for this one. */
static enum status take_window(struct windows *s, struct lane *l, uint64_t number,
                               struct error *err)
{
    const struct window *w = &l->window[number % 2];
    pthread_mutex_lock(&s->lock);
    if (l->current != number) {
        l->window[l->current % 2].ready = false;
        l->current = number;
        pthread_cond_broadcast(&s->changed);
    }
    if (!w->ready) {
        double start = clock_seconds();
        while (!w->ready && s->status == ST_OK) pthread_cond_wait(&s->changed, &s->lock);
        s->wait_s += clock_seconds() - start;
    }
    enum status st = w->ready ? ST_OK : s->status;
    if (st != ST_OK && err) *err = s->err;
    pthread_mutex_unlock(&s->lock);
    return st;
}

enum status windows_rows(struct windows *s, size_t lane, struct batch_rows *rows,
                         struct error *err)
{
    assert(lane < s->n_lanes);
    struct lane *l = &s->lanes[lane];
    uint64_t number = window_of_step(s, rows->step), from;
    const struct window *w = &l->window[number % 2];
    TRY(take_window(s, l, number, err));
    size_t n = rows_in_window(s, l, number, &from);
    size_t at = smaller(rows->step % s->steps_per_epoch * s->lane_rows - from, n);
    rows->store = s->all ? s->all : w->store;
    rows->order = w->order + at;
    rows->n = smaller(n - at, s->lane_rows);
    return ST_OK;
}

uint64_t windows_end(const struct windows *s, uint64_t step)
{
    /* The rows in memory end with the step's window, and the last window ends with the epoch. */
    uint64_t in_epoch = step % s->steps_per_epoch;
    uint64_t window_steps = s->window_rows / s->lane_rows;
    uint64_t left_in_window = window_steps - in_epoch % window_steps;
    return step + smaller(left_in_window, s->steps_per_epoch - in_epoch);
}

double windows_wait_s(const struct windows *s)
{
    return s->wait_s;
}

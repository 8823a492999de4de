/* Loads and shuffles the windows of training rows in the background. All lanes move on to their next window at the
 * same step, so the lanes of a worker share one store of rows.
 *
 * The loading thread uses as many helper threads as training does. The training threads wait for each other at every
 * barrier, so it delays them less to disturb all cores briefly than a few cores for long. */
#include "data/prepared/stream/windows.h"

#include <assert.h>
#include <pthread.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/cpu_account.h"
#include "common/base/parallel.h"
#include "common/config/lists.h"
#include "data/prepared/read/loader.h"
#include "data/prepared/stream/mixing.h"
#include "data/prepared/stream/shuffle.h"

/* A thread is started to shuffle only for so many rows; fewer are shuffled sooner than it starts. */
enum { ROWS_PER_THREAD = 1 << 15 };

/* The rows that this worker trains on in some consecutive steps: one shuffle window for each of its lanes. */
struct window {
    struct windows *owner;
    struct epoch_part part;
    uint64_t number; /* the window's number, since the epoch began or the batch settings last changed */
    uint64_t first_step, end_step;
    struct range *positions; /* [n_lanes] each lane's positions in the epoch's order of rows */
    size_t *first;           /* [n_lanes + 1] the index at which each lane's rows begin in this window */
    struct store *store;     /* NULL if the whole data set is in memory (windows.all) */
    uint32_t *order;
};

struct windows {
    const struct dataset *d;
    const struct stream_spec *spec;
    size_t lane_rows, n_lanes, n_threads;
    struct window window[2];
    const struct window *in_use; /* the window that the caller reads; NULL before its first batch */
    /* Only the background thread that loads the shuffle windows uses the members from `loader` to `indexes`. */
    struct loader *loader;
    struct mixer mixer;
    struct block_order order;
    uint64_t order_step; /* the step at which `order` begins: the epoch's first, or the first with new batch settings */
    struct store *all;   /* every selected row in file order, or NULL */
    uint32_t *indexes;   /* the indexes of a window's rows in `all` */
    struct background reader;
    pthread_mutex_t lock; /* guards the members below */
    pthread_cond_t changed;
    uint64_t n_read, n_done; /* counts of the windows loaded and used up; they differ by at most 2 */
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

/* ---- the order ---- */

static uint64_t lane_rows_of(const struct step_shape *cut)
{
    return cut->batch_size / cut->lanes;
}

/* The steps until the end of the epoch, if the batch settings stay as they are. */
static uint64_t steps_left(const struct epoch_part *p)
{
    return (p->rows + p->cut.batch_size - 1) / p->cut.batch_size;
}

static uint64_t n_windows(const struct epoch_part *p)
{
    const uint64_t most = mixing_window_steps(&p->cut);
    return (steps_left(p) + most - 1) / most;
}

/* Returns the steps that train on the shuffle window with this number, counted from p->first_step. If the epoch
 * reads the log in sweeps (mixing.h), its steps are divided evenly among the windows. Otherwise the last window
 * could be small, and training would end on an unrepresentative sample. */
static struct range window_steps(const struct epoch_part *p, uint64_t number)
{
    const uint64_t most = mixing_window_steps(&p->cut);
    if (p->cut.sweeps) return partition_part(steps_left(p), number, n_windows(p));
    return (struct range){number * most, (number + 1) * most};
}

/* The number of the window that has this step of the run. It inverts window_steps(). */
static uint64_t window_number(const struct epoch_part *p, uint64_t step)
{
    step -= p->first_step;
    if (!p->cut.sweeps) return step / mixing_window_steps(&p->cut);
    return (uint64_t)((((__uint128_t)step + 1) * n_windows(p) - 1) / steps_left(p));
}

/* Returns the part of the range `all` that these steps consume, if each step takes `rows` rows. */
static struct range rows_of_steps(struct range all, struct range steps, uint64_t rows)
{
    return (struct range){smaller(all.first + steps.first * rows, all.end),
                          smaller(all.first + steps.end * rows, all.end)};
}

/* The positions of a lane's shuffle window in the epoch's order of rows. A shorter lane may have no rows in the last
 * window of an epoch. */
static struct range window_positions(const struct epoch_part *p, size_t lane, uint64_t number)
{
    const struct range steps = window_steps(p, number);
    if (!p->cut.sweeps) return rows_of_steps(partition_part(p->rows, lane, p->cut.lanes), steps, lane_rows_of(&p->cut));
    const struct range all = rows_of_steps((struct range){0, p->rows}, steps, p->cut.batch_size);
    const struct range own = partition_part(all.end - all.first, lane, p->cut.lanes);
    return (struct range){all.first + own.first, all.first + own.end};
}

/* The generator that shuffles a lane's window. It does not depend on which worker has the lane, so every layout of
 * workers gets the same order. */
static struct rng window_rng(const struct windows *s, const struct epoch_part *p, size_t lane, uint64_t number)
{
    return rng_make(s->spec->seed, RNG_WINDOW_ORDER, hash_pair(hash_pair(p->epoch, lane), number));
}

static struct epoch_part part_of(const struct windows *s, uint64_t step)
{
    return step_shapes_part(&s->spec->shapes, dataset_rows(s->d), step);
}

/* ---- the rest of an epoch that began in another shape ---- */

/* Removes from the epoch's order of rows those that were already trained on in a partly used shuffle window. These
 * are its first n rows after shuffling, so the shuffle is repeated with the generator `r`. */
static enum status remove_shuffled(struct windows *s, struct range window, const struct rng *r, size_t n,
                                   struct error *err)
{
    /* This runs before any shuffle window is loaded, so the windows' memory for rows is still free to use as
     * scratch. */
    struct store *scratch = s->all ? s->all : s->window->store;
    const struct shuffle_rows rows = {scratch, .n = window.end - window.first};
    assert(!scratch->n && n <= rows.n);
    if (lists_are_learnt(s->d->spec.schema->settings))
        TRY(loader_load(s->loader, &s->order, window.first, window.end, scratch, err));
    struct arena arena = {0};
    uint32_t *order = ARENA_ARRAY(&arena, order, rows.n);
    bool *is_learnt = ARENA_ARRAY(&arena, is_learnt, rows.n);
    enum status st = arena_status(&arena, "row order", err);
    if (st == ST_OK) st = shuffle_order(&rows, r, order, err);
    for (size_t i = 0; st == ST_OK && i < n; i++) is_learnt[order[i]] = true;
    if (st == ST_OK) st = block_order_remove(&s->order, window, is_learnt, &s->arena, err);
    arena_close(&arena);
    return st == ST_OK ? store_begin(scratch, 0, err) : st;
}

/* After the batch settings have changed within an epoch, removes from the epoch's order the rows that were trained
 * on in `p`, the steps with the earlier settings. It works from the end of the order to its beginning, so that the
 * positions that are still to be removed do not move. */
static enum status remove_part(struct windows *s, const struct epoch_part *p, struct error *err)
{
    const uint64_t number = window_number(p, p->end_step);
    const uint64_t steps = p->end_step - p->first_step - window_steps(p, number).first;
    const size_t begun = steps * lane_rows_of(&p->cut);
    for (size_t lane = p->cut.lanes; lane--;) {
        const struct range last = window_positions(p, lane, number);
        const struct range whole = {window_positions(p, lane, 0).first, last.first};
        const struct rng r = window_rng(s, p, lane, number);
        if (begun) TRY(remove_shuffled(s, last, &r, begun, err));
        /* Removes `whole`, the rows of the shuffle windows that the lane has finished. If the epoch reads the log in
         * sweeps (mixing.h), the lanes' windows are interleaved, and lane 0's range covers the finished windows of
         * all lanes. Only that one is then removed. */
        if (!p->cut.sweeps || !lane) TRY(block_order_remove(&s->order, whole, NULL, &s->arena, err));
    }
    return ST_OK;
}

static enum status make_sequence(struct windows *s, const struct epoch_part *p, struct error *err)
{
    if (s->order_step == p->first_step) return ST_OK;
    s->order_step = p->first_step;
    const struct epoch_part first = part_of(s, p->epoch_step);
    TRY(mixer_order(&s->mixer, &first.cut, p->epoch, &s->order, err));
    for (uint64_t step = p->epoch_step; step < p->first_step;) {
        const struct epoch_part earlier = part_of(s, step);
        TRY(remove_part(s, &earlier, err));
        step = earlier.end_step;
    }
    assert(s->order.before[s->order.n] == p->rows);
    return ST_OK;
}

/* ---- reading ---- */

static enum status shuffle_lane(void *window, UNUSED size_t thread, size_t lane, struct error *err)
{
    const struct window *w = window;
    const struct windows *s = w->owner;
    const struct range at = w->positions[lane];
    const struct rng r = window_rng(s, &w->part, s->spec->lane_first + lane, w->number);
    struct shuffle_rows rows = {w->store, NULL, w->first[lane], at.end - at.first};
    if (s->all) {
        uint32_t *indexes = s->indexes + rows.first;
        block_order_positions(s->d, &s->order, at.first, at.end, indexes);
        rows = (struct shuffle_rows){s->all, indexes, .n = rows.n};
    }
    return shuffle_order(&rows, &r, w->order + w->first[lane], err);
}

/* Loads a shuffle window's rows, or all rows once if they stay in memory. The CPU profile counts this as parallel
 * work (CPU_POOLED) even on one thread, since more cores would share it. */
static enum status load_window(struct windows *s, struct window *w, struct error *err)
{
    const enum cpu_use before = cpu_account_switch(CPU_POOLED);
    enum status st = ST_OK;
    if (!s->all)
        st = loader_load_ranges(s->loader, &s->order, w->positions, s->n_lanes, w->store, err);
    else if (!s->all->n)
        st = loader_load(s->loader, NULL, 0, dataset_rows(s->d), s->all, err);
    cpu_account_switch(before);
    return st;
}

/* Loads and shuffles the windows that have this step. */
static enum status read_window(struct windows *s, uint64_t step, struct window *w, struct error *err)
{
    w->part = part_of(s, step);
    w->number = window_number(&w->part, step);
    w->first_step = w->part.first_step + window_steps(&w->part, w->number).first;
    w->end_step = windows_end(s, step);
    for (size_t i = 0; i < s->n_lanes; i++) {
        w->positions[i] = window_positions(&w->part, s->spec->lane_first + i, w->number);
        w->first[i + 1] = w->first[i] + w->positions[i].end - w->positions[i].first;
    }
    TRY(make_sequence(s, &w->part, err));
    TRY(load_window(s, w, err));
    size_t n_threads = smaller(s->n_threads, 1 + w->first[s->n_lanes] / ROWS_PER_THREAD);
    return parallel_for(n_threads, s->n_lanes, shuffle_lane, w, err);
}

static void *reader_main(void *arg)
{
    struct windows *s = arg;
    uint64_t step = s->spec->start_step;
    pthread_mutex_lock(&s->lock);
    while (!s->stop && s->status == ST_OK && (!s->n_read || step < s->spec->end_step)) {
        if (s->n_read == s->n_done + 2) {
            pthread_cond_wait(&s->changed, &s->lock);
            continue;
        }
        struct window *w = &s->window[s->n_read % 2];
        pthread_mutex_unlock(&s->lock);
        enum status st = read_window(s, step, w, &s->err);
        step = w->end_step;
        pthread_mutex_lock(&s->lock);
        s->status = st;
        s->n_read += st == ST_OK;
        pthread_cond_broadcast(&s->changed);
    }
    pthread_mutex_unlock(&s->lock);
    return NULL;
}

/* ---- opening ---- */

static enum status make_store(const struct windows *s, const struct record *record, struct store **out,
                              struct error *err)
{
    TRY(store_create(record, s->n_threads, out, err));
    (*out)->spares = s->d->spares;
    return ST_OK;
}

static enum status start_reading(struct windows *s, const struct record *record, struct error *err)
{
    const struct step_shape *cut = &s->spec->shapes.now;
    uint64_t n = dataset_rows(s->d), longest = (n + cut->lanes - 1) / cut->lanes;
    uint64_t most = s->n_lanes * smaller(longest, mixing_window_steps(cut) * s->lane_rows);
    if (most > UINT32_MAX) {
        error_set(err, ST_USAGE, "data.shuffle_window: a worker cannot shuffle %llu rows at once",
                  (unsigned long long)most);
        return error_hint(err, ST_USAGE, "lower data.shuffle_window");
    }
    s->n_threads = parallel_threads(s->d->spec.threads, s->d->n_blocks);
    TRY(loader_open(s->d, s->n_threads, &s->loader, err));
    /* A worker holds two shuffle windows at a time. If those have room for all rows anyway, the rows are read into
     * memory only once, and a window is just a list of indexes into them. */
    if ((n <= 2 * most || s->spec->keeps_rows) && n <= UINT32_MAX) {
        TRY(make_store(s, record, &s->all, err));
        ARENA_WITH(mem_array, &s->arena, s->indexes, most);
    }
    for (struct window *w = s->window; w < s->window + 2; w++) {
        w->owner = s;
        ARENA_ARRAY(&s->arena, w->positions, s->n_lanes);
        ARENA_ARRAY(&s->arena, w->first, s->n_lanes + 1);
        ARENA_WITH(mem_array, &s->arena, w->order, most);
        if (!s->all) TRY(make_store(s, record, &w->store, err));
    }
    TRY(arena_status(&s->arena, "row order", err));
    return background_start(&s->reader, "rows", "the thread that reads training rows", reader_main, s, err);
}

enum status windows_open(const struct dataset *d, const struct record *record, const struct stream_spec *spec,
                         struct windows **out, struct error *err)
{
    struct windows *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "stream", sizeof *s);
    s->d = d;
    s->spec = spec;
    s->mixer = (struct mixer){.d = d, .seed = spec->seed};
    s->n_lanes = spec->lane_end - spec->lane_first;
    s->lane_rows = lane_rows_of(&spec->shapes.now);
    s->order_step = UINT64_MAX;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->changed, NULL);
    enum status st = s->n_lanes ? start_reading(s, record, err) : ST_OK;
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
    for (struct window *w = s->window; w < s->window + 2; w++) store_destroy(w->store);
    store_destroy(s->all);
    loader_close(s->loader);
    mixer_close(&s->mixer);
    block_order_close(&s->order);
    arena_close(&s->arena);
    pthread_mutex_destroy(&s->lock);
    pthread_cond_destroy(&s->changed);
    mem_free(s);
}

/* ---- batches ---- */

/* Returns the current shuffle window to the reading thread, and waits for the next. */
static enum status take_window(struct windows *s, struct error *err)
{
    pthread_mutex_lock(&s->lock);
    s->n_done += s->in_use != NULL;
    pthread_cond_broadcast(&s->changed);
    while (s->n_read == s->n_done && s->status == ST_OK) {
        double start = clock_seconds();
        pthread_cond_wait(&s->changed, &s->lock);
        s->wait_s += clock_seconds() - start;
    }
    s->in_use = s->n_read > s->n_done ? &s->window[s->n_done % 2] : NULL;
    enum status st = s->in_use ? ST_OK : s->status;
    if (st != ST_OK && err) *err = s->err;
    pthread_mutex_unlock(&s->lock);
    return st;
}

enum status windows_rows(struct windows *s, size_t lane, struct batch_rows *rows, struct error *err)
{
    assert(lane < s->n_lanes);
    while (!s->in_use || rows->step >= s->in_use->end_step) {
        /* No window is loaded beyond the run's last step, so waiting for one would never end. */
        assert(!s->in_use || rows->step < s->spec->end_step);
        TRY(take_window(s, err));
    }
    const struct window *w = s->in_use;
    size_t n = w->first[lane + 1] - w->first[lane];
    size_t at = smaller((rows->step - w->first_step) * s->lane_rows, n);
    rows->store = s->all ? s->all : w->store;
    rows->order = w->order + w->first[lane] + at;
    rows->n = smaller(n - at, s->lane_rows);
    return ST_OK;
}

uint64_t windows_end(const struct windows *s, uint64_t step)
{
    /* A shuffle window ends after its planned steps, or with the epoch if that comes first. */
    const struct epoch_part p = part_of(s, step);
    const struct range steps = window_steps(&p, window_number(&p, step));
    return smaller(p.first_step + steps.end, p.end_step);
}

double windows_wait_s(const struct windows *s)
{
    return s->wait_s;
}

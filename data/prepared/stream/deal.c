/* Exchanges the rows of a pass among the workers. A message is a sequence of slices (some rows of one page), each
 * after the position of its first row in the pass. A slice that stays with its worker as a whole is used in the
 * buffer into which it was read. */
#include "data/prepared/stream/deal.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/base/partition.h"
#include "common/base/rng.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/stream/shuffle.h"

#define NOBODY UINT32_MAX

struct dealt_slice {
    uint64_t position;
    struct unpacker packed;
    size_t first, n; /* the index in the store of the first of these rows, and their number */
};

struct dealer {
    const struct stream_spec *spec;
    const struct team *team;
    bool shuffle;
    size_t lane_rows;
    uint32_t *workers;       /* [n_lanes] the worker that has each lane */
    struct buffer *messages; /* [workers] the rows to send to each worker */
    struct buffer received;
    struct buffer *held; /* [max_held] the buffers with the rows that this worker read of the last pass */
    size_t max_held;
    struct dealt_slice *slices; /* this worker's groups of rows, which point into `received` or `held` */
    size_t n_slices, max_slices;
    size_t n_threads;
    struct page *pages;  /* [n_threads] each thread's view of the page that it is reading */
    struct store *store; /* the store that the threads are filling with the received rows */
    struct page_writer writer;
    struct arena arena;
};

static enum status assign_lanes(struct dealer *d, const struct layout *layout, struct error *err)
{
    const struct stream_spec *spec = d->spec;
    size_t n = team_size(d->team);
    ARENA_ARRAY(&d->arena, d->workers, spec->n_lanes);
    ARENA_ARRAY(&d->arena, d->messages, n);
    ARENA_ARRAY(&d->arena, d->pages, d->n_threads);
    TRY(arena_status(&d->arena, "stream", err));
    assert(n == 1 || n == spec->lane_table.n_workers);
    for (size_t w = 1; w < n; w++) {
        struct range lanes = lane_table_range(spec->lane_table, spec->n_lanes, w);
        for (size_t l = lanes.first; l < lanes.end; l++) d->workers[l] = (uint32_t)w;
    }
    /* A job of one worker may be set to compute only some of the lanes. The other lanes then have no worker, and
     * their rows are dropped. */
    if (n == 1)
        for (size_t l = 0; l < spec->n_lanes; l++)
            if (l < spec->lane_first || l >= spec->lane_end) d->workers[l] = NOBODY;
    for (size_t i = 0; i < d->n_threads; i++) TRY(page_open(layout, &d->pages[i], err));
    return page_writer_open(layout, &d->writer, err);
}

enum status dealer_create(const struct dataset *data, const struct stream_spec *spec, struct dealer **out,
                          struct error *err)
{
    struct dealer *d = mem_zeroed(1, sizeof *d);
    if (!d) return mem_error(err, "stream", sizeof *d);
    d->spec = spec;
    d->team = data->spec.team;
    d->shuffle = data->spec.schema->settings->data.shuffle;
    d->lane_rows = spec->batch_size / spec->n_lanes;
    d->n_threads = parallel_threads(data->spec.threads, SIZE_MAX);
    enum status st = assign_lanes(d, &data->inputs.layout, err);
    if (st == ST_OK)
        *out = d;
    else
        dealer_destroy(d);
    return st;
}

void dealer_destroy(struct dealer *d)
{
    if (!d) return;
    for (size_t w = 0; d->messages && w < team_size(d->team); w++) buffer_close(&d->messages[w]);
    buffer_close(&d->received);
    mem_free(d->slices);
    for (size_t i = 0; i < d->max_held; i++) buffer_close(&d->held[i]);
    mem_free(d->held);
    for (size_t i = 0; d->pages && i < d->n_threads; i++) page_close(&d->pages[i]);
    page_writer_close(&d->writer);
    arena_close(&d->arena);
    mem_free(d);
}

size_t dealer_threads(const struct dealer *d)
{
    return d->n_threads;
}

/* ---- sending ---- */

/* The lane that trains on the row at this position of a pass; *end is the first later position that may have another
 * lane. Without shuffling the lanes take turns, a batch each. With it, each has one contiguous part of the pass. */
static size_t lane_at(const struct dealer *d, uint64_t n_rows, uint64_t position, uint64_t *end)
{
    size_t n_lanes = d->spec->n_lanes;
    if (!d->shuffle) {
        *end = (position / d->lane_rows + 1) * d->lane_rows;
        return position / d->lane_rows % n_lanes;
    }
    /* Finds the lane whose equal part of the pass, as partition_part() cuts it, has this position. */
    size_t lane = (size_t)((((__uint128_t)position + 1) * n_lanes - 1) / n_rows);
    assert(lane < n_lanes);
    *end = partition_part(n_rows, lane, n_lanes).end;
    return lane;
}

static enum status unreadable(struct error *err)
{
    return error_set(err, ST_INTERNAL, "a page of training rows cannot be read back");
}

static void send_slice(struct dealer *d, size_t worker, uint64_t position, const struct page_slice *s)
{
    bool is_own = worker == team_self(d->team);
    struct buffer *to = is_own ? &d->received : &d->messages[worker];
    pack_u64(to, position);
    slice_pack(s, is_own ? NULL : &d->writer, to);
}

/* Appends each row of `s`, a selection from one page, to the message for the worker that will train on it. The rows
 * for one worker are packed together. Once a row is packed, its entry in workers[] becomes NOBODY, so that it is not
 * sent twice. */
static void deal_slice(struct dealer *d, uint64_t n_rows, uint64_t position, const struct page_slice *s)
{
    uint32_t workers[PAGE_ROWS], rows[PAGE_ROWS], offsets[PAGE_ROWS];
    for (size_t i = 0; i < s->n;) {
        uint64_t end;
        uint32_t worker = d->workers[lane_at(d, n_rows, position + i, &end)];
        for (; i < s->n && position + i < end; i++) workers[i] = worker;
    }
    for (size_t first = 0; first < s->n; first++) {
        uint32_t worker = workers[first];
        struct page_slice part = {s->page, rows, 0, s->first_row, offsets};
        if (worker != NOBODY)
            for (size_t i = first; i < s->n; i++) {
                if (workers[i] != worker) continue;
                workers[i] = NOBODY;
                rows[part.n] = s->rows[i];
                offsets[part.n++] = s->offsets[i];
            }
        if (part.n) send_slice(d, worker, position + first, &part);
    }
}

/* Whether this worker itself trains on all n rows that begin at `position` in a pass of n_rows rows, so that none of
 * them has to be sent. */
static bool stays_here(const struct dealer *d, uint64_t n_rows, uint64_t position, size_t n)
{
    for (uint64_t end = position + n; position < end;)
        if (d->workers[lane_at(d, n_rows, position, &position)] != team_self(d->team)) return false;
    return true;
}

static enum status keep_slice(struct dealer *d, struct dealt_slice s, struct error *err)
{
    TRY(ARRAY_NEED(d->slices, d->max_slices, d->n_slices + 1, "training rows", err));
    d->slices[d->n_slices++] = s;
    return ST_OK;
}

/* Distributes a stretch of rows that this worker has read. It keeps the slices (rows of one page) that are wholly
 * for its own lanes, and divides the others among the messages to the workers. */
static enum status deal_part(struct dealer *d, uint64_t n_rows, const struct pass_part *part, struct error *err)
{
    struct unpacker u = unpacker_of(&part->slices);
    struct page_slice s = {.page = d->pages};
    for (uint64_t position = part->position; u.left; position += s.n) {
        const struct unpacker packed = u;
        struct text page = slice_unpack(&u, &s);
        if (u.bad) return unreadable(err);
        if (stays_here(d, n_rows, position, s.n)) {
            TRY(keep_slice(d, (struct dealt_slice){position, packed, 0, s.n}, err));
            continue;
        }
        if (!page_view(d->pages, page)) return unreadable(err);
        deal_slice(d, n_rows, position, &s);
    }
    return ST_OK;
}

static bool is_recut(const struct dealer *d, const struct pass *pass)
{
    return pass->start.first_step < step_shapes_last_cut(&d->spec->shapes);
}

/* Gives every worker all rows of one part of a pass that this worker has read: it keeps them, and adds them to the
 * message for each other worker. */
static enum status share_part(struct dealer *d, const struct pass_part *part, struct error *err)
{
    struct unpacker u = unpacker_of(&part->slices);
    struct page_slice s = {.page = d->pages};
    for (uint64_t position = part->position; u.left; position += s.n) {
        const struct unpacker packed = u;
        struct text page = slice_unpack(&u, &s);
        if (u.bad || !page_view(d->pages, page)) return unreadable(err);
        TRY(keep_slice(d, (struct dealt_slice){position, packed, 0, s.n}, err));
        for (size_t w = 0; w < team_size(d->team); w++)
            if (w != team_self(d->team)) send_slice(d, w, position, &s);
    }
    return ST_OK;
}

static enum status write_messages(struct dealer *d, const struct pass *pass, struct error *err)
{
    size_t had = d->max_held;
    TRY(ARRAY_NEED(d->held, d->max_held, pass->n_parts, "training rows", err));
    for (size_t i = had; i < d->max_held; i++) d->held[i] = (struct buffer){0};
    d->n_slices = 0;
    buffer_clear(&d->received);
    for (size_t w = 0; w < team_size(d->team); w++) buffer_clear(&d->messages[w]);
    for (size_t i = 0; i < pass->n_parts; i++) {
        /* Rows that stay with this worker point into the buffer into which they were read. So the dealer keeps that
         * buffer, and the reader gets an empty one for the next pass. */
        struct buffer spare = d->held[i];
        TRY(is_recut(d, pass) ? share_part(d, &pass->parts[i], err) : deal_part(d, pass->n_rows, &pass->parts[i], err));
        buffer_clear(&spare);
        d->held[i] = pass->parts[i].slices;
        pass->parts[i].slices = spare;
    }
    return packed_status(&d->received, "training rows", err);
}

static enum status receive(void *dealer, UNUSED size_t from, struct text bytes, struct error *err)
{
    struct dealer *d = dealer;
    buffer_add(&d->received, bytes.s, bytes.n);
    return packed_status(&d->received, "training rows", err);
}

enum status dealer_deal(struct dealer *d, const struct pass *pass, struct error *err)
{
    TRY(team_agree(d->team, write_messages(d, pass, err), err));
    return team_swap(d->team, d->messages, receive, d, err);
}

/* ---- receiving ---- */

static int compare_positions(const void *a, const void *b)
{
    const struct dealt_slice *x = a, *y = b;
    return (x->position > y->position) - (x->position < y->position);
}

static enum status store_slice(void *arg, size_t thread, size_t i, struct error *err)
{
    struct dealer *d = arg;
    struct page_slice s = {.page = &d->pages[thread]};
    if (!page_view(&d->pages[thread], slice_unpack(&d->slices[i].packed, &s))) return unreadable(err);
    return store_add(store_writer_at(d->store, thread, d->slices[i].first), &s, err);
}

/* The rows arrive from several workers, and are sorted so that the store has them in the order of the pass. */
enum status dealer_take(struct dealer *d, struct hand *hand, struct error *err)
{
    struct store *store = hand->store;
    size_t n_rows = 0;
    for (struct unpacker u = unpacker_of(&d->received); u.left;) {
        struct page_slice s;
        struct dealt_slice dealt = {.position = unpack_u64(&u)};
        dealt.packed = u;
        slice_unpack(&u, &s);
        if (u.bad) return unreadable(err);
        dealt.n = s.n;
        TRY(keep_slice(d, dealt, err));
    }
    if (d->n_slices) qsort(d->slices, d->n_slices, sizeof *d->slices, compare_positions);
    for (size_t i = 0; i < d->n_slices; n_rows += d->slices[i++].n) d->slices[i].first = n_rows;
    TRY(store_begin(store, n_rows, err));
    d->store = store;
    /* A thread is started only for some pages' worth of rows. */
    size_t n_threads = parallel_threads(d->n_threads, n_rows / (2 * (size_t)PAGE_ROWS));
    return parallel_for(n_threads, d->n_slices, store_slice, d, err);
}

static struct rng lane_rng(const struct dealer *d, const struct pass *pass, size_t lane)
{
    return rng_make(d->spec->seed, RNG_WINDOW_ORDER, hash_pair(pass->start.pass, lane));
}

/* Writes into hand->order the sequence in which this worker's lane number `own` trains on its rows. It also sets
 * hand->first[own + 1], where the next lane's sequence begins. */
static enum status order_lane(const struct dealer *d, const struct pass *pass, size_t own, struct hand *hand,
                              struct error *err)
{
    const struct stream_spec *spec = d->spec;
    uint32_t *order = hand->order + hand->first[own];
    size_t n = 0, stride = (spec->lane_end - spec->lane_first) * d->lane_rows;
    /* Without shuffling, hand->store has this worker's rows step by step, and within a step lane by lane. So this
     * lane's rows of consecutive steps lie `stride` rows apart. */
    if (!d->shuffle) {
        for (size_t batch = own * d->lane_rows; batch < hand->store->n; batch += stride)
            for (size_t i = batch; i < batch + d->lane_rows && i < hand->store->n; i++) order[n++] = (uint32_t)i;
        hand->first[own + 1] = hand->first[own] + n;
        return ST_OK;
    }
    size_t lane = spec->lane_first + own;
    struct range part = partition_part(pass->n_rows, lane, spec->n_lanes);
    const struct rng r = lane_rng(d, pass, lane);
    n = part.end - part.first;
    hand->first[own + 1] = hand->first[own] + n;
    const struct shuffle_rows rows = {hand->store, NULL, hand->first[own], n};
    return shuffle_order(&rows, &r, order, err);
}

/* For a pass during which a resume has changed the batch settings, lists all its rows in the order in which the
 * original settings would have trained them: step after step, and in each step lane after lane. hand->order serves
 * as scratch. */
static enum status list_as_begun(const struct dealer *d, const struct pass *pass, struct hand *hand, uint32_t *out,
                                 struct error *err)
{
    const struct step_shape *then = step_shapes_at(&d->spec->shapes, pass->start.first_step);
    const size_t lane_rows = then->batch_size / then->lanes;
    if (!d->shuffle) {
        for (size_t i = 0; i < pass->n_rows; i++) out[i] = (uint32_t)i;
        return ST_OK;
    }
    for (size_t lane = 0; lane < then->lanes; lane++) {
        const struct range part = partition_part(pass->n_rows, lane, then->lanes);
        const struct shuffle_rows rows = {hand->store, NULL, part.first, part.end - part.first};
        const struct rng r = lane_rng(d, pass, lane);
        TRY(shuffle_order(&rows, &r, hand->order + part.first, err));
    }
    for (size_t n = 0, used = 0; n < pass->n_rows; used += lane_rows)
        for (size_t lane = 0; lane < then->lanes; lane++) {
            const struct range part = partition_part(pass->n_rows, lane, then->lanes);
            for (size_t i = used; i < used + lane_rows && part.first + i < part.end; i++)
                out[n++] = hand->order[part.first + i];
        }
    return ST_OK;
}

static enum status recut(const struct dealer *d, const struct pass *pass, struct hand *hand, struct error *err)
{
    const struct stream_spec *spec = d->spec;
    assert(hand->store->n == pass->n_rows);
    uint32_t *all = mem_zeroed(pass->n_rows + 1, sizeof *all);
    if (!all) return mem_error(err, "row order", pass->n_rows * sizeof *all);
    enum status st = list_as_begun(d, pass, hand, all, err);
    hand->first_step = step_shapes_last_cut(&spec->shapes);
    uint64_t learnt = step_shapes_rows(&spec->shapes, pass->start.first_step, hand->first_step);
    for (size_t lane = spec->lane_first, n = 0; lane < spec->lane_end; lane++) {
        for (size_t at = learnt + lane * d->lane_rows; at < pass->n_rows; at += spec->batch_size)
            for (size_t i = at; i < at + d->lane_rows && i < pass->n_rows; i++) hand->order[n++] = all[i];
        hand->first[lane + 1 - spec->lane_first] = n;
    }
    mem_free(all);
    return st;
}

enum status dealer_order(const struct dealer *d, const struct pass *pass, struct hand *hand, struct error *err)
{
    TRY(ARRAY_NEED(hand->order, hand->capacity, hand->store->n + 1, "row order", err));
    if (is_recut(d, pass)) return recut(d, pass, hand, err);
    hand->first_step = pass->start.first_step;
    for (size_t own = 0; own < d->spec->lane_end - d->spec->lane_first; own++) TRY(order_lane(d, pass, own, hand, err));
    return ST_OK;
}

/* Moves each pass of rows through its stages: reading, sending to the workers, and storing (passes.h). Each
 * background stage is a thread that is started for one pass and joined when its result is needed. */
#include "data/prepared/stream/passes.h"

#include <assert.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/stream/deal.h"

struct stage {
    struct passes *passes;
    enum status (*work)(struct passes *p, struct error *err);
    struct background thread;
    enum status status;
    struct error err;
};

struct passes {
    const struct stream_spec *spec;
    const struct team *team;
    struct feed *feed;
    struct dealer *dealer;
    struct stage read, take;
    bool is_reading, has_next; /* the next pass has been begun; its rows have been sent */
    struct pass next;
    struct hand hands[2]; /* [0] has this worker's rows of the current pass, and [1] those of the next */
    bool rows_stay;       /* a single worker sends no rows, so one background stage reads and stores a pass */
    /* The latest passes, of which the current one is the last. The earlier ones are kept because a checkpoint may
     * still be written for one of their steps. */
    struct pass *recent;
    size_t n_recent, max_recent;
    double wait_s;
    struct arena arena;
};

/* ---- stages ---- */

static void *run_stage(void *arg)
{
    struct stage *s = arg;
    s->status = s->work(s->passes, &s->err);
    return NULL;
}

/* Starts the reading or storing of a pass on a thread of its own. If no thread can be started, the caller's does the
 * work at once. */
static void start_stage(struct stage *s)
{
    if (background_start(&s->thread, "passes", "a thread", run_stage, s, NULL) != ST_OK) run_stage(s);
}

static enum status await_stage(struct stage *s, struct error *err)
{
    background_join(&s->thread);
    if (s->status != ST_OK && err) *err = s->err;
    return s->status;
}

static enum status read_pass(struct passes *p, struct error *err)
{
    return p->feed->read(p->feed, err);
}

static enum status take_pass(struct passes *p, struct error *err)
{
    TRY(dealer_take(p->dealer, &p->hands[1], err));
    return dealer_order(p->dealer, &p->next, &p->hands[1], err);
}

/* Fills store->rows with the addresses of the rows that were transformed while the pass was read, in the order of
 * the pass. */
static enum status list_records(const struct pass *pass, struct store *store, struct error *err)
{
    TRY(store_resize(store, pass->n_rows, err));
    for (size_t i = 0; i < pass->n_parts; i++) {
        const struct pass_part *part = &pass->parts[i];
        if (!part->records.n) continue;
        assert(part->position + part->records.n / sizeof *store->rows <= store->n);
        memcpy(store->rows + part->position, part->records.text, part->records.n);
    }
    return ST_OK;
}

/* Reads the next pass directly into the row store from which batches are taken, and computes the order of its rows.
 * This runs on a background thread, and only in a job with a single worker. feed.finish() is collective, and so
 * would normally need the main thread, but with one worker it sends no messages. */
static enum status read_into_hand(struct passes *p, struct error *err)
{
    struct hand *hand = &p->hands[1];
    p->feed->store = hand->store;
    TRY(read_pass(p, err));
    if (p->feed->cancelled) return ST_OK;
    TRY(p->feed->finish(p->feed, &p->next, err));
    TRY(list_records(&p->next, hand->store, err));
    return dealer_order(p->dealer, &p->next, hand, err);
}

static void read_next(struct passes *p)
{
    p->has_next |= p->rows_stay;
    p->is_reading = !p->rows_stay;
    start_stage(p->rows_stay ? &p->take : &p->read);
}

/* ---- opening ---- */

static enum status start_reading(struct passes *p, const struct dataset *d, const struct record *record,
                                 struct error *err)
{
    const struct stream_spec *spec = p->spec;
    const struct feed_spec feed = {d, spec->seed, spec->shapes, .is_quiet = false};
    TRY(dealer_create(d, spec, &p->dealer, err));
    bool has_all_lanes = spec->lane_end - spec->lane_first == spec->n_lanes;
    p->rows_stay = spec->position && team_size(p->team) == 1 && has_all_lanes;
    if (p->rows_stay) p->take.work = read_into_hand;
    size_t writers = p->rows_stay ? one_pass_threads(d) : dealer_threads(p->dealer);
    for (struct hand *h = p->hands; h < p->hands + 2; h++) {
        ARENA_ARRAY(&p->arena, h->first, spec->lane_end - spec->lane_first + 1);
        TRY(store_create(record, writers, &h->store, err));
    }
    TRY(arena_status(&p->arena, "stream", err));
    TRY(spec->position ? feed_one_pass(&feed, spec->position, &p->feed, err)
                       : feed_in_order(&feed, spec->start_step, &p->feed, err));
    read_next(p);
    return ST_OK;
}

enum status passes_open(const struct dataset *d, const struct record *record, const struct stream_spec *spec,
                        struct passes **out, struct error *err)
{
    struct passes *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "stream", sizeof *p);
    p->spec = spec;
    p->team = d->spec.team;
    p->read = (struct stage){.passes = p, .work = read_pass};
    p->take = (struct stage){.passes = p, .work = take_pass};
    enum status st = start_reading(p, d, record, err);
    if (st == ST_OK)
        *out = p;
    else
        passes_close(p);
    return st;
}

void passes_close(struct passes *p)
{
    if (!p) return;
    if (p->feed) p->feed->cancelled = true;
    background_join(&p->read.thread);
    background_join(&p->take.thread);
    if (p->feed) p->feed->close(p->feed);
    dealer_destroy(p->dealer);
    for (struct hand *h = p->hands; h < p->hands + 2; h++) {
        store_destroy(h->store);
        mem_free(h->order);
    }
    mem_free(p->recent);
    arena_close(&p->arena);
    mem_free(p);
}

/* ---- steps ---- */

static uint64_t end_step(const struct pass *pass)
{
    return pass->start.first_step + pass->n_steps;
}

static const struct pass *current(const struct passes *p)
{
    return p->n_recent ? &p->recent[p->n_recent - 1] : NULL;
}

static bool needs_another(const struct passes *p, const struct pass *pass)
{
    return !pass->is_last && end_step(pass) < p->spec->end_step;
}

/* Sends the rows of the pass that has been read to their workers. Storing them, and reading the
 * pass after it, go on in the background. */
static enum status deal_next(struct passes *p, struct error *err)
{
    assert(p->is_reading && !p->has_next);
    TRY(team_agree(p->team, await_stage(&p->read, err), err));
    TRY(p->feed->finish(p->feed, &p->next, err));
    TRY(dealer_deal(p->dealer, &p->next, err));
    p->has_next = true;
    start_stage(&p->take);
    p->is_reading = false;
    if (needs_another(p, &p->next)) read_next(p);
    return ST_OK;
}

/* Advances to the next pass. Its rows have been sent to their workers already, and this waits until they are stored. */
static enum status begin_next(struct passes *p, uint64_t step, struct error *err)
{
    assert(p->has_next);
    TRY(team_agree(p->team, await_stage(&p->take, err), err));
    const struct hand done = p->hands[0];
    p->hands[0] = p->hands[1];
    p->hands[1] = done;
    p->has_next = false;
    /* Forgets the earlier passes that are no longer needed. A batch stays valid for n_slots steps, so a pass is kept
     * for that many steps after its end. */
    size_t n = 0;
    for (size_t i = 0; i < p->n_recent; i++)
        if (p->recent[i].n_steps && end_step(&p->recent[i]) + p->spec->n_slots >= step) p->recent[n++] = p->recent[i];
    p->n_recent = n;
    TRY(ARRAY_NEED(p->recent, p->max_recent, n + 1, "stream", err));
    p->recent[p->n_recent++] = p->next;
    if (p->rows_stay && needs_another(p, current(p))) read_next(p);
    return ST_OK;
}

static bool has_more_passes(const struct passes *p)
{
    return p->has_next || p->is_reading;
}

static bool is_beyond_current(const struct passes *p, uint64_t step)
{
    return !p->n_recent || step >= end_step(current(p));
}

/* Advances to the pass that contains this step. All workers must exchange a pass's rows at the same step, so the
 * moment depends on the step number alone: the next pass's rows are exchanged halfway through the current pass. That
 * leaves half a pass to read them beforehand, and half a pass to transform them afterwards. */
static enum status reach(struct passes *p, uint64_t step, struct error *err)
{
    while (has_more_passes(p) && is_beyond_current(p, step)) {
        if (!p->has_next) TRY(deal_next(p, err));
        TRY(begin_next(p, step, err));
    }
    const struct pass *now = current(p);
    assert(now);
    bool half_done = step > now->start.first_step + now->n_steps / 2;
    bool can_deal = p->is_reading && !p->has_next;
    return half_done && can_deal ? deal_next(p, err) : ST_OK;
}

enum status passes_reach(struct passes *p, uint64_t step, bool *ended, struct error *err)
{
    double began = clock_seconds();
    TRY(reach(p, step, err));
    p->wait_s += clock_seconds() - began;
    *ended = current(p)->is_last && step >= end_step(current(p));
    return ST_OK;
}

void passes_rows(const struct passes *p, size_t lane, struct batch_rows *rows)
{
    const struct hand *h = &p->hands[0];
    assert(lane < p->spec->lane_end - p->spec->lane_first);
    size_t lane_rows = p->spec->batch_size / p->spec->n_lanes;
    uint64_t n = h->first[lane + 1] - h->first[lane];
    uint64_t at = (rows->step - h->first_step) * lane_rows;
    if (at > n) at = n;
    rows->store = h->store;
    rows->order = h->order + h->first[lane] + at;
    rows->n = n - at < lane_rows ? n - at : lane_rows;
}

uint64_t passes_end(const struct passes *p)
{
    return end_step(current(p));
}

void passes_position(const struct passes *p, uint64_t step, struct pass_position *out)
{
    const struct pass *pass = current(p);
    while (pass > p->recent && pass->start.first_step > step) pass--;
    assert(pass->start.first_step <= step);
    uint64_t rows = step_shapes_rows(&p->spec->shapes, pass->start.first_step, step);
    *out = pass->start;
    out->rows = out->rows_before + (rows < pass->n_rows ? rows : pass->n_rows);
}

double passes_wait_s(const struct passes *p)
{
    return p->wait_s;
}

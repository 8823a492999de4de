#include "serve/infer/recommend/counted.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/smaller.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/prior.h"
#include "serve/infer/packed_states.h"

#define WHAT "retrieve.candidates"

enum { QUEUED_ITEM_STEPS = 20 }; /* the cost of examining one item, towards a request's work limit (meter.h) */

/* ---- the items in demand ---- */

struct valued_item {
    double value;
    uint32_t rank; /* the item's rank by popularity, which decides between equal values */
};

static int largest_first(const void *a, const void *b)
{
    const struct valued_item *x = a, *y = b;
    if (x->value != y->value) return x->value > y->value ? -1 : 1;
    return (x->rank > y->rank) - (x->rank < y->rank);
}

/* The working memory for sorting all items by the value of a counter, such as their recent clicks. The counter is
 * read directly, and not through a scorer's parser, which would still hold the time and the events of its last
 * request. */
struct ordering {
    struct item_index *items;
    struct counter_reading *reading;
    struct counter_walk walk;
    struct state_finder finder;
    struct raw_field *fields;   /* [n_reader_columns] the counter's input fields, all set to the item's id */
    struct text id;             /* the id of the current item */
    struct valued_item *valued; /* [items->n] the items with their counter values, for sorting */
    bool *was_queued;           /* NULL, or the previous version's candidates; other trained items are skipped */
    size_t n_valued;
    struct arena arena;
};

static enum status value_items(struct ordering *o, size_t counter, struct error *err)
{
    const struct item_index *items = o->items;
    const struct loaded_counter *c = &items->model->history.counters[counter];
    double time = nextafter(items->model->counters.until, INFINITY);
    uint64_t prior_key = counter_learns_prior(c->cfg) ? counter_prior_key(c->cfg) : 0;
    double prior = counter_prior(c->cfg, counter_states_find(c->states, prior_key), time);
    o->n_valued = 0;
    for (uint32_t rank = 0; rank < items->n - items->n_unfit; rank++) {
        struct counter_value value;
        uint64_t key;
        const uint32_t item = items->popular[rank];
        if (o->was_queued && item < items->n_trained && !o->was_queued[item]) continue;
        o->id = items_id(items, item);
        counter_reading_begin(o->reading, o->fields, NULL);
        TRY(counter_states_read_key(c->states, o->reading, counter, &key, err));
        struct text state;
        TRY(state_finder_find(&o->finder, c->states, &key, 1, &state, err));
        if (!state.n || key == prior_key) continue;
        counter_walk_begin(&o->walk, c->cfg, state, NULL, 0);
        TRY(counter_walk_value(&o->walk, time, prior, &value, err));
        if (value.number > 0) o->valued[o->n_valued++] = (struct valued_item){value.number, rank};
    }
    return ST_OK;
}

static enum status add_queue(struct ordering *o, size_t counter, struct error *err)
{
    struct item_index *items = o->items;
    struct item_numbers *queue = &items->demand[items->n_demand++];
    TRY(value_items(o, counter, err));
    qsort(o->valued, o->n_valued, sizeof *o->valued, largest_first);
    queue->n = smaller(o->n_valued, COUNTED_DEPTH);
    ARENA_ARRAY(&items->arena, queue->v, queue->n + 1);
    TRY(arena_status(&items->arena, WHAT, err));
    for (size_t i = 0; i < queue->n; i++) queue->v[i] = items->popular[o->valued[i].rank];
    return ST_OK;
}

static enum status add_queues(struct ordering *o, struct error *err)
{
    const struct mtps_model *m = o->items->model;
    const struct loaded_history *h = &m->history;
    ARENA_ARRAY(&o->items->arena, o->items->demand, h->n_counters);
    TRY(arena_status(&o->items->arena, WHAT, err));
    ARENA_ARRAY(&o->arena, o->fields, h->n_reader_columns + 1);
    ARENA_WITH(mem_array, &o->arena, o->valued, o->items->n + 1);
    TRY(arena_status(&o->arena, WHAT, err));
    TRY(counter_reading_create(h->reader, &o->reading, err));
    for (size_t i = 0; i < h->n_reader_columns; i++) o->fields[i] = (struct raw_field){.v = &o->id, .n = 1};
    for (size_t i = 0; i < h->n_counters; i++) {
        const struct counter_cfg *cfg = h->counters[i].cfg;
        if (cfg->kind != COUNTER_LIST && counter_adds_candidates(m->settings, cfg->name)) TRY(add_queue(o, i, err));
    }
    return ST_OK;
}

static void mark_queued(struct ordering *o, const struct item_index *earlier)
{
    if (!ARENA_ARRAY(&o->arena, o->was_queued, earlier->n)) return;
    for (size_t k = 0; k < earlier->n_demand; k++)
        for (size_t i = 0; i < earlier->demand[k].n; i++) o->was_queued[earlier->demand[k].v[i]] = true;
}

enum status counted_order_items(struct item_index *items, const struct item_index *earlier, struct error *err)
{
    if (!items->model->catalogue.adds_candidates) return ST_OK;
    struct ordering o = {.items = items};
    if (earlier) mark_queued(&o, earlier);
    enum status st = add_queues(&o, err);
    counter_reading_destroy(o.reading);
    state_finder_close(&o.finder);
    counter_walk_close(&o.walk);
    arena_close(&o.arena);
    return st;
}

/* ---- a request ---- */

void counted_close(struct counted_items *c)
{
    mem_free(c->chosen.v);
    mem_free(c->taken);
}

/* Appends to c->chosen the first `wanted` items of `queue`, one counter's list of candidates, that the request
 * allows. An item counts towards `wanted` even if another counter has given it already, so the result does not
 * depend on the order of the counters. */
static enum status take_first(struct counted_items *c, const struct item_numbers *queue, size_t wanted,
                              struct item_rules *rules, struct error *err)
{
    struct item_numbers *chosen = &c->chosen;
    size_t at = 0, end = smaller(queue->n, COUNTED_DEPTH);
    TRY(ARRAY_NEED(chosen->v, chosen->max, chosen->n + wanted, WHAT, err));
    size_t first = chosen->n;
    for (; at < end && chosen->n - first < wanted; at++) {
        uint32_t item = queue->v[at];
        uint64_t bit = UINT64_C(1) << item % 64;
        assert(item < rules->items->n);
        bool is_unfit = rules->items->n_unfit && isnan(rules->items->biases[item]);
        if ((c->taken[item / 64] & bit) || is_unfit || !rules_allow(rules, item)) continue;
        c->taken[item / 64] |= bit;
        chosen->v[chosen->n++] = item;
    }
    for (size_t i = first; i < chosen->n; i++) c->taken[chosen->v[i] / 64] = 0;
    return meter_add(&rules->parser->meter, METER_SEARCH, at * QUEUED_ITEM_STEPS, err);
}

enum status counted_choose(struct counted_items *c, const struct asking_user *user, struct item_rules *rules,
                           struct error *err)
{
    const struct item_index *items = rules->items;
    if (!c->taken) c->taken = mem_zeroed(items->n / 64 + 1, sizeof *c->taken);
    if (!c->taken) return mem_error(err, WHAT, items->n / 8);
    c->chosen.n = 0;
    for (size_t i = 0; i < user->n_lists; i++) TRY(take_first(c, &user->own[i], COUNTED_OWN, rules, err));
    for (size_t i = 0; i < items->n_demand; i++) TRY(take_first(c, &items->demand[i], COUNTED_IN_DEMAND, rules, err));
    return ST_OK;
}

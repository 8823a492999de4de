/* Counts deliveries. Group states lie in three layers: committed, read but not yet committed, and the current
 * delivery (parts.h). counter_rows_run() computes the values and the new states. Each counter's rows are recorded
 * and counted apart, so that if one counter is redefined, a pass's recorded rows can still be replayed for the
 * others. */
#include "data/counters/followed/followed_counts.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/followed/parts.h"
#include "data/upgrade/counters.h"

static enum status no_memory(struct error *err)
{
    return mem_error(err, "counters", sizeof(struct followed_counts));
}

enum status followed_damaged(struct error *err)
{
    return error_set(err, ST_DATA, "the stored counts are damaged");
}

static enum status set_up(struct followed_counts *c, struct error *err)
{
    size_t n = c->data->n_counters;
    if (n >= GROUP_DROPPED / OWNERS_PER_COUNTER)
        return error_set(err, ST_USAGE, "data.counters has too many entries for --follow");
    ARENA_ARRAY(&c->arena, c->pasts, c->data->n_counters);
    ARENA_ARRAY(&c->arena, c->definitions, n + 1);
    ARENA_ARRAY(&c->arena, c->loaded_definitions, n + 1);
    ARENA_ARRAY(&c->arena, c->committed.times, n + 1);
    ARENA_ARRAY(&c->arena, c->ended.times, n + 1);
    ARENA_ARRAY(&c->arena, c->current.times, n + 1);
    TRY(arena_status(&c->arena, "counters", err));
    c->ended.below = &c->committed;
    c->current.below = &c->ended;
    for (size_t i = 0; i < n; i++) {
        c->definitions[i] = counter_definition(&c->data->counters[i]);
        c->loaded_definitions[i] = c->definitions[i];
        c->committed.times[i] = (struct counter_times){.folded = NAN, .present = NAN, .until = NAN};
    }
    return ST_OK;
}

enum status followed_counts_create(const struct data_cfg *data, struct followed_counts **out, struct error *err)
{
    struct followed_counts *c = mem_zeroed(1, sizeof *c);
    if (!c) return no_memory(err);
    c->data = data;
    c->said_full = -INFINITY;
    enum status st = set_up(c, err);
    if (st == ST_OK)
        *out = c;
    else
        followed_counts_destroy(c);
    return st;
}

void followed_counts_destroy(struct followed_counts *c)
{
    if (!c) return;
    for (size_t i = 0; c->pasts && i < c->data->n_counters; i++) loaded_past_close(&c->pasts[i]);
    group_log_close(&c->committed.groups);
    group_log_close(&c->ended.groups);
    group_log_close(&c->current.groups);
    buffer_close(&c->saved);
    key_set_close(&c->moments);
    mem_free(c->values);
    buffer_close(&c->items);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- layers ---- */

struct text counting_find(struct counting x, uint64_t key, enum state_role role)
{
    const struct group_record *r = NULL;
    for (const struct followed_layer *l = x.layer; l && !r; l = l->below)
        r = group_log_find(&l->groups, followed_key_in(role, key));
    bool is_own = r && r->owner == followed_owner(x.counter, role);
    return is_own ? group_record_bytes(r) : (struct text){0};
}

enum status counting_put(struct counting x, uint64_t key, enum state_role role, struct text state, struct error *err)
{
    return group_log_put(&x.layer->groups, followed_key_in(role, key), followed_owner(x.counter, role), state, err);
}

/* Discards the uncommitted group states in one layer (parts.h), so that lookups find those of the layer below it. */
static void clear_layer(const struct followed_counts *c, struct followed_layer *l)
{
    group_log_clear(&l->groups);
    memcpy(l->times, l->below->times, c->data->n_counters * sizeof *l->times);
}

/* ---- the values of the delivery that is being read ---- */

static uint64_t hash_moment(uint64_t key, double time)
{
    uint64_t bits;
    memcpy(&bits, &time, sizeof bits);
    return hash_pair(key, bits);
}

/* Appends a row's value of a list counter to `kept`, and returns its offset there. If `kept` already ends with the
 * same list, as is common for successive rows of a user, that copy is reused. */
static size_t keep_items(struct buffer *kept, struct text items)
{
    bool is_repeated = kept->n >= items.n && !memcmp(kept->text + kept->n - items.n, items.s, items.n);
    if (!is_repeated) buffer_add(kept, items.s, items.n);
    return kept->n - items.n;
}

static enum status keep_value(struct followed_counts *c, const struct counter_record *row,
                              const struct counter_value *value, struct error *err)
{
    size_t n = c->moments.n;
    if (value->items.n > UINT32_MAX) return no_memory(err);
    TRY(ARRAY_NEED(c->values, c->max_values, n + 1, "counters", err));
    uint32_t i = key_set_add(&c->moments, hash_moment(row->key, row->time));
    if (i == SET_NONE) return no_memory(err);
    if (i < n) return ST_OK;
    c->values[i] = (struct counted_value){
        .number = value->number, .n_items = (uint32_t)value->n_items, .item_bytes = (uint32_t)value->items.n};
    if (value->n_items) c->values[i].first = keep_items(&c->items, value->items);
    return c->items.failed ? no_memory(err) : ST_OK;
}

struct counter_value followed_counts_find(const struct followed_counts *c, uint64_t key, double time)
{
    struct counter_value value = {.number = NAN, .items = {"", 0}};
    uint32_t i = key_set_find(&c->moments, hash_moment(key, time));
    if (i == SET_NONE) return value;
    const struct counted_value *v = &c->values[i];
    value.n_items = v->n_items;
    if (v->n_items)
        value.items = (struct text){c->items.text + v->first, v->item_bytes};
    else
        value.number = v->number;
    return value;
}

/* ---- counting a set ---- */

static struct counter_family family_of(const struct counter_cfg *const *cfg)
{
    return (struct counter_family){cfg, 1};
}

void followed_counts_add_row(const struct counter_cfg *cfg, const struct counter_row *row, uint64_t tag,
                             struct buffer *set)
{
    size_t at = set->n;
    counter_record_add(family_of(&cfg), row, tag, set);
    /* A fingerprint field is added even if the row has no fingerprint (it is then 0), so that the size of the record
     * does not depend on that. This matters after a resume: a job that no longer has the counter states of its hot
     * start stops computing fingerprints. */
    counter_record_add_fingerprint(set, at, row->fingerprint);
}

/* What the callbacks of counter_rows_run() need while one counter is run over a set of rows: where to find and store
 * the groups' states, and which of a group's states to use (`role`). */
struct set_run {
    struct followed_counts *counts;
    struct counting x;
    enum state_role role;
};

static struct text find_state(void *arg, const struct counter_group *group)
{
    const struct set_run *run = arg;
    return counting_find(run->x, group->key, run->role);
}

static enum status take_values(void *arg, const struct counter_record *row, const struct counter_value *values,
                               struct error *err)
{
    const struct set_run *run = arg;
    return keep_value(run->counts, row, values, err);
}

static enum status take_state(void *arg, const struct counter_group *group, struct text state, struct error *err)
{
    const struct set_run *run = arg;
    if (run->role == ROLE_PARKED && !find_state(arg, group).n) return ST_OK;
    return counting_put(run->x, group->key, run->role, state, err);
}

/* Stores the counter's first events, `first`, from which it learns its prior: the value towards which each group's
 * mean is smoothed. They are stored like a group's state, under a special key. `out` gets a copy of the stored
 * bytes. */
static enum status learn_prior(struct counting x, struct counter_first_events *first, struct buffer *out,
                               struct error *err)
{
    uint64_t key = counter_prior_key(x.cfg);
    const struct text before = counting_find(x, key, ROLE_OWN);
    TRY(counter_first_events_save(first, out, err));
    bool is_same = out->n == before.n && (!out->n || !memcmp(out->text, before.s, out->n));
    return is_same ? ST_OK : counting_put(x, key, ROLE_OWN, (struct text){out->text, out->n}, err);
}

/* Runs one counter over a set of rows. x.layer says which states are used: the committed ones, the uncommitted ones,
 * or those of the current delivery (parts.h). For the current delivery, it only computes the rows' counter values.
 * Otherwise it adds the rows' events to their groups' states.
 *
 * After a jump of the log's time, a group may also have a saved state from before the jump (wrong_times.c). The
 * events are added to that too, in case the time jumps back. */
static enum status run_set(struct followed_counts *c, struct counting x, const struct divided_set *d, struct text prior,
                           double horizon, struct error *err)
{
    bool gives_values = x.layer == &c->current;
    struct set_run run = {c, x, ROLE_OWN};
    const struct counter_rows_spec spec = {.family = family_of(&x.cfg),
                                           .priors = &prior,
                                           .find_state = find_state,
                                           .take_values = gives_values ? take_values : NULL,
                                           .take_state = gives_values ? NULL : take_state,
                                           .horizon = horizon,
                                           .arg = &run};
    for (; run.role <= ROLE_SECOND_ERA; run.role++) TRY(counter_rows_run(&spec, d->sets[run.role], err));
    if (gives_values || !x.layer->times[x.counter].has_parked) return ST_OK;
    run.role = ROLE_PARKED;
    return counter_rows_run(&spec, d->sets[ROLE_OWN], err);
}

/* Advances the counter's clock by the times of a delivery's rows. *horizon gets the time up to which single events
 * may be summed into their group's totals. The clock stays as it is for an old delivery that the guard had set aside
 * and now accepts, which would otherwise look like a jump back in time. */
static enum status find_horizon(const struct followed_counts *c, struct counting x, struct text set, double *horizon,
                                struct error *err)
{
    struct counter_times *times = &x.layer->times[x.counter];
    const struct time_span period = followed_period(set);
    *horizon = log_clock_now(&times->clock);
    if (c->is_accepting && period.last < *horizon) return ST_OK;
    TRY(followed_follow_jumps(x, set, period, err));
    *horizon = followed_advance(times, period);
    return ST_OK;
}

static enum status count_set(struct followed_counts *c, struct counting x, struct text set, struct error *err)
{
    double horizon = NAN;
    struct divided_set divided = {0};
    struct buffer prior = {0};
    if (!set.n) return ST_OK;
    enum status st = followed_divide(c, x, set, &divided, err);
    if (st == ST_OK) st = find_horizon(c, x, set, &horizon, err);
    if (st == ST_OK && counter_learns_prior(x.cfg)) st = learn_prior(x, &divided.first, &prior, err);
    if (st == ST_OK) st = run_set(c, x, &divided, (struct text){prior.text, prior.n}, horizon, err);
    divided_set_close(&divided);
    buffer_close(&prior);
    return st;
}

/* ---- changes ---- */

/* Takes a block from the front of *changes, and counts its rows, unless its counter is no longer configured. */
static enum status count_block(struct followed_counts *c, struct followed_layer *layer, struct text *changes,
                               struct error *err)
{
    struct followed_block head;
    if (changes->n < sizeof head) return followed_damaged(err);
    memcpy(&head, changes->s, sizeof head);
    if (head.n_format_1) return upgrade_count_block(c, layer, changes, err);
    if (head.bytes > changes->n - sizeof head) return followed_damaged(err);
    const struct text rows = {changes->s + sizeof head, head.bytes};
    *changes = (struct text){rows.s + rows.n, changes->n - sizeof head - rows.n};
    for (size_t i = 0; rows.n && i < c->data->n_counters; i++) {
        const struct counting x = {&c->data->counters[i], i, layer};
        if (head.definition != c->definitions[i]) continue;
        TRY(counter_rows_are_valid(family_of(&x.cfg), rows) ? count_set(c, x, rows, err) : followed_damaged(err));
    }
    return ST_OK;
}

static enum status count_changes(struct followed_counts *c, struct followed_layer *layer, struct text changes,
                                 struct error *err)
{
    while (changes.n) TRY(count_block(c, layer, &changes, err));
    return ST_OK;
}

/* ---- deliveries ---- */

enum status followed_counts_begin(struct followed_counts *c, const struct buffer *rows, struct text changes,
                                  struct error *err)
{
    assert(changes.n >= c->ended_bytes);
    if (!c->ended_bytes) clear_layer(c, &c->ended);
    if (changes.n > c->ended_bytes) {
        const struct text more = {changes.s + c->ended_bytes, changes.n - c->ended_bytes};
        c->ended_bytes = 0; /* so that after a failure, the next call rebuilds c->ended */
        TRY(count_changes(c, &c->ended, more, err));
        c->ended_bytes = changes.n;
    }
    clear_layer(c, &c->current);
    key_set_clear(&c->moments);
    buffer_clear(&c->items);
    for (size_t i = 0; i < c->data->n_counters; i++)
        TRY(count_set(c, (struct counting){&c->data->counters[i], i, &c->current},
                      (struct text){rows[i].text, rows[i].n}, err));
    return ST_OK;
}

enum status followed_counts_end(const struct data_cfg *data, const struct buffer *rows, struct buffer *changes,
                                struct error *err)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        if (!rows[i].n) continue;
        const struct followed_block head = {.definition = counter_definition(&data->counters[i]), .bytes = rows[i].n};
        buffer_add(changes, &head, sizeof head);
        buffer_add(changes, rows[i].text, rows[i].n);
    }
    return changes->failed ? mem_error(err, "counters", changes->n) : ST_OK;
}

enum status followed_counts_commit(struct followed_counts *c, struct text changes, struct error *err)
{
    c->ended_bytes = 0;
    if (!changes.n) return ST_OK;
    TRY(count_changes(c, &c->committed, changes, err));
    return followed_forget(c, changes.n / sizeof(struct counter_record), err);
}

enum status followed_counts_commit_accepted(struct followed_counts *c, struct text changes, struct error *err)
{
    c->is_accepting = true;
    enum status st = followed_counts_commit(c, changes, err);
    c->is_accepting = false;
    return st;
}

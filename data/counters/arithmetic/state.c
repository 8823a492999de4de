/* Reads, checks and writes the bytes of a state (layout.h). */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/config/column_name.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/layout.h"
#include "data/counters/arithmetic/prior.h"

enum { STATE_ALIGNMENT = 8, FEW_EVENTS = 16, FEW_WORDS = 16 };

_Static_assert(sizeof(struct counter_head) == 40, "bundles store it");

static const struct counter_head empty_head = {.latest = -(double)INFINITY, .last = -(double)INFINITY};

static const struct counter_head *head_of(struct text state)
{
    assert((uintptr_t)state.s % STATE_ALIGNMENT == 0 || !state.n);
    return state.n ? (const void *)state.s : &empty_head;
}

static size_t n_buckets(const struct counter_cfg *cfg, const struct counter_head *head)
{
    return cfg->window > 0 ? head->n_folded : 0;
}

static size_t n_recent(const struct counter_cfg *cfg, const struct counter_head *head)
{
    return cfg->once_per.text ? head->n_folded : 0;
}

static uint64_t bytes_before_ids(const struct counter_cfg *cfg, const struct counter_head *head)
{
    return sizeof *head + counter_n_parts(cfg) * sizeof(uint64_t) +
           n_buckets(cfg, head) * sizeof(struct counter_bucket) + n_recent(cfg, head) * sizeof(struct counter_recent) +
           (uint64_t)head->n_pending * sizeof(struct counter_pending);
}

struct counter_layout counter_layout_of(const struct counter_cfg *cfg, struct text state)
{
    struct counter_layout l = {.head = head_of(state)};
    if (!state.n) return l;
    assert(!l.head->is_prior);
    l.parts = (const void *)(l.head + 1);
    l.buckets = (const void *)(l.parts + counter_n_parts(cfg));
    l.recent = (const void *)(l.buckets + n_buckets(cfg, l.head));
    l.pending = (const void *)(l.recent + n_recent(cfg, l.head));
    l.ids.s = (const char *)(l.pending + l.head->n_pending);
    l.ids.n = state.n - (size_t)(l.ids.s - state.s);
    return l;
}

/* ---- making states ---- */

static void add_parts(const struct counter_cfg *cfg, const uint64_t *parts, struct buffer *out)
{
    for (size_t k = 0; k < counter_n_parts(cfg); k++) {
        uint64_t part = parts ? parts[k] : 0;
        buffer_add(out, &part, sizeof part);
    }
}

/* Appends the events that have not been folded into the totals to the state being written, as its pending events.
 * For a list, their ids are appended to w->ids, after the list's items. */
static void add_pending(struct counter_walk *w, struct buffer *out)
{
    for (struct counter_event e; counter_walk_next(w, INFINITY, &e);) {
        const struct counter_pending pending = {e.known, e.number};
        buffer_add(out, &pending, sizeof pending);
        if (w->cfg->kind == COUNTER_LIST) counter_items_add(&w->ids, e.id);
    }
}

static void add_ids(const struct counter_walk *w, struct buffer *out)
{
    static const char zeros[STATE_ALIGNMENT];
    size_t n = w->ids.n - w->first_id;
    if (!n) return;
    buffer_add(out, w->ids.text + w->first_id, n);
    buffer_add(out, zeros, (STATE_ALIGNMENT - n % STATE_ALIGNMENT) % STATE_ALIGNMENT);
}

enum status counter_state_add(struct counter_walk *w, const struct counter_cfg *cfg, struct text state,
                              const struct counter_addition *add, struct buffer *out, struct error *err)
{
    assert(add->n > 0);
    double latest = counter_state_latest(state);
    for (size_t i = 0; i < add->n; i++)
        if (add->events[i].time > latest) latest = add->events[i].time;
    double before = fmin(latest, add->horizon);
    counter_walk_begin(w, cfg, state, add->events, add->n);
    counter_walk_fold(w, counter_remembers_value(cfg) ? nextafter(before, INFINITY) : before);

    size_t n_pending = (size_t)(w->events_end - w->events);
    if (w->pending) n_pending += (size_t)(w->pending_end - w->pending);
    if (n_pending > UINT32_MAX) return mem_error(err, "a counter's state", n_pending);
    const struct counter_head head = {.n_folded = (uint16_t)w->n_folded,
                                      .n_pending = (uint32_t)n_pending,
                                      .latest = latest,
                                      .last = w->last,
                                      .n = w->n,
                                      .sum = w->sum};
    buffer_add(out, &head, sizeof head);
    add_parts(cfg, add->parts ? add->parts : counter_layout_of(cfg, state).parts, out);
    buffer_add(out, w->buckets, n_buckets(cfg, &head) * sizeof *w->buckets);
    buffer_add(out, w->recent, n_recent(cfg, &head) * sizeof *w->recent);
    add_pending(w, out);
    add_ids(w, out);
    return out->failed || w->ids.failed ? mem_error(err, "a counter's state", out->n) : ST_OK;
}

void counter_state_folded_part(const struct counter_cfg *cfg, struct text state, struct buffer *out)
{
    static const char zeros[STATE_ALIGNMENT];
    const struct counter_layout l = counter_layout_of(cfg, state);
    struct counter_head head = *l.head;
    if (isinf(head.last)) return;
    head.n_pending = 0;
    head.latest = fmin(head.latest, head.last);
    buffer_add(out, &head, sizeof head);
    buffer_add(out, l.parts, (size_t)((const char *)l.pending - (const char *)l.parts));
    if (cfg->kind != COUNTER_LIST) return;
    size_t n = l.ids.n - counter_unfolded_begin(cfg, state).ids.n;
    buffer_add(out, l.ids.s, n);
    buffer_add(out, zeros, (STATE_ALIGNMENT - n % STATE_ALIGNMENT) % STATE_ALIGNMENT);
}

bool counter_state_is_settled(const struct counter_cfg *cfg, struct text state, struct counter_cut cut)
{
    const struct counter_layout l = counter_layout_of(cfg, state);
    if (!state.n || !l.head->n_pending) return l.head->latest <= l.head->last;
    if (l.head->latest >= cut.before) return false;
    double bound = l.head->latest < cut.horizon ? l.head->latest : cut.horizon;
    return l.pending->known > bound || (l.pending->known == bound && !counter_remembers_value(cfg));
}

enum status counter_state_cut(struct counter_walk *w, const struct counter_cfg *cfg, struct text state,
                              struct counter_cut cut, struct buffer *out, struct error *err)
{
    struct counter_unfolded pending = counter_unfolded_begin(cfg, state);
    /* Uses buffers on the stack if the events are few. Most states are tiny, and a run calls this for millions of
     * them. */
    struct counter_event few[FEW_EVENTS];
    uint64_t small[FEW_WORDS];
    const size_t at = out->n, n = head_of(state)->n_pending;
    counter_state_folded_part(cfg, state, out);
    const size_t bytes = out->n - at;
    struct counter_event *events = n <= FEW_EVENTS ? few : mem_array(n, sizeof *events);
    void *folded = bytes <= sizeof small ? small : mem_alloc(bytes);
    struct counter_addition add = {events, 0, counter_state_parts(cfg, state), cut.horizon};
    const bool failed = !events || !folded || out->failed;
    enum status st = failed ? mem_error(err, "a counter's state", state.n) : ST_OK;
    for (struct counter_event e; !failed && counter_unfolded_next(&pending, &e);)
        if (e.time < cut.before) events[add.n++] = e;
    if (add.n) {
        if (bytes) memcpy(folded, out->text + at, bytes);
        out->n = at;
        st = counter_state_add(w, cfg, (struct text){folded, bytes}, &add, out, err);
    }
    if (events != few) mem_free(events);
    if (folded != small) mem_free(folded);
    return st;
}

void counter_list_begin(const struct counter_cfg *cfg, const uint64_t *parts, size_t n, struct buffer *out)
{
    assert(n <= cfg->last && !out->n);
    const struct counter_head head = {.n_folded = (uint16_t)n,
                                      .latest = COUNTER_UNTIMED - 1,
                                      .last = COUNTER_UNTIMED - 1,
                                      .n = (double)n,
                                      .sum = (double)n};
    buffer_add(out, &head, sizeof head);
    add_parts(cfg, parts, out);
}

void counter_list_end(struct buffer *out)
{
    static const char zeros[STATE_ALIGNMENT];
    buffer_add(out, zeros, (STATE_ALIGNMENT - out->n % STATE_ALIGNMENT) % STATE_ALIGNMENT);
}

void counter_state_move(const struct counter_cfg *cfg, void *state, double seconds)
{
    struct counter_head *head = state;
    if (head->is_prior) return;
    uint64_t *parts = (void *)(head + 1);
    struct counter_bucket *buckets = (void *)(parts + counter_n_parts(cfg));
    struct counter_recent *recent = (void *)(buckets + n_buckets(cfg, head));
    struct counter_pending *pending = (void *)(recent + n_recent(cfg, head));
    head->latest += seconds;
    head->last += seconds;
    if (cfg->gives == COUNTER_AGE) head->sum += seconds;
    for (size_t i = 0; i < n_buckets(cfg, head); i++) buckets[i].step += floor(seconds / counter_step_length(cfg));
    for (size_t i = 0; i < n_recent(cfg, head); i++) recent[i].known += seconds;
    for (size_t i = 0; i < head->n_pending; i++) pending[i].known += seconds;
}

/* ---- erasing values of once_per ---- */

static int compare_with_part(const void *code, const void *part)
{
    double a = *(const double *)code, b = counter_code(*(const uint64_t *)part);
    return (a > b) - (a < b);
}

static bool is_erased(struct erased_parts erased, double code)
{
    return erased.n && bsearch(&code, erased.sorted, erased.n, sizeof *erased.sorted, compare_with_part);
}

static struct counter_head head_without(const struct counter_cfg *cfg, const struct counter_layout *l,
                                        struct erased_parts erased)
{
    struct counter_head head = *l->head;
    for (size_t i = 0; i < l->head->n_folded; i++) {
        if (!is_erased(erased, l->recent[i].code)) continue;
        head.n = fmax(0, head.n - counter_decay(cfg, head.last - l->recent[i].known));
        head.n_folded--;
    }
    for (size_t i = 0; i < l->head->n_pending; i++) head.n_pending -= is_erased(erased, l->pending[i].number);
    return head;
}

bool counter_state_erase(const struct counter_cfg *cfg, struct text state, struct erased_parts erased,
                         struct buffer *out)
{
    if (!state.n || !cfg->once_per.text) return false;
    if (!spells_column(cfg->once_per.text, erased.column)) return false;
    const struct counter_layout l = counter_layout_of(cfg, state);
    const struct counter_head head = head_without(cfg, &l, erased);
    if (head.n_folded == l.head->n_folded && head.n_pending == l.head->n_pending) return false;
    if (isinf(head.last) && !head.n_pending) return true;
    buffer_add(out, &head, sizeof head);
    add_parts(cfg, l.parts, out);
    for (size_t i = 0; i < l.head->n_folded; i++)
        if (!is_erased(erased, l.recent[i].code)) buffer_add(out, &l.recent[i], sizeof *l.recent);
    for (size_t i = 0; i < l.head->n_pending; i++)
        if (!is_erased(erased, l.pending[i].number)) buffer_add(out, &l.pending[i], sizeof *l.pending);
    return true;
}

/* ---- checking states ---- */

static bool are_recent_valid(const struct counter_recent *r, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!isfinite(r[i].known) || !isfinite(r[i].code)) return false;
    return true;
}

static bool are_buckets_valid(const struct counter_bucket *b, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!isfinite(b[i].step) || b[i].step != floor(b[i].step)) return false;
        if (!isfinite(b[i].n) || !isfinite(b[i].sum)) return false;
        if (i && b[i].step <= b[i - 1].step) return false;
    }
    return !n || b[n - 1].step - b[0].step <= COUNTER_WINDOW_STEPS;
}

static bool are_pending_valid(const struct counter_pending *p, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!isfinite(p[i].known) || !isfinite(p[i].number)) return false;
        if (i && p[i].known < p[i - 1].known) return false;
    }
    return true;
}

static bool are_ids_valid(struct text ids, uint64_t n)
{
    for (uint64_t i = 0; i < n; i++) {
        bool is_long = ids.n && (unsigned char)ids.s[0] == LONG_ID;
        uint32_t length = ids.n ? (unsigned char)ids.s[0] : 0;
        size_t before = is_long ? 1 + sizeof length : 1;
        if (ids.n < before) return false;
        if (is_long) memcpy(&length, ids.s + 1, sizeof length);
        if (!length || length > ids.n - before) return false;
        counter_items_next(&ids);
    }
    return ids.n < STATE_ALIGNMENT;
}

static bool is_head_valid(const struct counter_cfg *cfg, const struct counter_head *head)
{
    size_t most_folded = cfg->window > 0      ? COUNTER_WINDOW_STEPS + 1
                         : cfg->once_per.text ? COUNTER_RECENT_VALUES
                                              : cfg->last;
    bool is_sum_valid = isfinite(head->sum) || (cfg->gives == COUNTER_SECONDS && isnan(head->sum));
    return head->n_folded <= most_folded && isfinite(head->latest) && head->last < (double)INFINITY &&
           isfinite(head->n) && head->n >= 0 && is_sum_valid;
}

bool counter_state_is_valid(const struct counter_cfg *cfg, uint64_t key, struct text state)
{
    if (!state.n) return true;
    if ((uintptr_t)state.s % STATE_ALIGNMENT || state.n % STATE_ALIGNMENT) return false;
    if (state.n < sizeof(struct counter_head)) return false;
    const struct counter_head *head = head_of(state);
    if (counter_learns_prior(cfg) && key == counter_prior_key(cfg))
        return head->is_prior && counter_prior_is_valid(state);
    if (head->is_prior || !is_head_valid(cfg, head)) return false;
    if (bytes_before_ids(cfg, head) > state.n) return false;
    const struct counter_layout l = counter_layout_of(cfg, state);
    assert(l.buckets && l.recent && l.pending);
    uint64_t n_ids = cfg->kind == COUNTER_LIST ? (uint64_t)head->n_folded + head->n_pending : 0;
    return are_buckets_valid(l.buckets, n_buckets(cfg, head)) && are_recent_valid(l.recent, n_recent(cfg, head)) &&
           are_pending_valid(l.pending, head->n_pending) && are_ids_valid(l.ids, n_ids);
}

/* ---- looking at states ---- */

struct counter_unfolded counter_unfolded_begin(const struct counter_cfg *cfg, struct text state)
{
    const struct counter_layout l = counter_layout_of(cfg, state);
    if (!state.n) return (struct counter_unfolded){0};
    struct counter_unfolded u = {cfg, l.pending, l.pending + l.head->n_pending, l.ids, l.head->latest};
    if (cfg->kind != COUNTER_LIST) return u;
    for (size_t i = 0; i < l.head->n_folded; i++) counter_items_next(&u.ids);
    return u;
}

bool counter_unfolded_next(struct counter_unfolded *u, struct counter_event *out)
{
    if (u->next == u->end) return false;
    const struct counter_pending *p = u->next++;
    *out = (struct counter_event){
        .time = fmin(p->known - u->cfg->delay, u->latest), .known = p->known, .number = p->number};
    if (u->cfg->kind == COUNTER_LIST) out->id = counter_items_next(&u->ids);
    return true;
}

double counter_state_latest(struct text state)
{
    return head_of(state)->latest;
}

double counter_state_folded(struct text state)
{
    return head_of(state)->last;
}

double counter_state_last_events(const struct counter_cfg *cfg, struct text state)
{
    if (!counter_remembers_value(cfg) || cfg->gives != COUNTER_ROWS) return INFINITY;
    const struct counter_layout l = counter_layout_of(cfg, state);
    double n = l.head->n - l.head->sum;
    for (size_t i = 0; i < l.head->n_pending && l.pending[i].known <= l.head->last; i++)
        n += l.pending[i].known == l.head->last;
    return n;
}

double counter_state_expiry(const struct counter_cfg *cfg, struct text state)
{
    if (head_of(state)->is_prior) return INFINITY;
    /* The seconds for which an event still matters. Two window steps or one half-life are added, to leave room for
     * rounding. */
    double memory = cfg->window > 0      ? cfg->window + 2 * counter_step_length(cfg)
                    : cfg->half_life > 0 ? cfg->half_life * (HALF_LIVES_KEPT + 1)
                                         : (double)INFINITY;
    if (cfg->gap > 0) memory = fmin(memory, cfg->gap);
    const struct counter_layout l = counter_layout_of(cfg, state);
    size_t n = l.head->n_pending;
    double newest = n ? fmax(l.head->last, l.pending[n - 1].known) : l.head->last;
    return state.n ? nextafter(newest + memory, INFINITY) : -(double)INFINITY;
}

const uint64_t *counter_state_parts(const struct counter_cfg *cfg, struct text state)
{
    if (!counter_n_parts(cfg) || head_of(state)->is_prior) return NULL;
    return counter_layout_of(cfg, state).parts;
}

/* A snapshot is a struct stored_snapshot, the keys, the ends of the states, the states, the marks, and
 * the names of their columns with zeros up to a multiple of 8 bytes. */
#include "data/counters/snapshots.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/order.h"
#include "common/base/smaller.h"
#include "common/config/column_name.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"

struct stored_snapshot {
    uint64_t definition;
    uint64_t n, state_bytes;
    struct snapshot_times times;
    uint64_t n_marks, column_bytes;
    double unmarked;
};

/* In a list of groups, its state follows it. */
struct listed_group {
    uint64_t key, size;
};

enum { GROUP_BYTES = 2 * sizeof(uint64_t) }; /* a key and an end */

enum { NEAR_MARKS = 16 };

static int compare_marks(const void *a, const void *b)
{
    const struct counter_mark *x = a, *y = b;
    int order = order_u64(&x->event, &y->event);
    return order ? order : order_u64(&x->row, &y->row);
}

static size_t padding_of(size_t bytes)
{
    return -bytes % sizeof(uint64_t);
}

bool counter_snapshot_has_columns(const struct counter_snapshot *s, struct text columns)
{
    return columns.n && columns.n == s->marks.columns.n &&
           !memcmp(columns.s, s->marks.columns.s, columns.n);
}

bool counter_past_skips(const struct counter_past *past, const struct counter_cfg *cfg,
                        const uint64_t *parts, double time)
{
    if (!past || !past->skips) return false;
    for (size_t k = 0; k < cfg->of.n; k++)
        if (past->skips(past->arg, cfg->of.v[k], parts[k], time)) return true;
    return false;
}

/* ---- reading ---- */

struct counter_snapshot counter_snapshot_empty(void)
{
    return (struct counter_snapshot){.times = {NAN, NAN, NAN, -(double)INFINITY, 0, 0},
                                     .unmarked = -(double)INFINITY};
}

/* Takes the first snapshot off the bytes. False if they do not begin with a whole one. */
static bool take_snapshot(struct text *rest, struct counter_snapshot *out)
{
    const struct stored_snapshot *s = (const void *)rest->s;
    if (rest->n < sizeof *s) return false;
    size_t left = rest->n - sizeof *s;
    if (s->n > left / GROUP_BYTES || s->state_bytes > left - s->n * GROUP_BYTES)
        return false;
    if (s->state_bytes % sizeof(uint64_t)) return false;
    const uint64_t *keys = (const void *)(s + 1);
    size_t size = sizeof *s + s->n * GROUP_BYTES + s->state_bytes;
    if (s->n_marks > (rest->n - size) / sizeof(struct counter_mark)) return false;
    struct counter_marks marks = {.v = (const void *)(rest->s + size), .n = s->n_marks};
    size += marks.n * sizeof *marks.v;
    marks.columns = (struct text){rest->s + size, s->column_bytes};
    if (marks.columns.n > (rest->n - size) / sizeof(uint64_t) * sizeof(uint64_t))
        return false;
    if (marks.columns.n && marks.columns.s[marks.columns.n - 1]) return false;
    size += marks.columns.n + padding_of(marks.columns.n);
    *out = (struct counter_snapshot){.definition = s->definition,
                                     .times = s->times,
                                     .n = s->n,
                                     .keys = keys,
                                     .ends = keys + s->n,
                                     .bytes = {rest->s, size},
                                     .marks = marks,
                                     .unmarked = s->unmarked};
    *rest = (struct text){rest->s + size, rest->n - size};
    return true;
}

static bool are_states_valid(const struct counter_cfg *cfg,
                             const struct counter_snapshot *s)
{
    uint64_t bytes =
        ((const struct stored_snapshot *)(const void *)s->bytes.s)->state_bytes;
    for (size_t i = 0; i < s->n; i++) {
        if (i && s->keys[i] <= s->keys[i - 1]) return false;
        if (s->ends[i] <= (i ? s->ends[i - 1] : 0) || s->ends[i] > bytes) return false;
        if (!counter_state_is_valid(cfg, s->keys[i], counter_snapshot_state(s, i)))
            return false;
    }
    return true;
}

bool counter_past_is_valid(const struct data_cfg *data, struct text past)
{
    if (past.n && (uintptr_t)past.s % sizeof(uint64_t)) return false;
    for (struct counter_snapshot s; take_snapshot(&past, &s);)
        for (size_t i = 0; i < data->n_counters; i++) {
            const struct counter_cfg *cfg = &data->counters[i];
            if (counter_definition(cfg) == s.definition && !are_states_valid(cfg, &s))
                return false;
        }
    return !past.n;
}

struct counter_snapshots counter_past_find(struct text past,
                                           const struct counter_cfg *cfg)
{
    struct counter_snapshots found = {0};
    uint64_t definition = counter_definition(cfg);
    for (struct counter_snapshot s; take_snapshot(&past, &s);)
        if (s.definition == definition && found.n < COUNTER_MOST_SNAPSHOTS)
            found.v[found.n++] = s;
    return found;
}

struct text counter_past_columns(struct text past)
{
    struct text columns = {0};
    for (struct counter_snapshot s; take_snapshot(&past, &s);) columns = s.marks.columns;
    return columns;
}

size_t counter_snapshot_place(const struct counter_snapshot *s, uint64_t key)
{
    if (!s->n) return SIZE_MAX;
    const uint64_t *found = bsearch(&key, s->keys, s->n, sizeof key, order_u64);
    return found ? (size_t)(found - s->keys) : SIZE_MAX;
}

struct text counter_snapshot_state(const struct counter_snapshot *s, size_t place)
{
    const char *states = (const char *)(s->ends + s->n);
    uint64_t begin = place ? s->ends[place - 1] : 0;
    return (struct text){states + begin, s->ends[place] - begin};
}

struct text counter_snapshot_find(const struct counter_snapshot *s, uint64_t key)
{
    size_t place = counter_snapshot_place(s, key);
    return place == SIZE_MAX ? (struct text){0} : counter_snapshot_state(s, place);
}

/* Rows that begin where an earlier run has begun are taken to be all of that run's. */
bool counter_snapshot_is_cut_at(const struct counter_snapshot *s, double time)
{
    return time <= s->times.folded && time != s->times.first && time != s->times.origin;
}

bool counter_snapshot_has_other_rows_at(const struct counter_snapshot *s, double time,
                                        uint64_t row)
{
    const struct snapshot_times *t = &s->times;
    if (time > fmax(t->folded, s->unmarked) || (time != t->first && time != t->origin))
        return false;
    bool is_first = time == t->first && row == t->first_row;
    return !is_first && !(time == t->origin && row == t->origin_row);
}

uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e)
{
    const double numbers[] = {e->known, e->number};
    uint64_t h = hash_bytes(numbers, sizeof numbers, key);
    return e->id.n ? hash_bytes(e->id.s, e->id.n, h) : h;
}

bool counter_snapshot_is_vague_at(const struct counter_snapshot *s, struct text columns,
                                  double time)
{
    if (s->marks.n && !counter_snapshot_has_columns(s, columns))
        return time <= s->times.latest;
    return time <= s->unmarked && time != s->times.first && time != s->times.origin;
}

uint64_t counter_mark_identity(struct counter_mark mark)
{
    return mark.row ? hash_pair(mark.event, mark.row) : mark.event;
}

static struct counter_unfolded pending_of(const struct counter_cfg *cfg, uint64_t key,
                                          struct text state)
{
    if (counter_learns_prior(cfg) && key == counter_prior_key(cfg)) state.n = 0;
    return counter_unfolded_begin(cfg, state);
}

struct counter_kept counter_kept_begin(const struct counter_cfg *cfg,
                                       const struct counter_snapshot *s, uint64_t key,
                                       struct text columns)
{
    struct counter_kept kept = {.events =
                                    pending_of(cfg, key, counter_snapshot_find(s, key)),
                                .key = key,
                                .at = SIZE_MAX};
    if (counter_snapshot_has_columns(s, columns)) kept.marks = s->marks;
    return kept;
}

/* Fingerprints are spread evenly, so the search begins where this one should lie. */
static size_t first_mark_from(struct counter_marks marks, uint64_t event)
{
    if (!marks.n) return 0;
    const double n = (double)marks.n, per_unit = n * 0x1p-64;
    size_t low = (size_t)fmin((double)event * per_unit, n - 1);
    double off = ((double)event - (double)marks.v[low].event) * per_unit;
    size_t high = low = (size_t)fmax(0, fmin((double)low + off, n - 1));
    for (size_t step = NEAR_MARKS; low && marks.v[low].event >= event; step *= 2)
        low -= smaller(step, low);
    for (size_t step = NEAR_MARKS; high < marks.n && marks.v[high].event < event;
         step *= 2)
        high += smaller(step, marks.n - high);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (marks.v[middle].event < event)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Equal events follow each other, and so do their marks. */
bool counter_kept_next(struct counter_kept *k, struct counter_event *event,
                       struct counter_mark *mark)
{
    if (!counter_unfolded_next(&k->events, event)) return false;
    *mark = (struct counter_mark){counter_event_fingerprint(k->key, event), 0};
    if (k->at == SIZE_MAX || mark->event != k->previous)
        k->at = first_mark_from(k->marks, mark->event);
    k->previous = mark->event;
    if (k->at < k->marks.n && k->marks.v[k->at].event == mark->event)
        *mark = k->marks.v[k->at++];
    return true;
}

/* ---- writing ---- */

typedef void sort_fn(void *v, void *scratch, size_t n);

static enum status sort_with(sort_fn *sort, void *v, size_t n, size_t bytes,
                             struct error *err)
{
    void *scratch = mem_array(n + 1, bytes);
    if (!scratch) return mem_error(err, "states of counters", n * bytes);
    sort(v, scratch, n);
    mem_free(scratch);
    return ST_OK;
}

static uint64_t event_of_mark(const struct counter_mark *mark)
{
    return mark->event;
}
KEY_SORT_DEFINE(sort_by_event, struct counter_mark, event_of_mark)

static enum status sort_marks(struct buffer *marks, struct text columns,
                              struct counter_marks *out, struct error *err)
{
    struct counter_mark *v = (void *)marks->text;
    size_t n = marks->n / sizeof *v;
    *out = (struct counter_marks){v, n, columns};
    TRY(sort_with(sort_by_event, v, n, sizeof *v, err));
    for (size_t first = 0, end = 0; first < n; first = end) {
        while (end < n && v[end].event == v[first].event) end++;
        if (end - first > 1) qsort(v + first, end - first, sizeof *v, compare_marks);
    }
    return ST_OK;
}

enum status counter_marks_unite(struct buffer *marks, struct text columns,
                                const struct counter_snapshot *earlier,
                                struct counter_marks *out, struct error *err)
{
    TRY(sort_marks(marks, columns, out, err));
    if (!earlier || !counter_snapshot_has_columns(earlier, columns)) return ST_OK;
    for (size_t i = 0, at = 0; i < earlier->marks.n; i++) {
        const struct counter_mark *own = (const void *)marks->text;
        const struct counter_mark *old = &earlier->marks.v[i];
        while (at < out->n && compare_marks(&own[at], old) < 0) at++;
        if (at < out->n && !compare_marks(&own[at], old))
            at++;
        else
            buffer_add(marks, old, sizeof *old);
    }
    if (marks->failed) return mem_error(err, "states of counters", marks->n);
    return sort_marks(marks, columns, out, err);
}

void counter_groups_add(struct buffer *groups, uint64_t key, struct text state)
{
    const struct listed_group head = {key, state.n};
    buffer_add(groups, &head, sizeof head);
    buffer_add(groups, state.s, state.n);
}

struct sorted_group {
    uint64_t key;
    struct text state;
};

struct sorted_groups {
    struct sorted_group *v;
    size_t n, capacity;
};

static uint64_t key_of_group(const struct sorted_group *group)
{
    return group->key;
}
KEY_SORT_DEFINE(sort_by_key, struct sorted_group, key_of_group)

static enum status sort_groups(struct text list, struct sorted_groups *out,
                               struct error *err)
{
    for (size_t at = 0; at < list.n;) {
        const struct listed_group *g = (const void *)(list.s + at);
        TRY(ARRAY_NEED(out->v, out->capacity, out->n + 1, "states of counters", err));
        out->v[out->n++] =
            (struct sorted_group){g->key, {(const char *)(g + 1), g->size}};
        at += sizeof *g + g->size;
    }
    return sort_with(sort_by_key, out->v, out->n, sizeof *out->v, err);
}

struct listed_event {
    uint64_t fingerprint;
    double time;
};

static uint64_t fingerprint_of(const struct listed_event *event)
{
    return event->fingerprint;
}
KEY_SORT_DEFINE(sort_by_fingerprint, struct listed_event, fingerprint_of)

/* Lists the pending events of a list of groups, in the order of marks. */
static enum status list_pending(const struct counter_cfg *cfg, struct text groups,
                                struct buffer *out, struct error *err)
{
    for (size_t at = 0; at < groups.n;) {
        const struct listed_group *g = (const void *)(groups.s + at);
        struct counter_unfolded events =
            pending_of(cfg, g->key, (struct text){(const char *)(g + 1), g->size});
        for (struct counter_event e; counter_unfolded_next(&events, &e);) {
            const struct listed_event listed = {counter_event_fingerprint(g->key, &e),
                                                e.time};
            buffer_add(out, &listed, sizeof listed);
        }
        at += sizeof *g + g->size;
    }
    if (out->failed) return mem_error(err, "states of counters", out->n);
    const size_t bytes = sizeof(struct listed_event);
    return sort_with(sort_by_fingerprint, out->text, out->n / bytes, bytes, err);
}

/* Lists the marks of these events, and returns the time of the latest that has none. */
static double choose_marks(const struct buffer *pending, struct counter_marks marks,
                           struct buffer *out)
{
    const struct listed_event *events = (const void *)pending->text;
    double unmarked = -(double)INFINITY;
    for (size_t i = 0, at = 0; i < pending->n / sizeof *events; i++) {
        while (at < marks.n && marks.v[at].event < events[i].fingerprint) at++;
        if (at < marks.n && marks.v[at].event == events[i].fingerprint)
            buffer_add(out, &marks.v[at++], sizeof *marks.v);
        else
            unmarked = fmax(unmarked, events[i].time);
    }
    return unmarked;
}

static void put_snapshot(struct stored_snapshot head, const struct sorted_groups *groups,
                         struct counter_marks marks, struct buffer *out)
{
    const struct sorted_group *v = groups->v;
    const uint64_t zeros = 0;
    head.n = groups->n;
    head.n_marks = marks.n;
    head.column_bytes = marks.columns.n;
    head.times.folded = -(double)INFINITY;
    for (size_t i = 0; i < head.n; i++) {
        head.state_bytes += v[i].state.n;
        head.times.folded = fmax(head.times.folded, counter_state_folded(v[i].state));
    }
    buffer_add(out, &head, sizeof head);
    for (size_t i = 0; i < head.n; i++) buffer_add(out, &v[i].key, sizeof v[i].key);
    for (uint64_t i = 0, end = 0; i < head.n; i++) {
        end += v[i].state.n;
        buffer_add(out, &end, sizeof end);
    }
    for (size_t i = 0; i < head.n; i++) buffer_add(out, v[i].state.s, v[i].state.n);
    if (marks.n) buffer_add(out, marks.v, marks.n * sizeof *marks.v);
    if (marks.columns.n) buffer_add(out, marks.columns.s, marks.columns.n);
    buffer_add(out, &zeros, padding_of(marks.columns.n));
}

enum status counter_past_add(const struct counter_cfg *cfg, struct snapshot_times times,
                             struct text groups, struct counter_marks marks,
                             struct buffer *past, struct error *err)
{
    struct buffer pending = {0}, chosen = {0};
    struct stored_snapshot head = {.definition = counter_definition(cfg), .times = times};
    struct sorted_groups sorted = {0};
    enum status st = sort_groups(groups, &sorted, err);
    if (st == ST_OK) st = list_pending(cfg, groups, &pending, err);
    if (st == ST_OK) head.unmarked = choose_marks(&pending, marks, &chosen);
    buffer_close(&pending);
    marks.v = (const void *)chosen.text;
    marks.n = chosen.n / sizeof *marks.v;
    if (chosen.failed) st = mem_error(err, "states of counters", chosen.n);
    if (st == ST_OK) put_snapshot(head, &sorted, marks, past);
    buffer_close(&chosen);
    mem_free(sorted.v);
    TRY(st);
    return past->failed ? mem_error(err, "states of counters", past->n) : ST_OK;
}

void counter_past_hand_on(const struct counter_snapshot *s,
                          const struct counter_cfg *heir, struct buffer *past)
{
    struct stored_snapshot head;
    memcpy(&head, s->bytes.s, sizeof head);
    head.definition = counter_definition(heir);
    buffer_add(past, &head, sizeof head);
    buffer_add(past, s->bytes.s + sizeof head, s->bytes.n - sizeof head);
}

/* ---- erasing ---- */

struct erasing {
    const struct counter_cfg *cfg;
    struct erased_parts erased;
    struct key_set keys; /* of the erased groups, if the counter has one `of` */
};

/* With a single `of`, a state does not store the value of its group. So the groups to erase are found
 * by their keys. */
static enum status list_keys(struct erasing *g, struct error *err)
{
    uint64_t seed = counter_key_begin(g->cfg->name);
    if (g->cfg->of.n != 1 || !spells_column(g->cfg->of.v[0], g->erased.column))
        return ST_OK;
    for (size_t i = 0; i < g->erased.n; i++)
        if (key_set_add(&g->keys, counter_key_add_part(seed, g->erased.sorted[i])) ==
            SET_NONE)
            return mem_error(err, "the groups to erase", g->erased.n);
    return ST_OK;
}

static bool is_erased(const struct erasing *g, uint64_t key, struct text state)
{
    const struct erased_parts *e = &g->erased;
    const uint64_t *parts = counter_state_parts(g->cfg, state);
    for (size_t k = 0; parts && k < g->cfg->of.n; k++)
        if (spells_column(g->cfg->of.v[k], e->column) &&
            bsearch(&parts[k], e->sorted, e->n, sizeof *parts, order_u64))
            return true;
    return key_set_find(&g->keys, key) != SET_NONE;
}

static enum status erase_from(const struct erasing *g, const struct counter_snapshot *s,
                              struct buffer *out, struct error *err)
{
    struct buffer kept = {0}, rest = {0};
    for (size_t i = 0; i < s->n && !rest.failed; i++) {
        struct text state = counter_snapshot_state(s, i);
        if (is_erased(g, s->keys[i], state)) continue;
        buffer_clear(&rest);
        if (counter_state_erase(g->cfg, state, g->erased, &rest))
            state = (struct text){rest.text, rest.n};
        if (state.n) counter_groups_add(&kept, s->keys[i], state);
    }
    enum status st =
        kept.failed || rest.failed
            ? mem_error(err, "states of counters", kept.n)
            : counter_past_add(g->cfg, s->times, (struct text){kept.text, kept.n},
                               s->marks, out, err);
    buffer_close(&kept);
    buffer_close(&rest);
    return st;
}

enum status counter_past_erase(const struct data_cfg *data, struct text past,
                               struct erased_parts erased, struct buffer *out,
                               struct error *err)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        struct erasing g = {.cfg = &data->counters[i], .erased = erased};
        const struct counter_snapshots found = counter_past_find(past, g.cfg);
        enum status st = found.n ? list_keys(&g, err) : ST_OK;
        for (size_t k = 0; st == ST_OK && k < found.n; k++)
            st = erase_from(&g, &found.v[k], out, err);
        key_set_close(&g.keys);
        TRY(st);
    }
    return ST_OK;
}

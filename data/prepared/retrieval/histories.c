/* Builds, merges and packs the groups' histories. Most are short, so a linear search finds whether one has an id
 * already. Only long lists of seen items have a hash index. */
#include "data/prepared/retrieval/histories.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/config/config.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/feature.h"
#include "data/prepared/rows/packed.h"
#include "data/upgrade/retrieval.h"

#define WHAT "the histories of a list counter"

enum { FORMAT = 2, FORMAT_WITH_STEPS = 3 };
enum { LEAST_CAPACITY = 16, GROUP_BYTES = 128, INDEXED_LENGTH = 256 };

enum status histories_open(const struct settings *s, struct histories *out, struct error *err)
{
    const struct data_cfg *data = &s->data;
    *out =
        (struct histories){.v = mem_zeroed(data->n_counters, sizeof *out->v), .longest_list = seen_longest_list(data)};
    if (!out->v) return mem_error(err, WHAT, data->n_counters * sizeof *out->v);
    for (size_t i = 0; i < data->n_counters; i++)
        if (counter_has_histories(s, &data->counters[i])) out->v[out->n++].cfg = &data->counters[i];
    return ST_OK;
}

static void close_counter(struct counter_histories *c)
{
    for (size_t i = 0; i < c->groups.n; i++) {
        mem_free(c->v[i].codes);
        mem_free(c->v[i].moments);
    }
    key_set_close(&c->pairs);
    mem_free(c->pair_places);
    text_set_close(&c->ids);
    key_set_close(&c->groups);
    key_set_close(&c->forgotten);
    mem_free(c->keys);
    mem_free(c->id_steps);
    mem_free(c->v);
    mem_free(c->parts);
}

void histories_close(struct histories *h)
{
    for (size_t i = 0; i < h->n; i++) close_counter(&h->v[i]);
    mem_free(h->v);
    *h = (struct histories){0};
}

/* ---- reading ---- */

const struct counter_histories *histories_named(const struct histories *h, const char *counter)
{
    if (!h || !counter) return NULL;
    for (size_t i = 0; i < h->n; i++)
        if (!strcmp(h->v[i].cfg->name, counter)) return &h->v[i];
    return NULL;
}

const struct group_history *histories_find(const struct counter_histories *c, uint64_t group)
{
    static const struct group_history empty;
    uint32_t i = key_set_find(&c->groups, group);
    return i == SET_NONE ? &empty : &c->v[i];
}

void histories_state(const struct counter_histories *c, size_t i, double moment, struct buffer *out)
{
    const struct group_history *g = &c->v[i];
    size_t n = 0;
    for (size_t j = 0; j < g->n; j++) n += histories_has_seen(g, j, moment);
    if (!n) return;
    counter_list_begin(c->cfg, c->parts + i * c->cfg->of.n, n, out);
    for (size_t j = 0; j < g->n; j++)
        if (histories_has_seen(g, j, moment)) counter_items_add(out, text_set_get(&c->ids, g->codes[j]));
    counter_list_end(out);
}

/* ---- changing ---- */

static enum status add_id(struct counter_histories *c, struct text id, uint32_t *code, struct error *err)
{
    size_t n = c->ids.n;
    TRY(ARRAY_NEED(c->keys, c->max_keys, n + 1, WHAT, err));
    TRY(ARRAY_NEED(c->id_steps, c->max_id_steps, n + 1, WHAT, err));
    *code = text_set_add(&c->ids, id);
    if (*code == SET_NONE) return mem_error(err, WHAT, c->ids.n_bytes);
    c->id_steps[*code] = 0;
    if (*code < n) return ST_OK;
    struct id_keys *keys = &c->keys[n];
    keys->hash = hash_id(id.s, id.n);
    if (!feature_number_key(id, &keys->number)) keys->number = feature_missing_key();
    return ST_OK;
}

static enum status add_group(struct counter_histories *c, uint64_t key, const uint64_t *parts,
                             struct group_history **out, struct error *err)
{
    size_t n = c->groups.n, n_parts = c->cfg->of.n;
    TRY(ARRAY_NEED(c->v, c->max_groups, n + 1, WHAT, err));
    TRY(ARRAY_NEED(c->parts, c->max_parts, (n + 1) * n_parts, WHAT, err));
    uint32_t i = key_set_add(&c->groups, key);
    if (i == SET_NONE) return mem_error(err, WHAT, n * sizeof key);
    *out = &c->v[i];
    if (i < n) return ST_OK;
    c->v[i] = (struct group_history){.tested = INFINITY};
    memcpy(c->parts + i * n_parts, parts, n_parts * sizeof *parts);
    return ST_OK;
}

static enum status push(struct group_history *g, uint32_t code, struct error *err)
{
    if (g->n == g->capacity) {
        uint32_t capacity = g->n ? 2 * g->n : LEAST_CAPACITY;
        if (!ARRAY_RESIZE(g->codes, capacity) || (g->moments && !ARRAY_RESIZE(g->moments, capacity)))
            return mem_error(err, WHAT, capacity * sizeof code);
        g->capacity = capacity;
    }
    g->codes[g->n++] = code;
    return ST_OK;
}

/* The position of an id in the group's history, or the history's length if it is not there. */
static size_t search(const struct group_history *g, uint32_t code)
{
    size_t j = 0;
    while (j < g->n && g->codes[j] != code) j++;
    return j;
}

/* Moves or adds an id to the end of the group's history. The oldest id is dropped if there would be more than
 * `last`. */
static enum status append(struct group_history *g, uint32_t code, size_t last, struct error *err)
{
    size_t leaving = search(g, code);
    if (leaving == g->n && g->n == last) leaving = 0;
    if (leaving < g->n) {
        g->n--;
        memmove(g->codes + leaving, g->codes + leaving + 1, (g->n - leaving) * sizeof code);
    }
    return push(g, code, err);
}

static uint64_t pair_of(const struct counter_histories *c, const struct group_history *g, uint32_t code)
{
    return hash_mix((uint64_t)(g - c->v + 1) << 32 | code);
}

static size_t find_seen(const struct counter_histories *c, const struct group_history *g, uint32_t code)
{
    if (g->n < INDEXED_LENGTH) return search(g, code);
    uint32_t pair = key_set_find(&c->pairs, pair_of(c, g, code));
    return pair == SET_NONE ? g->n : c->pair_places[pair];
}

/* Enters a group's newest seen item into the hash index of long lists. It is called after each added item. A list
 * that has just become long enters the index whole. */
static enum status index_seen(struct counter_histories *c, const struct group_history *g, struct error *err)
{
    if (g->n < INDEXED_LENGTH) return ST_OK;
    for (uint32_t j = g->n == INDEXED_LENGTH ? 0 : g->n - 1; j < g->n; j++) {
        TRY(ARRAY_NEED(c->pair_places, c->max_pair_places, c->pairs.n + 1, WHAT, err));
        uint32_t pair = key_set_add(&c->pairs, pair_of(c, g, g->codes[j]));
        if (pair == SET_NONE) return mem_error(err, WHAT, c->pairs.n * sizeof(uint64_t));
        c->pair_places[pair] = j;
    }
    return ST_OK;
}

static double moment_of(const struct group_history *g, size_t j)
{
    return g->moments ? g->moments[j] : MOMENT_LEARNT;
}

bool histories_have_learnt(const struct counter_histories *c, uint64_t group, struct text id)
{
    const struct group_history *g = histories_find(c, group);
    uint32_t code = text_set_find(&c->ids, id);
    size_t j = code == SET_NONE ? g->n : find_seen(c, g, code);
    return j < g->n && moment_of(g, j) == MOMENT_LEARNT;
}

static enum status set_moment(struct group_history *g, size_t j, double moment, struct error *err)
{
    if (!g->moments && moment == MOMENT_LEARNT) return ST_OK;
    if (!g->moments) {
        g->moments = mem_array(g->capacity, sizeof *g->moments);
        if (!g->moments) return mem_error(err, WHAT, g->capacity * sizeof *g->moments);
        for (size_t i = 0; i < g->n; i++) g->moments[i] = MOMENT_LEARNT;
    }
    g->moments[j] = moment;
    return ST_OK;
}

/* Returns the earlier of two moments from which an item counts as seen (histories.h). That is their minimum, except
 * for MOMENT_EVAL with MOMENT_LEFT_OUT. An item with MOMENT_LEFT_OUT counts as seen for all test rows, and with
 * their minimum, MOMENT_EVAL, it no longer would. So this pair gives MOMENT_VALID, which precedes the test rows. */
static double earlier_moment(double a, double b)
{
    bool is_seen_before_eval = fmin(a, b) == MOMENT_EVAL && fmax(a, b) == MOMENT_LEFT_OUT;
    return is_seen_before_eval ? MOMENT_VALID : fmin(a, b);
}

/* Adds an id to a group's history. A seen item that is there already keeps its position, and the earliest time at
 * which it was seen. */
static enum status add_code(struct counter_histories *c, struct group_history *g, uint32_t code, double moment,
                            struct error *err)
{
    if (!counter_is_seen_items(c->cfg)) return append(g, code, c->cfg->last, err);
    size_t j = find_seen(c, g, code);
    if (j < g->n) return set_moment(g, j, earlier_moment(moment, moment_of(g, j)), err);
    TRY(push(g, code, err));
    TRY(index_seen(c, g, err));
    return set_moment(g, j, moment, err);
}

enum status histories_add_seen(struct counter_histories *c, const struct counter_row *row, double moment,
                               bool is_tested, struct error *err)
{
    assert(row->key && row->event.id.n && !isnan(moment));
    struct group_history *g;
    uint32_t code;
    TRY(add_id(c, row->event.id, &code, err));
    TRY(add_group(c, row->key, row->parts, &g, err));
    if (is_tested) g->tested = fmin(g->tested, moment);
    return add_code(c, g, code, moment, err);
}

void histories_end_holding(struct histories *h)
{
    for (struct counter_histories *c = h->v; c < h->v + h->n; c++)
        for (struct group_history *g = c->v; g < c->v + c->groups.n; g++) {
            g->tested = INFINITY;
            for (size_t j = 0; g->moments && j < g->n; j++)
                if (g->moments[j] >= MOMENT_VALID) g->moments[j] = MOMENT_UNUSED;
        }
}

static enum status note_loss(struct counter_histories *c, size_t i, struct error *err)
{
    if (c->changed_since && key_set_add(&c->forgotten, c->groups.keys[i]) == SET_NONE)
        return mem_error(err, WHAT, c->forgotten.n * sizeof(uint64_t));
    return ST_OK;
}

/* Copies the j-th id of the i-th group. */
static enum status copy_id(struct counter_histories *to, const struct counter_histories *from, size_t i, size_t j,
                           struct error *err)
{
    const struct group_history *g = &from->v[i];
    struct group_history *copy;
    uint32_t code;
    TRY(add_id(to, text_set_get(&from->ids, g->codes[j]), &code, err));
    TRY(add_group(to, from->groups.keys[i], from->parts + i * from->cfg->of.n, &copy, err));
    to->id_steps[code] = from->id_steps[g->codes[j]];
    copy->turn = g->turn;
    copy->step = g->step;
    copy->tested = g->tested;
    return add_code(to, copy, code, moment_of(g, j), err);
}

static enum status copy_group(struct counter_histories *to, struct counter_histories *from, size_t i,
                              const struct histories_removal *what, struct error *err)
{
    const struct group_history *g = &from->v[i];
    if (what->group_leaves && what->group_leaves(what->arg, from, i)) return note_loss(from, i, err);
    for (size_t j = 0; j < g->n; j++) {
        bool leaves = what->id_leaves && what->id_leaves(what->arg, from, g->codes[j]);
        TRY(leaves ? note_loss(from, i, err) : copy_id(to, from, i, j, err));
    }
    return ST_OK;
}

enum status histories_remove(struct counter_histories *c, const struct histories_removal *what, struct error *err)
{
    struct counter_histories kept = {.cfg = c->cfg, .changed_since = c->changed_since};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < c->groups.n; i++) st = copy_group(&kept, c, i, what, err);
    if (st != ST_OK) {
        close_counter(&kept);
        return st;
    }
    kept.forgotten = c->forgotten;
    c->forgotten = (struct key_set){0};
    close_counter(c);
    *c = kept;
    return ST_OK;
}

/* Estimates a group's memory from its number of ids. It ignores the arrays' capacity, which a checkpoint does not
 * store. */
static uint64_t bytes_of(const struct group_history *g)
{
    return GROUP_BYTES + 2 * sizeof *g->codes * g->n;
}

static int compare_newest_first(const void *a, const void *b, void *groups)
{
    const struct group_history *v = groups;
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    if (v[x].turn != v[y].turn) return v[x].turn > v[y].turn ? -1 : 1;
    return (x < y) - (x > y);
}

static bool is_older(void *last_kept, const struct counter_histories *c, size_t group)
{
    return compare_newest_first(&(uint32_t){(uint32_t)group}, last_kept, c->v) > 0;
}

enum status histories_limit(struct counter_histories *c, uint64_t bytes, struct error *err)
{
    uint64_t used = 0;
    size_t n = c->groups.n, last = 0;
    for (size_t i = 0; i < n; i++) used += bytes_of(&c->v[i]);
    if (used <= bytes) return ST_OK;
    uint32_t *order = mem_array(n, sizeof *order);
    if (!order) return mem_error(err, WHAT, n * sizeof *order);
    for (uint32_t i = 0; i < n; i++) order[i] = i;
    qsort_r(order, n, sizeof *order, compare_newest_first, c->v);
    for (used = bytes_of(&c->v[order[0]]); last + 1 < n; last++) {
        used += bytes_of(&c->v[order[last + 1]]);
        if (used > bytes / 4 * 3) break;
    }
    const struct histories_removal old = {.group_leaves = is_older, .arg = &order[last]};
    enum status st = histories_remove(c, &old, err);
    mem_free(order);
    return st;
}

/* Updates *step, the training step at which a group or an id last had a row, and keeps the minimum of all such steps
 * in *oldest. *step becomes `now` if it is 0, as for a new row, or is after `now`. The latter happens when a hot
 * start counts its steps from 0 again. */
static void stamp(uint64_t *step, uint64_t now, uint64_t *oldest)
{
    if (*step == 0 || *step > now) *step = now;
    if (*step < *oldest) *oldest = *step;
}

static bool group_is_idle(void *expired, const struct counter_histories *c, size_t group)
{
    return c->v[group].step < *(const uint64_t *)expired;
}

static bool id_is_idle(void *expired, const struct counter_histories *c, size_t code)
{
    return c->id_steps[code] < *(const uint64_t *)expired;
}

enum status histories_expire(struct counter_histories *c, struct histories_expiry steps, struct error *err)
{
    assert(steps.overdue <= steps.expired);
    struct histories_removal idle = {.group_leaves = group_is_idle, .arg = &steps.expired};
    uint64_t oldest = steps.now;
    bool has_new_rows = false;
    for (size_t i = 0; i < c->groups.n; i++) {
        has_new_rows |= c->v[i].step == 0;
        stamp(&c->v[i].step, steps.now, &oldest);
    }
    /* Single ids expire only from the lists of seen items, which have no limit on their length. Any other list drops
     * its old ids when it exceeds the counter's `last`. */
    if (counter_is_seen_items(c->cfg)) {
        idle.id_leaves = id_is_idle;
        for (size_t i = 0; i < c->ids.n; i++) stamp(&c->id_steps[i], steps.now, &oldest);
    }
    /* Nothing is removed after a pass without new rows, because even the most recently changed group might then
     * expire. histories_next_turn() computes the next merge's serial number from that group's, so the number would
     * go down, which it must never do. */
    if (!has_new_rows || oldest >= steps.overdue) return ST_OK;
    return histories_remove(c, &idle, err);
}

uint64_t histories_next_turn(const struct histories *h)
{
    uint64_t newest = 0;
    for (const struct counter_histories *c = h->v; c < h->v + h->n; c++)
        for (size_t i = 0; i < c->groups.n; i++)
            if (c->v[i].turn > newest) newest = c->v[i].turn;
    return newest + 1;
}

void histories_restart_changes(struct histories *h)
{
    uint64_t turn = histories_next_turn(h);
    for (struct counter_histories *c = h->v; c < h->v + h->n; c++) {
        c->changed_since = turn;
        key_set_clear(&c->forgotten);
    }
}

/* ---- as bytes ----
 *
 * FORMAT, and then for each counter its definition and the length of the rest: the number of ids,
 * each id, and each group as a struct packed_group, the parts of its key and its codes. The ids
 * are numbered in the order in which the groups have them. A group then
 * has its number of moments, which is 0 or that of its codes, and if there are any, `tested` and
 * those moments. In FORMAT_WITH_STEPS, each id and each group ends with its step. */

struct packed_group {
    uint64_t key, turn, n;
};

/* Packs the ids that some group holds. numbers[c->ids.n] are 0, and become 1 + the index among the packed ids for
 * each such id. */
static void pack_ids(const struct counter_histories *c, bool has_steps, uint32_t *numbers, struct buffer *out)
{
    size_t count_at = out->n;
    uint64_t n = 0;
    pack_u64(out, 0);
    for (const struct group_history *g = c->v; g < c->v + c->groups.n; g++)
        for (size_t j = 0; j < g->n; j++) {
            if (numbers[g->codes[j]]) continue;
            numbers[g->codes[j]] = (uint32_t)++n;
            const struct text id = text_set_get(&c->ids, g->codes[j]);
            pack_text(out, id.s, id.n);
            if (has_steps) pack_u64(out, c->id_steps[g->codes[j]]);
        }
    if (!out->failed) memcpy(out->text + count_at, &n, sizeof n);
}

static void pack_moments(const struct group_history *g, struct buffer *out)
{
    bool has_any = g->tested < (double)INFINITY;
    for (size_t j = 0; g->moments && j < g->n; j++) has_any |= g->moments[j] > MOMENT_LEARNT;
    pack_u64(out, has_any ? g->n : 0);
    if (!has_any) return;
    pack(out, &g->tested, sizeof g->tested);
    double *moments = pack_space(out, g->n * sizeof *moments);
    for (size_t j = 0; moments && j < g->n; j++) moments[j] = moment_of(g, j);
}

static void pack_counter(const struct counter_histories *c, bool has_steps, struct buffer *out)
{
    uint32_t *numbers = mem_zeroed(c->ids.n, sizeof *numbers);
    size_t n_parts = c->cfg->of.n;
    out->failed |= !numbers;
    if (numbers) pack_ids(c, has_steps, numbers, out);
    for (size_t i = 0; numbers && i < c->groups.n; i++) {
        const struct group_history *g = &c->v[i];
        const struct packed_group head = {c->groups.keys[i], g->turn, g->n};
        pack(out, &head, sizeof head);
        pack(out, c->parts + i * n_parts, n_parts * sizeof *c->parts);
        uint32_t *codes = pack_space(out, g->n * sizeof *codes);
        for (size_t j = 0; codes && j < g->n; j++) codes[j] = numbers[g->codes[j]] - 1;
        pack_moments(g, out);
        if (has_steps) pack_u64(out, g->step);
    }
    mem_free(numbers);
}

static bool has_any_step(const struct histories *h)
{
    for (const struct counter_histories *c = h->v; c < h->v + h->n; c++)
        for (size_t i = 0; i < c->groups.n; i++)
            if (c->v[i].step) return true;
    return false;
}

void histories_pack(const struct histories *h, struct buffer *out)
{
    const bool has_steps = has_any_step(h);
    pack_u64(out, has_steps ? FORMAT_WITH_STEPS : FORMAT);
    for (const struct counter_histories *c = h->v; c < h->v + h->n; c++) {
        pack_u64(out, counter_definition(c->cfg));
        pack_u64(out, 0);
        size_t start = out->n;
        pack_counter(c, has_steps, out);
        uint64_t bytes = out->n - start;
        if (!out->failed) memcpy(out->text + start - sizeof bytes, &bytes, sizeof bytes);
    }
}

static enum status damaged(struct error *err)
{
    return error_set(err, ST_DATA, "the array '" HISTORIES_ARRAY "' is damaged");
}

/* The state of merging packed histories into those of one counter. */
struct merging {
    struct counter_histories *to;
    struct unpacker bytes;
    uint64_t turn, n_ids;
    bool has_steps;
    uint32_t *codes; /* [n_ids] the index that each packed id has in to->ids */
};

/* Reads the times of one group from packed histories. The result has 1 + n entries: the time of the group's first
 * test row (group_history.tested), and then the time from which each of its n items counts as seen. Returns NULL if
 * no times are stored for the group. */
static const double *unpack_moments(struct merging *m, uint64_t n)
{
    uint64_t n_moments = unpack_u64(&m->bytes);
    if (!n_moments) return NULL;
    const double *v = n_moments == n ? unpack(&m->bytes, n + 1, sizeof *v) : NULL;
    m->bytes.bad |= !v;
    for (size_t j = 0; v && j <= n; j++) m->bytes.bad |= isnan(v[j]);
    return v;
}

static uint64_t unpack_step(struct merging *m)
{
    uint64_t step = m->has_steps ? unpack_u64(&m->bytes) : 0;
    return m->turn == HISTORIES_OWN_TURNS ? step : 0;
}

static enum status merge_history(struct merging *m, struct error *err)
{
    const struct counter_cfg *cfg = m->to->cfg;
    const struct packed_group *head = unpack(&m->bytes, 1, sizeof *head);
    const uint64_t *parts = unpack(&m->bytes, cfg->of.n, sizeof *parts);
    const uint32_t *codes = head ? unpack(&m->bytes, head->n, sizeof *codes) : NULL;
    if (!codes || !head->key || !head->n || head->n > cfg->last) return damaged(err);
    const double *moments = unpack_moments(m, head->n);
    const uint64_t step = unpack_step(m);
    if (m->bytes.bad) return damaged(err);
    struct group_history *g;
    TRY(add_group(m->to, head->key, parts, &g, err));
    g->turn = m->turn == HISTORIES_OWN_TURNS ? head->turn : m->turn;
    g->step = step;
    if (moments) g->tested = fmin(g->tested, moments[0]);
    for (size_t j = 0; j < head->n; j++) {
        if (codes[j] >= m->n_ids) return damaged(err);
        TRY(add_code(m->to, g, m->codes[codes[j]], moments ? moments[j + 1] : MOMENT_LEARNT, err));
    }
    return ST_OK;
}

static enum status merge_counter(struct merging *m, struct error *err)
{
    m->n_ids = unpack_u64(&m->bytes);
    if (m->bytes.bad || m->n_ids > m->bytes.left / sizeof(uint64_t)) return damaged(err);
    m->codes = mem_array(m->n_ids, sizeof *m->codes);
    if (!m->codes) return mem_error(err, WHAT, m->n_ids * sizeof *m->codes);
    for (size_t i = 0; i < m->n_ids; i++) {
        const struct text id = unpack_text(&m->bytes);
        TRY(id.n ? add_id(m->to, id, &m->codes[i], err) : damaged(err));
        m->to->id_steps[m->codes[i]] = unpack_step(m);
    }
    if (m->bytes.bad) return damaged(err);
    while (m->bytes.left) TRY(merge_history(m, err));
    return ST_OK;
}

/* Merges into `c` those of the packed histories that it continues. */
static enum status merge_into(struct counter_histories *c, struct text bytes, uint64_t turn, struct error *err)
{
    struct unpacker u = {bytes.s, bytes.n, false};
    const uint64_t format = unpack_u64(&u);
    if (format != FORMAT && format != FORMAT_WITH_STEPS) return damaged(err);
    while (u.left) {
        uint64_t definition = unpack_u64(&u);
        const struct text packed = unpack_text(&u);
        if (u.bad) return damaged(err);
        bool continues = c->earlier_definition && c->earlier_definition == definition;
        if (!continues && counter_definition(c->cfg) != definition) continue;
        struct merging m = {c, {packed.s, packed.n, false}, .turn = turn, .has_steps = format == FORMAT_WITH_STEPS};
        enum status st = merge_counter(&m, err);
        mem_free(m.codes);
        TRY(st);
    }
    return ST_OK;
}

enum status histories_merge(struct histories *h, struct text bytes, uint64_t turn, struct error *err)
{
    for (struct counter_histories *c = h->v; c < h->v + h->n; c++) {
        if (c->is_restarted) continue;
        struct buffer room = {0};
        struct text own = bytes;
        enum status st = upgrade_histories(h, c, &own, &room, err);
        if (st == ST_OK) st = merge_into(c, own, turn, err);
        buffer_close(&room);
        TRY(st);
    }
    return ST_OK;
}

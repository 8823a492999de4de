/* A history is short, so a repeated id is found by going through it. */
#include "data/prepared/retrieval/histories.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/config/config.h"
#include "data/feature/counters/key.h"
#include "data/feature/feature.h"
#include "data/prepared/rows/packed.h"

#define WHAT "the histories of a list counter"

enum { FORMAT = 1, LEAST_CAPACITY = 16, GROUP_BYTES = 128 };

enum status histories_open(const struct settings *s, struct histories *out,
                           struct error *err)
{
    const struct data_cfg *data = &s->data;
    *out = (struct histories){.v = mem_zeroed(data->n_counters, sizeof *out->v)};
    if (!out->v) return mem_error(err, WHAT, data->n_counters * sizeof *out->v);
    for (size_t i = 0; i < data->n_counters; i++)
        if (counter_has_histories(s, &data->counters[i]))
            out->v[out->n++].cfg = &data->counters[i];
    return ST_OK;
}

static void close_counter(struct counter_histories *c)
{
    for (size_t i = 0; i < c->groups.n; i++) mem_free(c->v[i].codes);
    text_set_close(&c->ids);
    key_set_close(&c->groups);
    key_set_close(&c->forgotten);
    mem_free(c->keys);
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

const struct counter_histories *histories_named(const struct histories *h,
                                                const char *counter)
{
    for (size_t i = 0; h && counter && i < h->n; i++)
        if (!strcmp(h->v[i].cfg->name, counter)) return &h->v[i];
    return NULL;
}

const struct group_history *histories_find(const struct counter_histories *c,
                                           uint64_t group)
{
    static const struct group_history empty;
    uint32_t i = key_set_find(&c->groups, group);
    return i == SET_NONE ? &empty : &c->v[i];
}

void histories_state(const struct counter_histories *c, size_t i, struct buffer *out)
{
    const struct group_history *g = &c->v[i];
    counter_list_begin(c->cfg, c->parts + i * c->cfg->of.n, g->n, out);
    for (size_t j = 0; j < g->n; j++)
        counter_items_add(out, text_set_get(&c->ids, g->codes[j]));
    counter_list_end(out);
}

/* ---- changing ---- */

static enum status add_id(struct counter_histories *c, struct text id, uint32_t *code,
                          struct error *err)
{
    size_t n = c->ids.n;
    TRY(ARRAY_NEED(c->keys, c->max_keys, n + 1, WHAT, err));
    *code = text_set_add(&c->ids, id);
    if (*code == SET_NONE) return mem_error(err, WHAT, c->ids.n_bytes);
    if (*code < n) return ST_OK;
    struct id_keys *keys = &c->keys[n];
    keys->hash = hash_id(id.s, id.n);
    if (!feature_number_key(id, &keys->number)) keys->number = feature_missing_key();
    return ST_OK;
}

static enum status add_group(struct counter_histories *c, uint64_t key,
                             const uint64_t *parts, struct group_history **out,
                             struct error *err)
{
    size_t n = c->groups.n, n_parts = c->cfg->of.n;
    TRY(ARRAY_NEED(c->v, c->max_groups, n + 1, WHAT, err));
    TRY(ARRAY_NEED(c->parts, c->max_parts, (n + 1) * n_parts, WHAT, err));
    uint32_t i = key_set_add(&c->groups, key);
    if (i == SET_NONE) return mem_error(err, WHAT, n * sizeof key);
    *out = &c->v[i];
    if (i < n) return ST_OK;
    c->v[i] = (struct group_history){0};
    memcpy(c->parts + i * n_parts, parts, n_parts * sizeof *parts);
    return ST_OK;
}

/* Makes an id the group's latest. */
static enum status append(struct group_history *g, uint32_t code, size_t last,
                          struct error *err)
{
    size_t leaving = 0;
    while (leaving < g->n && g->codes[leaving] != code) leaving++;
    if (leaving == g->n && g->n == last) leaving = 0;
    if (leaving < g->n) {
        g->n--;
        memmove(g->codes + leaving, g->codes + leaving + 1,
                (g->n - leaving) * sizeof code);
    }
    if (g->n == g->capacity) {
        uint32_t capacity = g->n ? 2 * g->n : LEAST_CAPACITY;
        if (!ARRAY_RESIZE(g->codes, capacity))
            return mem_error(err, WHAT, capacity * sizeof code);
        g->capacity = capacity;
    }
    g->codes[g->n++] = code;
    return ST_OK;
}

enum status histories_add(struct counter_histories *c, const struct counter_row *row,
                          struct error *err)
{
    assert(row->key && row->event.id.n);
    struct group_history *g;
    uint32_t code;
    TRY(add_id(c, row->event.id, &code, err));
    TRY(add_group(c, row->key, row->parts, &g, err));
    return append(g, code, c->cfg->last, err);
}

static enum status copy_group(struct counter_histories *to,
                              const struct counter_histories *from, size_t i,
                              const struct histories_removal *what, struct error *err)
{
    const struct group_history *g = &from->v[i];
    for (size_t j = 0; j < g->n; j++) {
        if (what->id_leaves && what->id_leaves(what->arg, from, g->codes[j])) continue;
        const struct counter_row row = {.key = from->groups.keys[i],
                                        .parts = from->parts + i * from->cfg->of.n,
                                        .event.id =
                                            text_set_get(&from->ids, g->codes[j])};
        TRY(histories_add(to, &row, err));
        to->v[to->groups.n - 1].turn = g->turn;
    }
    return ST_OK;
}

enum status histories_remove(struct counter_histories *c,
                             const struct histories_removal *what, struct error *err)
{
    struct counter_histories kept = {.cfg = c->cfg, .changed_since = c->changed_since};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < c->groups.n; i++) {
        if (!what->group_leaves || !what->group_leaves(what->arg, c, i))
            st = copy_group(&kept, c, i, what, err);
        else if (c->changed_since &&
                 key_set_add(&c->forgotten, c->groups.keys[i]) == SET_NONE)
            st = mem_error(err, WHAT, c->forgotten.n * sizeof(uint64_t));
    }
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

/* This depends on what a checkpoint has alone, and not on how the arrays have grown. */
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

enum status histories_limit(struct counter_histories *c, uint64_t bytes,
                            struct error *err)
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
 * are numbered in the order in which the groups have them. */

struct packed_group {
    uint64_t key, turn, n;
};

/* numbers[c->ids.n] are 0, and become the packed code + 1 of each id that is in use. */
static void pack_ids(const struct counter_histories *c, uint32_t *numbers,
                     struct buffer *out)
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
        }
    if (!out->failed) memcpy(out->text + count_at, &n, sizeof n);
}

static void pack_counter(const struct counter_histories *c, struct buffer *out)
{
    uint32_t *numbers = mem_zeroed(c->ids.n, sizeof *numbers);
    size_t n_parts = c->cfg->of.n;
    out->failed |= !numbers;
    if (numbers) pack_ids(c, numbers, out);
    for (size_t i = 0; numbers && i < c->groups.n; i++) {
        const struct group_history *g = &c->v[i];
        const struct packed_group head = {c->groups.keys[i], g->turn, g->n};
        pack(out, &head, sizeof head);
        pack(out, c->parts + i * n_parts, n_parts * sizeof *c->parts);
        uint32_t *codes = pack_space(out, g->n * sizeof *codes);
        for (size_t j = 0; codes && j < g->n; j++) codes[j] = numbers[g->codes[j]] - 1;
    }
    mem_free(numbers);
}

void histories_pack(const struct histories *h, struct buffer *out)
{
    pack_u64(out, FORMAT);
    for (const struct counter_histories *c = h->v; c < h->v + h->n; c++) {
        pack_u64(out, counter_definition(c->cfg));
        pack_u64(out, 0);
        size_t start = out->n;
        pack_counter(c, out);
        uint64_t bytes = out->n - start;
        if (!out->failed) memcpy(out->text + start - sizeof bytes, &bytes, sizeof bytes);
    }
}

static enum status damaged(struct error *err)
{
    return error_set(err, ST_DATA, "the array '" HISTORIES_ARRAY "' is damaged");
}

/* The packed histories of one counter, on their way into it. */
struct merging {
    struct counter_histories *to;
    struct unpacker bytes;
    uint64_t turn, n_ids;
    uint32_t *codes; /* [n_ids] in `to` */
};

static enum status merge_history(struct merging *m, struct error *err)
{
    const struct counter_cfg *cfg = m->to->cfg;
    const struct packed_group *head = unpack(&m->bytes, 1, sizeof *head);
    const uint64_t *parts = unpack(&m->bytes, cfg->of.n, sizeof *parts);
    const uint32_t *codes = head ? unpack(&m->bytes, head->n, sizeof *codes) : NULL;
    if (!codes || !head->key || !head->n || head->n > cfg->last) return damaged(err);
    struct group_history *g;
    TRY(add_group(m->to, head->key, parts, &g, err));
    g->turn = m->turn == HISTORIES_OWN_TURNS ? head->turn : m->turn;
    for (size_t j = 0; j < head->n; j++) {
        if (codes[j] >= m->n_ids) return damaged(err);
        TRY(append(g, m->codes[codes[j]], cfg->last, err));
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
    }
    while (m->bytes.left) TRY(merge_history(m, err));
    return ST_OK;
}

enum status histories_merge(struct histories *h, struct text bytes, uint64_t turn,
                            struct error *err)
{
    struct unpacker u = {bytes.s, bytes.n, false};
    if (unpack_u64(&u) != FORMAT) return damaged(err);
    while (u.left) {
        uint64_t definition = unpack_u64(&u);
        const struct text packed = unpack_text(&u);
        if (u.bad) return damaged(err);
        size_t i = 0;
        while (i < h->n && counter_definition(h->v[i].cfg) != definition) i++;
        if (i == h->n) continue;
        struct merging m = {&h->v[i], {packed.s, packed.n, false}, .turn = turn};
        enum status st = merge_counter(&m, err);
        mem_free(m.codes);
        TRY(st);
    }
    return ST_OK;
}

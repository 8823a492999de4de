/* Rewrites stored counter states, one counter at a time (rewrite.h). Normally, counters with the same groups are
 * stored together in the same blocks of a file. Here each gets blocks of its own, until a later run counts rows and
 * stores them together again. */
#include "data/counters/stored/rewrite.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/mem.h"
#include "common/base/order.h"
#include "common/base/smaller.h"
#include "common/config/column_name.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/stored/rewriting.h"

#define WHAT "the states of counters"

enum { ERASED_RANGE_BYTES = 32 << 20, MOST_RANGES = 1 << 16 };

enum status rewriting_open(struct rewriting *g, const struct counter_snapshot *like, struct state_writer *writer,
                           struct error *err)
{
    const struct counter_family alone = {&g->cfg, 1};
    g->seed = counter_key_begin(g->cfg->name);
    group_table_begin(&g->table, alone, like->is_by_key);
    TRY(snapshot_draft_open(alone, writer, &g->draft, err));
    struct counter_snapshot *s = &g->draft.counters->snapshot;
    *s = *like;
    s->totals = counter_snapshot_empty().totals;
    s->times.folded = -(double)INFINITY;
    return ST_OK;
}

enum status rewriting_write(struct rewriting *g, struct error *err)
{
    if (g->found_marks.failed) return mem_error(err, WHAT, g->found_marks.n);
    TRY(group_table_sort(&g->table, err));
    for (size_t i = 0; i < g->table.hashes.n; i++) {
        const size_t group = g->table.sorted[i].index;
        const struct marked_state state = group_table_get(&g->table, group, 0);
        TRY(snapshot_draft_add(&g->draft, &g->table, group, &state, err));
    }
    return snapshot_draft_end_range(&g->draft, err);
}

enum status rewriting_close(struct rewriting *g, enum status st, struct buffer *past)
{
    if (st == ST_OK) snapshot_draft_finish(&g->draft, past);
    snapshot_draft_close(&g->draft);
    group_table_close(&g->table);
    buffer_close(&g->marks);
    buffer_close(&g->found_marks);
    buffer_close(&g->state);
    return st;
}

/* ---- groups that are known by their keys ---- */

/* The inverse of hash_mix(). */
static uint64_t unmixed(uint64_t x)
{
    x = (x ^ x >> 31 ^ x >> 62) * UINT64_C(0x319642b2d24d8ec3);
    x = (x ^ x >> 27 ^ x >> 54) * UINT64_C(0x96de1b173f119089);
    return x ^ x >> 30 ^ x >> 60;
}

/* Recovers the hash of the `of` value from a group's key, for a counter with a single `of`. A state does not store
 * it, but hash_pair() can be undone. */
static uint64_t only_part(uint64_t seed, uint64_t key)
{
    const uint64_t rotated = unmixed(key) - unmixed(hash_pair(seed, 0));
    return rotated >> 1 | rotated << 63;
}

bool rewriting_lacks_parts(const struct counter_cfg *cfg, uint64_t key, struct text state)
{
    const uint64_t *parts = counter_state_parts(cfg, state);
    return parts && group_hash(counter_key_begin(cfg->name), parts, cfg->of.n) != key;
}

enum status rewriting_add(struct rewriting *g, uint64_t key, struct text state, struct text marks, struct error *err)
{
    size_t group;
    if (!state.n) return ST_OK;
    if (counter_learns_prior(g->cfg) && key == counter_prior_key(g->cfg)) {
        g->draft.counters->snapshot.prior = state;
        return ST_OK;
    }
    const uint64_t only = only_part(g->seed, key), *parts = counter_state_parts(g->cfg, state);
    TRY(group_table_add(&g->table, g->table.is_by_key ? &key : parts ? parts : &only, &group, err));
    return group_table_put(&g->table, group, 0, counter_marks_find(marks, g->cfg, key, state, &g->found_marks), err);
}

/* The header of one group in the list that counter_groups_add() builds. `size` bytes of its counter state follow. */
struct listed_group {
    uint64_t key, size;
};

void counter_groups_add(struct buffer *groups, uint64_t key, struct text state)
{
    const struct listed_group head = {key, state.n};
    buffer_add(groups, &head, sizeof head);
    buffer_add(groups, state.s, state.n);
}

static bool next_listed(struct text *rest, uint64_t *key, struct text *state)
{
    const struct listed_group *g = (const void *)rest->s;
    if (!rest->n) return false;
    *key = g->key;
    *state = (struct text){(const char *)(g + 1), g->size};
    *rest = (struct text){state->s + state->n, rest->n - sizeof *g - g->size};
    return true;
}

enum status counter_past_of_groups(const struct counter_cfg *cfg, struct snapshot_times times, struct text groups,
                                   struct state_writer *writer, struct buffer *past, struct error *err)
{
    struct rewriting g = {.cfg = cfg};
    struct counter_snapshot like = {.times = times};
    struct text state;
    uint64_t key;
    for (struct text rest = groups; next_listed(&rest, &key, &state);)
        like.is_by_key |= rewriting_lacks_parts(cfg, key, state);
    enum status st = rewriting_open(&g, &like, writer, err);
    while (st == ST_OK && next_listed(&groups, &key, &state)) st = rewriting_add(&g, key, state, (struct text){0}, err);
    return rewriting_close(&g, st == ST_OK ? rewriting_write(&g, err) : st, past);
}

/* ---- erasing ---- */

static bool is_erased(const struct counter_cfg *cfg, const uint64_t *parts, struct erased_parts ids)
{
    for (size_t k = 0; parts && ids.n && k < cfg->of.n; k++)
        if (bsearch(&parts[k], ids.sorted, ids.n, sizeof *parts, order_u64) && spells_column(cfg->of.v[k], ids.column))
            return true;
    return false;
}

static enum status erase_group(struct rewriting *g, size_t group, struct erased_parts ids, struct error *err)
{
    struct group_table *t = &g->table;
    const struct marked_state old = group_table_get(t, group, 0);
    if (is_erased(g->cfg, t->is_by_key ? counter_state_parts(g->cfg, old.state) : group_table_name(t, group), ids))
        return group_table_put(t, group, 0, (struct marked_state){0}, err);
    buffer_clear(&g->state);
    if (!counter_state_erase(g->cfg, old.state, ids, &g->state)) return ST_OK;
    if (g->state.failed) return mem_error(err, WHAT, old.state.n);
    const uint64_t key = group_table_key(t, group, g->seed);
    buffer_clear(&g->marks);
    counter_marks_list(g->cfg, key, old, &g->marks);
    TRY(counter_marks_sort(&g->marks, err));
    const struct text marks = {g->marks.text, g->marks.n}, rest = {g->state.text, g->state.n};
    return group_table_put(t, group, 0, counter_marks_find(marks, g->cfg, key, rest, &g->found_marks), err);
}

static enum status erase_ranges(struct rewriting *g, const struct past_erasure *e, const struct counter_snapshot *s,
                                struct error *err)
{
    const size_t n = smaller(s->totals.state_bytes / ERASED_RANGE_BYTES + 1, MOST_RANGES);
    for (size_t i = 0; i < n; i++) {
        const struct group_loading range = {e->files, s, positions_part(ALL_POSITIONS, i, n), true, NULL};
        group_table_begin(&g->table, g->table.family, s->is_by_key);
        TRY(group_table_load(&g->table, &range, err));
        for (size_t group = 0; group < g->table.hashes.n; group++) TRY(erase_group(g, group, e->ids, err));
        TRY(rewriting_write(g, err));
    }
    return ST_OK;
}

enum status counter_past_erase(const struct past_erasure *e, struct state_writer *writer, struct buffer *past,
                               struct error *err)
{
    for (size_t i = 0; i < e->data->n_counters; i++) {
        const struct counter_snapshots found = counter_past_find(e->snapshots, &e->data->counters[i]);
        for (size_t k = 0; k < found.n; k++) {
            struct rewriting g = {.cfg = &e->data->counters[i]};
            enum status st = rewriting_open(&g, &found.v[k], writer, err);
            TRY(rewriting_close(&g, st == ST_OK ? erase_ranges(&g, e, &found.v[k], err) : st, past));
        }
    }
    return ST_OK;
}

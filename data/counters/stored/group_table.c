#include "data/counters/stored/group_table.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "data/counters/arithmetic/layout.h"

#define WHAT "the states of counters"

void group_table_begin(struct group_table *t, struct counter_family family, bool is_by_key)
{
    t->family = family;
    t->is_by_key = is_by_key;
    t->n_name = is_by_key ? 1 : family.counters[0]->of.n;
    t->n_words = 0;
    if (t->hashes.n) key_set_clear(&t->hashes);
}

void group_table_close(struct group_table *t)
{
    key_set_close(&t->hashes);
    mem_free(t->names);
    mem_free(t->cells);
    mem_free(t->words);
    mem_free(t->sorted);
    *t = (struct group_table){0};
}

enum status group_table_add(struct group_table *t, const uint64_t *name, size_t *group, struct error *err)
{
    const size_t n = t->hashes.n, n_counters = t->family.n;
    TRY(ARRAY_NEED(t->names, t->max_names, (n + 1) * t->n_name + 1, WHAT, err));
    TRY(ARRAY_NEED(t->cells, t->max_cells, (n + 1) * n_counters, WHAT, err));
    *group = key_set_add(&t->hashes, group_hash(0, name, t->n_name));
    if (*group == SET_NONE) return mem_error(err, WHAT, n * sizeof *name);
    if (*group < n) return ST_OK;
    memcpy(t->names + n * t->n_name, name, t->n_name * sizeof *name);
    memset(t->cells + n * n_counters, 0, n_counters * sizeof *t->cells);
    return ST_OK;
}

static enum status need_words(struct group_table *t, size_t n, struct error *err)
{
    if (n > UINT32_MAX) return mem_error(err, "a counter's state", n * sizeof *t->words);
    return ARRAY_NEED(t->words, t->max_words, t->n_words + n + 1, WHAT, err);
}

/* Makes `s` the group's state for this counter. The caller has already decoded it into the free space at the end of
 * t->words, so it need not be copied. */
static void adopt(struct group_table *t, size_t group, size_t counter, struct marked_state s)
{
    const size_t n = s.state.n / sizeof *t->words;
    t->cells[group * t->family.n + counter] = (struct group_cell){t->n_words + 1, (uint32_t)n, (uint32_t)s.n_marks};
    t->n_words += n + s.n_marks;
}

enum status group_table_put(struct group_table *t, size_t group, size_t counter, struct marked_state state,
                            struct error *err)
{
    const size_t n = state.state.n / sizeof *t->words;
    TRY(need_words(t, n + state.n_marks, err));
    if (n) memcpy(t->words + t->n_words, state.state.s, state.state.n);
    if (state.n_marks) memcpy(t->words + t->n_words + n, state.marks, state.n_marks * sizeof *t->words);
    adopt(t, group, counter, state);
    return ST_OK;
}

static uint64_t hash_of(const struct sorted_group *group)
{
    return group->hash;
}

KEY_SORT_DEFINE(sort_by_hash, struct sorted_group, hash_of)

enum status group_table_sort(struct group_table *t, struct error *err)
{
    const size_t n = t->hashes.n;
    TRY(ARRAY_NEED(t->sorted, t->max_sorted, 2 * n + 1, WHAT, err));
    for (size_t i = 0; i < n; i++) t->sorted[i] = (struct sorted_group){t->hashes.keys[i], i};
    sort_by_hash(t->sorted, t->sorted + n, n);
    return ST_OK;
}

/* ---- loading ---- */

struct loader {
    struct group_table *table;
    const struct group_loading *from;
    size_t *counters, n_counters; /* the counters whose states are in the file blocks being read, in stored order */
    uint64_t *name;
    const struct snapshot_block *block;
    struct buffer bytes;
    struct group_decoder decoder;
};

static enum status damaged(const struct loader *l, struct error *err)
{
    return state_files_damaged(l->from->files, l->block, err);
}

bool group_state_is_valid(const struct counter_cfg *cfg, struct marked_state s)
{
    if (!counter_state_is_valid(cfg, 0, s.state)) return false; /* with key 0, it is not taken for the prior's state */
    return !s.n_marks || s.n_marks == counter_layout_of(cfg, s.state).head->n_pending;
}

static enum status load_group(struct loader *l, size_t group, struct error *err)
{
    struct group_table *t = l->table;
    TRY(need_words(t, l->decoder.group.n, err));
    struct group_cell *cells = t->cells + group * t->family.n;
    struct marked_state s = {0};
    for (size_t k = 0, n_read = 0; k < l->n_counters; k++) {
        const size_t counter = l->counters[k], slot = l->from->snapshots[counter].slot;
        const bool is_read = slot < n_read; /* the previous counter shares this stored state */
        for (; n_read <= slot; n_read++)
            if (!group_decoder_state(&l->decoder, t->words + t->n_words, &s)) return damaged(l, err);
        if (!group_state_is_valid(t->family.counters[counter], s)) return damaged(l, err);
        if (is_read)
            cells[counter] = cells[l->counters[k - 1]];
        else
            adopt(t, group, counter, s);
    }
    return ST_OK;
}

static enum status load_block(struct loader *l, struct error *err)
{
    struct group_table *t = l->table;
    TRY(state_files_read(l->from->files, l->block, &l->bytes, err));
    struct buffer *others = l->from->others;
    group_decoder_begin(&l->decoder);
    for (struct text rest = {l->bytes.text, l->bytes.n}; rest.n;) {
        struct coded_group g;
        if (!group_code_next(&rest, t->n_name, &g)) return damaged(l, err);
        if (group_position(g.hash) < l->from->range.first) continue;
        if (group_position(g.hash) >= l->from->range.end) break;
        size_t group = key_set_find(&t->hashes, g.hash);
        if (group == SET_NONE && l->from->adds_groups) {
            memcpy(l->name, g.bytes.s, t->n_name * sizeof *l->name);
            TRY(group_table_add(t, l->name, &group, err));
        }
        if (group != SET_NONE) {
            group_decoder_enter(&l->decoder, &g, t->n_name);
            TRY(load_group(l, group, err));
        } else if (others) {
            buffer_add(others, g.bytes.s, g.bytes.n);
        }
    }
    return others && others->failed ? mem_error(err, WHAT, others->n) : ST_OK;
}

static enum status load_blocks(struct loader *l, const struct counter_snapshot *s, struct error *err)
{
    size_t low = 0;
    for (size_t high = s->n_blocks; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (s->blocks[middle].last < l->from->range.first)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < s->n_blocks && s->blocks[low].first < l->from->range.end; low++) {
        l->block = &s->blocks[low];
        TRY(s->is_by_key == l->table->is_by_key ? load_block(l, err) : damaged(l, err));
    }
    return ST_OK;
}

/* Lists in l->counters all counters whose states are stored in the same file blocks as those of counter `first`, so
 * that these blocks are read only once. Returns false if one of them has a lower index than `first`, since the
 * blocks were then loaded with that counter. */
static bool list_sharers(struct loader *l, size_t first)
{
    const struct counter_snapshot *v = l->from->snapshots;
    l->n_counters = 0;
    for (size_t i = 0; i < l->table->family.n; i++) {
        if (!v[i].n_blocks || memcmp(v[i].blocks, v[first].blocks, sizeof *v->blocks) != 0) continue;
        if (i < first) return false;
        size_t k = l->n_counters++;
        for (; k && v[l->counters[k - 1]].slot > v[i].slot; k--) l->counters[k] = l->counters[k - 1];
        l->counters[k] = i;
    }
    return true;
}

enum status group_table_load(struct group_table *t, const struct group_loading *from, struct error *err)
{
    if (!from->adds_groups && !from->others && !t->hashes.n) return ST_OK;
    struct loader l = {.table = t,
                       .from = from,
                       .counters = mem_array(t->family.n, sizeof *l.counters),
                       .name = mem_array(t->n_name, sizeof *l.name)};
    enum status st = l.counters && l.name ? ST_OK : mem_error(err, WHAT, t->family.n);
    for (size_t i = 0; l.counters && l.name && st == ST_OK && i < t->family.n; i++)
        if (from->snapshots[i].n_blocks && list_sharers(&l, i)) st = load_blocks(&l, &from->snapshots[i], err);
    buffer_close(&l.bytes);
    mem_free(l.counters);
    mem_free(l.name);
    return st;
}

/* Reads the counters of a followed job of release 0.3.0. That stored them in a single array: for each counter a
 * struct followed_block, and the states of its groups. */
#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/upgrade/checkpoint_counters.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/layout.h"
#include "data/counters/followed/parts.h"

/* ---- changes ---- */

static enum status count_released_row(struct counting x, struct released_row row, struct buffer *state,
                                      struct error *err)
{
    if (!isfinite(row.time)) return followed_damaged(err);
    struct counter_times *times = &x.layer->times[x.counter];
    const struct counter_event event = {.time = row.time, .known = row.time, .number = 1};
    const struct counter_addition add = {.events = &event, .n = 1, .horizon = INFINITY};
    struct counter_walk walk = {0};
    buffer_clear(state);
    enum status st = counter_state_add(&walk, x.cfg, counting_find(x, row.key, ROLE_OWN), &add, state, err);
    counter_walk_close(&walk);
    TRY(st);
    times->folded = fmax(times->folded, row.time);
    times->until = row.time;
    return counting_put(x, row.key, ROLE_OWN, (struct text){state->text, state->n}, err);
}

enum status upgrade_count_changes(struct counting x, struct text rows, struct error *err)
{
    struct buffer state = {0};
    enum status st = counter_is_plain(x.cfg) ? ST_OK : followed_damaged(err);
    for (size_t at = 0; st == ST_OK && at < rows.n; at += sizeof(struct released_row)) {
        struct released_row row;
        memcpy(&row, rows.s + at, sizeof row);
        st = count_released_row(x, row, &state, err);
    }
    buffer_close(&state);
    return st;
}

/* ---- groups ---- */

void upgrade_counter_state(const struct counter_cfg *cfg, struct counter_released group, struct buffer *out)
{
    assert(counter_is_plain(cfg) && group.n > 0);
    const struct counter_head head = {
        .latest = group.last, .last = group.last, .n = (double)group.n, .sum = group.value};
    buffer_add(out, &head, sizeof head);
    const uint64_t no_part = 0;
    for (size_t k = 0; k < counter_n_parts(cfg); k++) buffer_add(out, &no_part, sizeof no_part);
}

struct released_group {
    uint64_t key;
    struct counter_released entry;
};

static int compare_oldest_first(const void *a, const void *b)
{
    const struct released_group *x = a, *y = b;
    if (x->entry.last != y->entry.last) return x->entry.last < y->entry.last ? -1 : 1;
    return (x->key > y->key) - (x->key < y->key);
}

static enum status put_released(struct counting x, struct released_group *groups, size_t n, struct buffer *state,
                                struct error *err)
{
    for (size_t i = 0; i < n; i++)
        if (!isfinite(groups[i].entry.last)) return followed_damaged(err);
    qsort(groups, n, sizeof *groups, compare_oldest_first);
    for (size_t i = 0; i < n; i++) {
        if (!groups[i].entry.n) continue;
        buffer_clear(state);
        upgrade_counter_state(x.cfg, groups[i].entry, state);
        if (state->failed) return mem_error(err, "counters", n);
        TRY(counting_put(x, groups[i].key, ROLE_OWN, (struct text){state->text, state->n}, err));
    }
    struct counter_times *times = &x.layer->times[x.counter];
    times->folded = times->until = groups[n - 1].entry.last;
    return ST_OK;
}

static enum status load_released(UNUSED struct followed_counts *c, struct counting x, bool is_released,
                                 struct text contents, struct error *err)
{
    if (!is_released || !counter_is_plain(x.cfg)) return followed_damaged(err);
    struct released_group *groups = mem_array(contents.n, 1);
    if (!groups) return mem_error(err, "counters", contents.n);
    memcpy(groups, contents.s, contents.n);
    struct buffer state = {0};
    enum status st = put_released(x, groups, contents.n / sizeof *groups, &state, err);
    buffer_close(&state);
    mem_free(groups);
    return st;
}

enum status upgrade_load_counts(struct followed_counts *c, struct text head, struct error *err)
{
    return followed_read_blocks(c, &c->committed, head, sizeof(struct released_group), load_released, err);
}

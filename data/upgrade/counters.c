#include "data/upgrade/counters.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "data/counters/arithmetic/layout.h"

typedef enum status entries_reader(struct counting x, struct text entries, struct error *err);

/* Takes a block from the front of *blocks, and gives its entries to `read`, unless its counter is gone. */
static enum status read_block(struct followed_counts *c, struct followed_layer *layer, struct text *blocks,
                              size_t entry_bytes, entries_reader *read, struct error *err)
{
    struct followed_block head;
    if (blocks->n < sizeof head) return followed_damaged(err);
    memcpy(&head, blocks->s, sizeof head);
    const size_t left = blocks->n - sizeof head;
    if (head.n_format_1 > left / entry_bytes || (!head.n_format_1 && head.bytes)) return followed_damaged(err);
    const struct text entries = {blocks->s + sizeof head, head.n_format_1 * entry_bytes};
    *blocks = (struct text){entries.s + entries.n, left - entries.n};
    for (size_t i = 0; entries.n && i < c->data->n_counters; i++) {
        const struct counting x = {&c->data->counters[i], i, layer};
        if (head.definition != c->definitions[i]) continue;
        TRY(counter_is_plain(x.cfg) ? read(x, entries, err) : followed_damaged(err));
    }
    return ST_OK;
}

/* ---- changes ---- */

/* A counter's rows of one delivery are in the order of time. */
struct format_1_row {
    uint64_t key;
    double time;
};

static enum status count_row(struct counting x, struct format_1_row row, struct buffer *state, struct error *err)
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

static enum status count_rows(struct counting x, struct text rows, struct error *err)
{
    struct buffer state = {0};
    enum status st = ST_OK;
    for (size_t at = 0; st == ST_OK && at < rows.n; at += sizeof(struct format_1_row)) {
        struct format_1_row row;
        memcpy(&row, rows.s + at, sizeof row);
        st = count_row(x, row, &state, err);
    }
    buffer_close(&state);
    return st;
}

enum status upgrade_count_block(struct followed_counts *c, struct followed_layer *layer, struct text *changes,
                                struct error *err)
{
    return read_block(c, layer, changes, sizeof(struct format_1_row), count_rows, err);
}

/* ---- groups ---- */

void upgrade_counter_state(const struct counter_cfg *cfg, struct format_1_state group, struct buffer *out)
{
    assert(counter_is_plain(cfg) && group.n > 0);
    const struct counter_head head = {
        .latest = group.last, .last = group.last, .n = (double)group.n, .sum = group.value};
    buffer_add(out, &head, sizeof head);
    const uint64_t no_part = 0;
    for (size_t k = 0; k < counter_n_parts(cfg); k++) buffer_add(out, &no_part, sizeof no_part);
}

struct format_1_group {
    uint64_t key;
    struct format_1_state entry;
};

static int compare_oldest_first(const void *a, const void *b)
{
    const struct format_1_group *x = a, *y = b;
    if (x->entry.last != y->entry.last) return x->entry.last < y->entry.last ? -1 : 1;
    return (x->key > y->key) - (x->key < y->key);
}

static enum status put_groups(struct counting x, struct format_1_group *groups, size_t n, struct buffer *state,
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

static enum status load_groups(struct counting x, struct text contents, struct error *err)
{
    struct format_1_group *groups = mem_array(contents.n, 1);
    if (!groups) return mem_error(err, "counters", contents.n);
    memcpy(groups, contents.s, contents.n);
    struct buffer state = {0};
    enum status st = put_groups(x, groups, contents.n / sizeof *groups, &state, err);
    buffer_close(&state);
    mem_free(groups);
    return st;
}

enum status upgrade_load_counts(struct followed_counts *c, struct text head, struct text groups, struct error *err)
{
    /* Format 2 has at most two states for each group: the current one, and one that was set aside when the log's time
     * jumped back (ROLE_OWN and ROLE_PARKED). */
    if (followed_has_mark(head, "counts2")) return followed_load_log(c, head, groups, ROLE_FIRST_ERA, err);
    while (head.n) TRY(read_block(c, &c->committed, &head, sizeof(struct format_1_group), load_groups, err));
    return ST_OK;
}

#include "data/counters/stored/draft.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"

#define WHAT "the states of counters"

/* The size of a block in a file of counter states. Larger blocks would waste reading, because a thread reads whole
 * blocks at both ends of its range of groups. Smaller ones would lengthen the list of all blocks, which every rank
 * holds. */
enum { BLOCK_BYTES = 512 << 10 };

enum status snapshot_draft_open(struct counter_family family, struct state_writer *writer, struct snapshot_draft *out,
                                struct error *err)
{
    *out = (struct snapshot_draft){
        .family = family, .writer = writer, .counters = mem_zeroed(family.n, sizeof *out->counters)};
    if (!out->counters) return mem_error(err, WHAT, family.n * sizeof *out->counters);
    for (size_t i = 0; i < family.n; i++) out->counters[i].snapshot = counter_snapshot_empty();
    return ST_OK;
}

void snapshot_draft_close(struct snapshot_draft *d)
{
    for (size_t i = 0; d->counters && i < d->family.n; i++) {
        key_set_close(&d->counters[i].period_keys);
        mem_free(d->counters[i].periods);
    }
    mem_free(d->counters);
    buffer_close(&d->bytes);
    buffer_close(&d->blocks);
    buffer_close(&d->group);
    *d = (struct snapshot_draft){0};
}

static enum status count_in_period(struct drafted_counter *c, double time, struct error *err)
{
    const double begin = floor(time / SNAPSHOT_PERIOD_S) * SNAPSHOT_PERIOD_S;
    const size_t n = c->period_keys.n;
    uint64_t key;
    memcpy(&key, &begin, sizeof key);
    TRY(ARRAY_NEED(c->periods, c->max_periods, n + 1, WHAT, err));
    const uint32_t i = key_set_add(&c->period_keys, key);
    if (i == SET_NONE) return mem_error(err, WHAT, n * sizeof key);
    if (i == n) c->periods[i] = (struct snapshot_period){begin, 0};
    c->periods[i].n_pending++;
    return ST_OK;
}

static void raise_to(double *highest, double x)
{
    if (x > *highest) *highest = x;
}

static enum status count_state(struct drafted_counter *c, const struct counter_cfg *cfg, struct marked_state s,
                               struct error *err)
{
    struct snapshot_totals *t = &c->snapshot.totals;
    struct snapshot_times *times = &c->snapshot.times;
    const double latest = counter_state_latest(s.state);
    struct counter_unfolded events = counter_unfolded_begin(cfg, s.state);
    struct counter_event e;
    t->n_groups++;
    t->state_bytes += s.state.n;
    raise_to(&times->folded, counter_state_folded(s.state));
    raise_to(&t->reach, times->folded);
    raise_to(&t->reach, latest);
    for (size_t i = 0; counter_unfolded_next(&events, &e); i++) {
        if (s.n_marks && s.marks[i])
            t->n_marks++;
        else
            raise_to(&t->unmarked, e.time);
        t->n_pending += e.time <= times->latest;
        t->n_latest += e.time == times->latest && latest == times->latest;
        c->n_old += e.time <= c->old_until;
        TRY(count_in_period(c, e.time, err));
    }
    return ST_OK;
}

enum status snapshot_draft_end_range(struct snapshot_draft *d, struct error *err)
{
    if (!d->bytes.n) return ST_OK;
    TRY(state_writer_add(d->writer, (struct text){d->bytes.text, d->bytes.n}, &d->block, err));
    buffer_clear(&d->bytes);
    buffer_add(&d->blocks, &d->block, sizeof d->block);
    return d->blocks.failed ? mem_error(err, WHAT, d->blocks.n) : ST_OK;
}

enum status snapshot_draft_add_coded(struct snapshot_draft *d, const struct coded_group *group,
                                     const struct marked_state *states, struct error *err)
{
    bool has_any = false;
    for (size_t i = 0; i < d->family.n; i++) {
        if (!states[i].state.n) continue;
        TRY(count_state(&d->counters[i], d->family.counters[i], states[i], err));
        has_any = true;
    }
    if (!has_any) return ST_OK;
    d->block.last = group_position(group->hash);
    if (!d->bytes.n) d->block.first = d->block.last;
    buffer_add(&d->bytes, group->bytes.s, group->bytes.n);
    if (d->bytes.failed) return mem_error(err, WHAT, d->bytes.n);
    return d->bytes.n < BLOCK_BYTES ? ST_OK : snapshot_draft_end_range(d, err);
}

enum status snapshot_draft_add(struct snapshot_draft *d, const struct group_table *t, size_t group,
                               const struct marked_state *states, struct error *err)
{
    buffer_clear(&d->group);
    group_code_add(group_table_name(t, group), t->n_name, states, d->family.n, &d->group);
    if (d->group.failed) return mem_error(err, WHAT, d->group.n);
    const struct coded_group coded = {.hash = t->hashes.keys[group], .bytes = {d->group.text, d->group.n}};
    return snapshot_draft_add_coded(d, &coded, states, err);
}

void snapshot_draft_finish(const struct snapshot_draft *d, struct buffer *parts)
{
    for (size_t i = 0; i < d->family.n; i++) {
        struct counter_snapshot s = d->counters[i].snapshot;
        s.definition = counter_definition(d->family.counters[i]);
        s.slot = i;
        s.blocks = (const void *)d->blocks.text;
        s.n_blocks = d->blocks.n / sizeof *s.blocks;
        s.periods = d->counters[i].periods;
        s.n_periods = d->counters[i].period_keys.n;
        counter_past_add(&s, parts);
    }
}

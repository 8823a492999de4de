/* Lets a followed job's counters continue from the states that earlier runs have stored, after a hot start. The job
 * may read rows again that those runs have counted. So each delivery's rows are divided among *eras*, the periods
 * between those stored states (data/counters/overlap.h).
 *
 * A group's own state is that of its last era, so it has the whole past from the first delivery on. Rows of an
 * earlier era must not see later events, so they get their values from a separate state, which serves nothing else.
 * All this follows from the deliveries alone, so a resume and a replay do the same. */
#include <assert.h>
#include <math.h>

#include "common/base/log.h"
#include "common/base/containers/key_sort.h"
#include "data/counters/followed/parts.h"

/* Up to this fraction of a delivery's rows may be older than what is counted already, without a warning. Any
 * delivery has some late rows. */
static const double LATE_SHARE = 0.01;

static const struct counter_record *record_at(struct text set, size_t at)
{
    return (const void *)(set.s + at);
}

bool followed_is_beyond_past(const struct followed_counts *c, const struct counter_times *t)
{
    const struct counter_past *past = c->data->counter_past;
    return !past || !past->hash || t->folded > past->until;
}

bool followed_counts_need_past(const struct followed_counts *c)
{
    for (size_t i = 0; i < c->data->n_counters; i++)
        if (!counter_is_untimed(&c->data->counters[i]) && !followed_is_beyond_past(c, &c->committed.times[i]))
            return true;
    return false;
}

/* ---- the first delivery ---- */

static double earliest_time(struct text set)
{
    double time = INFINITY;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) time = fmin(time, record_at(set, at)->time);
    return time;
}

/* Returns the smallest fingerprint (a hash of a row's columns) among the rows in `set` that have this time. That
 * singles out one row, whatever their order. A stored counter state identifies the first row that it has counted by
 * the same rule (snapshot_times.first_row). */
static uint64_t first_row_at(const struct counter_cfg *cfg, struct text set, double time)
{
    uint64_t row = UINT64_MAX;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        const struct counter_row read = counter_record_row(cfg, record_at(set, at));
        if (read.event.time == time && read.fingerprint < row) row = read.fingerprint;
    }
    return row;
}

void loaded_past_close(struct loaded_past *p)
{
    for (size_t i = 0; i < COUNTER_MOST_SNAPSHOTS; i++) group_table_close(&p->tables[i]);
    p->cfg = NULL;
}

/* Loads the group states that earlier runs have stored for a counter, unless they are loaded already. There is one
 * snapshot for each such run. A later call may ask for fewer snapshots than the first, and these are then the oldest
 * ones. */
static enum status load_past(struct loaded_past *p, const struct state_files *files, struct overlap *o,
                             struct error *err)
{
    o->tables = p->tables + COUNTER_MOST_SNAPSHOTS - o->snapshots.n;
    p->cfg = o->cfg;
    for (size_t i = 0; i < o->snapshots.n; i++) {
        const struct group_loading all = {files, &o->snapshots.v[i], ALL_POSITIONS, true, NULL};
        struct group_table *t = &p->tables[COUNTER_MOST_SNAPSHOTS - 1 - i];
        if (t->hashes.n && all.snapshots->n_blocks) continue;
        group_table_begin(t, (struct counter_family){&p->cfg, 1}, all.snapshots->is_by_key);
        enum status st = group_table_load(t, &all, err);
        if (st != ST_OK) loaded_past_close(p);
        TRY(st);
    }
    return ST_OK;
}

static uint64_t key_of(const struct sorted_group *group)
{
    return group->hash;
}

KEY_SORT_DEFINE(sort_by_key, struct sorted_group, key_of)

/* Lists a counter's groups, such as its users, in the newest states that earlier runs have stored, sorted by key.
 * They are inserted in this order, which decides which groups are evicted first when memory is full, and so must be
 * the same in a replay. The state for the counter's prior is listed like a group, with the index SIZE_MAX. */
static struct sorted_group *list_by_key(const struct overlap *o, size_t *n)
{
    const struct group_table *t = o->tables;
    const uint64_t seed = counter_key_begin(o->cfg->name);
    struct sorted_group *v = mem_array(2 * (t->hashes.n + 1), sizeof *v);
    *n = 0;
    if (!v) return NULL;
    for (size_t i = 0; i < t->hashes.n; i++)
        if (group_table_get(t, i, 0).state.n) v[(*n)++] = (struct sorted_group){group_table_key(t, i, seed), i};
    if (overlap_newest(o)->prior.n) v[(*n)++] = (struct sorted_group){counter_prior_key(o->cfg), SIZE_MAX};
    sort_by_key(v, v + *n, *n);
    return v;
}

static enum status put_states(struct counting x, const struct overlap *o, double horizon, struct error *err)
{
    const struct counter_cut cut = {INFINITY, horizon};
    struct counter_walk walk = {0};
    struct buffer folded = {0};
    size_t n;
    struct sorted_group *groups = list_by_key(o, &n);
    enum status st = groups ? ST_OK : mem_error(err, "counters", o->tables->hashes.n);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        struct text state = overlap_newest(o)->prior;
        if (groups[i].index != SIZE_MAX) {
            state = group_table_get(o->tables, groups[i].index, 0).state;
            buffer_clear(&folded);
            st = counter_state_cut(&walk, x.cfg, state, cut, &folded, err);
            state = (struct text){folded.text, folded.n};
        }
        if (st == ST_OK) st = counting_put(x, groups[i].hash, ROLE_OWN, state, err);
    }
    mem_free(groups);
    counter_walk_close(&walk);
    buffer_close(&folded);
    return st;
}

/* Returns the names of the columns that are hashed into the fingerprints by which the rows in `set` can be
 * recognised later. The result is empty if a row that the counter counts has no fingerprint, as when the files lack
 * one of those columns. */
static struct text columns_of(const struct followed_counts *c, struct counting x, struct text set)
{
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        const struct counter_row row = counter_record_row(x.cfg, record_at(set, at));
        if (!isnan(row.event.known) && !row.fingerprint) return (struct text){0};
    }
    return c->data->counter_past->columns;
}

static void warn_if_inexact(const struct overlap *o, struct text set)
{
    double first = earliest_time(set);
    const char *why = overlap_warning(overlap_newest(o), first, first_row_at(o->cfg, set, first), o->columns);
    if (why && !o->are_new)
        log_line(LOG_WARN, "hot", "hot start: counter/%s keeps its states, but %s", o->cfg->name, why);
}

/* Warns if a counter's expressions have changed, and many of its new rows date from a period that it has already
 * counted. Such a counter usually reads a different log now. A row that is in both logs cannot be recognised as the
 * same, and so would be counted twice. */
static void warn_of_overlap(struct followed_counts *c, struct counting x, struct text set)
{
    size_t n_rows = 0, n_older = 0;
    if (c->loaded_definitions[x.counter] == c->definitions[x.counter] || !set.n) return;
    c->loaded_definitions[x.counter] = c->definitions[x.counter];
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size, n_rows++)
        n_older += record_at(set, at)->time < c->committed.times[x.counter].until;
    if ((double)n_older <= LATE_SHARE * (double)n_rows) return;
    log_line(LOG_WARN, "hot",
             "hot start: counter/%s has already counted the time of %zu new rows, "
             "so these rows see their own outcomes and count twice; "
             "follow only later files, or first roll back to the pass before them",
             x.cfg->name, n_older);
}

/* ---- all deliveries ---- */

struct dividing {
    struct counting x;
    const struct counter_past *past;
    struct overlap overlap;
    struct overlap_group *group; /* the group of the current row */
    struct divided_set *out;
};

static void recall_prior(struct counting x, struct divided_set *out)
{
    if (!counter_learns_prior(x.cfg)) return;
    counter_first_events_merge(&out->first, counting_find(x, counter_prior_key(x.cfg), ROLE_OWN));
}

static struct counter_row row_of(const struct dividing *d, const struct counter_record *r)
{
    struct counter_row row = counter_record_row(d->x.cfg, r);
    if (counter_past_skips(d->past, d->x.cfg, row.parts, r->time)) row.event.known = NAN;
    return row;
}

static enum status find_verdict(struct dividing *d, struct text set, struct error *err)
{
    struct overlap *o = &d->overlap;
    double first = earliest_time(set);
    if (!overlap_needs_verdict(overlap_newest(o), first)) return ST_OK;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        const struct counter_row row = row_of(d, record_at(set, at));
        struct overlap_row noted;
        TRY(overlap_note(o, &row, &noted, err));
    }
    o->are_new = overlap_are_new(o, &o->evidence, first);
    overlap_clear(o);
    return ST_OK;
}

/* Adds a row to the rows to be counted in one *era*, the period between two counter states that earlier runs have
 * stored (data/counters/overlap.h). A row of a past era must not see later events. So the first such row of a group,
 * such as a user, also gives that group a separate state for the era, which starts as a copy of the stored one. */
static enum status add_to_era(void *dividing, size_t era, const struct counter_row *row, uint64_t tag,
                              struct error *err)
{
    struct dividing *d = dividing;
    bool is_last = era == overlap_era_at(&d->overlap, d->group, INFINITY);
    assert(is_last || era < COUNTER_MOST_SNAPSHOTS);
    enum state_role role = is_last ? ROLE_OWN : (enum state_role)(ROLE_FIRST_ERA + era);
    struct buffer *set = &d->out->room[role];
    followed_counts_add_row(d->x.cfg, row, tag, set);
    if (set->failed) return mem_error(err, "counters", set->n);
    d->out->sets[role] = (struct text){set->text, set->n};
    if (is_last || era == 0 || counting_find(d->x, row->key, role).n) return ST_OK;
    return counting_put(d->x, row->key, role, d->group->states[era], err);
}

/* Assigns a row to *eras*, the periods between the counter states that earlier runs have stored
 * (data/counters/overlap.h). The row reads its counter value from the state of one era, and its event, such as a
 * click, is added to that of the same or another era. The event is not added if the stored state already includes
 * it. */
static enum status divide_row(struct dividing *d, const struct counter_record *r, struct error *err)
{
    const struct counter_row row = row_of(d, r);
    struct overlap_row noted;
    TRY(overlap_note(&d->overlap, &row, &noted, err));
    if (noted.adds_to_prior && counter_learns_prior(d->x.cfg))
        counter_first_events_add(&d->out->first, r->time, row.event.number);
    d->group = &d->overlap.groups[noted.group];
    struct overlap_eras eras = overlap_eras_of(&d->overlap, d->group, &row, r->tag);
    if (eras.of_event != OVERLAP_NO_ERA && noted.repeats[eras.of_event]) eras.of_event = OVERLAP_NO_ERA;
    return overlap_divide(eras, &row, r->tag, add_to_era, d, err);
}

/* Divides a counter's new rows among *eras*, the periods between the counter states that earlier runs have stored
 * (data/counters/overlap.h). A counter without stored states is given an empty one, so that its rows also pass
 * through this code, which leaves out the events of erased ids. */
static enum status divide_set(const struct followed_counts *c, struct dividing *d, struct text set, struct error *err)
{
    struct counter_times *times = &d->x.layer->times[d->x.counter];
    struct counter_snapshots *found = &d->overlap.snapshots;
    bool is_first = isnan(times->folded);
    *found = counter_past_find(d->past->snapshots, d->x.cfg);
    if (is_first) times->era = (uint32_t)found->n;
    /* Uses only the oldest of the counter states that earlier runs have stored; times->era says how many. The job
     * may have discarded the newer ones before it was resumed, because it has read the rows behind them again. */
    if (times->era < found->n) found->n = times->era;
    if (!found->n) found->v[found->n++] = counter_snapshot_empty();
    TRY(load_past(&c->pasts[d->x.counter], d->past->files, &d->overlap, err));
    TRY(find_verdict(d, set, err));
    if (is_first) TRY(put_states(d->x, &d->overlap, earliest_time(set), err));
    if (is_first && d->x.layer == &c->committed) warn_if_inexact(&d->overlap, set);
    recall_prior(d->x, d->out);
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) TRY(divide_row(d, record_at(set, at), err));
    return ST_OK;
}

/* Keeps a counter from counting the rows of ids that `mtps forget` has erased, if those rows date from before the
 * erasure. This is checked for every delivery, because such a row may arrive at any later time. */
static enum status skip_erased(const struct followed_counts *c, struct counting x, struct divided_set *out,
                               struct error *err)
{
    const struct dividing d = {.x = x, .past = c->data->counter_past};
    const struct text set = out->sets[ROLE_OWN];
    struct buffer *kept = &out->room[ROLE_OWN];
    if (!d.past || !d.past->skips) return ST_OK;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        const struct counter_row row = row_of(&d, record_at(set, at));
        followed_counts_add_row(x.cfg, &row, record_at(set, at)->tag, kept);
    }
    out->sets[ROLE_OWN] = (struct text){kept->text, kept->n};
    return kept->failed ? mem_error(err, "counters", kept->n) : ST_OK;
}

enum status followed_divide(struct followed_counts *c, struct counting x, struct text set, struct divided_set *out,
                            struct error *err)
{
    warn_of_overlap(c, x, set);
    if (followed_is_beyond_past(c, &x.layer->times[x.counter])) {
        if (x.layer == &c->committed) loaded_past_close(&c->pasts[x.counter]);
        out->sets[ROLE_OWN] = set;
        recall_prior(x, out);
        if (counter_learns_prior(x.cfg))
            counter_rows_first_events((struct counter_family){&x.cfg, 1}, 0, set, &out->first);
        return skip_erased(c, x, out, err);
    }
    struct dividing d = {
        .x = x, .past = c->data->counter_past, .overlap = {.cfg = x.cfg, .columns = columns_of(c, x, set)}, .out = out};
    enum status st = divide_set(c, &d, set, err);
    overlap_close(&d.overlap);
    return st;
}

void divided_set_close(struct divided_set *d)
{
    for (size_t i = 0; i < OWNERS_PER_COUNTER; i++) buffer_close(&d->room[i]);
    counter_first_events_close(&d->first);
}

/* A bin is read twice: to find its groups and the pending events that it repeats, and to divide it among
 * the eras. Era 0 begins with nothing, and era e with snapshot e - 1. */
#include "data/counters/finished/merge.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/finished/pieces.h"

enum { MOST_ERAS = COUNTER_MOST_SNAPSHOTS + 1 };

/* A group that has rows in the bin. */
struct merged_group {
    struct text
        states[MOST_ERAS]; /* with which the eras begin; empty: it lacks that era */
    double withheld;       /* the time of its earliest withheld row */
    bool has_events;       /* in some era */
};

/* The pending events of one era. */
struct pending_events {
    struct key_set identities;
    uint32_t *unrepeated; /* [identities.n] how many of these no row has repeated */
    size_t capacity;
};

struct counter_merge {
    const struct counter_merge_spec *spec;
    const struct counter_cfg *cfg;
    size_t n_eras;
    bool are_distinct;
    bool *has_rows; /* for each group of the newest snapshot */

    /* Of the current bin. */
    struct key_set keys;
    struct merged_group *groups; /* [keys.n] */
    size_t max_groups;
    struct buffer parts; /* [keys.n][of.n] */
    struct pending_events pending[MOST_ERAS];
    uint64_t n_repeated;
    struct counter_first_events *unseen; /* gets the events that are new; or NULL */
    struct spool eras;                   /* a bin for each */
    size_t era;                          /* that is being run */

    struct buffer room, record, state;
    struct counter_walk walk;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the earlier states of counters", sizeof(struct merged_group));
}

static const struct counter_snapshot *newest(const struct counter_merge *m)
{
    return &m->spec->snapshots.v[m->spec->snapshots.n - 1];
}

static bool gives_states(const struct counter_merge *m)
{
    return m->spec->rows->take_state != NULL;
}

enum status counter_merge_create(const struct counter_merge_spec *spec, bool are_distinct,
                                 struct counter_merge **out, struct error *err)
{
    assert(spec->rows->family.n == 1 && spec->snapshots.n > 0);
    const struct counter_plan *plan = spec->records->plan;
    struct counter_merge *m = *out = mem_zeroed(1, sizeof *m);
    if (!m) return no_memory(err);
    m->spec = spec;
    m->cfg = spec->rows->family.counters[0];
    m->n_eras = spec->snapshots.n + 1;
    m->are_distinct = are_distinct;
    m->eras = (struct spool){.memory = counter_memory(plan, MEMORY_OF_PIECES) / 2,
                             .dir = plan->dir};
    m->has_rows = mem_zeroed(newest(m)->n + 1, sizeof *m->has_rows);
    return m->has_rows ? ST_OK : no_memory(err);
}

void counter_merge_destroy(struct counter_merge *m)
{
    if (!m) return;
    for (size_t e = 0; e < MOST_ERAS; e++) {
        key_set_close(&m->pending[e].identities);
        mem_free(m->pending[e].unrepeated);
    }
    mem_free(m->has_rows);
    key_set_close(&m->keys);
    mem_free(m->groups);
    buffer_close(&m->parts);
    spool_close(&m->eras);
    buffer_close(&m->room);
    buffer_close(&m->record);
    buffer_close(&m->state);
    counter_walk_close(&m->walk);
    mem_free(m);
}

/* ---- eras ---- */

static struct merged_group group_of(const struct counter_merge *m, uint64_t key)
{
    struct merged_group g = {.withheld = INFINITY};
    for (size_t e = 1; e < m->n_eras; e++)
        g.states[e] = counter_snapshot_find(&m->spec->snapshots.v[e - 1], key);
    return g;
}

/* The latest era that has folded nothing from this time on. */
static size_t era_at(const struct counter_merge *m, const struct merged_group *g,
                     double time)
{
    size_t e = m->n_eras - 1;
    while (e && (!g->states[e].n || counter_state_folded(g->states[e]) >= time)) e--;
    return e;
}

static size_t final_era(const struct counter_merge *m, const struct merged_group *g)
{
    return era_at(m, g, fmin(g->withheld, m->spec->before));
}

/* The era that takes an event of a row, or SIZE_MAX if a snapshot has folded it. */
static size_t era_of_event(const struct counter_merge *m, const struct merged_group *g,
                           double known)
{
    if (!gives_states(m)) return era_at(m, g, known);
    size_t e = final_era(m, g);
    return known > counter_state_folded(g->states[e]) ? e : SIZE_MAX;
}

/* ---- reading a bin ---- */

typedef enum status record_visitor(struct counter_merge *m, const struct counter_row *row,
                                   uint64_t tag, struct error *err);

/* Whether `where` has left the row out, and it is older than all selected rows. Only an earlier run can
 * have counted such a row, and that count stays. */
static bool is_ignored(const struct counter_merge *m, const struct counter_record *r)
{
    return r->tag == COUNTER_WITHHELD &&
           r->time < m->spec->records->spans[m->spec->family].first;
}

static enum status visit_bin(struct counter_merge *m, size_t bin, record_visitor *visit,
                             struct error *err)
{
    const struct spool *spool = &m->spec->records->spool;
    for (size_t chunk = 0; chunk < spool_n_chunks(spool, bin); chunk++) {
        struct text set;
        TRY(spool_read_chunk(spool, bin, chunk, &m->room, &set, err));
        for (size_t at = 0; at < set.n;) {
            const struct counter_record *r = (const void *)(set.s + at);
            const struct counter_row row = counter_record_row(m->cfg, r);
            if (!is_ignored(m, r)) TRY(visit(m, &row, r->tag, err));
            at += r->size;
        }
    }
    return ST_OK;
}

static struct counter_kept kept_in_era(const struct counter_merge *m, size_t era,
                                       uint64_t key)
{
    return counter_kept_begin(m->cfg, &m->spec->snapshots.v[era - 1], key,
                              m->spec->records->columns);
}

static enum status note_pending(struct counter_merge *m, size_t era, uint64_t key,
                                struct error *err)
{
    struct pending_events *p = &m->pending[era];
    struct counter_kept kept = kept_in_era(m, era, key);
    struct counter_mark mark;
    for (struct counter_event e; counter_kept_next(&kept, &e, &mark);) {
        size_t n = p->identities.n;
        TRY(ARRAY_NEED(p->unrepeated, p->capacity, n + 1, "counters", err));
        uint32_t i = key_set_add(&p->identities, counter_mark_identity(mark));
        if (i == SET_NONE) return no_memory(err);
        p->unrepeated[i] = i == n ? 1 : p->unrepeated[i] + 1;
    }
    return ST_OK;
}

static enum status add_group(struct counter_merge *m, const struct counter_row *row,
                             size_t i, struct error *err)
{
    TRY(ARRAY_NEED(m->groups, m->max_groups, i + 1, "counters", err));
    m->groups[i] = group_of(m, row->key);
    buffer_add(&m->parts, row->parts, m->cfg->of.n * sizeof *row->parts);
    if (m->parts.failed) return no_memory(err);
    size_t place = counter_snapshot_place(newest(m), row->key);
    if (place != SIZE_MAX) m->has_rows[place] = true;
    for (size_t e = 1; e < m->n_eras; e++) TRY(note_pending(m, e, row->key, err));
    return ST_OK;
}

/* Takes one such event off those that are unrepeated. False if there is none. */
static bool take_pending(struct pending_events *p, struct counter_mark mark)
{
    uint32_t i = key_set_find(&p->identities, counter_mark_identity(mark));
    if (i == SET_NONE || !p->unrepeated[i]) return false;
    p->unrepeated[i]--;
    return true;
}

static bool take_repeated(struct counter_merge *m, size_t era,
                          const struct counter_row *row)
{
    uint64_t event = counter_event_fingerprint(row->key, &row->event);
    struct pending_events *p = &m->pending[era];
    if (row->fingerprint &&
        take_pending(p, (struct counter_mark){event, row->fingerprint}))
        return true;
    return !m->are_distinct && take_pending(p, (struct counter_mark){event, 0});
}

static enum status note_row(struct counter_merge *m, const struct counter_row *row,
                            uint64_t tag, struct error *err)
{
    size_t n = m->keys.n;
    uint32_t i = key_set_add(&m->keys, row->key);
    if (i == SET_NONE) return no_memory(err);
    if (i == n) TRY(add_group(m, row, i, err));
    if (isnan(row->event.known)) return ST_OK;
    if (tag == COUNTER_WITHHELD)
        m->groups[i].withheld = fmin(m->groups[i].withheld, row->event.time);
    bool is_repeated = false; /* in the last era */
    for (size_t e = 1; e < m->n_eras; e++) is_repeated = take_repeated(m, e, row);
    m->n_repeated += is_repeated;
    bool is_new =
        !is_repeated && tag != COUNTER_WITHHELD &&
        era_at(m, &m->groups[i], row->event.known) == era_at(m, &m->groups[i], INFINITY);
    if (m->unseen && is_new)
        counter_first_events_add(m->unseen, row->event.time, row->event.number);
    return ST_OK;
}

static enum status survey_bin(struct counter_merge *m, size_t bin, struct error *err)
{
    key_set_clear(&m->keys);
    buffer_clear(&m->parts);
    for (size_t e = 0; e < m->n_eras; e++) key_set_clear(&m->pending[e].identities);
    return visit_bin(m, bin, note_row, err);
}

/* ---- dividing it ---- */

static enum status add_to_era(struct counter_merge *m, size_t era,
                              const struct counter_row *row, uint64_t tag,
                              struct error *err)
{
    buffer_clear(&m->record);
    counter_record_add(m->spec->rows->family, row, tag, &m->record);
    if (m->record.failed) return no_memory(err);
    return spool_add(&m->eras, era, m->record.text, m->record.n, err);
}

/* An event that becomes known late may belong to a later era than its row. */
static enum status divide_row(struct counter_merge *m, const struct counter_row *row,
                              uint64_t tag, struct error *err)
{
    if (tag == COUNTER_WITHHELD) return ST_OK;
    struct merged_group *g = &m->groups[key_set_find(&m->keys, row->key)];
    double known = row->event.known;
    size_t of_event = isnan(known) ? SIZE_MAX : era_of_event(m, g, known);
    size_t of_row = tag == COUNTER_NO_TAG ? SIZE_MAX : era_at(m, g, row->event.time);
    if (of_event != SIZE_MAX) {
        g->has_events = true;
        TRY(add_to_era(m, of_event, row, of_event == of_row ? tag : COUNTER_NO_TAG, err));
    }
    if (of_row == SIZE_MAX || of_row == of_event) return ST_OK;
    struct counter_row query = *row;
    query.event.known = NAN;
    return add_to_era(m, of_row, &query, tag, err);
}

static enum status add_unrepeated(struct counter_merge *m, size_t i, size_t era,
                                  struct error *err)
{
    struct merged_group *g = &m->groups[i];
    const uint64_t *parts = (const void *)m->parts.text;
    struct counter_row row = {.key = m->keys.keys[i], .parts = parts + i * m->cfg->of.n};
    struct counter_kept kept = kept_in_era(m, era, row.key);
    for (struct counter_mark mark; counter_kept_next(&kept, &row.event, &mark);) {
        if (!take_pending(&m->pending[era], mark)) continue;
        if (row.event.time >= m->spec->before) continue;
        g->has_events = true;
        TRY(add_to_era(m, era, &row, COUNTER_NO_TAG, err));
    }
    return ST_OK;
}

static enum status divide_bin(struct counter_merge *m, size_t bin, struct error *err)
{
    for (size_t i = 0; i < m->keys.n; i++)
        for (size_t e = 1; e < m->n_eras; e++)
            if (!gives_states(m) || e == final_era(m, &m->groups[i]))
                TRY(add_unrepeated(m, i, e, err));
    return visit_bin(m, bin, divide_row, err);
}

/* ---- running it ---- */

static struct text folded_part(struct counter_merge *m, struct text state)
{
    buffer_clear(&m->state);
    counter_state_folded_part(m->cfg, state, &m->state);
    return (struct text){m->state.text, m->state.failed ? 0 : m->state.n};
}

static struct text find_state(void *arg, const struct counter_group *group)
{
    struct counter_merge *m = arg;
    return folded_part(m, m->groups[key_set_find(&m->keys, group->key)].states[m->era]);
}

static enum status take_values(void *arg, const struct counter_record *row,
                               const struct counter_value *values, struct error *err)
{
    const struct counter_merge *m = arg;
    const struct counter_rows_spec *rows = m->spec->rows;
    if (m->state.failed) return no_memory(err);
    return rows->take_values(rows->arg, row, values, err);
}

static enum status take_state(void *arg, const struct counter_group *group,
                              struct text state, struct error *err)
{
    const struct counter_merge *m = arg;
    const struct counter_rows_spec *rows = m->spec->rows;
    if (m->state.failed) return no_memory(err);
    return state.n ? rows->take_state(rows->arg, group, state, err) : ST_OK;
}

static enum status run_eras(struct counter_merge *m, struct error *err)
{
    struct counter_rows_spec rows = *m->spec->rows;
    rows.find_state = find_state;
    rows.take_values = rows.take_values ? take_values : NULL;
    rows.take_state = rows.take_state ? take_state : NULL;
    rows.arg = m;
    for (m->era = 0; m->era < m->n_eras; m->era++)
        TRY(counter_pieces_run(&rows, &m->eras, m->era, m->eras.memory, err));
    spool_close(&m->eras);
    return ST_OK;
}

enum status counter_merge_run(struct counter_merge *m, size_t bin, struct error *err)
{
    TRY(survey_bin(m, bin, err));
    TRY(divide_bin(m, bin, err));
    spool_drop(&m->spec->records->spool, bin);
    TRY(run_eras(m, err));
    for (size_t i = 0; gives_states(m) && i < m->keys.n; i++) {
        const struct merged_group *g = &m->groups[i];
        const struct counter_group group = {.key = m->keys.keys[i]};
        if (!g->has_events)
            TRY(take_state(m, &group, folded_part(m, g->states[final_era(m, g)]), err));
    }
    return ST_OK;
}

enum status counter_merge_finish(struct counter_merge *m, struct error *err)
{
    const struct counter_merge_spec *spec = m->spec;
    const struct counter_cut cut = {spec->before, spec->rows->horizon};
    for (size_t i = 0; gives_states(m) && i < newest(m)->n; i++) {
        const struct counter_group group = {.key = newest(m)->keys[i]};
        bool is_prior =
            counter_learns_prior(m->cfg) && group.key == counter_prior_key(m->cfg);
        bool is_own =
            counter_owner(group.key, team_size(spec->team)) == team_self(spec->team);
        if (m->has_rows[i] || is_prior || !is_own) continue;
        const struct merged_group g = group_of(m, group.key);
        buffer_clear(&m->state);
        TRY(counter_state_cut(&m->walk, m->cfg, g.states[final_era(m, &g)], cut,
                              &m->state, err));
        TRY(take_state(m, &group, (struct text){m->state.text, m->state.n}, err));
    }
    return ST_OK;
}

/* ---- before the bins are run ---- */

static enum status survey_bins(struct counter_merge *m, struct error *err)
{
    for (size_t bin = 0; bin < COUNTER_BINS; bin++)
        TRY(survey_bin(m, m->spec->family * COUNTER_BINS + bin, err));
    return ST_OK;
}

enum status counter_merge_new_events(const struct counter_merge_spec *spec,
                                     bool are_distinct, struct counter_first_events *out,
                                     struct error *err)
{
    struct counter_merge *m;
    enum status st = counter_merge_create(spec, are_distinct, &m, err);
    if (st == ST_OK) {
        m->unseen = out;
        st = survey_bins(m, err);
    }
    counter_merge_destroy(m);
    return st;
}

static uint64_t count_latest_events(const struct counter_merge *m)
{
    const struct counter_snapshot *s = newest(m);
    uint64_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        const struct text state = counter_snapshot_state(s, i);
        if (counter_state_latest(state) != s->times.latest) continue;
        struct counter_unfolded events = counter_unfolded_begin(m->cfg, state);
        for (struct counter_event e; counter_unfolded_next(&events, &e);)
            n += e.time == s->times.latest;
    }
    return n;
}

static void add_repeated(void *arg, void *total)
{
    *(uint64_t *)total += ((const struct counter_merge *)arg)->n_repeated;
}

/* A log is often cut into files within one second or date, and then rows on both sides look alike.
 * Without marks, rows that begin at the snapshot's latest time are taken to repeat either all of its
 * rows of that time, or none. */
enum status counter_merge_are_distinct(const struct counter_merge_spec *spec, bool *out,
                                       struct error *err)
{
    const struct counter_snapshot *s = &spec->snapshots.v[spec->snapshots.n - 1];
    *out = false;
    if (spec->records->spans[spec->family].first != s->times.latest) return ST_OK;
    struct counter_merge *m;
    uint64_t n_repeated = 0;
    enum status st = counter_merge_create(spec, false, &m, err);
    if (st == ST_OK) st = survey_bins(m, err);
    st = team_agree(spec->team, st, err);
    if (st == ST_OK)
        st = team_fold(spec->team, &n_repeated, sizeof n_repeated, add_repeated, m, err);
    if (st == ST_OK) *out = n_repeated < count_latest_events(m);
    counter_merge_destroy(m);
    return st;
}

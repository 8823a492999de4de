#include "data/counters/overlap.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/counters/arithmetic/rows.h"

/* If more than the share MOST_LATE of the rows lie in the time that an earlier run has counted, these old rows are
 * taken for repeats, and not for late arrivals. The stricter limit MOST_AT_CUT applies if the rows begin at the very
 * time at which the earlier run's files ended. */
static const double MOST_LATE = 0.25, MOST_AT_CUT = 0.05;
/* Late arrivals are sparse: in the time that an earlier run has counted, they have less than this share of the rows
 * per second that the time after it has. */
static const double LATE_RATE = 0.2;

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the earlier states of counters", sizeof(struct overlap_group));
}

void overlap_close(struct overlap *o)
{
    for (size_t e = 0; e < OVERLAP_ERAS; e++) {
        key_set_close(&o->pending[e].identities);
        mem_free(o->pending[e].unrepeated);
        key_set_close(&o->pending[e].rows);
        mem_free(o->pending[e].marked);
    }
    key_set_close(&o->keys);
    mem_free(o->groups);
}

void overlap_clear(struct overlap *o)
{
    key_set_clear(&o->keys);
    for (size_t e = 0; e < OVERLAP_ERAS; e++) {
        key_set_clear(&o->pending[e].identities);
        key_set_clear(&o->pending[e].rows);
    }
}

/* ---- eras ---- */

struct overlap_group overlap_group_of(const struct overlap *o, uint64_t key, const uint64_t *parts)
{
    struct overlap_group g = {0};
    for (size_t era = 1; era <= o->snapshots.n; era++) {
        const struct group_table *t = &o->tables[o->snapshots.n - era];
        const struct marked_state s = group_table_get(t, group_table_find(t, key, parts), o->counter);
        g.states[era] = s.state;
        if (s.n_marks && counter_snapshot_has_columns(&o->snapshots.v[era - 1], o->columns)) g.marks[era] = s.marks;
    }
    return g;
}

size_t overlap_era_at(const struct overlap *o, const struct overlap_group *g, double time)
{
    size_t e = o->snapshots.n;
    while (e && (!g->states[e].n || counter_state_folded(g->states[e]) >= time)) e--;
    return e;
}

bool overlap_has_folded(const struct overlap *o, const struct overlap_group *g, size_t era, double known)
{
    assert(era <= o->snapshots.n);
    return !o->are_new && known <= counter_state_folded(g->states[era]);
}

/* Returns the era (overlap.h) of the stored state from which a group's row of this time is counted. A late arrival
 * gets the group's newest state, as it does within a followed job. */
static size_t era_of(const struct overlap *o, const struct overlap_group *g, double time)
{
    return overlap_era_at(o, g, o->are_new ? (double)INFINITY : time);
}

struct overlap_eras overlap_eras_of(const struct overlap *o, struct overlap_group *g, const struct counter_row *row,
                                    uint64_t tag)
{
    struct overlap_eras eras = {OVERLAP_NO_ERA, OVERLAP_NO_ERA, false};
    if (tag != COUNTER_NO_TAG) eras.of_value = era_of(o, g, row->event.time);
    if (!isnan(row->event.known)) eras.of_event = era_of(o, g, row->event.known);
    if (row->event.known != counter_state_folded(g->states[o->snapshots.n])) return eras;
    eras.is_surplus = --g->last_events < 0;
    if (eras.is_surplus) eras.of_event = o->snapshots.n;
    return eras;
}

enum status overlap_divide(struct overlap_eras eras, const struct counter_row *row, uint64_t tag, overlap_taker *take,
                           void *arg, struct error *err)
{
    bool is_whole = eras.of_event == eras.of_value;
    if (eras.of_event != OVERLAP_NO_ERA) TRY(take(arg, eras.of_event, row, is_whole ? tag : COUNTER_NO_TAG, err));
    if (is_whole || eras.of_value == OVERLAP_NO_ERA) return ST_OK;
    struct counter_row query = *row;
    query.event.known = NAN;
    return take(arg, eras.of_value, &query, tag, err);
}

/* ---- pending events ---- */

struct counter_kept overlap_pending_begin(const struct overlap *o, size_t era, uint64_t key)
{
    assert(era > 0 && era <= o->snapshots.n);
    const struct overlap_group *g = &o->groups[key_set_find(&o->keys, key)];
    return counter_kept_begin(o->cfg, key, g->states[era], g->marks[era]);
}

static enum status list_marked_row(struct overlap_pending *p, uint64_t key, uint64_t fingerprint, double known,
                                   struct error *err)
{
    TRY(ARRAY_NEED(p->marked, p->max_marked, p->rows.n + 1, "counters", err));
    uint32_t i = key_set_add(&p->rows, hash_pair(key, fingerprint_identity(fingerprint)));
    if (i == SET_NONE) return no_memory(err);
    p->marked[i] = (struct overlap_marked_row){known, (uint32_t)fingerprint_version(fingerprint), 0};
    return ST_OK;
}

static struct overlap_marked_row *find_marked_row(const struct overlap_pending *p, uint64_t key, uint64_t fingerprint)
{
    if (!fingerprint || !p->rows.n) return NULL;
    uint32_t i = key_set_find(&p->rows, hash_pair(key, fingerprint_identity(fingerprint)));
    return i == SET_NONE ? NULL : &p->marked[i];
}

static enum status list_pending(struct overlap *o, size_t era, uint64_t key, struct error *err)
{
    struct overlap_pending *p = &o->pending[era];
    struct counter_kept kept = overlap_pending_begin(o, era, key);
    struct counter_mark mark;
    for (struct counter_event e; counter_kept_next(&kept, &e, &mark);) {
        size_t n = p->identities.n;
        TRY(ARRAY_NEED(p->unrepeated, p->capacity, n + 1, "counters", err));
        uint32_t i = key_set_add(&p->identities, counter_mark_identity(mark));
        if (i == SET_NONE) return no_memory(err);
        p->unrepeated[i] = i == n ? 1 : p->unrepeated[i] + 1;
        if (o->again.happens && mark.row) TRY(list_marked_row(p, key, mark.row, e.known, err));
    }
    return ST_OK;
}

/* Uses up one of the individually stored events that has this event hash and row fingerprint, so that it is matched
 * only once. False if none is left. */
static bool take_pending(struct overlap_pending *p, struct counter_mark mark)
{
    uint32_t i = key_set_find(&p->identities, counter_mark_identity(mark));
    if (i == SET_NONE || !p->unrepeated[i]) return false;
    p->unrepeated[i]--;
    return true;
}

static bool take_repeated(struct overlap *o, size_t era, const struct counter_row *row)
{
    uint64_t event = counter_event_fingerprint(row->key, &row->event);
    struct overlap_pending *p = &o->pending[era];
    if (row->fingerprint && take_pending(p, (struct counter_mark){event, row->fingerprint})) return true;
    return !o->are_new && take_pending(p, (struct counter_mark){event, 0});
}

/* Whether the row is one that an earlier run has counted, but now with other labels. If so, it notes that the row
 * replaces the event that was stored for it. An absent label never replaces a known one. A row that is unchanged but
 * gives no event has only lost its event log or side table row, so its stored event stays too. */
static bool note_changed(struct overlap *o, size_t era, const struct counter_row *row)
{
    if (row->lacks_outcome) return false;
    struct overlap_marked_row *m = find_marked_row(&o->pending[era], row->key, row->fingerprint);
    /* The row cannot be the one that gave the stored event if it is later than that event, or earlier than the time
     * span that is delivered again. Their hashes then agree only by chance, as happens in a large group. */
    if (!m || row->event.time > m->known || row->event.time < o->again.from) return false;
    if (isnan(row->event.known) && m->version == fingerprint_version(row->fingerprint)) return false;
    m->n_changed++;
    return true;
}

static bool take_changed(struct overlap *o, size_t era, uint64_t key, struct counter_mark mark)
{
    struct overlap_marked_row *m = find_marked_row(&o->pending[era], key, mark.row);
    if (!m || !m->n_changed) return false;
    m->n_changed--;
    if (o->replaced) buffer_add(o->replaced, &mark, sizeof mark);
    return true;
}

bool overlap_next_unrepeated(struct overlap *o, size_t era, struct counter_kept *kept, struct counter_event *out)
{
    for (struct counter_mark mark; counter_kept_next(kept, out, &mark);)
        if (take_pending(&o->pending[era], mark) && !take_changed(o, era, kept->key, mark)) return true;
    return false;
}

/* ---- rows ---- */

static enum status find_group(struct overlap *o, const struct counter_row *row, size_t *out, struct error *err)
{
    const uint64_t key = row->key;
    size_t n = o->keys.n;
    TRY(ARRAY_NEED(o->groups, o->max_groups, n + 1, "counters", err));
    *out = key_set_add(&o->keys, key);
    if (*out == SET_NONE) return no_memory(err);
    if (*out < n) return ST_OK;
    o->groups[n] = overlap_group_of(o, key, row->parts);
    o->groups[n].last_events = counter_state_last_events(o->cfg, o->groups[n].states[o->snapshots.n]);
    for (size_t e = 1; e <= o->snapshots.n; e++) TRY(list_pending(o, e, key, err));
    return ST_OK;
}

static void compare_with_folded(struct overlap *o, struct overlap_group *g, double known)
{
    double last = counter_state_folded(g->states[o->snapshots.n]);
    if (known > last) return;
    o->evidence.n_folded_groups += !g->has_folded_rows;
    g->has_folded_rows = true;
    if (known < last || g->has_last_folded) return;
    o->evidence.n_last_folded++;
    o->evidence.n_last_at_cut += last == overlap_newest(o)->times.latest;
    g->has_last_folded = true;
}

/* Whether an earlier run may have counted a row of this time, although no state is stored for the row's group,
 * because the run has dropped it since. A followed job, whose snapshots have a times.origin of NaN, may drop any
 * group. A finished run drops a group only if the counter has a gap, window or half-life, and all the group's events
 * lie before times.folded. */
static bool may_be_forgotten(const struct overlap *o, double time)
{
    const struct snapshot_times *t = &overlap_newest(o)->times;
    const bool expires = o->cfg->gap > 0 || o->cfg->window > 0 || o->cfg->half_life > 0;
    if (o->are_new) return false;
    return isnan(t->origin) ? time <= t->latest : expires && time < t->folded;
}

void overlap_note_later(struct overlap *o, double time)
{
    o->evidence.n_rows++;
    o->evidence.seconds_ahead = fmax(o->evidence.seconds_ahead, time - overlap_newest(o)->times.latest);
}

enum status overlap_note(struct overlap *o, const struct counter_row *row, struct overlap_row *out, struct error *err)
{
    const size_t newest = o->snapshots.n;
    const struct counter_event *event = &row->event;
    assert(newest > 0);
    *out = (struct overlap_row){0};
    TRY(find_group(o, row, &out->group, err));
    overlap_note_later(o, event->time);
    o->evidence.n_old_rows += event->time <= overlap_newest(o)->times.latest;
    struct overlap_group *g = &o->groups[out->group];
    bool is_changed = false; /* the row has other labels than its stored event, which it replaces */
    for (size_t e = 1; e <= newest; e++) {
        const bool is_folded = overlap_has_folded(o, g, e, event->known);
        out->repeats[e] = !isnan(event->known) && !is_folded && take_repeated(o, e, row);
        is_changed = !out->repeats[e] && !is_folded && note_changed(o, e, row);
    }
    if (isnan(event->known)) return ST_OK;
    o->evidence.n_repeated += out->repeats[newest];
    compare_with_folded(o, g, event->known);
    bool is_counted = out->repeats[newest] || is_changed || overlap_has_folded(o, g, newest, event->known);
    out->adds_to_prior = !is_counted && !may_be_forgotten(o, event->time);
    return ST_OK;
}

/* ---- the verdict ---- */

bool overlap_needs_verdict(const struct counter_snapshot *newest, double first)
{
    return first == newest->times.latest || counter_snapshot_is_cut_at(newest, first);
}

void overlap_evidence_add(struct overlap_evidence *to, const struct overlap_evidence *from)
{
    to->n_rows += from->n_rows;
    to->n_old_rows += from->n_old_rows;
    to->n_repeated += from->n_repeated;
    to->n_folded_groups += from->n_folded_groups;
    to->n_last_folded += from->n_last_folded;
    to->n_last_at_cut += from->n_last_at_cut;
    to->seconds_ahead = fmax(to->seconds_ahead, from->seconds_ahead);
}

static bool are_few_old(const struct overlap_evidence *all, double share)
{
    return (double)all->n_old_rows <= share * (double)all->n_rows;
}

/* Decides the case that the rows begin at the very time at which the earlier run's rows ended. Returns true if the
 * rows of that time are new, and false if they are delivered a second time. Both are plausible, since a log is often
 * cut into files within one second or date. A second delivery would repeat every stored event of that time, so the
 * rows are new if some event is not repeated. If the stored states have only sums of those events, the rows are new
 * if only a small share of all rows has that time. */
static bool continue_latest_time(const struct overlap *o, const struct overlap_evidence *all)
{
    const struct counter_snapshot *s = overlap_newest(o);
    uint64_t n_pending = s->totals.n_latest;
    if (n_pending) return all->n_repeated < n_pending;
    return counter_snapshot_is_cut_at(s, s->times.latest) && are_few_old(all, MOST_AT_CUT);
}

static bool are_old_rows_sparse(const struct overlap_evidence *all, double seconds_behind)
{
    double old_rate = (double)all->n_old_rows / seconds_behind;
    double new_rate = (double)(all->n_rows - all->n_old_rows) / all->seconds_ahead;
    return are_few_old(all, MOST_AT_CUT) && old_rate < LATE_RATE * new_rate;
}

/* The old rows are taken for repeats if most groups have a row at exactly the time of the last event in their stored
 * totals. A file that is read again contains the row of that event, whereas a late arrival hits that time only by
 * chance.
 *
 * The time at which the earlier files ended proves less, because a busy group has rows of that time in both the old
 * and the new files. So matches at that time are ignored if there are as few old rows per second as late arrivals
 * would give. */
bool overlap_are_new(const struct overlap *o, const struct overlap_evidence *all, double first)
{
    assert(!o->are_new && all->n_last_folded <= all->n_folded_groups);
    double behind = overlap_newest(o)->times.latest - first;
    if (behind == 0) return continue_latest_time(o, all);
    if (!are_few_old(all, MOST_LATE)) return false;
    uint64_t n_again = all->n_last_folded;
    if (are_old_rows_sparse(all, behind)) n_again -= all->n_last_at_cut;
    return 2 * n_again < all->n_folded_groups;
}

const char *overlap_warning(const struct counter_snapshot *newest, double first, uint64_t first_row,
                            struct text columns)
{
    if (counter_snapshot_is_cut_at(newest, first) || counter_snapshot_has_other_rows_at(newest, first, first_row))
        return "the new files begin before the checkpoint's counts end; "
               "rows from that overlap are not counted again unless they look like late rows, "
               "and their counters may miss rows from before the new files";
    if (counter_snapshot_is_vague_at(newest, columns, first))
        return "their rows cannot be recognised, so a new row with "
               "the same group, time and value as an earlier one may be skipped; "
               "train on later files, or keep the earlier run's columns";
    return NULL;
}

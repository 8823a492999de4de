/* Lets the counters of a followed log go on from an earlier run (data/counters/snapshots.h).
 *
 * The log may begin after that run's rows, or bring them again. So each counter's first delivery
 * chooses the newest snapshot that has not folded its rows. From then on, an event that is pending
 * in that snapshot is not counted again. All this follows from the deliveries alone, so a resume
 * and a replay do the same. */
#include <math.h>

#include "common/base/log.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/followed/parts.h"
#include "data/counters/snapshots.h"

/* If a snapshot has folded a larger share of a delivery's rows, the log is being read again. Fewer are
 * taken to be late rows. */
static const double LATE_SHARE = 0.01;

static const struct counter_record *record_at(struct text set, size_t at)
{
    return (const void *)(set.s + at);
}

static bool is_prior(const struct counter_cfg *cfg, uint64_t key)
{
    return counter_learns_prior(cfg) && key == counter_prior_key(cfg);
}

static bool is_beyond(const struct counter_past *past, const struct counter_times *t)
{
    return !past || !past->hash || t->folded > past->until;
}

bool followed_counts_need_past(const struct followed_counts *c)
{
    for (size_t i = 0; i < c->data->n_counters; i++)
        if (!counter_is_untimed(&c->data->counters[i]) &&
            !is_beyond(c->data->counter_past, &c->committed.times[i]))
            return true;
    return false;
}

/* ---- the first delivery ---- */

/* A delivery may be far larger than the snapshot, so its groups are a measure too. */
static bool has_folded_rows(const struct counter_snapshot *s, struct text set)
{
    size_t n_rows = 0, n_folded = 0;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size, n_rows++) {
        const struct counter_record *r = record_at(set, at);
        n_folded += r->time <= counter_state_folded(counter_snapshot_find(s, r->key));
    }
    return (double)n_folded > LATE_SHARE * (double)n_rows || 2 * n_folded > s->n;
}

static double earliest_time(struct text set)
{
    double time = INFINITY;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size)
        time = fmin(time, record_at(set, at)->time);
    return time;
}

/* As snapshot_times.first_row. */
static uint64_t first_row_at(const struct counter_cfg *cfg, struct text set, double time)
{
    uint64_t row = UINT64_MAX;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        const struct counter_row read = counter_record_row(cfg, record_at(set, at));
        if (read.event.time == time && read.fingerprint < row) row = read.fingerprint;
    }
    return row;
}

static enum status put_states(struct counting x, const struct counter_snapshot *s,
                              double horizon, struct error *err)
{
    const struct counter_cut cut = {INFINITY, horizon};
    struct counter_walk walk = {0};
    struct buffer folded = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < s->n; i++) {
        struct text state = counter_snapshot_state(s, i);
        if (!is_prior(x.cfg, s->keys[i])) {
            buffer_clear(&folded);
            st = counter_state_cut(&walk, x.cfg, state, cut, &folded, err);
            state = (struct text){folded.text, folded.n};
        }
        if (st == ST_OK) st = counting_put(x, s->keys[i], false, state, err);
    }
    counter_walk_close(&walk);
    buffer_close(&folded);
    return st;
}

/* The columns of the fingerprints that the events of a set have. The files may lack some. */
static struct text columns_of(const struct followed_counts *c, struct counting x,
                              struct text set)
{
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        const struct counter_row row = counter_record_row(x.cfg, record_at(set, at));
        if (!isnan(row.event.known) && !row.fingerprint) return (struct text){0};
    }
    return c->data->counter_past->columns;
}

static enum status adopt(const struct followed_counts *c, struct counting x,
                         const struct counter_snapshots *found, struct text set,
                         struct error *err)
{
    size_t era = found->n;
    double begin = earliest_time(set);
    while (era && has_folded_rows(&found->v[era - 1], set)) era--;
    x.layer->times[x.counter].era = (uint32_t)era;
    bool is_committed = x.layer == &c->committed;
    if (is_committed && era < found->n &&
        (counter_snapshot_is_cut_at(&found->v[era], begin) ||
         counter_snapshot_has_other_rows_at(&found->v[era], begin,
                                            first_row_at(x.cfg, set, begin))))
        log_line(
            LOG_WARN, "hot",
            "hot start: counter/%s is restarted, because the log begins with rows that "
            "the earlier run has counted; to keep its states, follow only later files",
            x.cfg->name);
    if (is_committed && era &&
        counter_snapshot_is_vague_at(&found->v[era - 1], columns_of(c, x, set), begin))
        log_line(
            LOG_WARN, "hot",
            "hot start: counter/%s cannot recognise the rows of the earlier run, "
            "so it skips any row with the same group, time and value as an earlier row; "
            "follow only later files, or keep that run's columns",
            x.cfg->name);
    return era ? put_states(x, &found->v[era - 1], begin, err) : ST_OK;
}

/* A counter that goes on with other expressions usually reads another log. The rows in which the two
 * overlap cannot be recognised. */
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

static enum status list_events(const struct counter_cfg *cfg,
                               const struct counter_snapshot *s, struct text columns,
                               struct key_set *out, struct error *err)
{
    for (size_t i = 0; i < s->n; i++) {
        struct counter_kept kept = counter_kept_begin(cfg, s, s->keys[i], columns);
        struct counter_mark mark;
        for (struct counter_event e; counter_kept_next(&kept, &e, &mark);)
            if (key_set_add(out, counter_mark_identity(mark)) == SET_NONE)
                return mem_error(err, "the earlier states of counters", out->n);
    }
    return ST_OK;
}

static enum status find_events(struct followed_counts *c, struct counting x,
                               const struct counter_snapshots *found, struct text set,
                               struct error *err)
{
    struct earlier_events *events = &c->earlier[x.counter];
    uint32_t era = x.layer->times[x.counter].era;
    if (era > found->n) era = 0;
    const struct text columns = columns_of(c, x, set);
    if (events->era == era && events->has_marks == (columns.n > 0)) return ST_OK;
    events->has_marks = columns.n > 0;
    events->era = 0;
    key_set_clear(&events->identities);
    if (era)
        TRY(list_events(x.cfg, &found->v[era - 1], columns, &events->identities, err));
    events->era = era;
    return ST_OK;
}

static bool is_known(const struct key_set *identities, const struct counter_row *row)
{
    uint64_t event = counter_event_fingerprint(row->key, &row->event);
    const struct counter_mark marked = {event, row->fingerprint}, unmarked = {event, 0};
    return key_set_find(identities, counter_mark_identity(marked)) != SET_NONE ||
           key_set_find(identities, counter_mark_identity(unmarked)) != SET_NONE;
}

static enum status drop_known_events(struct followed_counts *c, struct counting x,
                                     struct text *set, struct error *err)
{
    const struct key_set *known = &c->earlier[x.counter].identities;
    buffer_clear(&c->new_rows);
    for (size_t at = 0; at < set->n; at += record_at(*set, at)->size) {
        const struct counter_record *r = record_at(*set, at);
        struct counter_row row = counter_record_row(x.cfg, r);
        if (is_known(known, &row) ||
            counter_past_skips(c->data->counter_past, x.cfg, row.parts, r->time))
            row.event.known = NAN;
        followed_counts_add_row(x.cfg, &row, r->tag, &c->new_rows);
    }
    *set = (struct text){c->new_rows.text, c->new_rows.n};
    return c->new_rows.failed ? mem_error(err, "counters", set->n) : ST_OK;
}

enum status followed_join_past(struct followed_counts *c, struct counting x,
                               struct text *set, struct error *err)
{
    const struct counter_past *past = c->data->counter_past;
    const struct counter_times *times = &x.layer->times[x.counter];
    warn_of_overlap(c, x, *set);
    if (is_beyond(past, times)) return ST_OK;
    const struct counter_snapshots found = counter_past_find(past->snapshots, x.cfg);
    if (isnan(times->folded)) TRY(adopt(c, x, &found, *set, err));
    TRY(find_events(c, x, &found, *set, err));
    return drop_known_events(c, x, set, err);
}

/* Stores and loads the state of log_state.h. Each part is an array of the checkpoint, which is left out if the job
 * has no use for it. */
#include "worker/follow/log_state.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "common/base/notice.h"
#include "common/config/config.h"
#include "data/prepared/fit/lists.h"
#include "model/assemble/assemble.h"
#include "worker/counters/fates.h"
#include "worker/erase/erasure.h"
#include "worker/state/part_functions.h"

#define CLOCK_ARRAY "clock"
#define TIMELINE_ARRAY "timeline"

/* Reads from a checkpoint's `bytes` the clock that tracks the log's current time. If none is stored, the clock
 * starts at the last time in the eviction timeline `t`. `by_rows` says whether the job now takes its time from the
 * rows (data.time) or from when passes are recorded. If the checkpoint used the other source, the clock starts anew. */
static struct log_clock read_clock(struct text bytes, const struct timeline *t, bool by_rows)
{
    struct stored_clock stored = {.by_rows = t->by_rows};
    if (bytes.n == sizeof stored)
        memcpy(&stored, bytes.s, sizeof stored);
    else if (t->n)
        log_clock_advance(&stored.clock, t->marks[t->n - 1].time);
    return stored.by_rows == by_rows ? stored.clock : (struct log_clock){0};
}

static enum status open_joins(const struct settings *settings, struct ckpt *past, const struct log_clock *clock,
                              struct join_state **out, struct error *err)
{
    struct stored_joins saved = join_state_stored(past);
    struct counter_fates fates = {0};
    enum status st = ST_OK;
    if (past && settings->data.n_counters) st = counter_fates_open(settings, past, &fates, err);
    saved.fates = fates.v;
    if (st == ST_OK) st = join_state_open(settings, saved, clock, out, err);
    counter_fates_close(&fates);
    return st;
}

enum status load_log(struct run_parts *state, struct ckpt *from, struct error *err)
{
    const struct settings *settings = state->settings;
    struct log_state *out = state->log;
    const struct text timeline = state_stored_bytes(from, TIMELINE_ARRAY);
    bool by_rows = settings->data.time.text != NULL;
    *out = (struct log_state){.timeline = mem_zeroed(1, sizeof *out->timeline), .saved_clock.by_rows = by_rows};
    if (!out->timeline) return mem_error(err, "eviction", sizeof *out->timeline);
    if (from) out->erasure = ckpt_last_erasure(from);
    if (timeline.n && !timeline_read(out->timeline, timeline.s, timeline.n))
        return error_set(err, ST_NOINPUT, "%s: the array '" TIMELINE_ARRAY "' is damaged", ckpt_path(from));
    const struct log_clock clock = read_clock(state_stored_bytes(from, CLOCK_ARRAY), out->timeline, by_rows);
    return open_joins(settings, from, &clock, &out->joins, err);
}

/* Starts a hot-started job with an empty state of joins and an unset clock, because the earlier run followed another
 * log. Its counters are inherited elsewhere (worker/state/parts.c). */
enum status inherit_log(struct run_parts *state, UNUSED struct ckpt *from, struct error *err)
{
    return load_log(state, NULL, err);
}

void log_state_close(struct log_state *s)
{
    join_state_close(s->joins);
    mem_free(s->timeline);
    buffer_close(&s->counted_files);
    buffer_close(&s->joined_files);
    arena_close(&s->lists);
}

static bool evicts(const struct settings *settings)
{
    for (size_t i = 0; i < settings->n_tables; i++)
        if (settings->tables[i].evict.unseen > 0) return true;
    return false;
}

void log_state_report_time(const struct log_state *s, uint64_t pass)
{
    double hours = fabs(s->time.time - log_clock_now(join_state_clock(s->joins))) / 3600;
    const char *whose = s->saved_clock.by_rows ? "its rows (data.time)" : "the host";
    /* Without data.time the clock is the time of day, so it jumps whenever cron starts the job. That matters only to
     * eviction by age, so without eviction nothing is reported. */
    if (!s->saved_clock.by_rows && !s->timeline->n) return;
    if (s->time.is_explained) return;
    if (s->time.verdict == TIME_AHEAD || s->time.verdict == TIME_BEHIND)
        notice(NOTICE_WRONG_TIME,
               "pass %" PRIu64 ": the time of %s is %.1f hours %s the clock of the log; "
               "the clock moves there only if later passes have such times too",
               pass, whose, hours, s->time.verdict == TIME_AHEAD ? "ahead of" : "behind");
    if (s->time.verdict == TIME_JUMPED)
        notice(NOTICE_CLOCK_JUMPED,
               "pass %" PRIu64 ": the time of %s has jumped for several passes, "
               "so the clock of the log moves to the new time",
               pass, whose);
}

/* Adds a pass that ends a delivery to the timeline, and returns what timeline_add() does. After a gap in the log, the
 * steps before the pass get a mark of their own. The next jump may take the pass's mark back, and a log whose jumps
 * follow each other would otherwise never age. */
static double date_delivery(struct log_state *s, struct range steps)
{
    struct timeline *t = s->timeline;
    const struct log_clock *clock = join_state_clock(s->joins);
    bool by_rows = s->saved_clock.by_rows;
    bool follows_gap = t->n ? clock->steady - t->marks[t->n - 1].time > log_clock_reach(clock) : steps.first > 0;
    if (!by_rows || !follows_gap) return timeline_add(t, steps.end, clock->steady, by_rows);
    double before = timeline_add(t, steps.first, nextafter(clock->steady, -INFINITY), by_rows);
    timeline_add(t, steps.end, clock->steady, by_rows);
    return before;
}

/* Adds the current pass to the timeline, and returns what timeline_add() does. Steps that get no time here get the
 * next one that is added. That holds for a pass whose clock cannot be trusted, as after wrong timestamps. */
static double date_steps(struct log_state *s, struct range steps)
{
    const struct pass_time *t = &s->time;
    bool by_rows = s->saved_clock.by_rows;
    /* The last pass before a gap in the log may have had rows from after it, which were taken for outliers. */
    if (by_rows && t->verdict == TIME_JUMPED && !t->is_explained) timeline_drop_last(s->timeline);
    if (!t->is_present) return NAN;
    /* A pass that ends within a delivery evicts by the time of the earlier deliveries, because ids may return in the
     * rest of this one. Not evicting at all would be wrong, since every pass may end within a delivery. */
    if (t->is_partial) return timeline_add(s->timeline, steps.first, t->before, by_rows);
    return date_delivery(s, steps);
}

enum status log_state_evict(struct log_state *s, const struct session *session, struct client *client,
                            struct range steps, struct error *err)
{
    const struct settings *settings = session->spec.settings;
    const struct model_tables *tables = session->tables;
    bool any = false;
    if (!evicts(settings)) return ST_OK;
    double before = date_steps(s, steps);
    struct wire_expiry *orders = mem_array(tables->n + 1, sizeof *orders);
    if (!orders) return mem_error(err, "eviction", tables->n * sizeof *orders);
    for (size_t t = 0; t < tables->n; t++) {
        double period = model_tables_cfg(settings, tables->name[t]).evict.unseen;
        orders[t] = expiry_of(s->timeline, before, period);
        any |= orders[t].n_buckets > 0;
    }
    enum status st = any ? client_expire(client, orders, err) : ST_OK;
    mem_free(orders);
    return st;
}

uint64_t log_state_expired(const struct log_state *s, double period)
{
    const struct timeline *t = s->timeline;
    if (!s->time.is_present || !t->n) return 0;
    return expiry_of(t, t->marks[t->n - 1].time, period).min_step;
}

static enum status count_lists(struct log_state *s, const struct data_cfg *data, struct session *session,
                               struct error *err)
{
    arena_close(&s->lists);
    session->n_lists = 0;
    ARENA_ARRAY(&s->lists, session->lists, data->n_joins);
    TRY(arena_status(&s->lists, "statistics of lists", err));
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].source.items.given)
            TRY(lists_count(data, j, &s->lists, &session->lists[session->n_lists++], err));
    return ST_OK;
}

/* Recomputes the statistics of the side tables' list columns if those tables have changed. Comparing their paths is
 * enough to tell, since the job names its copies of the files by a hash of their contents. */
static enum status update_lists(struct log_state *s, struct session *session, struct error *err)
{
    const struct data_cfg *data;
    struct buffer files = {0};
    TRY(join_state_tables(s->joins, NULL, &data, err));
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].source.items.given) buffer_printf(&files, "%s\n", data->joins[j].source.files.v[0]);
    if (files.failed) return mem_error(err, "statistics of lists", files.n);
    bool same = !files.n || (s->counted_files.n && !strcmp(files.text, s->counted_files.text));
    buffer_close(&s->counted_files);
    s->counted_files = files;
    return same ? ST_OK : count_lists(s, data, session, err);
}

static bool stores_joins(const struct settings *settings)
{
    return settings->data.n_joins || pass_note_is_needed(&settings->data);
}

enum status log_state_update_session(struct log_state *s, struct session *session, struct error *err)
{
    if (session->spec.carried && !followed_counts_need_past(join_state_counts(s->joins)))
        session->spec.carried->before = (struct carried_states){0};
    return stores_joins(session->spec.settings) ? update_lists(s, session, err) : ST_OK;
}

static void copy_bytes(struct state_arrays *out, const char *name, const void *bytes, size_t n)
{
    const struct named_array array = state_bytes(name, bytes, n);
    state_arrays_copy(out, &array, 1);
}

static enum status store_joins(struct join_state *joins, struct state_arrays *out, struct error *err)
{
    struct stored_joins stored;
    TRY(join_state_save(joins, &stored, err));
    copy_bytes(out, JOIN_STATE_ARRAY, stored.state.s, stored.state.n);
    /* The counters' states are too large to copy, so the checkpoint borrows them. That is safe while it is being
     * written, since later passes do not change these bytes. */
    const struct named_array counts = state_bytes(JOIN_COUNTS_ARRAY, stored.counts.s, stored.counts.n);
    if (counts.rows) state_arrays_lend(out, &counts, 1);
    return ST_OK;
}

enum status store_log(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    const struct settings *settings = state->settings;
    struct log_state *s = state->log;
    if (!s) return ST_OK;
    if (evicts(settings)) copy_bytes(out, TIMELINE_ARRAY, s->timeline, timeline_bytes(s->timeline));
    const struct named_array erasure = ckpt_erasure_array(&s->erasure);
    if (s->erasure.mark) state_arrays_copy(out, &erasure, 1);
    s->saved_clock.clock = *join_state_clock(s->joins);
    if (evicts(settings) || settings->data.time.text)
        copy_bytes(out, CLOCK_ARRAY, &s->saved_clock, sizeof s->saved_clock);
    return stores_joins(settings) ? store_joins(s->joins, out, err) : ST_OK;
}

static enum status erase_groups(struct state_erasing *e, struct join_state *joins, struct error *err)
{
    const struct erasure *ids = e->ids;
    struct stored_joins stored;
    TRY(join_state_erase(joins, ids->column, ids->hashes, ids->n, &e->n_groups, err));
    TRY(join_state_save(joins, &stored, err));
    copy_bytes(&e->arrays, JOIN_STATE_ARRAY, stored.state.s, stored.state.n);
    copy_bytes(&e->arrays, JOIN_COUNTS_ARRAY, stored.counts.s, stored.counts.n);
    return ST_OK;
}

enum status erase_log(struct state_erasing *e, struct error *err)
{
    const struct stored_joins stored = join_state_stored(e->ckpt);
    const struct log_clock no_clock = {
        0}; /* unused: the log's clock is stored separately, and erasing does not change it */
    struct join_state *joins = NULL;
    struct carried *past;
    if (!stored.state.n || !counters_read_earlier_rows(&e->settings->data)) return ST_OK;
    /* To erase ids from the counters, their states are loaded as a resume would load them, including those that the
     * job inherited from its hot start. */
    TRY(carried_create(&e->settings->data, &e->arrays.arena, &past, err));
    TRY(carried_read(past, e->ckpt, err));
    carried_follow(past);
    enum status st = join_state_open(e->settings, stored, &no_clock, &joins, err);
    if (st == ST_OK) st = erase_groups(e, joins, err);
    join_state_close(joins);
    return st;
}

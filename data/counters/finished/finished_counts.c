/* Counters are computed in a pass of their own:
 *
 *   1. Each member reads its ranges, and sends each row to the owner of its group (scan.h).
 *      So it does with the files that come before these (history.h).
 *   2. The members tell each other the first events that they have read, which give the priors.
 *   3. Each member works out the values of its groups, bin by bin (pieces.h), and sends
 *      them back to the rows (values.h). After a hot start, the groups go on from the
 *      states of the earlier run (merge.h).
 *
 * Readers then find rows by range and line (lines.h). */
#include "data/counters/finished/finished_counts.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "data/counters/arithmetic/key.h"
#include "data/counters/finished/history.h"
#include "data/counters/finished/merge.h"
#include "data/counters/finished/pieces.h"

struct finished_counts {
    struct counter_plan plan;
    struct counter_lines lines;
    struct counter_values *values;
};

void finished_counts_destroy(struct finished_counts *c)
{
    if (!c) return;
    counter_values_destroy(c->values);
    counter_lines_close(&c->lines);
    counter_plan_close(&c->plan);
    mem_free(c);
}

/* The state of the pass, for values or for final states. */
struct counting {
    const struct counter_plan *plan;
    struct counter_records records;
    struct buffer *prior_bytes; /* [plan->n] */
    struct text *priors;        /* [plan->n] the same */
    size_t family;              /* that is being worked on */
    bool *are_new;              /* [plan->n_families] of counter_merge_are_new() */
    double before, horizon;     /* as in struct counter_cut */
    const struct raw_assignment *assignment;
    struct counter_values *values;
    struct record_exchange exchange;
    const struct finished_counts_states *states;
};

static void close_counting(struct counting *g)
{
    for (size_t i = 0; g->prior_bytes && i < g->plan->n; i++)
        buffer_close(&g->prior_bytes[i]);
    mem_free(g->prior_bytes);
    mem_free(g->priors);
    mem_free(g->are_new);
    counter_records_close(&g->records);
}

static enum status open_counting(struct counting *g, struct error *err)
{
    g->prior_bytes = mem_zeroed(g->plan->n + 1, sizeof *g->prior_bytes);
    g->priors = mem_zeroed(g->plan->n + 1, sizeof *g->priors);
    g->are_new = mem_zeroed(g->plan->n + 1, sizeof *g->are_new);
    if (!g->prior_bytes || !g->priors || !g->are_new)
        return mem_error(err, "counters", g->plan->n);
    return counter_records_open(g->plan, &g->records, err);
}

/* ---- priors ---- */

static enum status merge_prior(void *arg, UNUSED size_t from, struct text state,
                               UNUSED struct error *err)
{
    counter_first_events_merge(arg, state);
    return ST_OK;
}

/* Collective. Gives the leader the events of all members. */
static enum status gather_events(const struct team *team,
                                 struct counter_first_events *first, struct error *err)
{
    struct buffer state = {0};
    enum status st = team_agree(team, counter_first_events_save(first, &state, err), err);
    counter_first_events_close(first);
    if (st == ST_OK) st = team_gather(team, &state, merge_prior, first, err);
    buffer_close(&state);
    return st;
}

/* Collective. Appends the prior of the newest snapshot, with the rows that it lacks. */
static enum status extend_prior(const struct counting *g,
                                const struct counter_merge_spec *merge,
                                struct buffer *out, struct error *err)
{
    const struct counter_snapshot *s = &merge->snapshots.v[merge->snapshots.n - 1];
    uint64_t key = counter_prior_key(merge->rows->family.counters[0]);
    struct counter_first_events all = {0};
    enum status st = counter_merge_new_events(merge, g->are_new[g->family], &all, err);
    st = team_agree(merge->team, st, err);
    if (st == ST_OK) st = gather_events(merge->team, &all, err);
    counter_first_events_merge(&all, counter_snapshot_find(s, key));
    if (st == ST_OK)
        st = team_agree(merge->team, counter_first_events_save(&all, out, err), err);
    counter_first_events_close(&all);
    return st;
}

static void add_earlier_prior(const struct counting *g, struct text state,
                              struct counter_first_events *first)
{
    counter_first_events_unite(first, state);
    counter_first_events_cut(first, g->before);
    if (g->states && g->states->where)
        counter_first_events_cut(first,
                                 nextafter(g->records.spans[g->family].last, INFINITY));
}

/* Collective. Counter i is of the current family. */
static enum status find_prior(struct counting *g, const struct counter_merge_spec *merge,
                              size_t i, struct error *err)
{
    const struct team *team = g->assignment->team;
    struct counter_first_events *first = &g->records.first[i];
    struct buffer *state = &g->prior_bytes[i];
    TRY(gather_events(team, first, err));
    if (merge->snapshots.n) {
        TRY(extend_prior(g, merge, state, err));
        add_earlier_prior(g, (struct text){state->text, state->n}, first);
    }
    buffer_clear(state);
    TRY(team_agree(team, counter_first_events_save(first, state, err), err));
    TRY(team_tell(team, state, err));
    g->priors[i] = (struct text){state->text, state->n};
    return ST_OK;
}

/* ---- groups ---- */

static enum status send_values(void *arg, const struct counter_record *row,
                               const struct counter_value *values, struct error *err)
{
    struct counting *g = arg;
    return counter_values_send(g->values, &g->exchange, g->family, row->tag, values, err);
}

static enum status give_state(void *arg, const struct counter_group *group,
                              struct text state, struct error *err)
{
    const struct counting *g = arg;
    size_t counter = g->plan->which[g->plan->families[g->family].first + group->counter];
    return g->states->take(g->states->arg, counter, group->key, state, err);
}

static struct counter_rows_spec rows_of_family(struct counting *g)
{
    const struct planned_family *f = &g->plan->families[g->family];
    return (struct counter_rows_spec){.family = f->family,
                                      .priors = g->priors + f->first,
                                      .take_values = g->values ? send_values : NULL,
                                      .take_state = g->states ? give_state : NULL,
                                      .horizon = g->horizon,
                                      .arg = g};
}

static struct counter_merge_spec merge_of_family(struct counting *g,
                                                 const struct counter_rows_spec *rows)
{
    return (struct counter_merge_spec){.rows = rows,
                                       .snapshots =
                                           g->plan->families[g->family].snapshots,
                                       .records = &g->records,
                                       .family = g->family,
                                       .team = g->assignment->team,
                                       .before = g->before};
}

/* Collective. Finds what depends on the rows of all members. */
static enum status end_scans(struct counting *g, struct error *err)
{
    TRY(counter_records_finish(&g->records, g->assignment->team, err));
    for (g->family = 0; g->family < g->plan->n_families; g->family++) {
        const struct planned_family *f = &g->plan->families[g->family];
        const struct counter_rows_spec rows = rows_of_family(g);
        const struct counter_merge_spec merge = merge_of_family(g, &rows);
        if (f->snapshots.n)
            TRY(counter_merge_are_new(&merge, &g->are_new[g->family], err));
        for (size_t i = f->first; i < f->first + f->family.n; i++)
            if (counter_learns_prior(g->plan->counters[i]))
                TRY(find_prior(g, &merge, i, err));
    }
    return ST_OK;
}

static enum status give_marks(const struct counting *g, const struct counter_record *r,
                              struct error *err)
{
    const struct planned_family *f = &g->plan->families[g->family];
    for (size_t i = 0; i < f->family.n; i++) {
        const struct counter_cfg *cfg = f->family.counters[i];
        const struct counter_row row = counter_record_row_of(f->family, i, r);
        if (!row.fingerprint || isnan(row.event.known) || row.event.known < g->horizon)
            continue;
        uint64_t key = counter_key_begin(cfg->name);
        for (size_t k = 0; k < cfg->of.n; k++)
            key = counter_key_add_part(key, row.parts[k]);
        const struct counter_mark mark = {counter_event_fingerprint(key, &row.event),
                                          row.fingerprint};
        TRY(g->states->take_mark(g->states->arg, g->plan->which[f->first + i], mark,
                                 err));
    }
    return ST_OK;
}

static enum status mark_bin(const struct counting *g, size_t bin, struct error *err)
{
    const struct spool *spool = &g->records.spool;
    struct buffer room = {0};
    enum status st = ST_OK;
    for (size_t chunk = 0; st == ST_OK && chunk < spool_n_chunks(spool, bin); chunk++) {
        struct text set;
        st = spool_read_chunk(spool, bin, chunk, &room, &set, err);
        for (size_t at = 0; st == ST_OK && at < set.n;) {
            const struct counter_record *r = (const void *)(set.s + at);
            st = give_marks(g, r, err);
            at += r->size;
        }
    }
    buffer_close(&room);
    return st;
}

/* `merge` is NULL if the family has no snapshots. */
static enum status run_bins(struct counting *g, const struct counter_rows_spec *rows,
                            struct counter_merge *merge, struct error *err)
{
    const struct raw_assignment *a = g->assignment;
    uint64_t memory = counter_memory(g->plan, MEMORY_OF_PIECES);
    for (size_t i = 0; i < COUNTER_BINS; i++) {
        size_t bin = g->family * COUNTER_BINS + i;
        if (g->states && g->states->take_mark) TRY(mark_bin(g, bin, err));
        TRY(merge ? counter_merge_run(merge, bin, err)
                  : counter_pieces_run(rows, &g->records.spool, bin, memory, err));
        if (a->progress) TRY(a->progress(a->arg, 0, 0, err));
    }
    return merge ? counter_merge_finish(merge, err) : ST_OK;
}

static enum status run_families(struct counting *g, struct error *err)
{
    for (g->family = 0; g->family < g->plan->n_families; g->family++) {
        const struct counter_rows_spec rows = rows_of_family(g);
        const struct counter_merge_spec spec = merge_of_family(g, &rows);
        struct counter_merge *merge = NULL;
        enum status st = ST_OK;
        if (spec.snapshots.n)
            st = counter_merge_create(&spec, g->are_new[g->family], &merge, err);
        if (st == ST_OK) st = run_bins(g, &rows, merge, err);
        counter_merge_destroy(merge);
        TRY(st);
    }
    return ST_OK;
}

/* ---- values ---- */

/* Collective. If a file is cut, the files are read again, each as one range. */
static enum status scan_history(struct counting *g, struct counter_history *history,
                                struct error *err)
{
    struct counter_timeline *timeline = g->records.timeline;
    bool is_cut;
    TRY(counter_history_scan(history, &g->records, &is_cut, err));
    if (!is_cut) return ST_OK;
    counter_records_close(&g->records);
    if (timeline) counter_timeline_close(timeline);
    TRY(team_agree(g->assignment->team, counter_records_open(g->plan, &g->records, err),
                   err));
    g->records.timeline = timeline;
    history->whole_files = true;
    return counter_history_scan(history, &g->records, &is_cut, err);
}

static enum status scan_earlier(struct counting *g, struct counter_history *history,
                                struct error *err)
{
    enum status st = scan_history(g, history, err);
    if (st == ST_NOINPUT)
        error_hint(
            err, st,
            "the counters are computed from the training files too, so restore those files; "
            "a bundle that is exported with --with-counters does not need them");
    return st == ST_OK ? st : error_wrap(err, st, "data.eval_counters: continued");
}

static enum status scan_all(struct counting *g, const struct finished_counts_spec *spec,
                            struct counter_lines *lines, bool *cut, struct error *err)
{
    const struct source_cfg *earlier[COUNTER_MOST_EARLIER];
    struct counter_history history = {
        .sources = earlier,
        .n = counter_earlier_sources(spec->data, spec->source, earlier),
        .counted = g->assignment,
        .whole_files = team_size(g->assignment->team) == 1};
    /* Rows that are only scored have no outcomes, and then see those of the earlier files. */
    const struct counter_scan_spec scan = {.source = spec->source,
                                           .assignment = g->assignment,
                                           .lines = lines,
                                           .events_optional = history.n > 0};
    TRY(scan_earlier(g, &history, err));
    TRY(counter_scan(&scan, &g->records, cut, err));
    counter_lines_finish(lines);
    if (!history.n || !spec->source->files.n) return ST_OK;
    return counter_pause_warn(g->records.pauses, g->plan, g->assignment->team,
                              spec->source->files.v[0], err);
}

static enum status compute_values(struct counting *g,
                                  const struct finished_counts_spec *spec,
                                  struct finished_counts *c, bool *cut, struct error *err)
{
    const struct team *team = g->assignment->team;
    const struct text past = counter_earlier_runs(spec->data, spec->source);
    enum status st =
        counter_plan_open(spec->data, spec->which, spec->n, past, &c->plan, err);
    TRY(team_agree(team, st == ST_OK ? open_counting(g, err) : st, err));
    c->lines.spool.memory = counter_memory(&c->plan, MEMORY_OF_LINES);
    c->lines.spool.dir = c->plan.dir;
    TRY(scan_all(g, spec, &c->lines, cut, err));
    TRY(end_scans(g, err));

    const struct counter_values_spec values = {&c->plan, team, c->lines.n_rows,
                                               spec->uses};
    TRY(team_agree(team, counter_values_create(&values, &c->values, err), err));
    g->values = c->values;
    g->exchange = (struct record_exchange){.team = team,
                                           .memory = counter_round_bytes(&c->plan),
                                           .take = counter_values_take,
                                           .arg = c->values};
    st = record_exchange_begin(&g->exchange, err);
    TRY(record_exchange_end(&g->exchange, st == ST_OK ? run_families(g, err) : st, err));
    spool_close(&g->records.spool);
    return team_agree(team, counter_values_finish(c->values, err), err);
}

enum status finished_counts_create(const struct finished_counts_spec *spec,
                                   const struct raw_assignment *assignment, bool *cut,
                                   struct finished_counts **out, struct error *err)
{
    assert(spec->n > 0);
    struct finished_counts *c = mem_zeroed(1, sizeof *c);
    if (!c)
        return team_agree(assignment->team, mem_error(err, "counters", sizeof *c), err);
    struct counting g = {.plan = &c->plan,
                         .assignment = assignment,
                         .before = INFINITY,
                         .horizon = INFINITY};
    enum status st = compute_values(&g, spec, c, cut, err);
    close_counting(&g);
    if (st == ST_OK)
        *out = c;
    else
        finished_counts_destroy(c);
    return st;
}

enum status finished_counts_of_files(const struct finished_counts_spec *spec,
                                     struct finished_counts **out, struct error *err)
{
    struct raw_ranges files;
    TRY(raw_ranges_list(spec->source, UINT64_MAX, &files, err));
    size_t *own = mem_array(files.n, sizeof *own);
    bool *cut = mem_array(files.n_files, sizeof *cut);
    for (size_t i = 0; own && i < files.n; i++) own[i] = i;
    const struct raw_assignment all = {.all = &files, .own = own, .n_own = files.n};
    enum status st = own && cut ? finished_counts_create(spec, &all, cut, out, err)
                                : mem_error(err, "counters", files.n * sizeof *own);
    mem_free(cut);
    mem_free(own);
    raw_ranges_close(&files);
    return st;
}

void finished_counts_cursor_close(struct finished_counts_cursor *cursor)
{
    buffer_close(&cursor->lines.room);
    counter_block_close(&cursor->block);
}

enum status finished_counts_get(const struct finished_counts *c,
                                struct finished_counts_cursor *cursor,
                                const struct raw_row *row,
                                struct finished_counts_row *out, struct error *err)
{
    struct counted_line found;
    TRY(counter_lines_find(&c->lines, &cursor->lines, row, &found, err));
    out->fault = found.fault;
    if (found.row != UINT64_MAX)
        return counter_values_get(c->values, found.row, &cursor->block, out->cells,
                                  out->fields, err);
    memset(out->fields, 0, c->plan.n * sizeof *out->fields);
    return ST_OK;
}

/* ---- final states ---- */

static enum status scan_sources(struct counting *g, struct error *err)
{
    const struct finished_counts_states *spec = g->states;
    struct counter_timeline timeline = {0};
    struct counter_history history = {.sources = spec->sources,
                                      .n = spec->n_sources,
                                      .counted = g->assignment,
                                      .whole_files = team_size(spec->team) == 1,
                                      .before = spec->before,
                                      .where = spec->where};
    g->records.timeline = spec->most_pending || spec->usual_end ? &timeline : NULL;
    enum status st = scan_history(g, &history, err);
    if (st == ST_OK && spec->most_pending)
        st = counter_timeline_horizon(&timeline, g->plan, spec->team, spec->most_pending,
                                      &g->horizon, err);
    if (spec->past_is_own) counter_timeline_add_pending(&timeline, g->plan);
    if (spec->usual_end) *spec->usual_end = counter_timeline_usual_end(&timeline);
    g->records.timeline = NULL;
    counter_timeline_close(&timeline);
    return st;
}

static enum status give_all_states(struct counting *g, struct error *err)
{
    const struct finished_counts_states *spec = g->states;
    for (size_t i = 0; !team_self(spec->team) && i < g->plan->n; i++)
        if (g->priors[i].n)
            TRY(spec->take(spec->arg, g->plan->which[i],
                           counter_prior_key(g->plan->counters[i]), g->priors[i], err));
    return run_families(g, err);
}

static struct snapshot_times times_of_family(const struct counting *g, size_t family)
{
    const struct counter_snapshots *earlier = &g->plan->families[family].snapshots;
    const struct time_span own = g->records.spans[family];
    struct snapshot_times t = {NAN, NAN, NAN, NAN, 0, 0};
    uint64_t row = g->records.first_rows[family];
    if (own.first <= own.last)
        t = (struct snapshot_times){own.first, own.first, own.last, NAN, row, row};
    if (!earlier->n) return t;
    const struct snapshot_times *then = &earlier->v[earlier->n - 1].times;
    if (!(t.origin < then->origin)) t.origin_row = then->origin_row;
    t.origin = isnan(then->origin) ? then->origin : fmin(t.origin, then->origin);
    bool is_held_back = g->states->where || then->latest >= g->before;
    if (!is_held_back) t.latest = fmax(t.latest, then->latest);
    return t;
}

static enum status compute_states(struct counting *g, struct snapshot_times *times,
                                  struct error *err)
{
    const struct counter_plan *plan = g->plan;
    TRY(scan_sources(g, err));
    TRY(end_scans(g, err));
    for (size_t k = 0; k < plan->n_families; k++)
        for (size_t i = 0; i < plan->families[k].family.n; i++)
            times[plan->asked[plan->families[k].first + i]] = times_of_family(g, k);
    return team_agree(g->states->team, give_all_states(g, err), err);
}

enum status finished_counts_final_states(const struct finished_counts_states *spec,
                                         struct snapshot_times *times, struct error *err)
{
    const struct counter_past *past = spec->data->counter_past;
    const struct raw_ranges no_files = {0};
    const struct raw_assignment all = {.team = spec->team,
                                       .all = &no_files,
                                       .progress = spec->progress,
                                       .arg = spec->arg};
    struct counter_plan plan;
    struct counting g = {.plan = &plan,
                         .assignment = &all,
                         .states = spec,
                         .before = spec->before ? *spec->before : (double)INFINITY,
                         .horizon = INFINITY};
    if (!spec->n) return ST_OK;
    enum status st =
        counter_plan_open(spec->data, spec->which, spec->n,
                          past ? past->snapshots : (struct text){0}, &plan, err);
    if (spec->take_mark) plan.columns = spec->columns;
    st = team_agree(spec->team, st == ST_OK ? open_counting(&g, err) : st, err);
    if (st == ST_OK) st = compute_states(&g, times, err);
    close_counting(&g);
    counter_plan_close(&plan);
    return st;
}

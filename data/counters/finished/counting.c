/* Counts the scanned rows, which lie in bins by their groups' hashes. The values must then go back to the processes
 * that have read the rows, but only the first thread may talk to other processes. So all threads count a batch of
 * bins, a *wave*, and after each wave the first thread sends the values. */
#include "data/counters/finished/counting.h"

#include <math.h>
#include <string.h>

#include "common/base/parallel.h"
#include "common/base/phase.h"
#include "common/base/read_warnings.h"
#include "common/base/smaller.h"

/* The bytes of rows that each thread counts before all pause, so that the computed counter values can be sent to the
 * other processes. A thread always finishes at least one bin of rows. */
enum { WAVE_BYTES = 4 << 20 };

void counter_keeper_clear(struct counter_keeper *k)
{
    buffer_close(&k->snapshots);
    state_files_close(&k->files);
}

enum status file_counting_open(struct file_counting *g, struct error *err)
{
    struct bins_job *job = &g->job;
    const struct counter_plan *plan = job->plan;
    const size_t n_threads = parallel_threads(g->assignment->threads, COUNTER_BINS);
    job->records = &g->records;
    job->team = g->assignment->team;
    job->memory = counter_memory(plan, MEMORY_OF_PIECES) / n_threads;
    job->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    ARENA_ARRAY(&g->arena, g->prior_bytes, plan->n);
    ARENA_ARRAY(&g->arena, job->priors, plan->n);
    ARENA_ARRAY(&g->arena, job->are_new, plan->n);
    ARENA_ARRAY(&g->arena, job->is_surveyed, plan->n);
    ARENA_ARRAY(&g->arena, g->workers, n_threads);
    TRY(arena_status(&g->arena, "counters", err));
    for (size_t t = 0; t < n_threads; t++) TRY(bin_worker_open(job, t, &g->workers[g->n_workers++], err));
    TRY(counter_records_open(plan, n_threads, &g->records, err));
    bool has_snapshots = false;
    for (size_t f = 0; f < plan->n_families; f++) has_snapshots |= plan->families[f].has_snapshots;
    if (g->keeper || job->take || has_snapshots) g->records.timeline = &g->timeline;
    return ST_OK;
}

void file_counting_close(struct file_counting *g)
{
    for (size_t i = 0; g->prior_bytes && i < g->job.plan->n; i++) buffer_close(&g->prior_bytes[i]);
    for (size_t i = 0; i < g->n_workers; i++) bin_worker_close(&g->workers[i]);
    counter_records_close(&g->records);
    counter_timeline_close(&g->timeline);
    arena_close(&g->arena);
}

static bool has_old_rows(const struct file_counting *g, size_t family)
{
    return g->records.spans[family].first <= g->job.plan->families[family].end;
}

bool file_counting_has_old_rows(const struct file_counting *g)
{
    for (size_t f = 0; f < g->job.plan->n_families; f++)
        if (has_old_rows(g, f)) return true;
    return false;
}

struct snapshot_times file_counting_times(const struct file_counting *g, size_t family, size_t i)
{
    const struct counter_snapshots *earlier = &g->job.plan->snapshots[i];
    const struct time_span own = g->records.spans[family];
    struct snapshot_times t = {NAN, NAN, NAN, NAN, 0, 0};
    uint64_t row = g->records.first_rows[family];
    if (own.first <= own.last) t = (struct snapshot_times){own.first, own.first, own.last, NAN, row, row};
    if (!earlier->n) return t;
    const struct snapshot_times *then = &earlier->v[earlier->n - 1].times;
    if (!(t.origin < then->origin)) t.origin_row = then->origin_row;
    t.origin = isnan(then->origin) ? then->origin : fmin(t.origin, then->origin);
    bool is_held_back = g->holds_back || then->latest >= g->job.cut.before;
    if (!is_held_back) t.latest = fmax(t.latest, then->latest);
    return t;
}

/* ---- waves ---- */

typedef enum status bin_work(struct bin_worker *w, size_t bin, struct error *err);

struct wave {
    struct file_counting *counting;
    bin_work *work;
    size_t first, end;
};

static enum status work_in_wave(void *wave, size_t thread, size_t i, struct error *err)
{
    const struct wave *w = wave;
    return w->work(&w->counting->workers[thread], w->first + i, err);
}

static enum status run_waves(struct file_counting *g, bin_work *work, struct error *err)
{
    const struct raw_assignment *a = g->assignment;
    const size_t n_bins = g->job.plan->n_families * COUNTER_BINS, n = g->n_workers;
    struct phase phase = phase_begin("prepare", "computing the counters", n_bins);
    for (struct wave w = {g, work, 0, 0}; w.first < n_bins; w.first = w.end) {
        const size_t last = smaller(n_bins, w.first + COUNTER_BINS);
        for (uint64_t bytes = 0; w.end < last && (w.end < w.first + n || bytes < n * WAVE_BYTES); w.end++)
            bytes += spool_bytes(&g->records.spool, w.end);
        TRY(parallel_for(n, w.end - w.first, work_in_wave, &w, err));
        for (size_t t = 0; g->job.values && t < n; t++)
            TRY(counter_values_send(&g->workers[t].outbox, &g->exchange, err));
        phase_tell(&phase, w.end);
        if (a->progress) TRY(a->progress(a->arg, 0, 0, err));
    }
    return ST_OK;
}

/* Looks in all bins for rows that earlier runs have counted already (bin_survey()), if any counter needs that.
 * Collective. */
static enum status survey(struct file_counting *g, struct error *err)
{
    if (!memchr(g->job.is_surveyed, true, g->job.plan->n)) return ST_OK;
    return team_agree(g->job.team, run_waves(g, bin_survey, err), err);
}

static size_t family_of(const struct counter_plan *plan, size_t i)
{
    size_t f = 0;
    while (plan->families[f].first + plan->families[f].family.n <= i) f++;
    return f;
}

/* ---- the verdicts on old rows ---- */

static void add_evidence(void *own, void *all)
{
    overlap_evidence_add(all, own);
}

static enum status find_verdicts(struct file_counting *g, struct error *err)
{
    const struct counter_plan *plan = g->job.plan;
    for (size_t i = 0; i < plan->n; i++)
        g->job.is_surveyed[i] =
            overlap_needs_verdict(counter_plan_newest(plan, i), g->records.spans[family_of(plan, i)].first);
    TRY(survey(g, err));
    for (size_t i = 0; i < plan->n; i++) {
        const struct overlap o = {.cfg = plan->counters[i], .snapshots = plan->snapshots[i]};
        struct overlap_evidence own = {0}, all = {0};
        if (!g->job.is_surveyed[i]) continue;
        for (size_t t = 0; t < g->n_workers; t++) {
            overlap_evidence_add(&own, &g->workers[t].counters[i].evidence);
            /* Drops the events that were collected for the prior's mean. Which events the stored mean lacks depends on
             * `are_new`, whether old rows are late or repeated, and that is only decided below. */
            counter_first_events_close(&g->workers[t].counters[i].unseen);
        }
        TRY(team_fold(g->job.team, &all, sizeof all, add_evidence, &own, err));
        g->job.are_new[i] = overlap_are_new(&o, &all, g->records.spans[family_of(plan, i)].first);
    }
    return ST_OK;
}

/* ---- priors ---- */

static enum status merge_prior(void *arg, UNUSED size_t from, struct text state, UNUSED struct error *err)
{
    counter_first_events_merge(arg, state);
    return ST_OK;
}

/* Merges every process's first events of the log, from which a mean's prior is computed, into the leader's `first`.
 * Collective. */
static enum status gather_events(const struct team *team, struct counter_first_events *first, struct error *err)
{
    struct buffer state = {0};
    enum status st = team_agree(team, counter_first_events_save(first, &state, err), err);
    counter_first_events_close(first);
    if (st == ST_OK) st = team_gather(team, &state, merge_prior, first, err);
    buffer_close(&state);
    return st;
}

/* Writes to `out` the new state of counter i's prior, the value towards which its mean is smoothed. It consists of
 * the newest stored state, plus the events that bin_survey() has found to be missing there. Collective. */
static enum status extend_prior(const struct file_counting *g, size_t i, struct buffer *out, struct error *err)
{
    const struct team *team = g->job.team;
    struct counter_first_events all = {0};
    enum status st = ST_OK;
    for (size_t t = 0; st == ST_OK && t < g->n_workers; t++) {
        st = counter_first_events_save(&g->workers[t].counters[i].unseen, out, err);
        if (st == ST_OK) counter_first_events_merge(&all, (struct text){out->text, out->n});
        buffer_clear(out);
    }
    st = team_agree(team, st, err);
    if (st == ST_OK) st = gather_events(team, &all, err);
    counter_first_events_merge(&all, counter_plan_newest(g->job.plan, i)->prior);
    if (st == ST_OK) st = team_agree(team, counter_first_events_save(&all, out, err), err);
    counter_first_events_close(&all);
    return st;
}

static enum status find_prior(struct file_counting *g, size_t i, struct error *err)
{
    const struct team *team = g->job.team;
    struct counter_first_events *first = &g->records.first[i];
    struct buffer *state = &g->prior_bytes[i];
    TRY(gather_events(team, first, err));
    if (g->job.plan->snapshots[i].n) {
        const double last = g->records.spans[family_of(g->job.plan, i)].last;
        TRY(extend_prior(g, i, state, err));
        counter_first_events_unite(first, (struct text){state->text, state->n});
        counter_first_events_cut(first, g->job.cut.before);
        if (g->holds_back) counter_first_events_cut(first, nextafter(last, INFINITY));
    }
    buffer_clear(state);
    TRY(team_agree(team, counter_first_events_save(first, state, err), err));
    TRY(team_tell(team, state, err));
    g->job.priors[i] = (struct text){state->text, state->n};
    return ST_OK;
}

static enum status find_priors(struct file_counting *g, struct error *err)
{
    const struct counter_plan *plan = g->job.plan;
    for (size_t i = 0; i < plan->n; i++)
        g->job.is_surveyed[i] = counter_learns_prior(plan->counters[i]) && has_old_rows(g, family_of(plan, i));
    TRY(survey(g, err));
    for (size_t i = 0; i < plan->n; i++)
        if (counter_learns_prior(plan->counters[i])) TRY(find_prior(g, i, err));
    return ST_OK;
}

/* ---- the bins ---- */

/* Counts all bins of rows, and sends each row's values to the process that has read it. Collective. `st` is this
 * process's status so far. */
static enum status count_bins(struct file_counting *g, enum status st, struct error *err)
{
    const struct bins_job *job = &g->job;
    const struct counter_plan *plan = job->plan;
    for (size_t i = 0; st == ST_OK && job->take && !team_self(job->team) && i < plan->n; i++)
        if (job->priors[i].n)
            st = job->take(job->arg, plan->which[i], counter_prior_key(plan->counters[i]), job->priors[i], err);
    struct parcel_inbox inbox = {.n_threads = g->n_workers,
                                 .memory = counter_round_bytes(plan),
                                 .take = counter_values_take,
                                 .arg = job->values};
    g->exchange = (struct record_exchange){
        .team = job->team, .memory = counter_round_bytes(plan), .take = parcel_inbox_add, .arg = &inbox};
    if (st == ST_OK) st = record_exchange_begin(&g->exchange, err);
    st = record_exchange_end(&g->exchange, st == ST_OK ? run_waves(g, bin_count, err) : st, err);
    spool_close(&g->records.spool);
    return parcel_inbox_finish(&inbox, job->team, st, err);
}

/* ---- snapshots ---- */

static enum status open_drafts(struct file_counting *g, struct error *err)
{
    const struct counter_plan *plan = g->job.plan;
    for (struct bin_worker *w = g->workers; w < g->workers + g->n_workers; w++)
        for (size_t k = 0; k < plan->n_families; k++) {
            const struct planned_family *f = &plan->families[k];
            TRY(snapshot_draft_open(f->family, g->job.writer, &w->drafts[k], err));
            for (size_t i = 0; i < f->family.n; i++) {
                struct drafted_counter *c = &w->drafts[k].counters[i];
                c->snapshot.times = file_counting_times(g, k, f->first + i);
                c->snapshot.times.folded = -(double)INFINITY;
                c->snapshot.columns = plan->columns;
                c->snapshot.is_by_key = f->is_by_key;
                c->old_until = counter_plan_newest(plan, f->first + i)->times.latest;
            }
        }
    return ST_OK;
}

/* Merges the descriptions of stored counter states (data/counters/snapshots.h) in `parts` into one for each counter.
 * Before that, each covers only some of the counter's groups. */
static enum status unite_parts(const struct file_counting *g, struct buffer *parts, struct error *err)
{
    const struct counter_plan *plan = g->job.plan;
    struct buffer united = {.failed = parts->failed};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < plan->n; i++)
        st =
            counter_past_unite((struct text){parts->text, parts->n}, plan->counters[i], g->job.priors[i], &united, err);
    buffer_close(parts);
    *parts = united;
    return st;
}

/* Counts this process's groups, and writes their states to a file of its own. `own` gets the description of what
 * that file holds (data/counters/snapshots.h). Collective. */
static enum status write_own_file(struct file_counting *g, struct buffer *own, struct error *err)
{
    struct counter_keeper *k = g->keeper;
    struct state_writer writer;
    enum status st = state_writer_open(k->folder, k->is_named, &writer, err);
    if (st != ST_OK) return count_bins(g, st, err);
    writer.watcher = k->watcher;
    g->job.writer = &writer;
    st = count_bins(g, open_drafts(g, err), err);
    g->job.writer = NULL;
    if (st != ST_OK) return state_writer_close(&writer, st, own, &k->files, err);
    for (size_t t = 0; t < g->n_workers; t++)
        for (size_t f = 0; f < g->job.plan->n_families; f++) snapshot_draft_finish(&g->workers[t].drafts[f], own);
    st = unite_parts(g, own, err);
    return team_agree(g->job.team, state_writer_close(&writer, st, own, &k->files, err), err);
}

/* Receives from one process the description of the counter states that it has written (data/counters/snapshots.h).
 * Appends that to keeper->snapshots, and the process's state file to keeper->files. The file's id and size are
 * derived from the list of blocks in the description. */
static enum status take_part(void *keeper, UNUSED size_t from, struct text part, struct error *err)
{
    struct counter_keeper *k = keeper;
    struct state_file file = {.fd = -1};
    buffer_add(&k->snapshots, part.s, part.n);
    for (struct counter_snapshot s; counter_past_next(&part, &s);)
        for (size_t i = 0; !s.slot && i < s.n_blocks; i++) {
            file.id = s.blocks[i].file;
            file.bytes += s.blocks[i].bytes;
        }
    state_file_name_in(&file, k->folder);
    return file.bytes ? state_files_add(&k->files, &file, err) : ST_OK;
}

struct repeats {
    uint64_t n_repeated, n_old;
};

static void add_repeats(void *own, void *all)
{
    ((struct repeats *)all)->n_repeated += ((const struct repeats *)own)->n_repeated;
    ((struct repeats *)all)->n_old += ((const struct repeats *)own)->n_old;
}

/* Warns if only a few rows were taken for repeats of rows that an earlier run has counted. Real repeats come in
 * bulk, when a file is read again. A few among many late rows may be different rows that only look alike, and that
 * now go uncounted. */
static enum status warn_of_few_repeats(const struct file_counting *g, size_t i, struct error *err)
{
    const struct counter_plan *plan = g->job.plan;
    const struct snapshot_totals *before = &counter_plan_newest(plan, i)->totals;
    const size_t f = family_of(plan, i);
    struct repeats own = {0}, all = {0};
    if (!has_old_rows(g, f)) return ST_OK;
    for (const struct bin_worker *w = g->workers; w < g->workers + g->n_workers; w++) {
        own.n_repeated += w->counters[i].n_repeated;
        own.n_old += w->drafts[f].counters[i - plan->families[f].first].n_old;
    }
    TRY(team_fold(g->job.team, &all, sizeof all, add_repeats, &own, err));
    if (team_self(g->job.team) || !all.n_repeated || all.n_repeated == before->n_marks) return ST_OK;
    if (all.n_old > before->n_pending + all.n_repeated)
        read_warn((struct read_warning){.subject = plan->counters[i]->name, .topic = "hot"},
                  "hot start: counter/%s skips %zu rows as repeats, because the earlier run had rows "
                  "with the same time, ids and labels; if they are new rows, log more precise times",
                  plan->counters[i]->name, (size_t)all.n_repeated);
    return ST_OK;
}

static enum status count_and_keep(struct file_counting *g, struct error *err)
{
    const struct team *team = g->job.team;
    struct counter_keeper *k = g->keeper;
    struct buffer own = {0};
    if (k->most_pending)
        TRY(counter_timeline_horizon(&g->timeline, g->job.plan, team, k->most_pending, &g->job.cut.horizon, err));
    enum status st = write_own_file(g, &own, err);
    if (st == ST_OK) st = team_gather(team, &own, take_part, k, err);
    buffer_close(&own);
    if (st == ST_OK) st = team_agree(team, team_self(team) ? ST_OK : unite_parts(g, &k->snapshots, err), err);
    for (size_t i = 0; st == ST_OK && i < g->job.plan->n; i++) st = warn_of_few_repeats(g, i, err);
    if (st != ST_OK || team_self(team)) counter_keeper_clear(k);
    return st;
}

enum status file_counting_run(struct file_counting *g, struct error *err)
{
    if (file_counting_has_old_rows(g))
        TRY(counter_timeline_repeats(&g->timeline, g->job.plan, g->job.team, &g->job.again, err));
    TRY(find_verdicts(g, err));
    TRY(find_priors(g, err));
    return g->keeper ? count_and_keep(g, err) : count_bins(g, ST_OK, err);
}

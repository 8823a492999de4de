/* Passes the states of counters on to a hot start. They come from a finished run's snapshots, from a followed job's
 * counts, or from the files of a run that stored neither. */
#include "worker/counters/inherit.h"

#include <math.h>
#include <string.h>

#include "common/base/log.h"
#include "common/config/config.h"
#include "common/config/seen.h"
#include "data/counters/overlap.h"
#include "data/counters/stored/rewrite.h"
#include "worker/counters/fates.h"
#include "common/config/same_meaning.h"
#include "data/feature/schema_plan.h"
#include "data/prepared/follow/joins/join_state.h"
#include "data/prepared/learnt/changed.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/retrieval/catalogue.h"
#include "worker/hot/plan/hot_names.h"
#include "worker/hot/plan/hot_plan.h"
#include "worker/session/session.h"
#include "worker/state/part_functions.h"
#include "worker/upgrade/counters.h"

struct inheriting {
    const struct settings *now;
    struct ckpt *ckpt;
    struct counter_fates fates;
    struct carried *old; /* the counters' states and erased ids that the earlier run stored */
    struct buffer after; /* a followed job's counts, written as snapshots */
    struct buffer past;  /* the counters' stored states that the new run starts from */
};

static bool is_excluded(const struct settings *s, const struct counter_cfg *cfg)
{
    for (size_t i = 0; i < s->hot_start.exclude.n; i++)
        if (hot_fits_counter(s->hot_start.exclude.v[i], cfg)) return true;
    return false;
}

/* Whether the new run of a hot start inherits this counter's states. It inherits none from a pretraining, because
 * the pretraining's data is another log, and not the earlier part of this one. */
static bool is_wanted(const struct inheriting *g, const struct counter_cfg *cfg)
{
    const struct settings *now = g->now;
    if (now->pretrain.settings || now->hot_start.mode == HOT_COLD) return false;
    if (counter_is_untimed(cfg) || is_excluded(now, cfg)) return false;
    const struct counter_cfg *heir = counter_named(&now->data, cfg->name);
    return heir && g->fates.v[heir - now->data.counters].earlier;
}

/* ---- a followed job ---- */

static enum status list_group(void *groups, uint64_t key, struct text state, struct error *err)
{
    struct buffer *b = groups;
    counter_groups_add(b, key, state);
    return b->failed ? mem_error(err, "the states of counters", b->n) : ST_OK;
}

static enum status write_groups(struct inheriting *g, const struct counter_cfg *cfg, struct snapshot_times times,
                                struct text groups, struct error *err)
{
    struct state_writer writer;
    struct buffer own = {0};
    TRY(state_writer_open(state_files_temporary_folder(&g->now->data), false, &writer, err));
    enum status st = counter_past_of_groups(cfg, times, groups, &writer, &own, err);
    st = state_writer_close(&writer, st, &own, &g->old->files, err);
    if (st == ST_OK) buffer_add(&g->after, own.text, own.n);
    buffer_close(&own);
    return g->after.failed ? mem_error(err, "the states of counters", g->after.n) : st;
}

/* Converts a followed job's states of counter i to a snapshot, the stored form that a hot start inherits. If that
 * job was itself hot-started and has counted no rows of its own yet, the snapshot that it inherited is passed on
 * instead. */
static enum status add_counts(struct inheriting *g, const struct followed_counts *counts, size_t i, struct error *err)
{
    const struct counter_cfg *cfg = &g->fates.then->data.counters[i];
    const struct counter_snapshots before = counter_past_find(g->old->before.snapshots, cfg);
    struct snapshot_times times = {NAN, NAN, followed_counts_until(counts, i), NAN, 0, 0};
    if (before.n && isnan(times.latest)) {
        counter_past_hand_on(&before.v[before.n - 1], cfg, &g->after);
        return g->after.failed ? mem_error(err, "the states of counters", g->after.n) : ST_OK;
    }
    if (before.n) times.latest = fmax(times.latest, before.v[before.n - 1].times.latest);
    struct buffer groups = {0};
    enum status st = followed_counts_visit(counts, i, false, list_group, &groups, err);
    if (st == ST_OK) st = write_groups(g, cfg, times, (struct text){groups.text, groups.n}, err);
    buffer_close(&groups);
    return st;
}

static enum status read_job(struct inheriting *g, struct error *err)
{
    const struct data_cfg *data = &g->fates.then->data;
    const struct log_clock no_clock = {0};
    struct join_state *joins;
    enum status st = join_state_open(g->fates.then, join_state_stored(g->ckpt), &no_clock, &joins, err);
    for (size_t i = 0; st == ST_OK && i < data->n_counters; i++)
        if (is_wanted(g, &data->counters[i])) st = add_counts(g, join_state_counts(joins), i, err);
    join_state_close(joins);
    return st;
}

static enum status read_old_files(struct inheriting *g, struct error *err)
{
    struct settings *then = g->fates.then;
    bool *wanted = arena_take(then->arena, then->data.n_counters, sizeof *wanted);
    if (!wanted) return mem_error(err, "counters", then->data.n_counters);
    for (size_t i = 0; i < then->data.n_counters; i++) wanted[i] = is_wanted(g, &then->data.counters[i]);
    return upgrade_count_files(&(struct uncounted_run){g->ckpt, then, wanted, g->old}, err);
}

/* ---- any run ---- */

static enum status find_last_states(struct inheriting *g, struct text *out, struct error *err)
{
    const struct data_cfg *data = &g->fates.then->data;
    bool wants_any = false;
    for (size_t i = 0; i < data->n_counters; i++) wants_any |= is_wanted(g, &data->counters[i]);
    *out = g->old->after.snapshots;
    if (!wants_any || g->old->after.stored.n || !data->train.files.n) return ST_OK;
    TRY(join_state_stored(g->ckpt).state.n ? read_job(g, err) : read_old_files(g, err));
    *out = g->after.n ? (struct text){g->after.text, g->after.n} : g->old->after.snapshots;
    return ST_OK;
}

/* Passes a counter's last snapshot (its stored states) on to the new run. If that snapshot includes rows of the run
 * that wrote it, the snapshot from before that run is passed on too. A new run that reads those rows again needs it,
 * so as not to count them twice. */
static void add_snapshots(struct inheriting *g, const struct counter_cfg *cfg, struct text after)
{
    const struct counter_snapshots last = counter_past_find(after, cfg);
    const struct counter_snapshots before = counter_past_find(g->old->before.snapshots, cfg);
    if (!last.n) return;
    const struct snapshot_times *times = &last.v[0].times;
    size_t n = times->folded >= times->first ? before.n : 0;
    while (n && before.v[n - 1].times.first == times->first) n--;
    const struct counter_cfg *heir = counter_named(&g->now->data, cfg->name);
    if (n) counter_past_hand_on(&before.v[n - 1], heir, &g->past);
    counter_past_hand_on(&last.v[0], heir, &g->past);
}

/* Raises *latest to the time of the latest row that the item catalogue was collected from. */
static enum status find_latest_row(const struct inheriting *g, double *latest, struct error *err)
{
    const struct named_array *a = ckpt_find_state(g->ckpt, CATALOGUE_ARRAY);
    struct catalogue *c;
    if (!a || a->type != DTYPE_U8 || !seen_clock(&g->fates.then->data)) return ST_OK;
    TRY(catalogue_unpack((struct text){a->data, a->rows}, &c, err));
    double time = catalogue_last_time(c);
    for (enum rest_kind k = 0; k < N_RESTS; k++) time = fmax(time, catalogue_last_time(catalogue_rest(c, k)));
    if (isfinite(time)) *latest = fmax(*latest, time);
    catalogue_destroy(c);
    return ST_OK;
}

/* Raises *latest to the time of the latest row that the checkpoint has learnt. A model without counters and
 * catalogue records that too. */
static enum status find_latest_learnt(struct ckpt *ckpt, double *latest, struct error *err)
{
    struct learnt *record;
    TRY(learnt_create(&record, err));
    enum status st = learnt_read(record, ckpt, LEARNT_ARRAY, err);
    for (size_t i = 0; st == ST_OK && i < record->n_samples; i++)
        if (isfinite(record->samples[i].head.last)) *latest = fmax(*latest, record->samples[i].head.last);
    learnt_destroy(record);
    return st;
}

/* Copies the earlier run's list of erased ids to the new run. Their rows stay excluded up to the time of that run's
 * latest row. Later rows with such an id count as new activity, and are used. */
static enum status inherit_erasures(const struct inheriting *g, double latest, struct carried *into, struct error *err)
{
    struct erased_ids erased = g->old->erased;
    if (!erased.n) return ST_OK;
    TRY(find_latest_row(g, &latest, err));
    TRY(find_latest_learnt(g->ckpt, &latest, err));
    double *until = arena_take(g->fates.then->arena, erased.n + 1, sizeof *until);
    if (!until) return mem_error(err, "erased ids", erased.n);
    for (size_t i = 0; i < erased.n; i++)
        until[i] = isinf(erased.until[i]) && !isnan(latest) ? latest : erased.until[i];
    erased.until = until;
    return carried_set_erased(into, erased, err);
}

static enum status open_old(struct inheriting *g, struct error *err)
{
    TRY(counter_fates_open(g->now, g->ckpt, &g->fates, err));
    TRY(carried_create(&g->fates.then->data, g->fates.then->arena, &g->old, err));
    return carried_read(g->old, g->ckpt, err);
}

static enum status inherit_only_erasures(struct inheriting *g, double known_until, struct carried *into,
                                         struct error *err)
{
    TRY(ckpt_read_state(g->ckpt, err));
    if (!ckpt_erased_ids(g->ckpt).n) return ST_OK;
    TRY(open_old(g, err));
    const double counted = carried_latest(&g->fates.then->data, g->old->after.snapshots);
    return inherit_erasures(g, fmax(counted, known_until), into, err);
}

enum status inherit_erased_ids(const struct settings *s, const char *run, double known_until, struct carried *into,
                               struct error *err)
{
    struct inheriting g = {.now = s};
    char *path;
    TRY(ckpt_resolve_to_load(run, NULL, NULL, &path, err));
    enum status st = ckpt_open_to_load(path, &g.ckpt, err);
    mem_free(path);
    if (st == ST_OK) st = inherit_only_erasures(&g, known_until, into, err);
    counter_fates_close(&g.fates);
    ckpt_close(g.ckpt);
    return st;
}

static enum status inherit(struct inheriting *g, struct carried *into, struct error *err)
{
    struct text after;
    TRY(open_old(g, err));
    const struct data_cfg *data = &g->fates.then->data;
    TRY(find_last_states(g, &after, err));
    for (size_t i = 0; i < data->n_counters; i++)
        if (is_wanted(g, &data->counters[i])) add_snapshots(g, &data->counters[i], after);
    if (g->past.failed) return mem_error(err, "the states of counters", g->past.n);
    TRY(inherit_erasures(g, carried_latest(data, after), into, err));
    if (!counters_read_earlier_rows(&g->now->data)) return ST_OK;
    const struct text past = {g->past.text, g->past.n};
    for (size_t i = 0; i < g->old->files.n; i++)
        if (counter_past_uses_file(past, g->old->files.v[i].id))
            TRY(state_files_add(&into->files, &g->old->files.v[i], err));
    return carried_set_states(into, &into->before, past, err);
}

enum status inherit_counters(struct run_parts *state, struct ckpt *from, struct error *err)
{
    const struct settings *s = state->settings;
    struct inheriting g = {.now = s, .ckpt = from};
    if (!from) return ST_OK;
    if (!counters_read_earlier_rows(&s->data) && !ckpt_erased_ids(from).n) return ST_OK;
    enum status st = inherit(&g, state->carried, err);
    buffer_close(&g.after);
    buffer_close(&g.past);
    counter_fates_close(&g.fates);
    return st == ST_OK ? st : error_wrap(err, st, "hot_start.from");
}

/* ---- the lines of the plan ---- */

static struct hot_note describe_snapshots(const struct hot_plan *p, const struct carried *c,
                                          const struct counter_cfg *cfg)
{
    const struct counter_snapshots before = counter_past_find(c->before.snapshots, cfg);
    const struct counter_snapshots after = counter_past_find(c->after.snapshots, cfg);
    if (c->is_recounted) return note_restarted("data.train has all files that were counted", false);
    if (!before.n) return note_restarted("the checkpoint has no states of it", true);
    const struct counter_snapshot *s = &before.v[before.n - 1];
    const size_t n = s->totals.n_groups + (s->prior.n > 0);
    struct hot_note note = note_loaded(arena_printf(p->arena, "%zu states", n));
    const struct snapshot_times *own = &after.v[0].times;
    if (!after.n) return note;
    const char *why = overlap_warning(s, own->first, own->first_row, after.v[0].columns);
    note.warns = why != NULL;
    if (why) note.reason = arena_printf(p->arena, "%zu states, but %s", n, why);
    return note;
}

/* Returns the reason why a counter starts from zero. A hint is added only if following it would keep the states. */
static const char *why_restarted(const struct hot_plan *p, const struct counter_cfg *cfg, struct counter_fate fate)
{
    if (!fate.changed_key) return "the checkpoint has no such counter";
    if (!fate.may_be_declared) return arena_printf(p->arena, "its definition has changed (%s)", fate.changed_key);
    return arena_printf(p->arena, "its definition has changed (%s); if it counts the same as before, %s",
                        fate.changed_key, same_meaning_hint(p->arena, &p->then->hot_start, "counter/", cfg->name));
}

static struct hot_note describe_counter(const struct hot_plan *p, const struct session *s,
                                        const struct counter_cfg *cfg, struct counter_fate fate)
{
    if (p->settings->pretrain.settings && !s->continues_job) return note_restarted("pretraining has other data", false);
    if (!fate.earlier) return note_restarted(why_restarted(p, cfg, fate), true);
    if (s->continues_job) return note_loaded("");
    if (p->settings->hot_start.mode == HOT_COLD) return note_restarted("mode none", false);
    if (is_excluded(p->settings, cfg)) return note_restarted("in hot_start.exclude", false);
    return describe_snapshots(p, s->spec.carried, cfg);
}

void describe_counters(const struct run_parts *state, struct state_notes *out)
{
    const struct hot_plan *plan = state->plan;
    const struct session *s = state->session;
    const struct data_cfg *data = &plan->settings->data;
    const struct carried *c = s->spec.carried;
    struct counter_fates fates = {0};
    struct error why;
    if (!c) return;
    /* The same checkpoint was already read successfully when the run started, so this can fail only for lack of
     * memory. */
    bool has_fates = counter_fates_open(plan->settings, plan->ckpt, &fates, &why) == ST_OK;
    if (!has_fates) log_line(LOG_WARN, "hot", "hot start: the plan lacks the counters: %s", why.text);
    for (size_t i = 0; has_fates && i < data->n_counters; i++) {
        const struct counter_cfg *cfg = &data->counters[i];
        if (session_keeps_states(s, cfg))
            state_note(out, arena_printf(plan->arena, "counter/%s", cfg->name),
                       describe_counter(plan, s, cfg, fates.v[i]));
    }
    counter_fates_close(&fates);
    if (c->erased.n)
        state_note(out, "erasures", note_loaded(arena_printf(plan->arena, "%zu ids", c->erased.n)));
    else if (ckpt_last_erasure(plan->ckpt).mark && !s->continues_job)
        state_note(out, "erasures",
                   note_restarted("the checkpoint is from a release that did not list the erased "
                                  "ids; run `mtps forget` on the new run too",
                                  true));
}

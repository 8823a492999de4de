/* Updates the catalogue and the histories (pass_items.h). After each pass, every item has the column values that the
 * current side tables give it. Reading the tables again therefore changes nothing, so the job may do that whenever
 * it restarts from a checkpoint. */
#include "worker/follow/pass_items.h"

#include <string.h>

#include "common/base/notice.h"
#include "common/config/config.h"
#include "data/feature/values/side_table.h"
#include "data/prepared/items/collect.h"
#include "worker/retrieval/session_retrieval.h"
#include "worker/retrieval/session_trends.h"

/* Returns the current step, counted like the last_step of embedding rows. */
static uint64_t current_step(const struct follow_run *f)
{
    return f->run.state.past.steps + f->run.state.step;
}

/* ---- before a pass ---- */

/* At the leader. Gives the current side tables, and sets *is_due if the catalogue must read them. It must if their
 * paths have changed, since the job's copies are named by their contents. It also must after a set-aside pass was
 * accepted, because that pass may have been joined with older tables. */
static enum status find_tables(struct follow_run *f, const struct follow_pass *p, const struct data_cfg **data,
                               bool *is_due, struct error *err)
{
    struct buffer files = {0}, *before = &f->stage->log.joined_files;
    TRY(join_state_tables(f->stage->log.joins, NULL, data, err));
    for (size_t j = 0; j < (*data)->n_joins; j++) {
        const struct join_cfg *join = &(*data)->joins[j];
        for (size_t i = 0; !join->events.given && i < join->source.files.n; i++)
            buffer_printf(&files, "%s\n", join->source.files.v[i]);
    }
    if (files.failed) return mem_error(err, "the catalogue's side tables", files.n);
    *is_due = files.n && (p->accepted || !before->n || strcmp(files.text, before->text) != 0);
    buffer_close(before);
    *before = files;
    return ST_OK;
}

/* At the leader. Returns a cap on the row times that the catalogue records, so that a row with a wrong clock cannot
 * lie far in the future. It is a little after the log's current time, or the current step if there is no data.time. */
static double latest_believed(const struct follow_run *f, const struct follow_pass *p)
{
    const struct log_state *log = &f->stage->log;
    const struct log_clock *clock = join_state_clock(log->joins);
    if (!f->settings->data.time.text) return (double)current_step(f);
    double now = log_clock_now(clock);
    if (log->time.verdict != TIME_AHEAD) now = fmax(now, p->record->pass.latest);
    return isnan(now) ? (double)INFINITY : now + log_clock_reach(clock);
}

/* Whether an item has been erased, and so must not enter the catalogue again. A log lags, so rows with the item go
 * on arriving after it was taken down. */
static bool is_erased(void *catalogue, const struct catalogue *c, size_t place)
{
    const uint64_t mark = side_table_erased_mark(side_table_hash(catalogue_id(c, place)));
    return key_set_find(catalogue_erased(catalogue), mark) != SET_NONE;
}

static enum status add_items(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    struct catalogue *c = f->spec->session->catalogue;
    const struct collection into = {
        .catalogue = c, .step = current_step(f), .times_by_step = !f->settings->data.time.text};
    double latest = leads(&f->run) ? latest_believed(f, p) : 0;
    TRY(crew_tell(f->spec->crew, &latest, sizeof latest, "the catalogue", err));
    catalogue_drop_rests(c);
    catalogue_limit_time(c, latest);
    TRY(collect_pass(p->data, &into, err));
    catalogue_limit_time(c, latest);
    if (!catalogue_erased(c)->n) return ST_OK;
    return team_agree(f->spec->session->team, catalogue_remove(c, is_erased, c, err), err);
}

enum status pass_items_before(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    struct session *s = f->spec->session;
    const struct data_cfg *tables = NULL;
    bool is_due = false;
    if (!s->catalogue) return ST_OK;
    enum status st = leads(&f->run) ? find_tables(f, p, &tables, &is_due, err) : ST_OK;
    TRY(team_agree(s->team, st, err));
    TRY(crew_tell(f->spec->crew, &is_due, sizeof is_due, "the catalogue", err));
    if (is_due && f->settings->retrieve->catalogue == CATALOGUE_TABLE) TRY(session_join_items(s, tables, err));
    TRY(add_items(f, p, err));
    if (is_due) TRY(session_join_items(s, tables, err));
    TRY(team_agree(s->team, session_renew_items(s, err), err));
    return session_trends_of_pass(s, p->data, err);
}

/* ---- after it ---- */

static bool is_old(void *least_step, const struct catalogue *c, size_t place)
{
    return catalogue_step(c, place) < *(const uint64_t *)least_step;
}

static bool has_only_old_rows(void *least_step, const struct catalogue *c, size_t place)
{
    return catalogue_has_rows(c, place) && is_old(least_step, c, place);
}

/* Removes the items that have had no row in the log for the time evict.unseen of the items' embedding table. Being
 * sampled as a negative does not count as a row. With `catalogue: table`, none is removed. With `catalogue: both`, a
 * removed item that the side table still lists comes back as a new item. */
static enum status remove_old_items(struct follow_run *f, struct error *err)
{
    struct session *s = f->spec->session;
    const char *table = s->schema->table_names[s->schema->features[item_feature(s->schema)].table];
    const enum catalogue_source source = f->settings->retrieve->catalogue;
    catalogue_leaves *leaves = source == CATALOGUE_BOTH ? has_only_old_rows : is_old;
    double period = source != CATALOGUE_TABLE ? model_tables_cfg(f->settings, table).evict.unseen : 0;
    uint64_t least = leads(&f->run) ? log_state_expired(&f->stage->log, period) : 0;
    size_t n = catalogue_size(s->catalogue);
    TRY(crew_tell(f->spec->crew, &least, sizeof least, "the catalogue", err));
    enum status st = catalogue_remove(s->catalogue, leaves, &least, err);
    if (st == ST_OK && catalogue_size(s->catalogue) < n) st = session_renew_items(s, err);
    return team_agree(s->team, st, err);
}

/* Returns after how many idle seconds the history of a user, or of another group, is dropped; 0 means never. It is
 * the longest time for which any embedding table or timed list counter remembers an id, so that a user who is still
 * known keeps the seen items. */
static double history_period(const struct settings *s)
{
    double period = 0;
    for (size_t i = 0; i < s->n_tables; i++) {
        if (s->tables[i].evict.unseen == 0) return 0;
        period = fmax(period, s->tables[i].evict.unseen);
    }
    for (size_t i = 0; i < s->data.n_counters; i++) {
        const struct counter_cfg *c = &s->data.counters[i];
        if (c->kind != COUNTER_LIST || counter_is_untimed(c)) continue;
        if (c->gap == 0) return 0;
        period = fmax(period, c->gap);
    }
    return period;
}

static enum status expire_histories(struct follow_run *f, struct error *err)
{
    const double period = history_period(f->settings), lag = period / 10;
    struct session *s = f->spec->session;
    struct histories_expiry steps = {.now = current_step(f)};
    if (period == 0) return ST_OK;
    if (leads(&f->run)) {
        steps.expired = log_state_expired(&f->stage->log, period);
        steps.overdue = log_state_expired(&f->stage->log, period + lag);
    }
    TRY(crew_tell(f->spec->crew, &steps, sizeof steps, "the histories", err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < s->histories.n; i++) st = histories_expire(&s->histories.v[i], steps, err);
    return team_agree(s->team, st, err);
}

static enum status limit_histories(struct follow_run *f, struct error *err)
{
    struct histories *h = &f->spec->session->histories;
    for (struct counter_histories *c = h->v; c < h->v + h->n; c++) {
        size_t n = c->groups.n;
        TRY(histories_limit(c, f->settings->data.join_memory / h->n, err));
        if (c->groups.n < n && leads(&f->run))
            notice(NOTICE_COUNTERS_FULL,
                   "counter %s has reached data.join_memory, "
                   "so the %zu least recently seen groups are forgotten",
                   c->cfg->name, n - c->groups.n);
    }
    return ST_OK;
}

enum status pass_items_after(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    struct session *s = f->spec->session;
    const struct collection into = {.histories = &s->histories};
    if (s->histories.n) {
        TRY(collect_pass(p->data, &into, err));
        TRY(expire_histories(f, err));
        TRY(team_agree(s->team, limit_histories(f, err), err));
    }
    return s->catalogue ? remove_old_items(f, err) : ST_OK;
}

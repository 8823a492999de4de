#include "cli/eval/outcomes.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/os/control_group.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/funnel.h"
#include "data/feature/values/values.h"
#include "data/raw/raw.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/list_queries.h"
#include "serve/score/score_rows.h"
#include "worker/session/signals.h"

#define WHAT "the outcomes of the test rows"

static size_t threads_of(const struct settings *s)
{
    return s->cluster.threads ? s->cluster.threads : usable_cores();
}

static enum status goes_on(UNUSED void *arg, struct error *err)
{
    return signals_stopping()
               ? error_set(err, ST_STOPPED, "stopped during the comparison")
               : ST_OK;
}

static enum status files_differ(struct error *err)
{
    error_set(err, ST_MISMATCH,
              "the test files changed while the workers were reading them");
    return error_hint(err, ST_MISMATCH, "run the same command again");
}

/* ---- rows ---- */

struct scoring {
    const struct from_bundle_spec *spec;
    const struct team *team;
    double told_at; /* when the progress was last logged */
    struct row_outcomes *out;
    struct expr *time; /* NULL: the bundle knows no time */
    struct expr_scratch *scratch;
    const char **columns; /* [n_columns] of the time */
    size_t n_columns;
};

/* Without counters, the test rows need not have the time. */
static enum status parse_optional_time(struct scoring *s, const struct text_cfg *clock,
                                       struct error *err)
{
    struct raw_columns columns;
    struct data_cfg data = s->spec->settings->data;
    data.n_joins = data.n_counters = 0; /* the files of side tables may be gone */
    TRY(raw_columns_read(&data, s->spec->source, &columns, err));
    enum status st = expr_parse(clock, columns.names, columns.n, &s->time, err);
    raw_columns_close(&columns);
    if (st != ST_OK) s->time = NULL;
    return st == ST_USAGE ? ST_OK : st;
}

static enum status open_time(struct scoring *s, struct error *err)
{
    const struct mtps_model *m = s->spec->model;
    const struct text_cfg *clock = seen_clock(&m->settings->data);
    const struct raw_columns *log = &m->history.log_columns;
    if (clock && m->counters.n)
        TRY(expr_parse(clock, log->n ? log->names : NULL, log->n, &s->time, err));
    else if (clock && !isnan(m->learnt_until))
        TRY(parse_optional_time(s, clock, err));
    if (!s->time) return ST_OK;
    s->n_columns = expr_n_columns(s->time);
    s->columns = mem_array(s->n_columns + 1, sizeof *s->columns);
    if (!s->columns) return mem_error(err, WHAT, s->n_columns * sizeof *s->columns);
    for (size_t i = 0; i < s->n_columns; i++) s->columns[i] = expr_column(s->time, i);
    return expr_scratch_create(&s->scratch, err);
}

/* It is NaN for a position that starts again with each user, which says nothing about what a model knows. */
static double time_of(const struct scoring *s, const struct text *cells)
{
    struct value v;
    struct error ignored;
    double time = NAN;
    if (expr_eval(s->time, cells, s->scratch, &v, &ignored) != ST_OK) return NAN;
    if (counter_time(&s->spec->settings->data.values, &v, &time, &ignored) != ST_OK)
        return NAN;
    return time >= VALUES_EARLIEST_TIME ? time : (double)NAN;
}

static void tell_progress(struct scoring *s)
{
    enum { EVERY_S = 10 };
    if (team_self(s->team) || clock_seconds() - s->told_at < EVERY_S) return;
    s->told_at = clock_seconds();
    log_line(LOG_INFO, "eval", "%s: about %zu rows are scored so far", s->spec->what,
             s->out->n_rows * team_size(s->team));
}

static enum status take_block(void *scoring, const struct scored_block *b,
                              struct error *err)
{
    struct scoring *s = scoring;
    const struct settings *settings = s->spec->settings;
    const size_t width = settings->n_ranking_tasks;
    struct row_outcomes *out = s->out;
    TRY(ARRAY_NEED(out->v, out->capacity, (out->n_rows + b->n) * width + 1, WHAT, err));
    for (size_t row = 0; row < b->n; row++, out->n_rows++) {
        const size_t at = row * settings->n_tasks;
        for (size_t k = 0; k < width; k++)
            out->v[out->n_rows * width + k] =
                (struct row_outcome){funnel_label(settings, b->labels + at, k),
                                     b->weights[at + k], b->scores[at + k]};
        if (!s->time) continue;
        double time = time_of(s, b->kept + row * s->n_columns);
        out->n_covered += time <= s->spec->model->counters.until;
        out->n_early += time <= s->spec->model->learnt_until;
    }
    tell_progress(s);
    return goes_on(NULL, err);
}

static enum status score_own_rows(const struct from_bundle_spec *spec,
                                  const struct team *team, struct row_outcomes *out,
                                  struct error *err)
{
    struct scoring s = {
        .spec = spec, .team = team, .told_at = clock_seconds(), .out = out};
    struct bad_rows bad;
    uint64_t n_rows;
    *out = (struct row_outcomes){0};
    TRY(from_bundle_check_commands(spec->model, spec->settings, spec->source, err));
    enum status st = open_time(&s, err);
    const struct score_rows_spec rows = {.settings = spec->settings,
                                         .source = spec->source,
                                         .n_threads = threads_of(spec->settings),
                                         .labels_optional = spec->labels_optional,
                                         .as_requests = true,
                                         .keep = s.columns,
                                         .n_keep = s.n_columns,
                                         .keep_option = "data.time",
                                         .model = spec->model,
                                         .every_row = true,
                                         .part = team_self(team),
                                         .n_parts = team_size(team),
                                         .take = take_block,
                                         .arg = &s};
    if (st == ST_OK) st = score_rows(&rows, &bad, &n_rows, err);
    expr_destroy(s.time);
    expr_scratch_destroy(s.scratch);
    mem_free(s.columns);
    return st;
}

struct gathering {
    size_t n_members, width;
    struct row_outcomes all;
};

static void add_counts(void *own, void *sums)
{
    const struct row_outcomes *from = own;
    struct row_outcomes *to = sums;
    to->n_rows += from->n_rows;
    to->n_covered += from->n_covered;
    to->n_early += from->n_early;
}

/* The rows return to the order of the files, so that their sums have the same bits on any layout. */
static enum status place_rows(void *gathering, size_t from, struct text bytes,
                              struct error *err)
{
    struct gathering *g = gathering;
    const size_t row_bytes = g->width * sizeof *g->all.v;
    TRY(ARRAY_NEED(g->all.v, g->all.capacity, g->all.n_rows * g->width + 1, WHAT, err));
    for (size_t i = 0; i * row_bytes < bytes.n; i++) {
        const size_t block = i / SCORE_ROWS_BLOCK * g->n_members + from;
        const size_t row = block * SCORE_ROWS_BLOCK + i % SCORE_ROWS_BLOCK;
        if (row >= g->all.n_rows) return files_differ(err);
        memcpy(g->all.v + row * g->width, bytes.s + i * row_bytes, row_bytes);
    }
    return ST_OK;
}

enum status outcomes_of_rows(const struct from_bundle_spec *spec, const struct team *team,
                             struct row_outcomes *out, struct error *err)
{
    struct gathering g = {team_size(team), .width = spec->settings->n_ranking_tasks};
    struct buffer own = {0};
    TRY(team_agree(team, score_own_rows(spec, team, out, err), err));
    if (g.n_members == 1) return ST_OK;
    TRY(team_fold(team, &g.all, sizeof g.all, add_counts, out, err));
    if (out->n_rows) buffer_add(&own, out->v, out->n_rows * g.width * sizeof *out->v);
    mem_free(out->v);
    enum status st = team_gather(team, &own, place_rows, &g, err);
    buffer_close(&own);
    *out = team_self(team) ? (struct row_outcomes){0} : g.all;
    return st;
}

/* ---- users ---- */

struct asking {
    struct list_queries queries;
    const struct team *team;
    size_t top_k;
    struct user_outcome *of_query; /* [queries.n] */
};

static enum status ask(void *asking, const struct list_turn *turn, struct error *err)
{
    const struct asking *a = asking;
    const struct mtps_query query = {.user = turn->query->request, .top_k = a->top_k};
    struct mtps_recommendations list = {0};
    size_t hits = 0;
    if (turn->index % team_size(a->team) == team_self(a->team))
        TRY(recommender_run(turn->scorer, &query, &list, err));
    for (size_t i = 0; i < list.n; i++)
        hits += list_queries_is_target(&a->queries, turn->query, &list.items[i]);
    a->of_query[turn->index] =
        (struct user_outcome){turn->query->user, hits, turn->query->n_targets};
    return ST_OK;
}

/* Adds up the queries of each user in place, and returns the number of users. */
static size_t sum_by_user(struct user_outcome *v, size_t n_queries)
{
    size_t n = 0;
    for (size_t i = 0; i < n_queries; i++) {
        assert(!n || v[n - 1].user <= v[i].user);
        if (n && v[n - 1].user == v[i].user) {
            v[n - 1].hits += v[i].hits;
            v[n - 1].targets += v[i].targets;
        } else {
            v[n++] = v[i];
        }
    }
    return n;
}

static enum status ask_all(struct asking *a, struct user_outcomes *out, struct error *err)
{
    out->v = a->of_query = mem_zeroed(a->queries.n + 1, sizeof *out->v);
    if (!out->v) return mem_error(err, WHAT, a->queries.n * sizeof *out->v);
    TRY(list_queries_ask(&a->queries, ask, a, err));
    out->n = sum_by_user(out->v, a->queries.n);
    return ST_OK;
}

/* Every member has the same users, but only the hits of its own queries. */
static enum status add_hits(void *outcomes, size_t from, struct text bytes,
                            struct error *err)
{
    struct user_outcomes *out = outcomes;
    const struct user_outcome *theirs = (const void *)bytes.s;
    if (bytes.n != out->n * sizeof *theirs) return files_differ(err);
    for (size_t i = 0; from && i < out->n; i++) out->v[i].hits += theirs[i].hits;
    return ST_OK;
}

static enum status gather_users(const struct team *team, struct user_outcomes *out,
                                struct error *err)
{
    struct buffer own = {0};
    buffer_add(&own, out->v, out->n * sizeof *out->v);
    enum status st = team_gather(team, &own, add_hits, out, err);
    buffer_close(&own);
    if (team_self(team)) out->n = 0;
    return st;
}

enum status outcomes_of_users(const struct from_bundle_spec *spec,
                              const struct team *team, size_t task, size_t top_k,
                              struct user_outcomes *out, struct error *err)
{
    const struct list_recall_spec lists = {.model = spec->model,
                                           .settings = spec->settings,
                                           .task = task,
                                           .source = spec->source,
                                           .one_in = 1,
                                           .n_threads = threads_of(spec->settings),
                                           .goes_on = goes_on};
    struct asking a = {.team = team, .top_k = top_k};
    *out = (struct user_outcomes){0};
    enum status st = list_queries_open(&lists, &a.queries, err);
    if (st == ST_OK) st = ask_all(&a, out, err);
    list_queries_close(&a.queries);
    TRY(team_agree(team, st, err));
    return gather_users(team, out, err);
}

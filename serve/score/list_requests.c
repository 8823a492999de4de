#include "serve/score/list_requests.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/values/values.h"
#include "data/raw/raw.h"
#include "data/raw/same_stream.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/score_rows.h"

#define WHAT "the requests of the evaluation"

struct reading {
    const struct list_recall_spec *spec;
    struct list_requests *out;
    /* The names of the raw columns that are read with each row, in this order: the item's id, the inputs of the time
     * expression, those of the `where` filter, and any others. */
    const char **kept;
    /* n_kept is the number of column names in `kept`. `user` is the index there of the column with the user's id, or
     * SIZE_MAX if the model has no such column. */
    size_t n_kept, user;
    /* [mtps_n_event_inputs] for each input of an event, the index in `kept` of the raw column that supplies it, or
     * SIZE_MAX. */
    size_t *event_columns;
    struct expr *time; /* computes a row's time; NULL: the rows give no events */
    /* The source's `where` filter if it is applied here, or NULL if the file reader applies it. Counters must also
     * count the rows that the filter rejects. So if the bundle's counters do not include those rows yet, all rows
     * are read and become events for the counters, and this filter only chooses the rows to evaluate. */
    struct expr *where;
    struct source_cfg source;
    struct expr_scratch *scratch;
    struct mtps_value *request; /* [n_wide] */
    uint64_t n_rows;
    struct arena arena;
};

uint64_t list_item_key(const struct mtps_model *m, struct text id)
{
    char room[VALUES_ID];
    return side_table_hash(side_key(&m->settings->data.values, id, room));
}

/* ---- the columns ---- */

const char *list_user_column(const struct mtps_model *m)
{
    if (m->settings->data.user.text) return m->settings->data.user.text;
    if (m->history.user == SIZE_MAX) return NULL;
    return m->schema->plan->columns[m->history.user].name;
}

/* Returns the expression for the time of a user's events. The time of a list counter is preferred, because it may be
 * finer than data.time, which may be the same for a whole session. */
const struct text_cfg *list_clock(const struct mtps_model *m)
{
    for (size_t i = 0; i < m->history.n_counters; i++) {
        const struct loaded_counter *c = &m->history.counters[i];
        if (c->takes_events && c->cfg->kind == COUNTER_LIST && c->cfg->time.text) return &c->cfg->time;
    }
    return seen_clock(&m->settings->data);
}

/* Whether this column's value is included when a row of the log is sent to the model as an event. Columns that are
 * joined from an event log (late labels) are not, because the row does not show when their values became known. */
static bool is_sent_in_events(const struct mtps_model *m, const char *name)
{
    const struct raw_columns *log = &m->history.log_columns;
    for (size_t i = 0; i < log->n; i++)
        if (!strcmp(log->names[i], name))
            return log->owner[i] < 0 || !m->settings->data.joins[log->owner[i]].events.given;
    return !m->history.events.n_logs;
}

static size_t keep(struct reading *r, const char *column)
{
    r->kept[r->n_kept] = column;
    return r->n_kept++;
}

static enum status take_over_where(struct reading *r, struct error *err)
{
    size_t n_common;
    if (!r->source.where.text) return ST_OK;
    if (raw_is_same_stream(&r->spec->settings->data.train, &r->source)) return ST_OK;
    TRY(raw_common_files(&r->spec->settings->data.train, &r->source, &n_common, err));
    if (n_common) return ST_OK;
    TRY(expr_parse(&r->source.where, NULL, 0, &r->where, err));
    r->source.where = (struct text_cfg){0};
    return ST_OK;
}

static enum status choose_columns(struct reading *r, struct error *err)
{
    const struct mtps_model *m = r->spec->model;
    const struct text_cfg *clock = list_clock(m);
    const struct raw_columns *log = &m->history.log_columns;
    size_t n_inputs = mtps_n_event_inputs(m);
    if (clock && n_inputs && list_user_column(m)) {
        TRY(expr_parse(clock, log->n ? log->names : NULL, log->n, &r->time, err));
        TRY(expr_scratch_create(&r->scratch, err));
        TRY(take_over_where(r, err));
    }
    size_t n_time = r->time ? expr_n_columns(r->time) : 0;
    size_t n_where = r->where ? expr_n_columns(r->where) : 0;
    ARENA_ARRAY(&r->arena, r->kept, n_time + n_where + n_inputs + 2);
    ARENA_ARRAY(&r->arena, r->event_columns, n_inputs);
    ARENA_ARRAY(&r->arena, r->request, m->inputs.n_wide);
    TRY(arena_status(&r->arena, WHAT, err));
    keep(r, m->settings->retrieve->item_column);
    for (size_t i = 0; i < n_time; i++) keep(r, expr_column(r->time, i));
    for (size_t i = 0; i < n_where; i++) keep(r, expr_column(r->where, i));
    r->user = list_user_column(m) ? keep(r, list_user_column(m)) : SIZE_MAX;
    if (!r->time) return ST_OK;
    for (size_t i = 0; i < n_inputs; i++) {
        const char *name = mtps_event_input(m, i)->name;
        r->event_columns[i] = is_sent_in_events(m, name) ? keep(r, name) : SIZE_MAX;
    }
    return ST_OK;
}

/* ---- values ---- */

static uint64_t hash_values(const struct mtps_value *v, size_t n)
{
    uint64_t h = n;
    for (size_t i = 0; i < n; i++) {
        h = hash_pair(h, v[i].kind);
        if (v[i].kind == MTPS_TEXT) h = hash_bytes(v[i].u.text, v[i].n, h);
        if (v[i].kind == MTPS_INTEGER || v[i].kind == MTPS_REAL) h = hash_bytes(&v[i].u, sizeof v[i].u.real, h);
        if (v[i].kind == MTPS_LIST) h = hash_pair(h, hash_values(v[i].u.list, v[i].n));
    }
    return h;
}

/* Copies n values: the rows of files have texts, lists of them, and the numbers of counters. The arena notes a lack
 * of memory. */
static struct mtps_value *copy_values(struct arena *arena, const struct mtps_value *v, size_t n)
{
    struct mtps_value *copy = arena_take(arena, n + 1, sizeof *copy);
    for (size_t i = 0; copy && i < n; i++) {
        copy[i] = v[i];
        if (v[i].kind == MTPS_TEXT) copy[i].u.text = arena_strndup(arena, v[i].u.text, v[i].n);
        if (v[i].kind == MTPS_LIST) copy[i].u.list = copy_values(arena, v[i].u.list, v[i].n);
    }
    return copy;
}

static const struct mtps_value *copy_event(const struct reading *r, const struct text *kept)
{
    size_t n = mtps_n_event_inputs(r->spec->model);
    struct arena *arena = &r->out->arena;
    struct mtps_value *event = arena_take(arena, n, sizeof *event);
    for (size_t i = 0; event && i < n; i++) {
        if (r->event_columns[i] == SIZE_MAX) continue;
        const struct text t = kept[r->event_columns[i]];
        if (t.s) event[i] = (struct mtps_value){MTPS_TEXT, t.n, .u.text = arena_strndup(arena, t.s, t.n)};
    }
    return event;
}

static double time_of(const struct reading *r, const struct text *kept)
{
    struct value v;
    struct error ignored;
    double time = NAN;
    if (!r->time || expr_eval(r->time, kept + 1, r->scratch, &v, &ignored) != ST_OK ||
        counter_time(&r->spec->settings->data.values, &v, &time, &ignored) != ST_OK)
        return INFINITY;
    return isnan(time) ? (double)INFINITY : time;
}

static bool is_selected(const struct reading *r, const struct text *kept)
{
    struct value v;
    struct error ignored;
    if (!r->where) return true;
    const struct text *columns = kept + 1 + expr_n_columns(r->time);
    return expr_eval(r->where, columns, r->scratch, &v, &ignored) == ST_OK && value_is_true(&v);
}

/* ---- rows ---- */

/* Makes up a user for a row without one, by hashing its request without the time. Otherwise each visit of a guest
 * would weigh as much as a customer. */
static uint64_t guest_of(const struct reading *r)
{
    const struct mtps_model *m = r->spec->model;
    size_t n_time = r->time ? expr_n_columns(r->time) : 0;
    uint64_t hash = 0;
    for (size_t i = 0; i < m->inputs.n_wide; i++) {
        bool is_time = false;
        for (size_t j = 0; j < n_time; j++) is_time |= !strcmp(m->inputs.v[i].name, expr_column(r->time, j));
        if (!is_time) hash = hash_pair(hash, hash_values(&r->request[i], 1));
    }
    return hash;
}

/* Returns a bit mask of the retrieval tasks whose recall is measured on this user: bit i stands for task spec->task
 * + i. Each task is measured on a sample of the users, at a rate of its own, and the user's hash decides whether the
 * user is in it. */
static uint64_t tasks_of_user(const struct list_recall_spec *spec, uint64_t user)
{
    uint64_t tasks = hash_mix(user) % spec->one_in == 0;
    for (size_t i = 0; i < spec->n_later; i++)
        if (hash_mix(user) % spec->later_one_in[i] == 0) tasks |= UINT64_C(2) << i;
    return tasks;
}

static uint64_t positive_tasks(const struct list_recall_spec *spec, const float *labels)
{
    uint64_t tasks = 0;
    for (size_t i = 0; i <= spec->n_later; i++)
        if (labels[spec->task + i] > 0) tasks |= UINT64_C(1) << i;
    return tasks;
}

static enum status add_row(struct reading *r, const struct scored_block *b, size_t i, struct error *err)
{
    const struct mtps_model *m = r->spec->model;
    const struct text *kept = b->kept + i * r->n_kept;
    uint64_t positive = positive_tasks(r->spec, b->labels + i * m->settings->n_tasks);
    bool has_user = r->user != SIZE_MAX && kept[r->user].s;
    memcpy(r->request, b->values + i * b->n_values, b->n_values * sizeof *r->request);
    recommender_clear_item(m, r->request);
    struct logged_row row = {.user = has_user ? list_item_key(m, kept[r->user]) : guest_of(r),
                             .time = has_user ? time_of(r, kept) : (double)INFINITY,
                             .number = r->n_rows++,
                             .item = kept[0].s ? list_item_key(m, kept[0]) : 0,
                             .is_positive = positive & 1};
    uint64_t sampled = tasks_of_user(r->spec, row.user);
    if (is_selected(r, kept)) row.tasks = positive & sampled;
    if (sampled && isfinite(row.time)) row.event = copy_event(r, kept);
    if (row.tasks) {
        row.request = copy_values(&r->out->arena, r->request, m->inputs.n_wide);
        row.request_hash = hash_values(r->request, m->inputs.n_wide);
    }
    TRY(arena_status(&r->out->arena, WHAT, err));
    if (!row.event && !row.request) return ST_OK;
    TRY(ARRAY_NEED(r->out->v, r->out->capacity, r->out->n + 1, WHAT, err));
    r->out->v[r->out->n++] = row;
    return ST_OK;
}

static enum status add_block(void *reading, const struct scored_block *b, struct error *err)
{
    struct reading *r = reading;
    for (size_t i = 0; i < b->n; i++) TRY(add_row(r, b, i, err));
    return r->spec->goes_on(r->spec->arg, err);
}

static int compare_rows(const void *a, const void *b)
{
    const struct logged_row *x = a, *y = b;
    if (x->user != y->user) return x->user < y->user ? -1 : 1;
    if (x->time != y->time) return x->time < y->time ? -1 : 1;
    if (x->request_hash != y->request_hash) return x->request_hash < y->request_hash ? -1 : 1;
    if (x->item != y->item) return x->item < y->item ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

bool list_is_same_query(const struct logged_row *a, const struct logged_row *b)
{
    return a->request && b->request && a->user == b->user && a->time == b->time && a->request_hash == b->request_hash;
}

static void sort_rows(struct list_requests *rows)
{
    qsort(rows->v, rows->n, sizeof *rows->v, compare_rows);
    for (struct logged_row *row = rows->v + 1; row < rows->v + rows->n; row++) {
        if (!list_is_same_query(row - 1, row) || row[-1].item != row->item) continue;
        row->tasks |= row[-1].tasks;
        row[-1].tasks = 0;
    }
}

static enum status read_rows(struct reading *r, struct error *err)
{
    struct bad_rows bad;
    uint64_t n_rows;
    TRY(choose_columns(r, err));
    const struct score_rows_spec rows = {.settings = r->spec->settings,
                                         .source = &r->source,
                                         .n_threads = r->spec->n_threads,
                                         .as_requests = true,
                                         .keep = r->kept,
                                         .n_keep = r->n_kept,
                                         .keep_option = "the events of requests",
                                         .model = r->spec->model,
                                         .values = true,
                                         .unscored = true,
                                         .take = add_block,
                                         .arg = r};
    TRY(score_rows(&rows, &bad, &n_rows, err));
    if (r->out->n) sort_rows(r->out);
    return ST_OK;
}

enum status list_requests_read(const struct list_recall_spec *spec, struct list_requests *out, struct error *err)
{
    struct reading r = {.spec = spec, .out = out, .source = *spec->source};
    assert(spec->n_later < LIST_MOST_TASKS);
    *out = (struct list_requests){0};
    enum status st = read_rows(&r, err);
    expr_destroy(r.time);
    expr_destroy(r.where);
    expr_scratch_destroy(r.scratch);
    arena_close(&r.arena);
    return st;
}

void list_requests_close(struct list_requests *r)
{
    mem_free(r->v);
    arena_close(&r->arena);
}

/* Computes the counters of a request's rows with the arithmetic of training
 * (data/counters/arithmetic), so that both give the same bits. */
#include "serve/infer/row_history.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

#include "common/base/compiler.h"
#include "common/base/smaller.h"
#include "common/config/late_event.h"
#include "data/counters/request/held.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"
#include "data/feature/values/values.h"

/* The value that was last computed for a counter. It is cached because the rows of a request often share one user
 * and one time. */
struct remembered_value {
    uint64_t key; /* the key of the counter's group; 0: no value is remembered */
    double time;
    struct valid_times span;
    struct raw_field field;
    struct counter_walk walk;
    struct counter_cell cell;
    struct text prior; /* the state of the counter's prior */
    double prior_value, prior_time;
};

/* Whether a key is that of a counter's group. The counter's prior is stored under a key like a group's, and an id
 * whose key collides with it must not get that state. */
static bool is_group(const struct loaded_counter *c, uint64_t key)
{
    return key && !(counter_learns_prior(c->cfg) && key == counter_prior_key(c->cfg));
}

/* ---- times ---- */

enum status row_history_read_clock(struct row_history *h, size_t clock, const struct raw_field *fields,
                                   struct error *err)
{
    const struct loaded_clock *c = &h->model->history.clocks[clock];
    struct value v;
    for (size_t i = 0; i < c->time.n; i++) h->texts[i] = raw_field_first(&fields[c->time.inputs[i]]);
    enum status st = expr_eval(c->time.expr, h->texts, h->scratch, &v, err);
    if (st == ST_OK) st = counter_time(c->text->values, &v, &h->times[clock], err);
    if (st != ST_OK) return error_wrap(err, st, "%s", c->text->text);
    if (isnan(h->times[clock])) h->times[clock] = INFINITY;
    return ST_OK;
}

void row_history_narrow(struct row_history *h, struct valid_times span)
{
    if (span.after > h->span.after) h->span.after = span.after;
    if (span.until < h->span.until) h->span.until = span.until;
}

/* Returns the time at which the current row reads a counter: the value of the counter's time expression. A list
 * counter without one must always include all events, so it is read at a fixed time after theirs. */
static double asked_time(const struct row_history *h, const struct loaded_counter *c)
{
    return c->clock == SIZE_MAX ? COUNTER_UNTIMED + 1 : h->times[c->clock];
}

/* Places a row without a time just after the latest row that the bundle or the request has. The host's clock is not
 * asked, so all replicas agree, and an old bundle keeps its values. */
double row_history_time(const struct row_history *h, double asked)
{
    if (isfinite(asked)) return asked;
    double latest = fmax(h->model->counters.until, h->events.latest);
    return isfinite(latest) ? nextafter(latest, INFINITY) : 0;
}

static double time_of(const struct row_history *h, const struct loaded_counter *c)
{
    return row_history_time(h, asked_time(h, c));
}

/* ---- values ---- */

/* Returns the range of times for which a counter's value stays valid, for a counter that changes only with new rows
 * (is_steady). After the group's latest row and the last change of the counter's prior, the value is constant.
 * Before that, it is only known to be valid at the row's own time. */
static struct valid_times span_of(const struct row_history *h, const struct loaded_counter *c, struct text state,
                                  struct text prior, double time)
{
    double settled = fmax(counter_state_latest(state), counter_prior_settled(c->cfg, prior));
    double asked = h->times[c->clock];
    if (time > settled && settled <= h->model->counters.until) return (struct valid_times){settled, INFINITY};
    /* The value is valid only for exactly the row's time. A row without a time gets an empty range, so that its
     * value is never reused: the time at which such a row reads counters depends on the request's events. */
    return (struct valid_times){isinf(asked) ? asked : nextafter(asked, -INFINITY), asked};
}

/* Returns the cost of adding n events of a request to a counter's state, in the units of the request's work limit.
 * It arises again for each row whose group or time differs from that of the previous row. */
static uint64_t steps_to_fold(const struct counter_event *events, size_t n)
{
    enum { EVENT_STEPS = 40 };
    uint64_t steps = n * EVENT_STEPS;
    for (size_t i = 0; i < n; i++) steps += events[i].id.n;
    return steps;
}

static size_t index_of(const struct row_history *h, const struct loaded_counter *c)
{
    return (size_t)(c - h->model->history.counters);
}

static enum status begin_walk(struct row_history *h, const struct loaded_counter *c, uint64_t key, struct text state,
                              struct error *err)
{
    size_t i = index_of(h, c), n;
    const struct counter_event *events = request_events_of(&h->events, i, key, &n);
    counter_walk_begin(&h->remembered[i].walk, c->cfg, state, events, n);
    return n ? meter_add(h->meter, METER_VALUES, steps_to_fold(events, n), err) : ST_OK;
}

static enum status compute(struct row_history *h, const struct loaded_counter *c, uint64_t key, struct text state,
                           struct error *err)
{
    struct remembered_value *r = &h->remembered[index_of(h, c)];
    struct counter_value value;
    double time = time_of(h, c);
    r->key = 0;
    if (time != r->prior_time) r->prior_value = counter_prior(c->cfg, r->prior, time);
    r->prior_time = time;
    TRY(begin_walk(h, c, key, state, err));
    TRY(counter_walk_value(&r->walk, time, r->prior_value, &value, err));
    TRY(counter_cell_set(&r->cell, &value, c->use, &r->field, err));
    if (c->is_steady) r->span = span_of(h, c, state, r->prior, time);
    h->has_early_row |= c->clock != SIZE_MAX && time < h->model->counters.until;
    r->key = key;
    r->time = asked_time(h, c);
    return ST_OK;
}

static void begin_reading(struct row_history *h, const struct raw_field *fields, const double *happened)
{
    const struct loaded_history *history = &h->model->history;
    for (size_t i = 0; i < history->n_reader_columns; i++) h->reader_fields[i] = fields[history->reader_columns[i]];
    counter_reading_begin(h->reading, h->reader_fields, happened);
}

void row_history_begin_counters(struct row_history *h, const struct raw_field *fields)
{
    if (h->batch_row == SIZE_MAX) begin_reading(h, fields, NULL);
}

enum status row_history_count(struct row_history *h, const struct loaded_counter *c, struct raw_field *out,
                              struct error *err)
{
    size_t i = (size_t)(c - h->model->history.counters);
    const struct remembered_value *r = &h->remembered[i];
    bool in_batch = h->batch_row != SIZE_MAX;
    size_t at = in_batch ? i * HISTORY_BATCH + h->batch_row : 0;
    uint64_t key = h->batch_keys[at];
    *out = (struct raw_field){0};
    if (!in_batch) TRY(counter_states_read_key(c->states, h->reading, i, &key, err));
    if (!is_group(c, key)) return ST_OK;
    if (key != r->key || asked_time(h, c) != r->time) {
        struct text state = h->batch_states[at];
        if (!in_batch || c->states->packed) TRY(state_finder_find(&h->finder, c->states, &key, 1, &state, err));
        TRY(compute(h, c, key, state, err));
    }
    if (c->is_steady) row_history_narrow(h, r->span);
    *out = r->field;
    return ST_OK;
}

void row_history_visit_pending(const struct row_history *h, const struct loaded_counter *list, event_id_visitor *visit,
                               void *arg)
{
    size_t i = (size_t)(list - h->model->history.counters);
    request_events_visit_from(&h->events, i, h->remembered[i].key, time_of(h, list), visit, arg);
}

/* ---- a batch of rows ---- */

enum status row_history_note_keys(struct row_history *h, struct counter_choice counters, const struct raw_field *fields,
                                  size_t row, struct error *err)
{
    assert(row < HISTORY_BATCH);
    if (counters.n) begin_reading(h, fields, NULL);
    for (const size_t *i = counters.v; i < counters.v + counters.n; i++)
        TRY(counter_states_read_key(h->model->history.counters[*i].states, h->reading, *i,
                                    &h->batch_keys[*i * HISTORY_BATCH + row], err));
    return ST_OK;
}

void row_history_find_states(struct row_history *h, struct counter_choice counters, size_t n_rows)
{
    enum { LINE = 64, MOST_AHEAD = 12 * LINE }; /* at most so many bytes of a counter's state are prefetched */
    const struct packed_family *asked = NULL;
    for (const size_t *i = counters.v; i < counters.v + counters.n; i++) {
        struct text *states = h->batch_states + *i * HISTORY_BATCH;
        const struct counter_states *all = h->model->history.counters[*i].states;
        const uint64_t *keys = h->batch_keys + *i * HISTORY_BATCH;
        /* If the bundle stores this counter packed together with others, its states are only prefetched here. They
         * are decoded later, when their row is read, once for all counters of that pack. */
        if (all->packed && all->packed != asked) packed_family_prefetch(all->packed, keys, n_rows);
        asked = all->packed;
        if (asked) continue;
        counter_states_find_all(all, keys, n_rows, states);
        for (const struct text *s = states; s < states + n_rows; s++)
            for (size_t end = smaller(s->n, MOST_AHEAD); end > 0; end -= smaller(end, LINE)) PREFETCH(s->s + end - 1);
    }
}

const uint64_t *row_history_noted_keys(const struct row_history *h, const struct loaded_counter *c)
{
    return h->batch_keys + index_of(h, c) * HISTORY_BATCH;
}

/* ---- rows that were noted ---- */

struct counter_reading *row_history_begin_reading(struct row_history *h, const struct raw_field *fields)
{
    begin_reading(h, fields, NULL);
    return h->reading;
}

double row_history_prior(const struct row_history *h, const struct loaded_counter *c, double time)
{
    return counter_prior(c->cfg, h->remembered[index_of(h, c)].prior, time);
}

bool row_history_has_events(const struct row_history *h, const struct loaded_counter *c, uint64_t key)
{
    size_t n;
    request_events_of(&h->events, index_of(h, c), key, &n);
    return n > 0;
}

enum status row_history_count_group(struct row_history *h, const struct loaded_counter *c, uint64_t key, double time,
                                    double *out, struct error *err)
{
    struct counter_value value;
    struct text state;
    *out = NAN;
    if (!is_group(c, key)) return ST_OK;
    TRY(state_finder_find(&h->finder, c->states, &key, 1, &state, err));
    TRY(begin_walk(h, c, key, state, err));
    TRY(counter_walk_value(&h->remembered[index_of(h, c)].walk, time, row_history_prior(h, c, time), &value, err));
    *out = value.number;
    return ST_OK;
}

/* ---- one counter of numbers for many groups ---- */

enum status row_history_read_part(struct row_history *h, struct counter_part_place place,
                                  const struct raw_field *fields, uint64_t *part, struct error *err)
{
    begin_reading(h, fields, NULL);
    return counter_read_part(h->reading, place, part, err);
}

static void note_groups(struct row_history *h, const struct loaded_counter *c, size_t n)
{
    enum { GROUP_STEPS = 150 };
    meter_note(h->meter, METER_VALUES, n * GROUP_STEPS);
    h->has_early_row |= time_of(h, c) < h->model->counters.until;
    counter_ages_note(&h->ages, c, h->times);
}

/* The counter groups of a batch of rows whose values must be computed. Entry 0 stands for all groups that have
 * neither a stored state nor events, so their common value is computed once. Most pairs of a user and an item are of
 * that kind. */
struct walked_groups {
    size_t n;
    uint64_t keys[HISTORY_BATCH + 1];
    struct text states[HISTORY_BATCH + 1];
    double values[HISTORY_BATCH + 1];
    size_t of_row[HISTORY_BATCH];
};

static void choose_groups(const struct row_history *h, const struct loaded_counter *c, const uint64_t *keys,
                          const struct text *states, size_t n, struct walked_groups *g)
{
    const bool may_have_events = h->events.n_groups && c->takes_events;
    const uint64_t prior = counter_learns_prior(c->cfg) ? counter_prior_key(c->cfg) : 0;
    size_t next = 1;
    g->keys[0] = 0;
    g->states[0] = (struct text){0};
    for (size_t i = 0; i < n; i++) {
        size_t n_events = 0;
        if (!keys[i] || keys[i] == prior) {
            g->of_row[i] = SIZE_MAX;
        } else if (i && keys[i] == keys[i - 1]) {
            g->of_row[i] = g->of_row[i - 1];
        } else {
            if (may_have_events) request_events_of(&h->events, index_of(h, c), keys[i], &n_events);
            /* A row whose group has neither a stored state nor events gets entry 0, which all such rows share.
             * Multiplying by is_walked avoids a branch, which would often be mispredicted. */
            size_t is_walked = states[i].n + n_events > 0;
            g->keys[next] = keys[i];
            g->states[next] = states[i];
            g->of_row[i] = is_walked * next;
            next += is_walked;
        }
    }
    g->n = next;
}

static enum status walk_groups(struct row_history *h, const struct loaded_counter *c, struct walked_groups *g,
                               struct error *err)
{
    struct remembered_value *r = &h->remembered[index_of(h, c)];
    const double time = time_of(h, c), prior = counter_prior(c->cfg, r->prior, time);
    const bool fades = counter_fades(c->cfg);
    struct fading_total totals[HISTORY_BATCH + 1];
    assert(g->n > 0);
    for (size_t i = 0; i < g->n; i++) {
        TRY(begin_walk(h, c, g->keys[i], g->states[i], err));
        if (fades) {
            totals[i] = fading_total_before(&r->walk, time);
        } else {
            struct counter_value value;
            TRY(counter_walk_value(&r->walk, time, prior, &value, err));
            g->values[i] = value.number;
        }
    }
    if (fades) fading_values(c->cfg, time, totals, g->n, g->values);
    return ST_OK;
}

enum status row_history_count_groups(struct row_history *h, const struct loaded_counter *c, const uint64_t *keys,
                                     size_t n, double *values, struct error *err)
{
    assert(n <= HISTORY_BATCH && c->cfg->kind != COUNTER_LIST);
    struct walked_groups g;
    struct text states[HISTORY_BATCH];
    note_groups(h, c, n);
    TRY(state_finder_find(&h->finder, c->states, keys, n, states, err));
    choose_groups(h, c, keys, states, n, &g);
    TRY(walk_groups(h, c, &g, err));
    for (size_t i = 0; i < n; i++) values[i] = g.of_row[i] == SIZE_MAX ? (double)NAN : g.values[g.of_row[i]];
    return ST_OK;
}

enum status row_history_stored_total(struct row_history *h, const struct loaded_counter *c, uint64_t key,
                                     struct fading_total *out, struct error *err)
{
    assert(counter_fades(c->cfg) && !c->takes_events);
    struct counter_walk *walk = &h->remembered[index_of(h, c)].walk;
    struct text state;
    *out = (struct fading_total){-(double)INFINITY, NAN};
    if (!key) return ST_OK;
    TRY(state_finder_find(&h->finder, c->states, &key, 1, &state, err));
    counter_walk_begin(walk, c->cfg, state, NULL, 0);
    *out = fading_total_before(walk, INFINITY);
    return ST_OK;
}

bool row_history_fade_totals(struct row_history *h, const struct loaded_counter *c, const struct fading_total *totals,
                             size_t n, double *values)
{
    const double time = time_of(h, c);
    for (size_t i = 0; i < n; i++)
        if (totals[i].time >= time) return false;
    note_groups(h, c, n);
    fading_values(c->cfg, time, totals, n, values);
    return true;
}

/* ---- events ---- */

void row_history_clear_events(struct row_history *h)
{
    h->n_incomplete_events = 0;
    if (isinf(h->events.latest)) return;
    request_events_clear(&h->events);
    for (size_t i = 0; i < h->model->history.n_counters; i++) h->remembered[i].key = 0;
}

static const char *name_of(const struct row_history *h, size_t column)
{
    return h->model->schema->plan->columns[column].name;
}

static struct value value_of(const struct raw_field *f)
{
    return (struct value){.kind = f->n ? VALUE_STRING : VALUE_MISSING, .s = raw_field_first(f)};
}

/* Finds whether a request's event row reports a late label of this event log. Without the log's flag column, it does
 * if it has the label's time or another of the log's columns. */
static enum status has_late_event(const struct row_history *h, const struct loaded_event_log *log,
                                  const struct raw_field *fields, bool *out, struct error *err)
{
    *out = log->time != SIZE_MAX && fields[log->time].n > 0;
    for (size_t k = 0; k < log->n_columns; k++) *out |= fields[log->columns[k]].n > 0;
    if (log->flag == SIZE_MAX || !fields[log->flag].n) return ST_OK;
    const struct value flag = value_of(&fields[log->flag]);
    enum status st = values_condition(&h->model->settings->data.values, &flag, out, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", name_of(h, log->flag));
}

/* Finds when the late label in a row happened: at the time in the event log's column FLAG_time, or else at the row's
 * own time. *happened is INFINITY if the row has no such label. As in training, a label outside the join's time
 * window after the row does not count. */
static enum status find_late_event(const struct row_history *h, const struct loaded_event_log *log,
                                   const struct raw_field *fields, double row_time, double *happened, struct error *err)
{
    const struct data_cfg *data = &h->model->settings->data;
    bool has_event;
    TRY(has_late_event(h, log, fields, &has_event, err));
    *happened = has_event ? row_time : (double)INFINITY;
    if (!has_event || log->time == SIZE_MAX || !fields[log->time].n) return ST_OK;
    const struct value time = value_of(&fields[log->time]);
    enum status st = counter_time(&data->values, &time, happened, err);
    if (st != ST_OK) return error_wrap(err, st, "%s", name_of(h, log->time));
    if (isnan(*happened)) *happened = row_time;
    const struct event_window window = late_event_window(&data->joins[log->join].events, row_time);
    if (*happened < window.first || *happened > window.last) *happened = INFINITY;
    return ST_OK;
}

/* Sets the fields that counters read from an event log, just as the join in training would. The log's flag column
 * becomes 1 if the row has an event, and 0 if not. Without an event, the log's other columns become missing. */
static void set_joined_fields(struct row_history *h, const struct loaded_event_log *log, bool has_event)
{
    static const struct text flags[] = {{"0", 1}, {"1", 1}};
    const struct loaded_history *history = &h->model->history;
    for (size_t i = 0; i < history->n_reader_columns; i++) {
        size_t column = history->reader_columns[i];
        if (column == log->flag) h->reader_fields[i] = (struct raw_field){.v = &flags[has_event], .n = 1};
        if (!has_event)
            for (size_t k = 0; k < log->n_columns; k++)
                if (column == log->columns[k]) h->reader_fields[i] = (struct raw_field){0};
    }
}

/* Reads the late label that a request's event row reports for one event log, and sets the row's fields as the join
 * in training would. `row_time` is the row's data.time, which all counters on an event log use. The label's time is
 * also recorded, so that a request without a time is scored as of a moment after all the labels that it reports. */
static enum status read_late_event(struct row_history *h, const struct loaded_event_log *log,
                                   const struct raw_field *fields, double row_time, struct error *err)
{
    const struct events_cfg *cfg = &h->model->settings->data.joins[log->join].events;
    double *happened = &h->happened[log->join];
    TRY(find_late_event(h, log, fields, row_time, happened, err));
    set_joined_fields(h, log, isfinite(*happened));
    if (isfinite(*happened)) request_events_see_time(&h->events, late_event_known(cfg, *happened));
    return ST_OK;
}

/* Words the warning about an event that lacks a value of a counter's `of`. Training leaves such a row out of the
 * counter too, so it is no error. But more often the client has forgotten the column. */
static void word_warning(struct row_history *h, const struct loaded_counter *c, const struct raw_field *fields)
{
    const char *lacking = "a value of `of`";
    for (size_t k = c->n_of; k-- > 0;)
        if (!fields[c->of[k]].n) lacking = name_of(h, c->of[k]);
    snprintf(h->events_warning, sizeof h->events_warning,
             "an event lacks %.150s, so the counter %.150s leaves it out; send that column "
             "with each event, or the key of its side table",
             lacking, c->cfg->name);
}

/* Adds a request's event to counter i, or sets *is_incomplete if it lacks a value of that counter's `of`. */
static enum status add_to_counter(struct row_history *h, size_t i, const struct raw_field *fields, bool *is_incomplete,
                                  struct error *err)
{
    const struct loaded_history *history = &h->model->history;
    const struct loaded_counter *c = &history->counters[i];
    double time = c->clock == SIZE_MAX ? COUNTER_UNTIMED : h->times[c->clock];
    struct counter_row row;
    if (isinf(time)) return error_set(err, ST_DATA, "%s: an event needs its time", c->cfg->time.text);
    for (size_t k = 0; k < history->events.n_logs; k++)
        if (counter_reader_reads_log(history->reader, i, history->events.logs[k].join))
            TRY(read_late_event(h, &history->events.logs[k], fields, time, err));
    TRY(counter_read_query(h->reading, i, &row, err));
    TRY(counter_read_event(h->reading, i, &row, err));
    request_events_see_time(&h->events, time);
    if (row.key && c->states->packed) row.key = group_hash(0, row.parts, c->cfg->of.n);
    if (!row.key && !*is_incomplete && !h->n_incomplete_events) word_warning(h, c, fields);
    *is_incomplete |= !row.key;
    if (!is_group(c, row.key) || isnan(row.event.known)) return ST_OK;
    return request_events_add(&h->events, i, row.key, &row.event, err);
}

enum status row_history_add_event(struct row_history *h, const struct raw_field *fields, struct error *err)
{
    const struct loaded_history *history = &h->model->history;
    if (history->user != SIZE_MAX && !fields[history->user].n)
        return error_set(err, ST_DATA, "%s: an event needs its user", name_of(h, history->user));
    begin_reading(h, fields, h->happened);
    bool is_incomplete = false;
    for (size_t i = 0; i < history->n_counters; i++)
        if (history->counters[i].takes_events) TRY(add_to_counter(h, i, fields, &is_incomplete, err));
    h->ages.gets_events = true;
    h->n_incomplete_events += is_incomplete;
    return ST_OK;
}

enum status row_history_settle_events(struct row_history *h, struct error *err)
{
    const struct loaded_history *history = &h->model->history;
    TRY(request_events_group(&h->events, err));
    for (size_t i = 0; i < h->events.n_groups; i++) {
        struct event_group *g = &h->events.groups[i];
        const struct loaded_counter *c = &history->counters[g->counter];
        struct text state;
        TRY(state_finder_find(&h->finder, c->states, &g->key, 1, &state, err));
        const struct counter_holding holding = {c->cfg, state, h->model->counters.until, c->reads_event_log, c->wait};
        g->n = counter_drop_held(&h->remembered[g->counter].walk, &holding, g->events, g->n);
    }
    for (size_t i = 0; i < history->n_counters; i++) h->remembered[i].key = 0;
    return ST_OK;
}

/* ---- the whole ---- */

enum status row_history_open(struct row_history *h, const struct mtps_model *m, struct meter *meter, struct error *err)
{
    const struct loaded_history *history = &m->history;
    h->model = m;
    h->meter = meter;
    h->batch_row = SIZE_MAX;
    request_events_clear(&h->events);
    counter_ages_init(&h->ages, m, &h->arena);
    if (!history->n_clocks && !history->n_counters) return ST_OK;
    ARENA_ARRAY(&h->arena, h->times, history->n_clocks);
    ARENA_ARRAY(&h->arena, h->texts, m->schema->plan->n_columns + 1);
    ARENA_ARRAY(&h->arena, h->reader_fields, history->n_reader_columns + 1);
    ARENA_ARRAY(&h->arena, h->remembered, history->n_counters + 1);
    ARENA_ARRAY(&h->arena, h->batch_keys, history->n_counters * HISTORY_BATCH);
    ARENA_ARRAY(&h->arena, h->batch_states, history->n_counters * HISTORY_BATCH);
    ARENA_ARRAY(&h->arena, h->happened, m->settings->data.n_joins + 1);
    TRY(arena_status(&h->arena, "scorer", err));
    TRY(expr_scratch_create(&h->scratch, err));
    for (size_t i = 0; i < history->n_counters; i++) {
        const struct loaded_counter *c = &history->counters[i];
        h->remembered[i].prior_time = NAN;
        if (counter_learns_prior(c->cfg))
            h->remembered[i].prior = counter_states_find(c->states, counter_prior_key(c->cfg));
    }
    return history->reader ? counter_reading_create(history->reader, &h->reading, err) : ST_OK;
}

void row_history_close(struct row_history *h)
{
    for (size_t i = 0; h->remembered && i < h->model->history.n_counters; i++) {
        counter_walk_close(&h->remembered[i].walk);
        counter_cell_close(&h->remembered[i].cell);
    }
    state_finder_close(&h->finder);
    counter_reading_destroy(h->reading);
    expr_scratch_destroy(h->scratch);
    request_events_close(&h->events);
    arena_close(&h->arena);
}

/* Parses the expressions of a bundle's counters and times, and decides which counters the events of a request
 * update. */
#include "serve/infer/loaded_history.h"

#include <string.h>

#include "serve/infer/loaded_impl.h"

/* ---- columns ---- */

static bool is_event_log(const struct mtps_model *m, int owner)
{
    return owner >= 0 && m->settings->data.joins[owner].events.given;
}

static int owner_of(const struct mtps_model *m, const char *name)
{
    const struct raw_columns *known = &m->counters.columns;
    for (size_t i = 0; i < known->n; i++)
        if (!strcmp(known->names[i], name)) return known->owner[i];
    return -1;
}

/* Adds a column to the schema, and records which side table it comes from. A column of an event log is treated as
 * one of the main rows, since the events in a request carry it themselves. */
static enum status add_column(struct mtps_model *m, const char *name, size_t *out, struct error *err)
{
    int owner = owner_of(m, name);
    *out = schema_column_add(m->schema, name, NULL, err);
    if (*out == SIZE_MAX) return ST_NOMEM;
    if (owner >= 0 && !is_event_log(m, owner)) m->schema->plan->columns[*out].owner = owner;
    return ST_OK;
}

/* ---- clocks ---- */

static enum status add_clock(struct mtps_model *m, const struct text_cfg *text, size_t *index, struct error *err)
{
    struct loaded_history *h = &m->history;
    if (!text->text) return error_set(err, ST_USAGE, "settings: data.time is missing");
    for (*index = 0; *index < h->n_clocks; ++*index)
        if (!strcmp(h->clocks[*index].text->text, text->text)) return ST_OK;
    const struct raw_columns *known = &h->log_columns;
    struct loaded_clock *clock = &h->clocks[h->n_clocks];
    TRY(expr_parse(text, known->n ? known->names : NULL, known->n, &clock->time.expr, err));
    h->n_clocks++;
    clock->text = text;
    clock->time.n = expr_n_columns(clock->time.expr);
    size_t *columns = arena_take(m->arena, clock->time.n + 1, sizeof *columns);
    if (!columns) return loaded_no_memory(err);
    clock->time.inputs = columns;
    for (size_t i = 0; i < clock->time.n; i++) TRY(add_column(m, expr_column(clock->time.expr, i), &columns[i], err));
    return ST_OK;
}

static bool has_dated_table(const struct mtps_model *m)
{
    const struct data_cfg *data = &m->settings->data;
    for (size_t j = 0; m->inputs.joins && j < data->n_joins; j++)
        if (data->joins[j].as_of.text && m->inputs.joins[j].table.n_cells) return true;
    return false;
}

/* ---- counters ---- */

static enum status open_reader(struct mtps_model *m, struct error *err)
{
    struct loaded_history *h = &m->history;
    const struct data_cfg *data = &m->settings->data;
    size_t *which = arena_take(m->arena, m->counters.n, sizeof *which);
    h->counters = arena_take(m->arena, m->counters.n, sizeof *h->counters);
    if (!which || !h->counters) return loaded_no_memory(err);
    for (size_t i = 0; i < data->n_counters; i++) {
        if (!m->counters.states[i]) continue;
        which[h->n_counters] = i;
        h->counters[h->n_counters++] =
            (struct loaded_counter){.cfg = &data->counters[i], .states = m->counters.states[i]};
    }
    const struct counter_reader_spec spec = {
        .data = data, .which = which, .n = h->n_counters, .known = &m->counters.columns};
    TRY(counter_reader_create(&spec, &h->reader, err));

    const char *const *names = counter_reader_columns(h->reader, &h->n_reader_columns);
    h->reader_columns = arena_take(m->arena, h->n_reader_columns + 1, sizeof *h->reader_columns);
    if (!h->reader_columns) return loaded_no_memory(err);
    for (size_t i = 0; i < h->n_reader_columns; i++) {
        if (loaded_history_counter(h, names[i]))
            return error_set(err, ST_USAGE, "settings: a counter reads the counter %s", names[i]);
        TRY(add_column(m, names[i], &h->reader_columns[i], err));
    }
    return ST_OK;
}

static enum status describe_counter(struct mtps_model *m, size_t i, struct error *err)
{
    struct loaded_history *h = &m->history;
    struct loaded_counter *c = &h->counters[i];
    c->of = arena_take(m->arena, h->n_reader_columns + 1, sizeof *c->of);
    if (!c->of) return loaded_no_memory(err);
    for (size_t k = 0; k < h->n_reader_columns; k++)
        if (counter_reader_roles(h->reader, i, k) & COUNTER_READS_OF) c->of[c->n_of++] = h->reader_columns[k];
    for (size_t j = 0; j < m->settings->data.n_joins; j++) {
        if (!counter_reader_reads_log(h->reader, i, j)) continue;
        double wait = m->settings->data.joins[j].events.wait;
        if (!c->reads_event_log || wait < c->wait) c->wait = wait;
        c->reads_event_log = true;
    }
    c->clock = SIZE_MAX;
    if (counter_is_untimed(c->cfg)) return ST_OK;
    return add_clock(m, &c->cfg->time, &c->clock, err);
}

struct loaded_counter *loaded_history_counter(const struct loaded_history *h, const char *name)
{
    for (size_t i = 0; i < h->n_counters; i++)
        if (!strcmp(h->counters[i].cfg->name, name)) return &h->counters[i];
    return NULL;
}

/* ---- the user ---- */

/* The column of this name if the counter's `of` reads it; otherwise SIZE_MAX. */
static size_t find_in_of(const struct mtps_model *m, const struct loaded_counter *c, const char *name)
{
    if (!name) return SIZE_MAX;
    for (size_t k = 0; k < c->n_of; k++)
        if (!strcmp(m->schema->plan->columns[c->of[k]].name, name)) return c->of[k];
    return SIZE_MAX;
}

static size_t find_in_any_of(const struct mtps_model *m, const char *name)
{
    size_t column = SIZE_MAX;
    for (size_t i = 0; column == SIZE_MAX && i < m->history.n_counters; i++)
        column = find_in_of(m, &m->history.counters[i], name);
    return column;
}

/* Guesses which column identifies the user. Counters of histories and sessions are normally grouped by user, so it
 * returns the first entry of their `of`. NULL if there are no such counters, or they disagree. */
static const char *owner_of_histories(const struct loaded_history *h)
{
    const char *name = NULL;
    for (size_t i = 0; i < h->n_counters; i++) {
        const struct counter_cfg *cfg = h->counters[i].cfg;
        bool is_session = cfg->gap > 0 && cfg->half_life == 0;
        if (!cfg->of.n || (cfg->kind != COUNTER_LIST && !is_session)) continue;
        if (name && strcmp(name, cfg->of.v[0]) != 0) return NULL;
        name = cfg->of.v[0];
    }
    return name;
}

/* Finds the column that identifies the user, and the counters that a request's events update. A request has one
 * user's events, which are all that a counter of that user needs, but only a few of an item's. So they update the
 * counters whose `of` reads the user, and leave the others as the bundle has them. If the user's column is unknown,
 * they update every counter. */
static void find_user(struct mtps_model *m)
{
    struct loaded_history *h = &m->history;
    const struct data_cfg *data = &m->settings->data;
    const char *name = data->user.text;
    if (!name && find_in_any_of(m, owner_of_histories(h)) != SIZE_MAX) name = owner_of_histories(h);
    if (!name && find_in_any_of(m, data->group.text) != SIZE_MAX) name = data->group.text;
    h->user = find_in_any_of(m, name);
    for (size_t i = 0; i < h->n_counters; i++)
        h->counters[i].takes_events = !name || find_in_of(m, &h->counters[i], name) != SIZE_MAX;
}

static bool is_steady(const struct loaded_counter *c)
{
    const struct counter_cfg *cfg = c->cfg;
    bool forgets = cfg->window > 0 || cfg->half_life > 0 || cfg->gap > 0;
    bool learns_late = cfg->delay > 0 || c->reads_event_log;
    bool tells_time = cfg->gives != COUNTER_ROWS;
    return !forgets && !learns_late && !tells_time && !c->takes_events && c->clock == 0;
}

/* ---- event logs ---- */

static bool is_log_read(const struct loaded_history *h, size_t join)
{
    for (size_t i = 0; i < h->n_counters; i++)
        if (h->counters[i].takes_events && counter_reader_reads_log(h->reader, i, join)) return true;
    return false;
}

/* Lists the columns of an event log that counters read. If the join has a `flag`, such as `bought`, a request sends
 * the time of that late event as `bought_time`. The event log's own name for it cannot be used, since the row's time
 * usually has the same one. */
static enum status describe_log(struct mtps_model *m, struct loaded_event_log *log, struct error *err)
{
    const struct loaded_history *h = &m->history;
    const char *flag = m->settings->data.joins[log->join].events.flag;
    log->columns = arena_take(m->arena, h->n_reader_columns + 1, sizeof *log->columns);
    if (!log->columns) return loaded_no_memory(err);
    for (size_t k = 0; k < h->n_reader_columns; k++) {
        const char *name = m->schema->plan->columns[h->reader_columns[k]].name;
        if (owner_of(m, name) == (int)log->join && (!flag || strcmp(name, flag) != 0))
            log->columns[log->n_columns++] = h->reader_columns[k];
    }
    if (!flag) return ST_OK;
    const char *time = arena_printf(m->arena, "%s_time", flag);
    if (!time) return loaded_no_memory(err);
    TRY(add_column(m, flag, &log->flag, err));
    return add_column(m, time, &log->time, err);
}

static enum status find_logs(struct mtps_model *m, struct error *err)
{
    struct loaded_events *e = &m->history.events;
    e->logs = arena_take(m->arena, m->settings->data.n_joins + 1, sizeof *e->logs);
    if (!e->logs) return loaded_no_memory(err);
    for (size_t j = 0; j < m->settings->data.n_joins; j++) {
        if (!is_log_read(&m->history, j)) continue;
        e->logs[e->n_logs] = (struct loaded_event_log){.join = j, .flag = SIZE_MAX, .time = SIZE_MAX};
        TRY(describe_log(m, &e->logs[e->n_logs++], err));
    }
    return ST_OK;
}

/* ---- the columns of events ---- */

static void choose_counter_columns(const struct loaded_history *h, size_t counter)
{
    for (size_t k = 0; k < h->n_reader_columns; k++)
        if (counter_reader_roles(h->reader, counter, k)) h->events.columns[h->reader_columns[k]] = true;
}

enum status loaded_history_choose_columns(struct mtps_model *m, struct error *err)
{
    struct loaded_history *h = &m->history;
    struct loaded_events *e = &h->events;
    e->columns = arena_take(m->arena, m->schema->plan->n_columns + 1, sizeof *e->columns);
    if (!e->columns) return loaded_no_memory(err);
    for (size_t i = 0; i < h->n_counters; i++)
        if (h->counters[i].takes_events) choose_counter_columns(h, i);
    for (size_t i = 0; i < e->n_logs; i++)
        if (e->logs[i].flag != SIZE_MAX) e->columns[e->logs[i].flag] = e->columns[e->logs[i].time] = true;
    return ST_OK;
}

static bool takes_events(const struct loaded_history *h)
{
    for (size_t i = 0; i < h->n_counters; i++)
        if (h->counters[i].takes_events) return true;
    return false;
}

enum status loaded_history_list_events(struct mtps_model *m, struct error *err)
{
    struct loaded_events *e = &m->history.events;
    size_t n_places = m->inputs.n_places;
    if (!takes_events(&m->history)) return ST_OK;
    bool *is_read = arena_take(m->arena, n_places + 1, sizeof *is_read);
    e->inputs = arena_take(m->arena, n_places + 1, sizeof *e->inputs);
    e->places = arena_take(m->arena, n_places + 1, sizeof *e->places);
    if (!is_read || !e->inputs || !e->places) return loaded_no_memory(err);
    loaded_choose_clocks(m, e->columns);
    loaded_find_places(m, e->columns, is_read);
    for (size_t place = 0; place < n_places; place++) {
        if (!is_read[place]) continue;
        e->inputs[e->n] = m->inputs.v[place];
        e->places[e->n++] = place;
    }
    return ST_OK;
}

enum status loaded_history_check_events(const struct mtps_model *m, struct error *err)
{
    if (m->history.events.n) return ST_OK;
    if (m->history.n_counters) {
        error_set(err, ST_USAGE, "events: the model cannot use them, because none of its counters groups by the user");
        return error_hint(err, ST_USAGE,
                          "send no events, or train with a counter whose `of` has the column of data.user");
    }
    error_set(err, ST_USAGE, "events: the model cannot use them, because it was exported without its counters");
    return error_hint(err, ST_USAGE, "export or publish it with its counters");
}

/* ---- the whole ---- */

static enum status open_counters(struct mtps_model *m, struct error *err)
{
    struct loaded_history *h = &m->history;
    TRY(open_reader(m, err));
    for (size_t i = 0; i < h->n_counters; i++) TRY(describe_counter(m, i, err));
    find_user(m);
    for (size_t i = 0; i < h->n_counters; i++) h->counters[i].is_steady = is_steady(&h->counters[i]);
    return find_logs(m, err);
}

enum status loaded_history_open(struct mtps_model *m, struct error *err)
{
    struct loaded_history *h = &m->history;
    size_t first;
    h->user = SIZE_MAX;
    h->clocks = arena_take(m->arena, m->counters.n + 1, sizeof *h->clocks);
    if (!h->clocks) return loaded_no_memory(err);
    if (node_get(m->bundle->header, HISTORY_COLUMNS_MEMBER))
        TRY(loaded_columns(m, HISTORY_COLUMNS_MEMBER, &h->log_columns, err));
    h->has_dated_table = has_dated_table(m);
    if (h->has_dated_table) TRY(add_clock(m, &m->settings->data.time, &first, err));
    return m->counters.n ? open_counters(m, err) : ST_OK;
}

void loaded_history_close(struct loaded_history *h)
{
    for (size_t i = 0; i < h->n_clocks; i++) expr_destroy(h->clocks[i].time.expr);
    counter_reader_destroy(h->reader);
}

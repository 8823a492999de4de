/* Chooses the names of the columns in the log of served lists, and the unit of its time columns. */
#include "serve/http/list_log/list_columns.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "serve/infer/loaded.h"

enum { THOUSAND = 1000, BILLION = 1000000000, DAY_SECONDS = 86400 };
enum { SOME_TIME = 1800000000 }; /* a sample Unix time, for finding the unit that a time expression expects */

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the columns of the log of lists", 0);
}

static void put(void *buffer, const char *bytes, size_t n)
{
    buffer_add(buffer, bytes, n);
}

static enum status make_key(struct list_columns *c, const char *prefix, const char *name, struct text *out,
                            struct error *err)
{
    struct buffer key = {0};
    const char *whole = arena_printf(&c->arena, "%s%s", prefix, name);
    if (!whole) return no_memory(err);
    buffer_puts(&key, ",");
    json_quote(raw_text_of(whole), JSON_QUOTE_VALID, put, &key);
    buffer_puts(&key, ":");
    *out = (struct text){key.failed ? NULL : arena_strdup(&c->arena, key.text), key.n};
    buffer_close(&key);
    return out->s ? ST_OK : no_memory(err);
}

/* ---- the model's columns ---- */

/* Whether training has taken this model input from a side table or a counter, and not from the log. It may still be
 * an ordinary input of requests, if the bundle was exported without that table or the counter's states. */
static bool is_derived(const struct mtps_model *m, size_t input)
{
    const struct data_cfg *data = &m->settings->data;
    const struct schema_plan *plan = m->schema->plan;
    if (input >= m->inputs.n) return true;
    for (size_t i = 0; i < data->n_counters; i++)
        if (strcmp(data->counters[i].name, m->inputs.v[input].name) == 0) return true;
    for (size_t i = 0; data->n_joins && i < plan->n_columns; i++)
        if (m->inputs.columns[i].sent == input && plan->columns[i].owner >= 0) return true;
    return false;
}

/* Finds the column of this name, or adds it. */
static enum status add_column(struct list_columns *c, const char *name, bool derived, struct list_column **out,
                              struct error *err)
{
    const size_t n_before = c->names.n;
    const uint32_t i = text_set_add(&c->names, raw_text_of(name));
    *out = c->v;
    if (i == SET_NONE) return no_memory(err);
    *out = &c->v[i];
    if (i < n_before) return ST_OK;
    c->v[i] = (struct list_column){.is_derived = derived};
    return make_key(c, derived ? LOG_SENT_PREFIX : "", name, &c->v[i].key, err);
}

static enum status add_inputs(struct list_columns *c, const struct mtps_model *m, struct error *err)
{
    struct list_column *column;
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        TRY(add_column(c, m->inputs.v[i].name, is_derived(m, i), &column, err));
    for (size_t cell = 0; cell < m->catalogue.cells.n_cells; cell++) {
        TRY(add_column(c, m->catalogue.names[cell], false, &column, err));
        column->is_cell = true;
        c->cells[cell] = (size_t)(column - c->v);
    }
    return ST_OK;
}

/* ---- the time ---- */

/* Guesses a time column's ticks per second from its name, since a bundle does not record the unit of its log.
 * Training infers the unit of each value from its size, so a wrong guess only matters to those who compute with the
 * bare number. */
static int64_t ticks_by_name(const char *name)
{
    static const struct {
        const char *ending;
        int64_t ticks;
    } units[] = {{"_ms", THOUSAND},
                 {"Ms", THOUSAND},
                 {"illis", THOUSAND},
                 {"_us", BILLION / THOUSAND},
                 {"icros", BILLION / THOUSAND},
                 {"_ns", BILLION},
                 {"anos", BILLION}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (raw_text_ends_with(name, units[i].ending)) return units[i].ticks;
    return 1;
}

/* Whether an expression of one column gives the right time for this unit. It may add a zone's
 * offset. */
static bool fits_unit(const struct expr *e, struct expr_scratch *scratch, int64_t ticks)
{
    char digits[VALUES_ID];
    const struct value time = {.kind = VALUE_INT, .i = SOME_TIME * ticks};
    const struct text column = value_id_text(&time, digits);
    struct value result;
    struct error ignored;
    double number, seconds;
    if (expr_eval(e, &column, scratch, &result, &ignored) != ST_OK) return false;
    if (result.kind == VALUE_STRING && !text_number(result.s, &result)) return false;
    return value_number(&result, &number) && values_time_of_number(number, &seconds) == VALUES_OK &&
           fabs(seconds - SOME_TIME) <= DAY_SECONDS;
}

/* Finds the ticks per second with which an expression gives the right time, or 0 if no unit fits. */
static enum status find_ticks(const struct expr *e, int64_t *out, struct error *err)
{
    struct expr_scratch *scratch;
    TRY(expr_scratch_create(&scratch, err));
    *out = ticks_by_name(expr_column(e, 0));
    if (!fits_unit(e, scratch, *out)) *out = 0;
    for (int64_t ticks = 1; !*out && ticks <= BILLION; ticks *= THOUSAND)
        if (fits_unit(e, scratch, ticks)) *out = ticks;
    expr_scratch_destroy(scratch);
    return ST_OK;
}

static enum status add_time_column(struct list_columns *c, const char *name, int64_t ticks, struct error *err)
{
    struct list_column *column;
    TRY(add_column(c, name, false, &column, err));
    if (!column->is_derived && !column->ticks) column->ticks = ticks;
    return ST_OK;
}

static enum status add_time(struct list_columns *c, const struct text_cfg *time, struct error *err)
{
    struct expr *e;
    int64_t ticks = 0;
    if (!time->text) return ST_OK;
    /* A text such as `event-time` could be a column's name or a subtraction, and a bundle does not say which. It is
     * taken as a name, since the difference of two columns would hardly be a point in time. */
    if (!strpbrk(time->text, "(*/+`")) return add_time_column(c, time->text, ticks_by_name(time->text), err);
    enum status st = expr_parse(time, NULL, 0, &e, err);
    if (st == ST_NOMEM) return st;
    if (st != ST_OK) return add_time_column(c, time->text, 1, err); /* no expression, so a name like "time (UTC)" */
    if (expr_n_columns(e) == 1) st = find_ticks(e, &ticks, err);
    if (ticks)
        st = add_time_column(c, expr_column(e, 0), ticks, err);
    else
        c->unfilled_time = time->text;
    expr_destroy(e);
    return st;
}

/* ---- the server's columns ---- */

static bool is_taken(const struct list_columns *c, const struct mtps_model *m, const char *name)
{
    return text_set_find(&c->names, raw_text_of(name)) != SET_NONE ||
           loaded_catalogue_find(&m->catalogue, name) != SIZE_MAX;
}

static enum status make_own_key(struct list_columns *c, const struct mtps_model *m, const char *name, struct text *out,
                                struct error *err)
{
    for (const char *usual = name; name && is_taken(c, m, name);) {
        c->clash = usual;
        name = arena_printf(&c->arena, LOG_CLASH_PREFIX "%s", name);
    }
    return name ? make_key(c, "", name, out, err) : no_memory(err);
}

static enum status add_own(struct list_columns *c, const struct names *names, struct error *err)
{
    const struct mtps_model *m = names->model;
    /* A model that was trained on this log may read the server's column served_at as its time. It is then logged
     * once, as that model's time column, in milliseconds. */
    const char *served_at = log_json_own_columns[OWN_SERVED_AT];
    const uint32_t time = text_set_find(&c->names, raw_text_of(served_at));
    if (time != SET_NONE && !c->v[time].is_derived) c->v[time].ticks = THOUSAND;
    for (size_t i = 0; i < N_OWN_COLUMNS; i++) {
        if (i == OWN_SERVED_AT && time != SET_NONE && c->v[time].ticks) continue;
        TRY(make_own_key(c, m, log_json_own_columns[i], &c->own[i], err));
    }
    for (size_t k = 0; k < names_n_outputs(names); k++) {
        const char *name = arena_printf(&c->arena, LOG_SCORE_PREFIX "%s", names_output(names, k));
        TRY(make_own_key(c, m, name, &c->scores[k], err));
    }
    return ST_OK;
}

/* ---- the whole ---- */

enum status list_columns_open(struct list_columns *c, const struct names *names, struct error *err)
{
    const struct mtps_model *m = names->model;
    const struct data_cfg *data = &m->settings->data;
    const size_t n_times = 1 + data->n_counters;
    ARENA_ARRAY(&c->arena, c->v, names->n_wide + m->catalogue.cells.n_cells + n_times);
    ARENA_ARRAY(&c->arena, c->cells, m->catalogue.cells.n_cells + 1);
    ARENA_ARRAY(&c->arena, c->scores, names_n_outputs(names));
    TRY(arena_status(&c->arena, "the columns of the log of lists", err));
    TRY(add_inputs(c, m, err));
    TRY(add_time(c, &data->time, err));
    for (size_t i = 0; i < data->n_counters; i++) TRY(add_time(c, &data->counters[i].time, err));
    TRY(add_own(c, names, err));
    c->text = (struct logged_form){.type = LOGGED_TEXT, .values = &data->values};
    for (size_t i = 0; i < c->names.n; i++)
        c->v[i].form = list_values_form(m, text_set_get(&c->names, i), c->v[i].ticks);
    return ST_OK;
}

void list_columns_close(struct list_columns *c)
{
    text_set_close(&c->names);
    arena_close(&c->arena);
}

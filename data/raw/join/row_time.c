/* Computes a row's time (data.time) from the row's own columns, before any side table is joined. */
#include "data/raw/join/row_time.h"

#include <string.h>

#include "data/counters/arithmetic/key.h"
#include "data/feature/expr/expr.h"

static bool has_dated_join(const struct data_cfg *data)
{
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].as_of.text) return true;
    return false;
}

static enum status allocate(struct row_time *t, struct error *err)
{
    t->n = expr_n_columns(t->expr);
    TRY(expr_scratch_create(&t->scratch, err));
    ARENA_ARRAY(&t->arena, t->places, t->n + 1);
    ARENA_ARRAY(&t->arena, t->inputs, t->n + 1);
    return arena_status(&t->arena, "data.time", err);
}

static bool is_known(const struct raw_columns *known, const char *name)
{
    for (size_t i = 0; i < known->n; i++)
        if (!strcmp(known->names[i], name)) return true;
    return false;
}

/* Accepts unknown columns for now, because the time may not be needed. */
enum status row_time_open(struct row_time *t, const struct data_cfg *data, const struct raw_columns *known,
                          struct error *err)
{
    t->data = data;
    if (!has_dated_join(data)) return ST_OK;
    bool is_column = is_known(known, data->time.text);
    TRY(expr_parse(&data->time, is_column ? known->names : NULL, is_column ? known->n : 0, &t->owned, err));
    t->expr = t->owned;
    return allocate(t, err);
}

enum status row_time_share(struct row_time *t, const struct row_time *from, struct error *err)
{
    if (!from->is_needed) return ST_OK;
    *t = (struct row_time){.data = from->data, .expr = from->expr, .is_needed = true};
    TRY(allocate(t, err));
    memcpy(t->places, from->places, t->n * sizeof *t->places);
    return ST_OK;
}

void row_time_close(struct row_time *t)
{
    expr_destroy(t->owned);
    expr_scratch_destroy(t->scratch);
    arena_close(&t->arena);
}

enum status row_time_lacks(const struct data_cfg *data, const char *column, struct error *err)
{
    config_fail(err, data->time.at, "data.time: the main rows have no column '%s'", column);
    return error_hint(err, ST_USAGE,
                      "a side table with as_of is joined by the time of each row, so that "
                      "time must be in the rows themselves");
}

enum status row_time_read(struct row_time *t, const struct raw_field *main, double *out, struct error *err)
{
    struct value v;
    for (size_t i = 0; i < t->n; i++) {
        const struct raw_field *field = &main[t->places[i]];
        t->inputs[i] = raw_field_first(field);
    }
    enum status st = expr_eval(t->expr, t->inputs, t->scratch, &v, err);
    if (st == ST_OK) st = counter_time(t->data->time.values, &v, out, err);
    return st == ST_OK ? st : error_wrap(err, st, "data.time");
}

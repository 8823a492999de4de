#include "cli/predict/row_clock.h"

#include <math.h>

#include "common/base/mem.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/raw/raw.h"

/* Parses the model's time expression, or leaves *out NULL if the files lack its columns. They may, since a model
 * without counters needs no time to score a row. */
static enum status parse_optional(const struct from_bundle_spec *spec, const struct text_cfg *time, struct expr **out,
                                  struct error *err)
{
    struct raw_columns columns;
    struct data_cfg data = spec->settings->data;
    data.n_joins = data.n_counters = 0; /* reads only the scored files' columns; side tables' files may be gone */
    TRY(raw_columns_read(&data, spec->source, &columns, err));
    const enum status st = expr_parse(time, columns.names, columns.n, out, err);
    raw_columns_close(&columns);
    if (st != ST_OK) *out = NULL;
    return st == ST_USAGE ? ST_OK : st;
}

enum status row_clock_open(const struct from_bundle_spec *spec, struct row_clock *out, struct error *err)
{
    const struct mtps_model *m = spec->model;
    const struct text_cfg *time = seen_clock(&m->settings->data);
    const struct raw_columns *log = &m->history.log_columns;
    *out = (struct row_clock){.data = &spec->settings->data};
    if (time && m->counters.n)
        TRY(expr_parse(time, log->n ? log->names : NULL, log->n, &out->expr, err));
    else if (time && !isnan(m->learnt_until))
        TRY(parse_optional(spec, time, &out->expr, err));
    if (!out->expr) return ST_OK;
    const size_t n = expr_n_columns(out->expr);
    out->columns = (const char **)mem_array(n + 1, sizeof *out->columns);
    if (!out->columns) return mem_error(err, "the time of rows", n * sizeof *out->columns);
    for (size_t i = 0; i < n; i++) out->columns[i] = expr_column(out->expr, i);
    out->n_columns = n;
    return ST_OK;
}

void row_clock_close(struct row_clock *c)
{
    expr_destroy(c->expr);
    mem_free((void *)c->columns);
    *c = (struct row_clock){0};
}

double row_clock_time(const struct row_clock *c, const struct text *cells, struct expr_scratch *scratch)
{
    struct value v;
    struct error ignored;
    double time = NAN;
    if (expr_eval(c->expr, cells, scratch, &v, &ignored) != ST_OK) return NAN;
    return counter_time(&c->data->values, &v, &time, &ignored) == ST_OK ? time : (double)NAN;
}

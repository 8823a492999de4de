/* Parses the expressions of keys and times, and evaluates them on rows. */
#include "data/raw/join/moments.h"

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/counters/arithmetic/key.h"
#include "data/raw/value_warnings.h"

/* An expression, and the indices of its inputs among the columns that are read. */
struct moment_expr {
    struct expr *expr;
    size_t *columns;
};

struct moment_way {
    const char *what; /* a name for messages */
    const struct values_cfg *values;
    uint64_t seed;
    bool trims; /* spaces around the key's values are trimmed, as they are for side tables' keys */
    /* Whether to warn if the time expression gives values that look misparsed. It is false when training rows are
     * read to look up their events, because other code already warns about the times of training rows. */
    bool is_watched;
    struct moment_expr time, *of;
    size_t n_of;
};

void moments_close(struct moments *m)
{
    for (struct moment_way *w = m->ways; w < m->ways + m->n; w++) {
        expr_destroy(w->time.expr);
        for (size_t k = 0; k < w->n_of; k++) expr_destroy(w->of[k].expr);
    }
    mem_free(m->ways);
    raw_names_close(&m->columns);
    arena_close(&m->arena);
    *m = (struct moments){0};
}

void moment_scratch_close(struct moment_scratch *s)
{
    expr_scratch_destroy(s->expr);
    mem_free(s->inputs);
    *s = (struct moment_scratch){0};
}

/* ---- parsing ---- */

static enum status parse(struct moments *m, const struct text_cfg *text, const struct raw_columns *known,
                         struct moment_expr *out, struct error *err)
{
    TRY(expr_parse(text, known->names, known->n, &out->expr, err));
    size_t n = expr_n_columns(out->expr);
    ARENA_ARRAY(&m->arena, out->columns, n + 1);
    TRY(arena_status(&m->arena, "keys and times", err));
    for (size_t i = 0; i < n; i++)
        TRY(raw_names_add(&m->columns, raw_text_of(expr_column(out->expr, i)), &out->columns[i], err));
    return ST_OK;
}

static enum status parse_key(struct moments *m, struct moment_way *w, const struct list_cfg *texts,
                             const struct raw_columns *known, struct error *err)
{
    for (size_t k = 0; k < texts->n; k++) {
        const struct text_cfg text = {texts->v[k], texts->at, w->values};
        TRY(parse(m, &text, known, &w->of[w->n_of++], err));
    }
    return ST_OK;
}

/* Adds to `m` one more pair of a key and a time to read from every row. The key is the hash of the expressions in
 * `first` followed by those in `more`. */
static enum status add(struct moments *m, struct moment_way way, const struct text_cfg *time,
                       const struct list_cfg *first, const struct list_cfg *more, const struct raw_columns *known,
                       struct error *err)
{
    ARENA_ARRAY(&m->arena, way.of, first->n + more->n + 1);
    TRY(arena_status(&m->arena, "keys and times", err));
    TRY(ARRAY_NEED(m->ways, m->capacity, m->n + 1, "keys and times", err));
    struct moment_way *w = &m->ways[m->n++];
    *w = way;
    w->values = time->values;
    enum status st = parse(m, time, known, &w->time, err);
    if (st == ST_OK) st = parse_key(m, w, first, known, err);
    if (st == ST_OK) st = parse_key(m, w, more, known, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", w->what);
}

enum status moments_add_events(struct moments *m, const struct join_cfg *cfg, const struct text_cfg *time,
                               const struct raw_columns *known, struct error *err)
{
    const struct moment_way way = {.what = arena_printf(&m->arena, "event log %s", cfg->source.files.v[0]),
                                   .seed = 1,
                                   .trims = true,
                                   .is_watched = time == &cfg->events.time};
    if (!way.what) return mem_error(err, "event log", 1);
    return add(m, way, time, &cfg->keys, &cfg->events.match, known, err);
}

enum status moments_add_time(struct moments *m, const struct data_cfg *data, const struct raw_columns *known,
                             struct error *err)
{
    const struct moment_way way = {.what = "data.time", .seed = 1, .is_watched = true};
    const struct list_cfg none = {0};
    return add(m, way, &data->time, &none, &none, known, err);
}

/* ---- reading ---- */

static enum status evaluate(const struct moment_expr *e, const struct raw_field *fields, struct moment_scratch *s,
                            struct value *out, struct error *err)
{
    for (size_t i = 0; i < expr_n_columns(e->expr); i++) {
        const struct raw_field *f = &fields[e->columns[i]];
        s->inputs[i] = raw_field_first(f);
    }
    return expr_eval(e->expr, s->inputs, s->expr, out, err);
}

static enum status read_one(const struct moment_way *w, const struct raw_field *fields, struct moment_scratch *s,
                            struct moment *out, struct error *err)
{
    struct value v;
    TRY(evaluate(&w->time, fields, s, &v, err));
    TRY(counter_time(w->values, &v, &out->time, err));
    if (w->is_watched) expr_watch_time(s->expr, w->time.expr, &v, out->time);
    out->key = w->seed;
    for (size_t k = 0; k < w->n_of && out->key; k++) {
        TRY(evaluate(&w->of[k], fields, s, &v, err));
        if (w->trims && v.kind == VALUE_STRING) v.s = raw_text_trim(v.s);
        out->key = v.kind == VALUE_MISSING ? 0 : counter_key_add(out->key, w->values, &v);
    }
    return ST_OK;
}

bool moments_have_key_part(const struct moments *m, size_t way, const struct raw_field *fields)
{
    const struct moment_way *w = &m->ways[way];
    for (const struct moment_expr *e = w->of; e < w->of + w->n_of; e++)
        for (size_t i = 0; i < expr_n_columns(e->expr); i++)
            if (fields[e->columns[i]].n) return true;
    return false;
}

enum status moments_read(const struct moments *m, const struct raw_field *fields, struct moment_scratch *s,
                         struct moment *out, struct error *err)
{
    if (!s->expr) {
        TRY(expr_scratch_create(&s->expr, err));
        if (m->n && m->ways[0].is_watched) value_warnings_watch(s->expr);
    }
    if (!s->inputs) s->inputs = mem_array(m->columns.n + 1, sizeof *s->inputs);
    if (!s->inputs) return mem_error(err, "keys and times", m->columns.n);
    for (size_t i = 0; i < m->n; i++) {
        enum status st = read_one(&m->ways[i], fields, s, &out[i], err);
        if (st != ST_OK) return error_wrap(err, st, "%s", m->ways[i].what);
    }
    return ST_OK;
}

/* Counters are computed in a pass of their own. Each row adds one event per counter;
 * the events are sorted by key and time, counted, and the results are written back to
 * the rows. All three lists spill to disk (records.h). Readers then look rows up by
 * file and line. */
#include "data/raw/join/raw_counters.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/raw_names.h"
#include "data/raw/raw_reader.h"
#include "data/raw/join/records.h"

enum {
    PAGE_ROWS = 256,
    MEMORY_PARTS = 4 /* rows, events, results, and the space for sorting */
};

/* A stored row is its line number, which increases within a file, and then one value
 * per counter. NaN is missing. In a bad row the first value is -1 - its index in
 * `faults`. */
union cell {
    uint64_t line;
    double value;
};

struct raw_counters {
    size_t n;
    struct raw_names files;
    size_t *first; /* [files + 1] first row of each file */
    size_t first_capacity;
    struct records *rows; /* of 1 + n cells */
    struct error faults[BAD_ROWS_SHOWN];
    size_t n_faults; /* may exceed the size of `faults` */
};

void raw_counters_destroy(struct raw_counters *c)
{
    if (!c) return;
    raw_names_close(&c->files);
    mem_free(c->first);
    records_destroy(c->rows);
    mem_free(c);
}

/* One row as one counter sees it. */
struct event {
    uint64_t key; /* hash of the counter and its `of` values; 0: missing */
    double time;
    size_t cell; /* index of the result among the cells of all rows */
};

struct counter_result {
    size_t cell;
    double value;
};

/* ---- expressions ---- */

/* An expression, and the indices of its inputs among the columns that are read. */
struct counter_expr {
    struct expr *expr;
    size_t *columns;
};

/* The state of the pass that computes the counters. */
struct counter_pass {
    struct raw_counters *out;
    struct data_cfg data;
    const struct source_cfg *source;
    const size_t *which;
    struct values_cfg times;
    struct arena arena;
    struct raw_names columns;
    struct counter_expr *time, **of; /* [n], [n][] */
    struct text *values;
    struct expr_scratch *scratch;
    union cell *row;       /* [1 + n] the last one */
    struct event *current; /* [n] of that row */
    struct records *events;
    struct records *results; /* sorted by cell first, if the rows are on disk */
    struct raw *raw;
};

static const struct counter_cfg *counter_at(const struct counter_pass *g, size_t i)
{
    return &g->data.counters[g->which[i]];
}

static enum status parse(struct counter_pass *g, const char *counter,
                         const struct text_cfg *text, const struct raw_columns *known,
                         struct counter_expr *out, struct error *err)
{
    enum status st = expr_parse(text, known->names, known->n, &out->expr, err);
    if (st != ST_OK) {
        error_wrap(err, st, "data.counters, %s", counter);
        return error_hint(err, st,
                          "alternatively, provide the counter's values as a column named "
                          "%s in the data",
                          counter);
    }
    size_t n = expr_n_columns(out->expr);
    out->columns = arena_take(&g->arena, n + 1, sizeof *out->columns);
    if (!out->columns) return mem_error(err, "counters", n * sizeof *out->columns);
    for (size_t i = 0; i < n; i++)
        TRY(raw_names_add(&g->columns, raw_text_of(expr_column(out->expr, i)),
                          &out->columns[i], err));
    return ST_OK;
}

static enum status parse_counter(struct counter_pass *g, size_t i,
                                 const struct raw_columns *known, struct error *err)
{
    const struct counter_cfg *c = counter_at(g, i);
    TRY(parse(g, c->name, &c->time, known, &g->time[i], err));
    g->of[i] = arena_take(&g->arena, c->of.n, sizeof **g->of);
    if (!g->of[i]) return mem_error(err, "counters", c->of.n * sizeof **g->of);
    for (size_t k = 0; k < c->of.n; k++) {
        const struct text_cfg text = {
            .text = c->of.v[k], .at = c->of.at, .values = c->time.values};
        TRY(parse(g, c->name, &text, known, &g->of[i][k], err));
    }
    return ST_OK;
}

static enum status parse_all(struct counter_pass *g, struct error *err)
{
    struct raw_columns known;
    size_t n = g->out->n;
    g->time = arena_take(&g->arena, n, sizeof *g->time);
    g->of = arena_take(&g->arena, n, sizeof(void *));
    if (!g->time || !g->of) return mem_error(err, "counters", n * sizeof *g->time);
    TRY(raw_columns_read(&g->data, g->source, &known, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++) st = parse_counter(g, i, &known, err);
    raw_columns_close(&known);
    TRY(st);
    g->values = arena_take(&g->arena, g->columns.n + 1, sizeof *g->values);
    if (!g->values) return mem_error(err, "counters", g->columns.n * sizeof *g->values);
    return expr_scratch_create(&g->scratch, err);
}

/* ---- rows ---- */

static enum status evaluate(struct counter_pass *g, const struct counter_expr *in,
                            const struct raw_row *row, struct value *out,
                            struct error *err)
{
    for (size_t i = 0; i < expr_n_columns(in->expr); i++) {
        const struct raw_field *f = &row->fields[in->columns[i]];
        g->values[i] = f->n ? f->v[0] : (struct text){NULL, 0};
    }
    return expr_eval(in->expr, g->values, g->scratch, out, err);
}

/* Gives NaN for a missing time, and ST_DATA for one that cannot be parsed. */
static enum status read_time(struct counter_pass *g, size_t i, const struct raw_row *row,
                             double *out, struct error *err)
{
    struct value v;
    double number;
    *out = NAN;
    TRY(evaluate(g, &g->time[i], row, &v, err));
    if (v.kind == VALUE_MISSING) return ST_OK;
    enum values_result parsed = v.kind == VALUE_STRING ? values_time(&g->times, v.s, out)
                                : value_number(&v, &number)
                                    ? values_time_of_number(number, out)
                                    : VALUES_INVALID;
    if (parsed == VALUES_OK) return ST_OK;
    *out = NAN;
    if (parsed == VALUES_NONE) return ST_OK;
    char text[COUNTER_TEXT], shown[160];
    raw_text_print(value_id_text(&v, text), 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "'%s': %s", shown, values_why(parsed, true));
}

/* Hashes the counter's `of` values; gives 0 if one is missing. */
static enum status read_key(struct counter_pass *g, size_t i, const struct raw_row *row,
                            uint64_t *out, struct error *err)
{
    const struct counter_cfg *c = counter_at(g, i);
    uint64_t key = hash_mix(i);
    *out = 0;
    for (size_t k = 0; k < c->of.n; k++) {
        struct value v;
        char text[COUNTER_TEXT], id[VALUES_ID];
        TRY(evaluate(g, &g->of[i][k], row, &v, err));
        if (v.kind == VALUE_MISSING) return ST_OK;
        struct text t = values_id_by(c->time.values, value_id_text(&v, text), id);
        key = hash_pair(key, hash_bytes(t.s, t.n, 0));
    }
    *out = key ? key : 1;
    return ST_OK;
}

static enum status read_events(struct counter_pass *g, const struct raw_row *row,
                               struct error *err)
{
    for (size_t i = 0; i < g->out->n; i++) {
        struct event *m = &g->current[i];
        m->cell = records_count(g->out->rows) * (1 + g->out->n) + 1 + i;
        enum status st = read_time(g, i, row, &m->time, err);
        if (st == ST_OK) st = read_key(g, i, row, &m->key, err);
        if (st != ST_OK)
            return error_wrap(err, st, "data.counters, %s", counter_at(g, i)->name);
    }
    return ST_OK;
}

static enum status add_row(struct counter_pass *g, const struct raw_row *row,
                           struct error *err)
{
    struct raw_counters *c = g->out;
    struct error why;
    enum status st = read_events(g, row, &why);
    if (st != ST_OK && st != ST_DATA) return error_set(err, st, "%s", why.text);
    g->row[0].line = row->line;
    for (size_t i = 0; i < c->n; i++) {
        const struct event *m = &g->current[i];
        g->row[1 + i].value = NAN;
        if (st == ST_OK && m->key && !isnan(m->time)) TRY(records_add(g->events, m, err));
    }
    if (st == ST_DATA) {
        if (c->n_faults < BAD_ROWS_SHOWN) c->faults[c->n_faults] = why;
        g->row[1].value = -1 - (double)c->n_faults++;
    }
    return records_add(c->rows, g->row, err);
}

/* The first file decides which counters are computed. A later file with a column of
 * such a name is an error, because its values would be silently replaced. */
static enum status check_later_file(const struct counter_pass *g, const char *file,
                                    struct error *err)
{
    struct source_cfg one = *g->source;
    one.files = (struct list_cfg){&file, 1, one.files.at};
    const struct raw_wanted want = {.source = &one, .slot = &g->data.slot};
    struct raw_names names = {0};
    enum status st = raw_reader_names(&want, &names, err);
    for (size_t i = 0; st == ST_OK && i < g->out->n; i++) {
        const char *name = counter_at(g, i)->name;
        if (raw_names_find(&names, raw_text_of(name)) == SIZE_MAX) continue;
        error_set(
            err, ST_DATA,
            "%s: has a column '%s', which clashes with the counter of that name; mtps "
            "computes the counter because the first file, %s, has no such column",
            file, name, g->out->files.v[0]);
        st = error_hint(err, ST_DATA,
                        "either all files must have the counter's column, or none");
    }
    raw_names_close(&names);
    return st;
}

/* Records where each file begins. *repeated is set if the file is listed twice. */
static enum status track_file(struct counter_pass *g, const struct raw_row *row,
                              bool *repeated, struct error *err)
{
    struct raw_counters *c = g->out;
    size_t file, before = c->files.n;
    TRY(raw_names_add(&c->files, raw_text_of(row->file), &file, err));
    *repeated =
        file + 1 < c->files.n || (c->files.n == before && row->line <= g->row[0].line);
    if (c->files.n == before) return ST_OK;
    TRY(ARRAY_NEED(c->first, c->first_capacity, c->files.n + 1, "counters", err));
    c->first[file] = records_count(c->rows);
    return file > 0 ? check_later_file(g, row->file, err) : ST_OK;
}

static enum status read_rows(struct counter_pass *g, struct error *err)
{
    struct bad_rows ignored = {.max = INFINITY}; /* the main pass reports them */
    const struct raw_row *row;
    bool repeated;
    TRY(raw_open(&g->data, g->source, g->columns.v, NULL, g->columns.n, &ignored, &g->raw,
                 err));
    for (;;) {
        TRY(raw_next(g->raw, &row, err));
        if (!row) break;
        TRY(track_file(g, row, &repeated, err));
        if (!repeated) TRY(add_row(g, row, err));
    }
    if (g->out->files.n) g->out->first[g->out->files.n] = records_count(g->out->rows);
    return ST_OK;
}

/* ---- counting ---- */

static int compare_events(const void *a, const void *b)
{
    const struct event *x = a, *y = b;
    if (x->key != y->key) return x->key < y->key ? -1 : 1;
    return (x->time > y->time) - (x->time < y->time);
}

static int compare_results(const void *a, const void *b)
{
    const struct counter_result *x = a, *y = b;
    return (x->cell > y->cell) - (x->cell < y->cell);
}

static enum status put_result(struct raw_counters *c, const struct counter_result *r,
                              struct error *err)
{
    return records_change(c->rows, r->cell * sizeof(union cell), &r->value,
                          sizeof r->value, err);
}

/* The events arrive sorted by key and then by time. */
static enum status count(struct counter_pass *g, struct error *err)
{
    struct raw_counters *c = g->out;
    struct event m, last = {0};
    struct counter_result r = {0};
    for (size_t i = 0, begin = 0; i < records_count(g->events); i++, last = m) {
        TRY(records_next(g->events, &m, err));
        r.cell = m.cell;
        if (compare_events(&m, &last) != 0) {
            const struct counter_cfg *cfg = counter_at(g, m.cell % (1 + c->n) - 1);
            double since = m.time - last.time;
            if (m.key != last.key || (cfg->gap > 0 && since > cfg->gap)) begin = i;
            r.value = cfg->gives == COUNTER_ROWS ? (double)(i - begin)
                      : begin == i               ? NAN
                                                 : round(since * 1e6) / 1e6;
        }
        TRY(records_in_memory(c->rows) ? put_result(c, &r, err)
                                       : records_add(g->results, &r, err));
    }
    return ST_OK;
}

static enum status count_all(struct counter_pass *g, struct error *err)
{
    TRY(records_finish(g->events, err));
    TRY(count(g, err));
    TRY(records_finish(g->results, err));
    for (size_t i = 0; i < records_count(g->results); i++) {
        struct counter_result r;
        TRY(records_next(g->results, &r, err));
        TRY(put_result(g->out, &r, err));
    }
    return records_finish(g->out->rows, err);
}

/* data.cache may not exist: rows are also read by commands that prepare nothing. */
static const char *temporary_dir(const struct data_cfg *data)
{
    if (data->cache && access(data->cache, W_OK) == 0) return data->cache;
    const char *dir = getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}

static enum status create_lists(struct counter_pass *g, struct error *err)
{
    size_t n = g->out->n;
    uint64_t memory = g->data.join_memory / MEMORY_PARTS;
    const char *dir = temporary_dir(&g->data);
    const struct records_spec rows = {(1 + n) * sizeof(union cell), NULL, memory, dir},
                              events = {sizeof(struct event), compare_events, memory,
                                        dir},
                              results = {sizeof(struct counter_result), compare_results,
                                         memory, dir};
    g->row = arena_take(&g->arena, 1 + n, sizeof *g->row);
    g->current = arena_take(&g->arena, n, sizeof *g->current);
    if (!g->row || !g->current) return mem_error(err, "counters", n * sizeof *g->current);
    TRY(records_create(&rows, &g->out->rows, err));
    TRY(records_create(&events, &g->events, err));
    return records_create(&results, &g->results, err);
}

static void close_pass(struct counter_pass *g)
{
    raw_close(g->raw);
    for (size_t i = 0; g->time && g->of && i < g->out->n; i++) {
        expr_destroy(g->time[i].expr);
        for (size_t k = 0; g->of[i] && k < counter_at(g, i)->of.n; k++)
            expr_destroy(g->of[i][k].expr);
    }
    raw_names_close(&g->columns);
    expr_scratch_destroy(g->scratch);
    records_destroy(g->events);
    records_destroy(g->results);
    arena_close(&g->arena);
}

static enum status compute(struct counter_pass *g, struct error *err)
{
    TRY(parse_all(g, err));
    TRY(create_lists(g, err));
    TRY(read_rows(g, err));
    return count_all(g, err);
}

enum status raw_counters_create(const struct data_cfg *data,
                                const struct source_cfg *source, const size_t *which,
                                size_t n, struct raw_counters **out, struct error *err)
{
    assert(n > 0);
    struct raw_counters *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "counters", sizeof *c);
    c->n = n;
    struct counter_pass g = {
        .out = c, .data = *data, .source = source, .which = which, .times = data->values};
    g.data.n_counters = 0;
    g.times.reading = READ_NORMALIZED;
    enum status st = compute(&g, err);
    close_pass(&g);
    if (st == ST_OK)
        *out = c;
    else
        raw_counters_destroy(c);
    return st;
}

/* ---- lookup ---- */

static void find_file(const struct raw_counters *c, struct raw_counters_cursor *p,
                      const char *file)
{
    size_t i = raw_names_find(&c->files, raw_text_of(file));
    p->file = file;
    p->from = p->at = i == SIZE_MAX ? 0 : c->first[i];
    p->to = i == SIZE_MAX ? 0 : c->first[i + 1];
}

void raw_counters_cursor_close(struct raw_counters_cursor *cursor)
{
    mem_free(cursor->page);
}

static enum status row_at(const struct raw_counters *c, struct raw_counters_cursor *p,
                          size_t i, const union cell **out, struct error *err)
{
    assert(i < records_count(c->rows));
    size_t size = (1 + c->n) * sizeof **out, first = i - i % PAGE_ROWS;
    if (!p->page || p->page_first != first) {
        size_t left = records_count(c->rows) - first;
        if (!p->page) p->page = mem_array(PAGE_ROWS, size);
        if (!p->page) return mem_error(err, "counters", PAGE_ROWS * size);
        p->page_first = SIZE_MAX;
        TRY(records_read(c->rows, first, left < PAGE_ROWS ? left : PAGE_ROWS, p->page,
                         err));
        p->page_first = first;
    }
    *out = (const union cell *)p->page + (i - first) * (1 + c->n);
    return ST_OK;
}

/* A binary search that first tries the row after the previous hit. *out is NULL if no
 * row has this line. */
static enum status find_row(const struct raw_counters *c, struct raw_counters_cursor *p,
                            uint64_t line, const union cell **out, struct error *err)
{
    size_t low = p->from, high = p->to;
    for (size_t i = p->at < high ? p->at : low; low < high; i = low + (high - low) / 2) {
        TRY(row_at(c, p, i, out, err));
        p->at = i + 1;
        if ((*out)->line == line) return ST_OK;
        if ((*out)->line < line)
            low = i + 1;
        else
            high = i;
    }
    *out = NULL;
    return ST_OK;
}

static const char *fault_of(const struct raw_counters *c, const union cell *row)
{
    if (!row || !(row[1].value < 0)) return NULL;
    size_t i = (size_t)(-1 - row[1].value);
    return i < BAD_ROWS_SHOWN
               ? c->faults[i].text
               : "data.counters: cannot parse the row's `time` or one of its `of` values";
}

enum status raw_counters_get(const struct raw_counters *c,
                             struct raw_counters_cursor *cursor,
                             const struct raw_row *row, struct raw_counters_row *out,
                             struct error *err)
{
    const union cell *cells = NULL;
    if (cursor->file != row->file) find_file(c, cursor, row->file);
    TRY(find_row(c, cursor, row->line, &cells, err));
    out->fault = fault_of(c, cells);
    for (size_t i = 0; i < c->n; i++) {
        const struct value v = {.kind = VALUE_FLOAT,
                                .f = cells ? cells[1 + i].value : NAN};
        out->fields[i] = (struct raw_field){.v = &out->texts[i], .n = !isnan(v.f)};
        if (out->fields[i].n) out->texts[i] = value_id_text(&v, out->digits[i]);
    }
    return ST_OK;
}

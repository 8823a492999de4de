/* Counters are computed in a pass of their own:
 *
 *   1. Each member of the team reads its ranges. A row gives one event per counter, which
 *      is sent to the member that owns the event's key.
 *   2. Each member sorts its events by key and time, counts them, and sends the results back.
 *   3. Each member writes the results into its rows.
 *
 * Rows, events and results spill to disk (records.h). Readers then look rows up by range and
 * line. */
#include "data/raw/join/raw_counters.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/counter.h"
#include "data/raw/join/moments.h"
#include "data/raw/raw_reader.h"
#include "data/raw/join/record_exchange.h"
#include "data/raw/join/records.h"

enum {
    PAGE_ROWS = 256,
    MEMORY_PARTS =
        4, /* rows, events, results, and the space for sorting or for messages */
    MESSAGE_COPIES = 4, /* in the buffers of the sender and of the transport */
    PROGRESS_ROWS = 4096
};

/* A stored row is its line number, which increases within a range, and then one value
 * per counter. NaN is missing. In a bad row the first value is -1 - its index in
 * `faults`. */
union cell {
    uint64_t line;
    double value;
};

/* The stored rows [from, to) of one range. */
struct range_rows {
    const char *file; /* owned by raw_counters.files */
    uint64_t begin;
    size_t from, to;
};

struct raw_counters {
    size_t n;
    struct raw_names files;
    struct range_rows *ranges; /* [n_ranges] finally sorted by file and begin */
    size_t n_ranges;
    struct records *rows; /* of 1 + n cells */
    struct error faults[BAD_ROWS_SHOWN];
    size_t n_faults; /* may exceed the size of `faults` */
};

void raw_counters_destroy(struct raw_counters *c)
{
    if (!c) return;
    raw_names_close(&c->files);
    mem_free(c->ranges);
    records_destroy(c->rows);
    mem_free(c);
}

/* One row as one counter sees it. */
struct event {
    uint64_t key; /* hash of the counter and its `of` values; 0: missing */
    double time;
    uint64_t cell;     /* index of the result among the cells of the member's rows */
    uint32_t member;   /* that has the row */
    uint32_t repeated; /* its file is listed earlier too, so it is not counted again */
};

struct counter_result {
    uint64_t cell;
    double value;
};

/* The state of the pass that computes the counters. */
struct counter_pass {
    struct raw_counters *out;
    struct data_cfg data;
    const struct source_cfg *source;
    const size_t *which;
    struct arena arena;
    struct moments moments; /* a way for each counter */
    struct moment_scratch scratch;
    union cell *row;        /* [1 + n] the last one */
    struct moment *current; /* [n] of that row */
    struct records *events;
    struct records *results; /* sorted by cell first, if the rows are on disk */
    const struct raw_assignment *assignment;
    bool *repeated;          /* [n_files] */
    bool *cut;               /* [n_files] */
    struct bad_rows ignored; /* the main pass reports them */
    struct raw *raw, *reader;
    const struct raw_range *range; /* that is being read, or NULL */
    double range_done;
    uint64_t checked_file;
    size_t n_counted;
    struct counter_entry group; /* of the previous event */
};

static const struct counter_cfg *counter_at(const struct counter_pass *g, size_t i)
{
    return &g->data.counters[g->which[i]];
}

static enum status parse_all(struct counter_pass *g, struct error *err)
{
    struct raw_columns known;
    TRY(raw_columns_read(&g->data, g->source, &known, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < g->out->n && st == ST_OK; i++)
        st = moments_add_counter(&g->moments, counter_at(g, i), &known, err);
    raw_columns_close(&known);
    return st;
}

/* ---- rows ---- */

static enum status add_row(struct counter_pass *g, const struct raw_row *row,
                           struct record_exchange *x, struct error *err)
{
    size_t members = team_size(g->assignment->team);
    struct raw_counters *c = g->out;
    struct error why;
    enum status st =
        moments_read(&g->moments, row->fields, &g->scratch, g->current, &why);
    if (st != ST_OK && st != ST_DATA) return error_set(err, st, "%s", why.text);
    g->row[0].line = row->line;
    for (size_t i = 0; i < c->n; i++) {
        const struct event m = {.key = g->current[i].key,
                                .time = g->current[i].time,
                                .cell = records_count(c->rows) * (1 + c->n) + 1 + i,
                                .member = (uint32_t)team_self(g->assignment->team),
                                .repeated = g->repeated[g->range->file]};
        g->row[1 + i].value = NAN;
        if (st == ST_OK && m.key && !isnan(m.time))
            record_exchange_send(x, m.key % members, &m);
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
            file, name, g->assignment->all->files[0]);
        st = error_hint(err, ST_DATA,
                        "either all files must have the counter's column, or none");
    }
    raw_names_close(&names);
    return st;
}

static enum status begin_range(struct counter_pass *g, struct error *err)
{
    const struct raw_assignment *a = g->assignment;
    struct raw_counters *c = g->out;
    g->range = &a->all->v[a->own[c->n_ranges]];
    g->range_done = 0;
    const char *path = a->all->files[g->range->file];
    c->ranges[c->n_ranges] = (struct range_rows){
        .file = c->files.v[raw_names_find(&c->files, raw_text_of(path))],
        .begin = g->range->begin,
        .from = records_count(c->rows)};
    return raw_take_range(g->reader, path, g->range, err);
}

static enum status tell_progress(struct counter_pass *g, double done, uint64_t rows,
                                 struct error *err)
{
    const struct raw_assignment *a = g->assignment;
    double bytes = (done - g->range_done) * (double)g->range->bytes;
    g->range_done = done;
    return a->progress ? a->progress(a->arg, bytes, rows, err) : ST_OK;
}

static enum status end_range(struct counter_pass *g, struct error *err)
{
    struct raw_counters *c = g->out;
    struct raw_range_end end;
    TRY(raw_range_finish(g->reader, &end, err));
    TRY(tell_progress(g, 1, 0, err));
    g->cut[g->range->file] |= end.cut;
    c->ranges[c->n_ranges++].to = records_count(c->rows);
    g->range = NULL;
    return ST_OK;
}

/* Reads one row of this member's ranges. */
static enum status produce_events(void *arg, struct record_exchange *x, bool *done,
                                  struct error *err)
{
    struct counter_pass *g = arg;
    const struct raw_row *row;
    *done = g->out->n_ranges == g->assignment->n_own;
    if (*done) return ST_OK;
    if (!g->range) TRY(begin_range(g, err));
    TRY(raw_next(g->reader, &row, err));
    if (!row) return end_range(g, err);
    if (g->range->file != g->checked_file) TRY(check_later_file(g, row->file, err));
    g->checked_file = g->range->file;
    TRY(add_row(g, row, x, err));
    if (records_count(g->out->rows) % PROGRESS_ROWS) return ST_OK;
    return tell_progress(g, raw_range_done(g->reader), PROGRESS_ROWS, err);
}

static enum status consume_event(void *arg, const void *event, struct error *err)
{
    return records_add(((struct counter_pass *)arg)->events, event, err);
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

/* Counts the next event in the order of keys and times. Events of one moment share a result. */
static enum status produce_result(void *arg, struct record_exchange *x, bool *done,
                                  struct error *err)
{
    struct counter_pass *g = arg;
    struct event m;
    *done = g->n_counted == records_count(g->events);
    if (*done) return ST_OK;
    TRY(records_next(g->events, &m, err));
    const struct counter_cfg *cfg = counter_at(g, m.cell % (1 + g->out->n) - 1);
    if (m.key != g->group.key) g->group = (struct counter_entry){.key = m.key};
    const struct counter_result result = {m.cell, counter_value(cfg, &g->group, m.time)};
    if (!m.repeated) counter_add(cfg, &g->group, m.time);
    g->n_counted++;
    record_exchange_send(x, m.member, &result);
    return ST_OK;
}

static enum status consume_result(void *arg, const void *result, struct error *err)
{
    struct counter_pass *g = arg;
    return records_in_memory(g->out->rows) ? put_result(g->out, result, err)
                                           : records_add(g->results, result, err);
}

static int compare_ranges(const void *left, const void *right)
{
    const struct range_rows *a = left, *b = right;
    int order = strcmp(a->file, b->file);
    return order ? order : (a->begin > b->begin) - (a->begin < b->begin);
}

static enum status complete_rows(struct counter_pass *g, struct error *err)
{
    struct raw_counters *c = g->out;
    qsort(c->ranges, c->n_ranges, sizeof *c->ranges, compare_ranges);
    TRY(records_finish(g->results, err));
    for (size_t i = 0; i < records_count(g->results); i++) {
        struct counter_result r;
        TRY(records_next(g->results, &r, err));
        TRY(put_result(c, &r, err));
    }
    return records_finish(c->rows, err);
}

/* ---- the pass ---- */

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
    raw_close(g->reader);
    raw_close(g->raw);
    moments_close(&g->moments);
    moment_scratch_close(&g->scratch);
    records_destroy(g->events);
    records_destroy(g->results);
    arena_close(&g->arena);
}

static enum status list_files(struct counter_pass *g, struct error *err)
{
    const struct raw_assignment *a = g->assignment;
    struct raw_counters *c = g->out;
    c->ranges = mem_array(a->n_own, sizeof *c->ranges);
    g->repeated = arena_take(&g->arena, a->all->n_files, sizeof *g->repeated);
    g->cut = arena_take(&g->arena, a->all->n_files, sizeof *g->cut);
    if (!c->ranges || !g->repeated || !g->cut)
        return mem_error(err, "counters", a->n_own * sizeof *c->ranges);
    for (size_t i = 0; i < a->all->n_files; i++) {
        size_t index, before = c->files.n;
        TRY(raw_names_add(&c->files, raw_text_of(a->all->files[i]), &index, err));
        g->repeated[i] = c->files.n == before;
    }
    return ST_OK;
}

static enum status open_pass(struct counter_pass *g, struct error *err)
{
    TRY(parse_all(g, err));
    TRY(create_lists(g, err));
    TRY(list_files(g, err));
    if (!g->assignment->n_own) return ST_OK;
    TRY(raw_open(&g->data, g->source, g->moments.columns.v, NULL, g->moments.columns.n,
                 &g->ignored, &g->raw, err));
    return raw_share(g->raw, &g->ignored, &g->reader, err);
}

static void add_cut_files(void *arg, void *state)
{
    const struct counter_pass *g = arg;
    bool *cut = state;
    for (size_t i = 0; i < g->assignment->all->n_files; i++) cut[i] |= g->cut[i];
}

static enum status compute(struct counter_pass *g, bool *cut, struct error *err)
{
    const struct team *team = g->assignment->team;
    uint64_t memory = g->data.join_memory / MEMORY_PARTS / MESSAGE_COPIES;
    const struct record_exchange_spec events = {
        team, sizeof(struct event), memory, produce_events, consume_event, g};
    const struct record_exchange_spec results = {
        team, sizeof(struct counter_result), memory, produce_result, consume_result, g};
    size_t cut_bytes = g->assignment->all->n_files * sizeof *cut;
    TRY(team_agree(team, open_pass(g, err), err));
    TRY(record_exchange_run(&events, err));
    memset(cut, 0, cut_bytes);
    TRY(team_fold(team, cut, cut_bytes, add_cut_files, g, err));
    TRY(team_agree(team, records_finish(g->events, err), err));
    TRY(record_exchange_run(&results, err));
    return team_agree(team, complete_rows(g, err), err);
}

enum status raw_counters_create(const struct raw_counters_spec *spec,
                                const struct raw_assignment *assignment, bool *cut,
                                struct raw_counters **out, struct error *err)
{
    assert(spec->n > 0);
    struct raw_counters *c = mem_zeroed(1, sizeof *c);
    if (!c)
        return team_agree(assignment->team, mem_error(err, "counters", sizeof *c), err);
    c->n = spec->n;
    struct counter_pass g = {.out = c,
                             .data = *spec->data,
                             .source = spec->source,
                             .which = spec->which,
                             .assignment = assignment,
                             .ignored.max = INFINITY};
    g.data.n_counters = 0;
    enum status st = compute(&g, cut, err);
    close_pass(&g);
    if (st == ST_OK)
        *out = c;
    else
        raw_counters_destroy(c);
    return st;
}

enum status raw_counters_of_files(const struct raw_counters_spec *spec,
                                  struct raw_counters **out, struct error *err)
{
    struct raw_ranges files;
    TRY(raw_ranges_list(spec->source, UINT64_MAX, &files, err));
    size_t *own = mem_array(files.n, sizeof *own);
    bool *cut = mem_array(files.n_files, sizeof *cut);
    for (size_t i = 0; own && i < files.n; i++) own[i] = i;
    const struct raw_assignment all = {.all = &files, .own = own, .n_own = files.n};
    enum status st = own && cut ? raw_counters_create(spec, &all, cut, out, err)
                                : mem_error(err, "counters", files.n * sizeof *own);
    mem_free(cut);
    mem_free(own);
    raw_ranges_close(&files);
    return st;
}

/* ---- lookup ---- */

static enum status find_range(const struct raw_counters *c, struct raw_counters_cursor *p,
                              const struct raw_row *row, struct error *err)
{
    const struct range_rows key = {.file = row->file, .begin = row->range->begin};
    const struct range_rows *found =
        bsearch(&key, c->ranges, c->n_ranges, sizeof key, compare_ranges);
    if (!found) {
        error_set(err, ST_NOINPUT,
                  "%s: the file appeared after the counters were computed", row->file);
        return error_hint(err, ST_NOINPUT, "run the command again");
    }
    p->file = row->file;
    p->begin = key.begin;
    p->from = p->at = found->from;
    p->to = found->to;
    return ST_OK;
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

void raw_counters_set(struct raw_counters_row *row, size_t i, double value)
{
    const struct value v = {.kind = VALUE_FLOAT, .f = value};
    row->fields[i] = (struct raw_field){.v = &row->texts[i], .n = !isnan(value)};
    if (!isnan(value)) row->texts[i] = value_id_text(&v, row->digits[i]);
}

enum status raw_counters_get(const struct raw_counters *c,
                             struct raw_counters_cursor *cursor,
                             const struct raw_row *row, struct raw_counters_row *out,
                             struct error *err)
{
    const union cell *cells = NULL;
    if (cursor->file != row->file || cursor->begin != row->range->begin)
        TRY(find_range(c, cursor, row, err));
    TRY(find_row(c, cursor, row->line, &cells, err));
    out->fault = fault_of(c, cells);
    for (size_t i = 0; i < c->n; i++)
        raw_counters_set(out, i, cells ? cells[1 + i].value : (double)NAN);
    return ST_OK;
}

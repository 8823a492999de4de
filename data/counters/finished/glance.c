#include "data/counters/finished/glance.h"

#include <limits.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/parallel.h"
#include "data/counters/arithmetic/rows.h"
#include "data/raw/raw_range.h"

struct glancing {
    struct data_cfg data; /* the data settings without counters, so that the raw reader computes none */
    struct source_cfg source;
    struct raw_columns columns;
    uint64_t own_columns; /* a hash of the open file's column names */
    bool finds_outcomes;
    struct glance_spec spec;
    char path[2 * PATH_MAX]; /* a copy of spec.path, because the open reader outlives the caller's string */
    size_t *which, n;        /* the indices of the counters to read: one for each distinct `of` and `time` */
    size_t n_all;            /* the length of `which`: after its first n come counters checked for labels */
    struct counter_reader *reader;
    struct counter_reading *reading;
    struct bad_rows ignored;
    struct raw *raw;
    double times[GLANCE_HEAD_ROWS];
};

static void choose_counters(struct glancing *g, const struct data_cfg *data)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        size_t k = 0;
        if (counter_is_untimed(&data->counters[i])) continue;
        while (k < g->n && !counters_share_groups(&data->counters[g->which[k]], &data->counters[i])) k++;
        if (k == g->n) g->which[g->n++] = i;
    }
    g->n_all = g->n;
    for (size_t i = 0; g->finds_outcomes && i < data->n_counters; i++)
        if (glance_bit(i) && !counter_is_untimed(&data->counters[i])) g->which[g->n_all++] = i;
}

static enum status open_rows(struct glancing *g, const struct data_cfg *data, struct error *err)
{
    const struct text no_columns = {0};
    size_t n_columns;
    g->which = mem_array(2 * data->n_counters + 1, sizeof *g->which);
    if (!g->which) return mem_error(err, "counters", data->n_counters);
    choose_counters(g, data);
    TRY(raw_columns_read(data, &g->source, &g->columns, err));
    const struct counter_reader_spec spec = {.data = data,
                                             .which = g->which,
                                             .n = g->n_all,
                                             .known = &g->columns,
                                             .events_optional = true,
                                             .fingerprinted = &no_columns};
    TRY(counter_reader_create(&spec, &g->reader, err));
    TRY(counter_reading_create(g->reader, &g->reading, err));
    const char *const *names = counter_reader_columns(g->reader, &n_columns);
    return raw_open(&g->data, &g->source, names, NULL, n_columns, &g->ignored, &g->raw, err);
}

static void find_outcomes(const struct glancing *g, struct counter_reading *reading, uint32_t *found)
{
    for (size_t i = g->n; i < g->n_all; i++) {
        struct counter_row row;
        struct error ignored;
        if (*found & glance_bit(g->which[i])) continue;
        if (counter_read_query(reading, i, &row, &ignored) == ST_OK && row.key &&
            counter_read_event(reading, i, &row, &ignored) == ST_OK && !row.lacks_outcome)
            *found |= glance_bit(g->which[i]);
    }
}

/* Adds the current row to the summary `out`, and returns its time. A row without a time is left out, and gives NaN.
 * Unless `hash` is NULL, the row's times and groups are mixed into *hash. */
static double add_row(const struct glancing *g, struct counter_reading *reading, uint64_t *hash,
                      struct glance_rows *out)
{
    double time = NAN;
    for (size_t i = 0; i < g->n; i++) {
        struct counter_row row;
        struct error ignored;
        if (counter_read_query(reading, i, &row, &ignored) != ST_OK || !row.key) continue;
        time = fmin(time, row.event.time);
        if (!hash) continue;
        *hash = hash_bytes(&row.event.time, sizeof row.event.time, *hash);
        *hash = hash_bytes(row.parts, g->data.counters[g->which[i]].of.n * sizeof *row.parts, *hash);
    }
    if (isnan(time)) return time;
    out->n++;
    out->n_earlier += time < g->spec.from;
    out->n_later += time >= g->spec.until;
    out->n_opening += time <= g->spec.opening;
    out->first = fmin(out->first, time);
    out->last = fmax(out->last, time);
    find_outcomes(g, reading, &out->outcomes);
    return time;
}

/* ---- all rows ---- */

static enum status add_rest(const struct glancing *g, struct raw *raw, struct counter_reading *reading,
                            struct glance_rows *out, struct error *err)
{
    for (;;) {
        const struct raw_row *row;
        TRY(raw_next(raw, &row, err));
        if (!row) return ST_OK;
        counter_reading_begin(reading, row->fields, NULL);
        add_row(g, reading, NULL, out);
    }
}

struct sharing {
    const struct glancing *glancing;
    struct raw_ranges ranges;
    pthread_mutex_t lock; /* guards the next two members */
    struct glance_rows rows;
    bool is_cut;
};

static void add_range(struct sharing *s, const struct glance_rows *rows, bool is_cut)
{
    pthread_mutex_lock(&s->lock);
    s->rows.n += rows->n;
    s->rows.n_earlier += rows->n_earlier;
    s->rows.n_later += rows->n_later;
    s->rows.n_opening += rows->n_opening;
    s->rows.first = fmin(s->rows.first, rows->first);
    s->rows.last = fmax(s->rows.last, rows->last);
    s->rows.outcomes |= rows->outcomes;
    s->is_cut |= is_cut;
    pthread_mutex_unlock(&s->lock);
}

static enum status read_range(void *sharing, UNUSED size_t thread, size_t i, struct error *err)
{
    struct sharing *s = sharing;
    const struct glancing *g = s->glancing;
    struct raw_range range = s->ranges.v[i];
    struct bad_rows ignored = {.max = INFINITY};
    struct glance_rows rows = {.first = NAN, .last = NAN};
    struct raw_range_end end;
    struct counter_reading *reading;
    struct raw *raw = NULL;
    range.unhashed = true;
    raw_range_bound_piece(&range);
    TRY(counter_reading_create(g->reader, &reading, err));
    enum status st = raw_share(g->raw, &ignored, &raw, err);
    if (st == ST_OK) st = raw_take_range(raw, s->ranges.files[range.file], &range, err);
    if (st == ST_OK) st = add_rest(g, raw, reading, &rows, err);
    if (st == ST_OK) st = raw_range_finish(raw, &end, err);
    if (st == ST_OK) add_range(s, &rows, end.cut);
    raw_close(raw);
    counter_reading_destroy(reading);
    return st;
}

/* Completes `out`, the summary of a file's row counts and times, which on entry covers only the file's first rows.
 * If the file can be split, several threads read it. Otherwise the reader that has read those first rows goes on to
 * the end. */
static enum status read_all(const struct glancing *g, struct glance_rows *out, struct error *err)
{
    struct sharing s = {.glancing = g, .lock = PTHREAD_MUTEX_INITIALIZER};
    const size_t threads = g->source.settings ? g->source.settings->cluster.threads : 0;
    s.rows = (struct glance_rows){.head_middle = out->head_middle, .first = NAN, .last = NAN};
    TRY(raw_ranges_list(&g->source, 0, &s.ranges, err));
    const size_t n = s.ranges.n;
    const enum status st = n > 1 ? parallel_for(threads, n, read_range, &s, err) : ST_OK;
    raw_ranges_close(&s.ranges);
    TRY(st);
    if (n <= 1 || s.is_cut) return add_rest(g, g->raw, g->reading, out, err);
    *out = s.rows;
    return ST_OK;
}

/* ---- the head ---- */

static int compare_times(const void *a, const void *b)
{
    const double *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

/* The latest of the sorted times, apart from a few that follow a gap of more than a day. */
static double last_without_strays(const double *times, size_t n)
{
    enum { STRAY_ONE_IN = 16, GAP_S = 86400 };
    size_t last = n - 1 - n / STRAY_ONE_IN;
    while (last + 1 < n && times[last + 1] - times[last] <= GAP_S) last++;
    return times[last];
}

static enum status read_head(struct glancing *g, struct glance *out, struct error *err)
{
    while (out->n_head < GLANCE_HEAD_ROWS) {
        const struct raw_row *row;
        TRY(raw_next(g->raw, &row, err));
        if (!row) break;
        counter_reading_begin(g->reading, row->fields, NULL);
        uint64_t hash = out->heads[out->n_head];
        const double time = add_row(g, g->reading, &hash, &out->rows);
        if (isnan(time)) continue;
        g->times[out->n_head++] = time;
        out->heads[out->n_head] = hash;
    }
    if (!out->n_head) return ST_OK;
    qsort(g->times, out->n_head, sizeof *g->times, compare_times);
    out->rows.head_middle = g->times[out->n_head / 2];
    out->head_last = last_without_strays(g->times, out->n_head);
    return ST_OK;
}

/* ---- from file to file ---- */

void glancer_close(struct glancer *glancer)
{
    struct glancing *g = glancer->open;
    if (!g) return;
    raw_close(g->raw);
    counter_reading_destroy(g->reading);
    counter_reader_destroy(g->reader);
    raw_columns_close(&g->columns);
    mem_free(g->which);
    mem_free(g);
    glancer->open = NULL;
}

/* Hashes the names of a file's own columns, regardless of their order. Files with the same hash need the same
 * columns of the side tables, which can then stay loaded. */
static enum status hash_columns(const struct data_cfg *data, const char *path, uint64_t *out, struct error *err)
{
    struct data_cfg alone = *data;
    struct raw_columns own;
    alone.n_joins = alone.n_counters = 0;
    alone.train.files = (struct list_cfg){&path, 1, data->train.files.at};
    TRY(raw_columns_read(&alone, &alone.train, &own, err));
    *out = 0;
    for (size_t i = 0; i < own.n; i++) *out += hash_bytes(own.names[i], strlen(own.names[i]), (uint64_t)own.owner[i]);
    raw_columns_close(&own);
    return ST_OK;
}

static void name_file(struct glancing *g, struct glance_spec spec)
{
    snprintf(g->path, sizeof g->path, "%s", spec.path);
    g->spec = spec;
    g->spec.path = g->path;
    g->source = g->data.train;
    g->source.files = (struct list_cfg){&g->spec.path, 1, g->data.train.files.at};
    g->ignored = (struct bad_rows){.max = INFINITY};
}

static enum status open_file(struct glancer *glancer, struct glance_spec spec, struct error *err)
{
    struct glancing *g = glancer->open;
    uint64_t columns;
    TRY(hash_columns(glancer->data, spec.path, &columns, err));
    if (g && g->own_columns == columns) {
        name_file(g, spec);
        return raw_switch(g->raw, &g->source, err);
    }
    glancer_close(glancer);
    g = glancer->open = mem_zeroed(1, sizeof *g);
    if (!g) return mem_error(err, "counters", sizeof *g);
    g->data = *glancer->data;
    g->data.n_counters = 0;
    g->own_columns = columns;
    g->finds_outcomes = glancer->finds_outcomes;
    name_file(g, spec);
    const enum status st = open_rows(g, glancer->data, err);
    if (st != ST_OK) glancer_close(glancer);
    return st;
}

enum status glance_at(struct glancer *glancer, struct glance_spec spec, struct glance *out, struct error *err)
{
    *out = (struct glance){.head_last = NAN, .rows = {.head_middle = NAN, .first = NAN, .last = NAN}};
    TRY(open_file(glancer, spec, err));
    TRY(read_head(glancer->open, out, err));
    if (!spec.reads_all || out->n_head < GLANCE_HEAD_ROWS) return ST_OK;
    return read_all(glancer->open, &out->rows, err);
}

/* Threads read the ranges of a file, whose results are then joined in order. */
#include "data/prepared/follow/joins/scan.h"

#include <limits.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/config/config.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/join/moments.h"
#include "data/raw/raw_range.h"
#include "data/raw/raw_reader.h"
#include "data/raw/value_warnings.h"

enum { RANGE_BYTES = 4 << 20, ROWS_PER_CHECK = 4096, SLACK_S = 60 };

struct scanned_range {
    struct buffer times; /* data.time of each row, as a double */
    struct buffer *sets; /* [n_counters] input records, each tagged with its row's index in the range */
    uint64_t n_rows;
    bool cut;
};

struct row_scan {
    struct row_scan_spec spec;
    struct arena arena;
    struct moments time; /* reads data.time; empty unless times are scanned */
    struct counter_reader *reader;
    size_t *which, n_counters; /* [n_counters] indices in data.counters of the counters to read rows for */
    const char **columns;      /* the columns of the time, then those of the counters */
    size_t n_columns;
    char pattern[2 * PATH_MAX];
    const char *patterns[1];
    struct source_cfg source; /* of the current file */
    struct raw *raw;
    struct bad_rows ignored;
    struct raw_ranges ranges;
    struct scanned_range *results; /* [ranges.n] what was read from each byte range of the file */
};

static bool is_computed(const struct raw_columns *columns, const char *counter)
{
    for (size_t i = 0; i < columns->n; i++)
        if (!strcmp(columns->names[i], counter)) return columns->owner[i] == COLUMN_OF_COUNTER;
    return false;
}

enum status scan_reader_create(const struct data_cfg *data, const struct raw_columns *columns, size_t *which, size_t *n,
                               struct counter_reader **out, struct error *err)
{
    *n = 0;
    for (size_t i = 0; i < data->n_counters; i++)
        if (is_computed(columns, data->counters[i].name) && !counter_is_untimed(&data->counters[i])) which[(*n)++] = i;
    const struct counter_reader_spec spec = {.data = data, .which = which, .n = *n, .known = columns};
    return counter_reader_create(&spec, out, err);
}

static enum status list_columns(struct row_scan *s, struct error *err)
{
    size_t n_read = 0;
    const char *const *read = s->reader ? counter_reader_columns(s->reader, &n_read) : NULL;
    ARENA_ARRAY(&s->arena, s->columns, s->time.columns.n + n_read + 1);
    TRY(arena_status(&s->arena, "counters", err));
    for (size_t i = 0; i < s->time.columns.n; i++) s->columns[s->n_columns++] = s->time.columns.v[i];
    for (size_t i = 0; i < n_read; i++) s->columns[s->n_columns++] = read[i];
    return ST_OK;
}

static enum status plan(struct row_scan *s, struct error *err)
{
    const struct data_cfg *data = s->spec.followed->data;
    const struct raw_columns *columns = &s->spec.followed->columns;
    ARENA_ARRAY(&s->arena, s->which, data->n_counters + 1);
    TRY(arena_status(&s->arena, "counters", err));
    if (s->spec.of_counters) TRY(scan_reader_create(data, columns, s->which, &s->n_counters, &s->reader, err));
    if (s->spec.of_times && data->time.text) TRY(moments_add_time(&s->time, data, columns, err));
    return list_columns(s, err);
}

enum status row_scan_open(const struct row_scan_spec *spec, struct row_scan **out, struct error *err)
{
    struct row_scan *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "counters", sizeof *s);
    s->spec = *spec;
    s->ignored.max = INFINITY;
    s->patterns[0] = s->pattern;
    s->source = spec->followed->data->train;
    s->source.files.v = s->patterns;
    s->source.files.n = 1;
    enum status st = plan(s, err);
    if (st == ST_OK)
        *out = s;
    else
        row_scan_close(s);
    return st;
}

void row_scan_close(struct row_scan *s)
{
    if (!s) return;
    raw_close(s->raw);
    moments_close(&s->time);
    counter_reader_destroy(s->reader);
    arena_close(&s->arena);
    mem_free(s);
}

/* ---- one range ---- */

/* One thread's memory. */
struct range_reader {
    struct raw *raw;
    struct moment_scratch scratch;
    struct counter_reading *reading;
    struct counter_row *rows; /* [n_counters] */
};

/* Adds a row's time and its input records for the counters to the results of its range. ST_DATA means a bad row, of
 * which nothing is added. */
static enum status add_row(const struct row_scan *s, struct range_reader *r, const struct raw_row *row,
                           struct scanned_range *out, struct error *err)
{
    const struct counter_cfg *counters = s->spec.followed->data->counters;
    struct moment at = {.time = NAN};
    if (s->time.n) TRY(moments_read(&s->time, row->fields, &r->scratch, &at, err));
    if (s->n_counters) counter_reading_begin(r->reading, row->fields + s->time.columns.n, row->happened);
    for (size_t i = 0; i < s->n_counters; i++) {
        TRY(counter_read_query(r->reading, i, &r->rows[i], err));
        TRY(counter_read_event(r->reading, i, &r->rows[i], err));
    }
    for (size_t i = 0; i < s->n_counters; i++)
        if (r->rows[i].key) followed_counts_add_row(&counters[s->which[i]], &r->rows[i], out->n_rows, &out->sets[i]);
    buffer_add(&out->times, &at.time, sizeof at.time);
    out->n_rows++;
    return ST_OK;
}

static enum status read_rows(const struct row_scan *s, struct range_reader *r, struct scanned_range *out,
                             struct error *err)
{
    struct raw_range_end end;
    for (size_t i = 0;; i++) {
        const struct raw_row *row;
        if (i % ROWS_PER_CHECK == 0 && *s->spec.cancelled) return error_set(err, ST_STOPPED, "stopped on request");
        TRY(raw_next(r->raw, &row, err));
        if (!row) break;
        enum status st = add_row(s, r, row, out, err);
        if (st != ST_DATA) TRY(st);
    }
    TRY(raw_range_finish(r->raw, &end, err));
    out->cut = end.cut;
    bool failed = out->times.failed;
    for (size_t i = 0; i < s->n_counters; i++) failed |= out->sets[i].failed;
    return failed ? mem_error(err, "the rows of a delivery", out->times.n) : ST_OK;
}

static enum status read_range_with(const struct row_scan *s, struct range_reader *r, size_t i, struct error *err)
{
    struct scanned_range *out = &s->results[i];
    r->rows = mem_array(s->n_counters + 1, sizeof *r->rows);
    out->sets = mem_zeroed(s->n_counters + 1, sizeof *out->sets);
    if (!r->rows || !out->sets) return mem_error(err, "counters", s->n_counters);
    if (s->n_counters) TRY(counter_reading_create(s->reader, &r->reading, err));
    if (s->n_counters) value_warnings_watch(counter_reading_scratch(r->reading));
    TRY(raw_take_range(r->raw, s->ranges.files[0], &s->ranges.v[i], err));
    return read_rows(s, r, out, err);
}

static enum status read_range(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct row_scan *s = arg;
    struct bad_rows ignored = {.max = INFINITY};
    struct range_reader r = {0};
    TRY(raw_share(s->raw, &ignored, &r.raw, err));
    enum status st = read_range_with(s, &r, i, err);
    counter_reading_destroy(r.reading);
    mem_free(r.rows);
    moment_scratch_close(&r.scratch);
    raw_close(r.raw);
    return st;
}

static void close_range(const struct row_scan *s, struct scanned_range *r)
{
    for (size_t i = 0; r->sets && i < s->n_counters; i++) buffer_close(&r->sets[i]);
    mem_free(r->sets);
    buffer_close(&r->times);
}

/* ---- a file ---- */

static bool has_row(const struct delivery_file *file, uint64_t row)
{
    return row >= file->from && (!file->end || row < file->end);
}

/* Copies one counter's records (each row's group and event) from `set` to `to`. `set` was read from one byte range
 * of a file, whose first row has the number `first`. A delivery may cover only part of the file, and records of
 * other rows are dropped. Each record's tag, its row's index in the byte range, is cleared, so that the result does
 * not depend on how the file was split. */
static void append_set(struct buffer *set, const struct delivery_file *file, uint64_t first, struct buffer *to)
{
    for (size_t at = 0; at < set->n;) {
        struct counter_record *record = (void *)(set->text + at);
        bool is_wanted = has_row(file, first + record->tag);
        record->tag = 0;
        if (is_wanted) buffer_add(to, record, record->size);
        at += record->size;
    }
}

static void append_times(const struct scanned_range *r, const struct delivery_file *file, uint64_t first,
                         struct buffer *to)
{
    const double *times = (const void *)r->times.text;
    for (size_t i = 0; i < r->n_rows; i++)
        if (has_row(file, first + i) && !isnan(times[i])) buffer_add(to, &times[i], sizeof *times);
}

/* Adds the counter inputs and times of rows [file->from, file->end) to the lists. An unknown file->end becomes the
 * number of rows that were scanned. */
static enum status append(const struct row_scan *s, struct delivery_file *file, struct buffer *lists, struct error *err)
{
    size_t n_lists = s->spec.followed->data->n_counters + 1;
    uint64_t first = 0;
    for (const struct scanned_range *r = s->results; r < s->results + s->ranges.n; r++) {
        for (size_t i = 0; i < s->n_counters; i++) {
            append_set(&r->sets[i], file, first, &lists[s->which[i]]);
            buffer_close(&r->sets[i]);
        }
        append_times(r, file, first, &lists[n_lists - 1]);
        first += r->n_rows;
    }
    for (size_t i = 0; i < n_lists; i++)
        if (lists[i].failed) return mem_error(err, "the rows of a delivery", lists[i].n);
    if (!file->end) file->end = first;
    return ST_OK;
}

/* Scans a file's ranges in parallel, and appends the results. Appends nothing, and sets *cut, if a quoted cell
 * crosses the end of a range. */
static enum status read_ranges(struct row_scan *s, uint64_t range_bytes, struct delivery_file *file,
                               struct buffer *lists, bool *cut, struct error *err)
{
    TRY(raw_ranges_list(&s->source, range_bytes, &s->ranges, err));
    size_t n = s->ranges.n;
    s->results = mem_zeroed(n, sizeof *s->results);
    enum status st =
        s->results ? parallel_for(s->spec.threads, n, read_range, s, err) : mem_error(err, "ranges of a file", n);
    *cut = false;
    for (size_t i = 0; st == ST_OK && i + 1 < n; i++) *cut |= s->results[i].cut;
    if (st == ST_OK && !*cut) st = append(s, file, lists, err);
    for (size_t i = 0; s->results && i < n; i++) close_range(s, &s->results[i]);
    mem_free(s->results);
    raw_ranges_close(&s->ranges);
    return st;
}

enum status row_scan_file(struct row_scan *s, struct delivery_file *file, struct buffer *lists, struct error *err)
{
    bool cut;
    if (!s->time.n && !s->n_counters) return ST_OK;
    log_file_pattern(file->path, s->pattern);
    TRY(s->raw ? raw_switch(s->raw, &s->source, err)
               : raw_open_followed(s->spec.followed, &s->source, s->columns, NULL, s->n_columns, &s->ignored, &s->raw,
                                   err));
    TRY(read_ranges(s, RANGE_BYTES, file, lists, &cut, err));
    return cut ? read_ranges(s, UINT64_MAX, file, lists, &cut, err) : ST_OK;
}

/* ---- the times of a file alone ---- */

struct time_reader {
    struct raw_names known;
    struct moments moments;
    struct moment_scratch scratch;
    struct bad_rows ignored;
    struct raw_reader *rows;
    double *times;
    size_t n, capacity;
};

static enum status read_times(struct time_reader *r, const struct data_cfg *data, const struct source_cfg *source,
                              uint64_t most_rows, struct error *err)
{
    struct raw_wanted want = {.source = source};
    TRY(raw_reader_names(&want, &r->known, err));
    const struct raw_columns known = {.names = r->known.v, .n = r->known.n};
    const struct data_cfg timed = {.time = data->time.text ? data->time : data->counters->time};
    TRY(moments_add_time(&r->moments, &timed, &known, err));
    want.names = r->moments.columns.v;
    want.n = r->moments.columns.n;
    TRY(raw_reader_open(&want, &r->ignored, &r->rows, err));
    for (bool got; most_rows > 0; most_rows--) {
        struct moment m;
        TRY(raw_reader_next(r->rows, &got, err));
        if (!got) break;
        TRY(ARRAY_NEED(r->times, r->capacity, r->n + 1, "times of rows", err));
        enum status st = moments_read(&r->moments, raw_reader_fields(r->rows), &r->scratch, &m, err);
        if (st == ST_OK && !isnan(m.time)) r->times[r->n++] = m.time;
    }
    return ST_OK;
}

struct file_times scan_file_times(const struct data_cfg *data, const char *path, uint64_t most_rows)
{
    char pattern[2 * PATH_MAX];
    struct source_cfg source = data->train;
    struct time_reader r = {.ignored.max = INFINITY};
    struct error why; /* ignored: a read error recurs, and is reported, when the file is parsed */
    log_file_pattern(path, pattern);
    source.files = (struct list_cfg){.v = (const char *[]){pattern}, .n = 1};
    source.cache = NULL;
    if ((data->time.text || counters_read_earlier_rows(data)) &&
        read_times(&r, data, &source, most_rows, &why) != ST_OK)
        r.n = 0;
    times_sort(r.times, r.n);
    const struct time_span span = times_span(r.times, r.n, SLACK_S);
    const struct file_times times = {span, times_bulk(r.times, r.n, span)};
    raw_reader_close(r.rows);
    moment_scratch_close(&r.scratch);
    moments_close(&r.moments);
    raw_names_close(&r.known);
    mem_free(r.times);
    return times;
}

/* Reads rows and sends their records. In a message, each record follows the number of its bin. */
#include "data/counters/finished/scan.h"

#include <math.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/counters/finished/record_exchange.h"
#include "data/raw/raw_reader.h"

enum { PROGRESS_ROWS = 4096 };

struct scan {
    const struct counter_scan_spec *spec;
    const struct counter_plan *plan;
    struct counter_records *records;
    struct data_cfg data; /* without counters, which the raw reader would compute */
    struct arena arena;
    struct counter_reader *reader;
    struct counter_reading *reading;
    struct counter_row *rows; /* [plan->n] of the current row */
    const char **columns;     /* [n_columns] those of the reader, then those of `where` */
    size_t n_columns;
    struct expr *where; /* or NULL */
    struct text *where_inputs;
    struct expr_scratch *scratch;
    bool *repeated, *cut;    /* [n_files] */
    struct bad_rows ignored; /* the main pass reports them */
    struct raw *raw, *range_reader;
    struct record_exchange exchange;
    uint64_t checked_file, n_rows;
    double range_done;
};

enum status counter_records_open(const struct counter_plan *plan,
                                 struct counter_records *out, struct error *err)
{
    *out = (struct counter_records){
        .plan = plan,
        .spool = {.memory = counter_memory(plan, MEMORY_OF_RECORDS), .dir = plan->dir},
        .first = mem_zeroed(plan->n + 1, sizeof *out->first),
        .first_rows = mem_zeroed(plan->n_families + 1, sizeof *out->first_rows),
        .pauses = mem_array(plan->n_families + 1, sizeof *out->pauses),
        .spans = mem_array(plan->n_families + 1, sizeof *out->spans)};
    if (!out->first || !out->spans || !out->first_rows || !out->pauses)
        return mem_error(err, "counters", plan->n * sizeof *out->first);
    for (size_t f = 0; f < plan->n_families; f++) {
        out->spans[f] = (struct time_span){INFINITY, -(double)INFINITY};
        out->pauses[f] = counter_pause_empty();
    }
    return ST_OK;
}

/* Some rows of one family. */
struct extent {
    struct time_span span;
    uint64_t first_row;
};

static void widen(struct time_span *span, uint64_t *first_row, struct extent by)
{
    if (by.span.first < span->first ||
        (by.span.first == span->first && by.first_row < *first_row))
        *first_row = by.first_row;
    if (by.span.first < span->first) span->first = by.span.first;
    if (by.span.last > span->last) span->last = by.span.last;
}

static void add_extent(void *own, void *state)
{
    struct extent *all = state;
    widen(&all->span, &all->first_row, *(const struct extent *)own);
}

enum status counter_records_finish(struct counter_records *r, const struct team *team,
                                   struct error *err)
{
    for (size_t f = 0; f < r->plan->n_families; f++) {
        struct extent own = {r->spans[f], r->first_rows[f]}, all = own;
        TRY(team_fold(team, &all, sizeof all, add_extent, &own, err));
        r->spans[f] = all.span;
        r->first_rows[f] = all.first_row;
    }
    return ST_OK;
}

void counter_records_close(struct counter_records *r)
{
    for (size_t i = 0; r->first && i < r->plan->n; i++)
        counter_first_events_close(&r->first[i]);
    mem_free(r->first);
    mem_free(r->spans);
    mem_free(r->pauses);
    mem_free(r->first_rows);
    r->first_rows = NULL;
    r->first = NULL;
    r->spans = NULL;
    spool_close(&r->spool);
}

/* ---- one row ---- */

/* ST_DATA means a bad row. */
static enum status read_row(struct scan *s, const struct raw_row *row, struct error *err)
{
    counter_reading_begin(s->reading, row->fields, row->happened);
    for (size_t k = 0; k < s->plan->n_families; k++) {
        const struct planned_family *f = &s->plan->families[k];
        struct counter_row
            query; /* a record has the key of the family's first counter alone */
        TRY(counter_read_query(s->reading, f->first, &query, err));
        for (size_t i = f->first; i < f->first + f->family.n; i++) {
            s->rows[i] = query;
            TRY(counter_read_event(s->reading, i, &s->rows[i], err));
        }
    }
    return ST_OK;
}

/* Removes the events that must not count, and notes the others for the priors. Returns how many the
 * family has left. */
static size_t choose_events(struct scan *s, const struct planned_family *f, uint64_t tag,
                            bool is_repeated)
{
    const struct counter_row *row = &s->rows[f->first];
    bool is_skipped = counter_past_skips(s->data.counter_past, f->family.counters[0],
                                         row->parts, row->event.time);
    bool counts = !is_repeated && tag != COUNTER_WITHHELD;
    size_t n_events = 0;
    for (size_t i = f->first; i < f->first + f->family.n; i++) {
        struct counter_event *e = &s->rows[i].event;
        if (isnan(e->known)) continue;
        if (counts && counter_learns_prior(s->plan->counters[i]))
            counter_first_events_add(&s->records->first[i], e->time, e->number);
        if (is_repeated || is_skipped) e->known = NAN;
        n_events += !isnan(e->known);
    }
    return n_events;
}

static enum status send_records(struct scan *s, uint64_t tag, bool is_repeated,
                                struct error *err)
{
    struct counter_records *records = s->records;
    size_t n_members = team_size(s->exchange.team);
    for (size_t k = 0; k < s->plan->n_families; k++) {
        const struct planned_family *f = &s->plan->families[k];
        const struct counter_row *rows = &s->rows[f->first];
        double time = rows->event.time;
        if (!rows->key || (tag == COUNTER_WITHHELD && !f->snapshots.n)) continue;
        if (s->spec->before && time >= *s->spec->before) continue;
        if (tag != COUNTER_WITHHELD)
            widen(&records->spans[k], &records->first_rows[k],
                  (struct extent){{time, time}, rows->fingerprint});
        counter_pause_add(&records->pauses[k], time, s->spec->lines != NULL);
        if (s->spec->lines) counter_pause_renew(&records->pauses[k], rows, f->family.n);
        size_t n_events = choose_events(s, f, tag, is_repeated);
        if (!n_events && (tag == COUNTER_NO_TAG || tag == COUNTER_WITHHELD)) continue;
        if (records->timeline) counter_timeline_add(records->timeline, time, n_events);
        uint64_t bin = k * COUNTER_BINS + (rows->key >> 24) % COUNTER_BINS;
        struct buffer *out =
            record_exchange_to(&s->exchange, counter_owner(rows->key, n_members));
        buffer_add(out, &bin, sizeof bin);
        size_t at = out->n;
        counter_record_add(f->family, rows, tag, out);
        if (n_events && rows->fingerprint)
            counter_record_add_fingerprint(out, at, rows->fingerprint);
        TRY(record_exchange_sent(&s->exchange, err));
    }
    return ST_OK;
}

/* A row on which the condition fails is a bad row of the source, and so is not selected. */
static bool is_selected(struct scan *s, const struct raw_row *row)
{
    size_t n = expr_n_columns(s->where);
    const struct raw_field *fields = row->fields + s->n_columns - n;
    struct value v;
    bool yes;
    for (size_t i = 0; i < n; i++)
        s->where_inputs[i] = fields[i].n ? fields[i].v[0] : (struct text){NULL, 0};
    return expr_eval(s->where, s->where_inputs, s->scratch, &v, NULL) == ST_OK &&
           values_condition(s->spec->where->values, &v, &yes, NULL) == ST_OK && yes;
}

static enum status add_row(struct scan *s, const struct raw_row *row, bool is_repeated,
                           struct error *err)
{
    struct counter_lines *lines = s->spec->lines;
    uint64_t tag =
        lines ? counter_tag(team_self(s->exchange.team), lines->n_rows) : COUNTER_NO_TAG;
    struct error why;
    if (s->where && !is_selected(s, row)) tag = COUNTER_WITHHELD;
    enum status st = read_row(s, row, &why);
    if (st != ST_OK && st != ST_DATA) return error_set(err, st, "%s", why.text);
    if (lines) TRY(counter_lines_add(lines, row->line, st == ST_OK ? NULL : &why, err));
    return st == ST_OK ? send_records(s, tag, is_repeated, err) : ST_OK;
}

static enum status take_records(void *arg, UNUSED size_t from, struct text bytes,
                                struct error *err)
{
    struct counter_records *records = arg;
    for (size_t at = 0; at < bytes.n;) {
        const uint64_t *bin = (const void *)(bytes.s + at);
        const struct counter_record *r = (const void *)(bin + 1);
        TRY(spool_add(&records->spool, *bin, r, r->size, err));
        at += sizeof *bin + r->size;
    }
    return ST_OK;
}

/* ---- one range ---- */

/* The first file decides which counters are computed. A later file with a column of
 * such a name is an error, because its values would be silently replaced. */
static enum status check_later_file(const struct scan *s, const char *file,
                                    struct error *err)
{
    struct source_cfg one = *s->spec->source;
    one.files = (struct list_cfg){&file, 1, one.files.at};
    const struct raw_wanted want = {.source = &one, .slot = &s->data.slot};
    struct raw_names names = {0};
    enum status st = raw_reader_names(&want, &names, err);
    for (size_t i = 0; st == ST_OK && i < s->plan->n; i++) {
        const char *name = s->plan->counters[i]->name;
        if (raw_names_find(&names, raw_text_of(name)) == SIZE_MAX) continue;
        error_set(
            err, ST_DATA,
            "%s: has a column '%s', which clashes with the counter of that name; mtps "
            "computes the counter because the first file, %s, has no such column",
            file, name, s->spec->assignment->all->files[0]);
        st = error_hint(err, ST_DATA,
                        "either all files must have the counter's column, or none");
    }
    raw_names_close(&names);
    return st;
}

static enum status tell_progress(struct scan *s, const struct raw_range *range,
                                 double done, uint64_t rows, struct error *err)
{
    const struct raw_assignment *a = s->spec->assignment;
    double bytes = (done - s->range_done) * (double)range->bytes;
    s->range_done = done;
    return a->progress ? a->progress(a->arg, bytes, rows, err) : ST_OK;
}

static enum status scan_range(struct scan *s, const struct raw_range *range,
                              struct error *err)
{
    const char *path = s->spec->assignment->all->files[range->file];
    struct counter_lines *lines = s->spec->lines;
    struct raw_range_end end;
    s->range_done = 0;
    if (lines) TRY(counter_lines_begin_range(lines, path, range, err));
    TRY(raw_take_range(s->range_reader, path, range, err));
    for (const struct raw_row *row;;) {
        TRY(raw_next(s->range_reader, &row, err));
        if (!row) break;
        if (lines && range->file != s->checked_file)
            TRY(check_later_file(s, row->file, err));
        s->checked_file = range->file;
        TRY(add_row(s, row, s->repeated[range->file], err));
        if (++s->n_rows % PROGRESS_ROWS == 0)
            TRY(tell_progress(s, range, raw_range_done(s->range_reader), PROGRESS_ROWS,
                              err));
    }
    TRY(raw_range_finish(s->range_reader, &end, err));
    s->cut[range->file] |= end.cut;
    return tell_progress(s, range, 1, 0, err);
}

/* ---- the scan ---- */

static enum status parse_counters(struct scan *s, struct error *err)
{
    struct raw_columns known;
    TRY(raw_columns_read(s->plan->data, s->spec->source, &known, err));
    const struct counter_reader_spec spec = {
        s->plan->data, s->plan->which,   s->plan->n, &known, s->spec->events_optional,
        false,         &s->plan->columns};
    enum status st = counter_reader_create(&spec, &s->reader, err);
    if (st == ST_OK && counter_reader_has_fingerprints(s->reader))
        s->records->columns = s->plan->columns;
    if (st == ST_OK && s->spec->where)
        st = expr_parse(s->spec->where, known.names, known.n, &s->where, err);
    raw_columns_close(&known);
    return st == ST_OK ? counter_reading_create(s->reader, &s->reading, err) : st;
}

static enum status list_columns(struct scan *s, struct error *err)
{
    const char *const *own = counter_reader_columns(s->reader, &s->n_columns);
    size_t n_where = s->where ? expr_n_columns(s->where) : 0;
    ARENA_ARRAY(&s->arena, s->columns, s->n_columns + n_where);
    ARENA_ARRAY(&s->arena, s->where_inputs, n_where);
    TRY(arena_status(&s->arena, "counters", err));
    for (size_t i = 0; i < s->n_columns; i++) s->columns[i] = own[i];
    for (size_t i = 0; i < n_where; i++)
        s->columns[s->n_columns++] = expr_column(s->where, i);
    return s->where ? expr_scratch_create(&s->scratch, err) : ST_OK;
}

static enum status find_repeated_files(struct scan *s, struct error *err)
{
    const struct raw_ranges *all = s->spec->assignment->all;
    struct raw_names seen = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < all->n_files; i++) {
        size_t index, before = seen.n;
        st = raw_names_add(&seen, raw_text_of(all->files[i]), &index, err);
        s->repeated[i] = seen.n == before;
    }
    raw_names_close(&seen);
    return st;
}

static enum status scan_own_ranges(struct scan *s, struct error *err)
{
    const struct raw_assignment *a = s->spec->assignment;
    ARENA_ARRAY(&s->arena, s->rows, s->plan->n);
    ARENA_ARRAY(&s->arena, s->repeated, a->all->n_files + 1);
    ARENA_ARRAY(&s->arena, s->cut, a->all->n_files + 1);
    TRY(arena_status(&s->arena, "counters", err));
    TRY(record_exchange_begin(&s->exchange, err));
    TRY(parse_counters(s, err));
    if (!a->n_own) return ST_OK;
    TRY(find_repeated_files(s, err));
    TRY(list_columns(s, err));
    TRY(raw_open(&s->data, s->spec->source, s->columns, NULL, s->n_columns, &s->ignored,
                 &s->raw, err));
    TRY(raw_share(s->raw, &s->ignored, &s->range_reader, err));
    for (size_t i = 0; i < a->n_own; i++) TRY(scan_range(s, &a->all->v[a->own[i]], err));
    return ST_OK;
}

static void add_cut_files(void *arg, void *state)
{
    const struct scan *s = arg;
    bool *cut = state;
    for (size_t i = 0; i < s->spec->assignment->all->n_files; i++) cut[i] |= s->cut[i];
}

enum status counter_scan(const struct counter_scan_spec *spec,
                         struct counter_records *records, bool *cut, struct error *err)
{
    const struct team *team = spec->assignment->team;
    size_t cut_bytes = spec->assignment->all->n_files * sizeof *cut;
    struct scan s = {
        .spec = spec,
        .plan = records->plan,
        .records = records,
        .data = *records->plan->data,
        .ignored.max = INFINITY,
        .exchange = {team, counter_round_bytes(records->plan), take_records, records}};
    s.data.n_counters = 0;
    enum status st = record_exchange_end(&s.exchange, scan_own_ranges(&s, err), err);
    memset(cut, 0, cut_bytes);
    if (st == ST_OK) st = team_fold(team, cut, cut_bytes, add_cut_files, &s, err);
    raw_close(s.range_reader);
    raw_close(s.raw);
    expr_scratch_destroy(s.scratch);
    expr_destroy(s.where);
    counter_reading_destroy(s.reading);
    counter_reader_destroy(s.reader);
    arena_close(&s.arena);
    return st;
}

/* Events lie in one array, batch after batch. A chained hash table finds them by key and by
 * the slice of time in which they fall. A slice is as long as a row's window, so a look-up
 * visits two slices, however many events the key has at other times.
 *
 * The events of dropped batches stay in place until they are half of the array. */
#include "data/raw/join/events.h"

#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/buffer.h"
#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/raw_reader.h"

enum { FIRST_SLOTS = 64, NO_EVENT = UINT32_MAX, MISSING_CELL = UINT32_MAX };

struct logged_event {
    struct moment at;
    uint64_t
        cells; /* offset in `cells`: for each column a length of 32 bits and its bytes */
    uint32_t next; /* the previous event of its slot */
    uint32_t batch : 31, dropped : 1;
    _Atomic bool used;
};

struct batch_of_events {
    uint64_t id;
    size_t first, end; /* its events; it is dropped if `live` is false */
    bool live;
    _Atomic uint64_t joined, repeated;
};

struct events {
    const struct join_cfg *cfg;
    const char *const *names;
    size_t n_names, flag; /* index of the flag among the names, or SIZE_MAX */
    uint64_t limit;
    struct logged_event *v;
    size_t n, capacity, n_dropped;
    struct buffer cells;
    uint32_t *slots; /* [n_slots] the last event of each chain */
    size_t n_slots;
    struct batch_of_events *batches;
    size_t n_batches, max_batches;
    struct time_span complete;
    _Atomic uint64_t n_unknown;
};

enum status events_create(const struct join_cfg *cfg, const char *const *names, size_t n,
                          uint64_t limit, struct events **out, struct error *err)
{
    struct events *e = mem_zeroed(1, sizeof *e);
    if (!e) return mem_error(err, "event log", sizeof *e);
    e->cfg = cfg;
    e->names = names;
    e->n_names = n;
    e->limit = limit;
    e->complete = (struct time_span){NAN, NAN};
    e->flag = SIZE_MAX;
    for (size_t i = 0; cfg->events.flag && i < n; i++)
        if (!strcmp(names[i], cfg->events.flag)) e->flag = i;
    *out = e;
    return ST_OK;
}

void events_destroy(struct events *e)
{
    if (!e) return;
    mem_free(e->v);
    mem_free(e->slots);
    mem_free(e->batches);
    buffer_close(&e->cells);
    mem_free(e);
}

const char *const *events_columns(const struct events *e, size_t *n)
{
    *n = e->n_names;
    return e->names;
}

void events_set_complete(struct events *e, struct time_span period)
{
    e->complete = period;
}

/* ---- the index ---- */

static double slice_of(const struct events *e, double time)
{
    /* At least a second, so that the numbers of slices are exact. */
    return floor(time / fmax(e->cfg->events.early + e->cfg->events.wait, 1));
}

static uint32_t *slot_of(const struct events *e, uint64_t key, double slice)
{
    return &e->slots[hash_pair(key, (uint64_t)(int64_t)slice) & (e->n_slots - 1)];
}

static void link_from(struct events *e, size_t first)
{
    if (!first) memset(e->slots, 0xff, e->n_slots * sizeof *e->slots);
    for (size_t i = first; i < e->n; i++) {
        uint32_t *slot = slot_of(e, e->v[i].at.key, slice_of(e, e->v[i].at.time));
        e->v[i].next = *slot;
        *slot = (uint32_t)i;
    }
}

static enum status index_from(struct events *e, size_t first, struct error *err)
{
    size_t n = e->n_slots ? e->n_slots : FIRST_SLOTS;
    while (n < 2 * e->n) n *= 2;
    if (n != e->n_slots) {
        if (!ARRAY_RESIZE(e->slots, n)) return mem_error(err, "event log", n * 4);
        e->n_slots = n;
        first = 0;
    }
    link_from(e, first);
    return ST_OK;
}

static void get_cells(const struct events *e, const struct logged_event *found,
                      enum event_match match, struct text *texts,
                      struct raw_field *fields)
{
    size_t at = found ? found->cells : 0;
    for (size_t i = 0; i < e->n_names; i++) {
        uint32_t n = MISSING_CELL;
        if (i == e->flag) {
            texts[i] = raw_text_of(found ? "1" : "0");
            n = match == EVENT_UNKNOWN ? MISSING_CELL : 1;
        } else if (found) {
            memcpy(&n, e->cells.text + at, sizeof n);
            texts[i] =
                (struct text){e->cells.text + at + sizeof n, n == MISSING_CELL ? 0 : n};
            at += sizeof n + texts[i].n;
        }
        fields[i] = (struct raw_field){.v = &texts[i], .n = n != MISSING_CELL};
    }
}

static void mark_used(struct events *e, struct logged_event *event, bool repeated)
{
    struct batch_of_events *b = &e->batches[event->batch];
    if (event->used || atomic_exchange(&event->used, true)) return;
    atomic_fetch_add(repeated ? &b->repeated : &b->joined, 1);
}

/* Of two events at the same time, the one that was added first wins. */
static struct logged_event *earliest(struct events *e, uint64_t key, double from,
                                     double to)
{
    struct logged_event *best = NULL;
    double first = slice_of(e, from);
    for (int k = 0; e->n && first + k <= slice_of(e, to); k++) {
        for (uint32_t i = *slot_of(e, key, first + k); i != NO_EVENT; i = e->v[i].next) {
            struct logged_event *x = &e->v[i];
            if (x->at.key != key || x->dropped || x->at.time < from || x->at.time > to ||
                slice_of(e, x->at.time) != first + k)
                continue;
            bool wins = !best || x->at.time <= best->at.time;
            if (best) mark_used(e, wins ? best : x, true);
            if (wins) best = x;
        }
    }
    if (best) mark_used(e, best, false);
    return best;
}

enum event_match events_find(struct events *e, struct moment row, struct text *texts,
                             struct raw_field *fields)
{
    /* Timestamps with fractions are inexact, which must not decide at the window's ends. */
    const double tolerance = 1e-6;
    double from = row.time - e->cfg->events.early, to = row.time + e->cfg->events.wait;
    bool known = row.key && from >= e->complete.first && to <= e->complete.last;
    const struct logged_event *found =
        known ? earliest(e, row.key, from - tolerance, to + tolerance) : NULL;
    enum event_match match = !known ? EVENT_UNKNOWN : found ? EVENT_FOUND : EVENT_NONE;
    if (!known) e->n_unknown++;
    get_cells(e, found, match, texts, fields);
    return match;
}

/* ---- batches ---- */

static struct batch_of_events *find_batch(const struct events *e, uint64_t id)
{
    for (size_t i = e->n_batches; i-- > 0;)
        if (e->batches[i].live && e->batches[i].id == id) return &e->batches[i];
    return NULL;
}

bool events_has(const struct events *e, uint64_t id)
{
    return find_batch(e, id) != NULL;
}

struct events_used events_take_used(struct events *e, uint64_t id)
{
    struct batch_of_events *b = find_batch(e, id);
    if (!b) return (struct events_used){0};
    return (struct events_used){atomic_exchange(&b->joined, 0),
                                atomic_exchange(&b->repeated, 0)};
}

uint64_t events_take_unknown(struct events *e)
{
    return atomic_exchange(&e->n_unknown, 0);
}

static size_t cells_from(const struct events *e, size_t event)
{
    return event < e->n ? e->v[event].cells : e->cells.n;
}

static void compact(struct events *e)
{
    size_t n = 0, n_batches = 0, bytes = 0;
    for (struct batch_of_events *b = e->batches; b < e->batches + e->n_batches; b++) {
        if (!b->live) continue;
        size_t from = cells_from(e, b->first), size = cells_from(e, b->end) - from;
        size_t count = b->end - b->first;
        if (size) memmove(e->cells.text + bytes, e->cells.text + from, size);
        if (count) memmove(e->v + n, e->v + b->first, count * sizeof *e->v);
        b->first = n;
        b->end = n + count;
        for (; n < b->end; n++) {
            e->v[n].cells -= from - bytes;
            e->v[n].batch = n_batches & INT32_MAX;
        }
        bytes += size;
        memmove(&e->batches[n_batches++], b, sizeof *b);
    }
    e->n = n;
    e->n_batches = n_batches;
    e->cells.n = bytes;
    e->n_dropped = 0;
    link_from(e, 0);
}

void events_retain(struct events *e, bool (*keep)(const void *arg, uint64_t id),
                   const void *arg)
{
    bool changed = false;
    for (struct batch_of_events *b = e->batches; b < e->batches + e->n_batches; b++) {
        if (!b->live || keep(arg, b->id)) continue;
        b->live = false;
        changed = true;
        for (size_t i = b->first; i < b->end; i++) e->v[i].dropped = true;
        e->n_dropped += b->end - b->first;
    }
    if (changed && 2 * e->n_dropped >= e->n) compact(e);
}

/* ---- reading ---- */

/* The columns that are read are those of the moments, of `where`, and the kept ones. */
struct events_reader {
    struct events *e;
    const struct events_batch *batch;
    struct source_cfg source;
    struct bad_rows *bad;
    struct raw_names known;
    struct moments moments;
    struct moment_scratch scratch;
    struct expr *where;
    const char **names;
    struct text *inputs;
    size_t first_kept;
    struct raw_reader *rows;
    double *times; /* [n_times] of the rows with a key */
    size_t n_times, max_times;
    double heartbeat;
    struct events_read read;
    struct arena arena;
};

/* A file of JSON Lines may have no row with some of the columns. */
static enum status list_known(struct events_reader *r, struct error *err)
{
    const struct join_cfg *cfg = r->e->cfg;
    size_t index;
    TRY(raw_reader_names(&(struct raw_wanted){.source = &r->source}, &r->known, err));
    if (!r->known.n || !source_names_values(r->source.format)) return ST_OK;
    TRY(raw_names_add(&r->known, raw_text_of(cfg->key.text), &index, err));
    for (size_t i = 0; i < cfg->events.match.n; i++)
        TRY(raw_names_add(&r->known, raw_text_of(cfg->events.match.v[i]), &index, err));
    return ST_OK;
}

static enum status open_rows(struct events_reader *r, struct error *err)
{
    const struct events *e = r->e;
    const struct raw_columns known = {.names = r->known.v, .n = r->known.n};
    TRY(moments_add_events(&r->moments, e->cfg, &e->cfg->events.time, &known, err));
    if (r->source.where.text)
        TRY(expr_parse(&r->source.where, known.names, known.n, &r->where, err));
    size_t n = 0, n_where = r->where ? expr_n_columns(r->where) : 0;
    ARENA_ARRAY(&r->arena, r->names, r->moments.columns.n + n_where + e->n_names);
    ARENA_ARRAY(&r->arena, r->inputs, n_where + 1);
    TRY(arena_status(&r->arena, "event log", err));
    for (size_t i = 0; i < r->moments.columns.n; i++)
        r->names[n++] = r->moments.columns.v[i];
    for (size_t i = 0; i < n_where; i++) r->names[n++] = expr_column(r->where, i);
    r->first_kept = n;
    for (size_t i = 0; i < e->n_names; i++)
        if (i != e->flag) r->names[n++] = e->names[i];
    const struct raw_wanted want = {.source = &r->source, .names = r->names, .n = n};
    return raw_reader_open(&want, r->bad, &r->rows, err);
}

static enum status is_wanted(struct events_reader *r, const struct raw_field *fields,
                             bool *wanted, struct error *err)
{
    struct value v;
    *wanted = true;
    if (!r->where) return ST_OK;
    fields += r->moments.columns.n;
    for (size_t i = 0; i < expr_n_columns(r->where); i++)
        r->inputs[i] = fields[i].n ? fields[i].v[0] : (struct text){NULL, 0};
    TRY(expr_eval(r->where, r->inputs, r->scratch.expr, &v, err));
    return values_condition(r->source.values, &v, wanted, err);
}

static enum status check_memory(struct events_reader *r, struct error *err)
{
    const struct events *e = r->e;
    size_t n = e->n - e->n_dropped;
    double per_event =
        sizeof *e->v + 2 * sizeof *e->slots + (double)e->cells.n / (double)e->n;
    if ((double)n * per_event <= (double)e->limit && e->n < NO_EVENT) return ST_OK;
    error_set(err, ST_NOMEM,
              "%s: the event log needs more than data.join_memory, %llu bytes, after %zu "
              "events",
              raw_reader_file(r->rows), (unsigned long long)e->limit, n);
    return error_hint(err, ST_NOMEM,
                      "raise data.join_memory, or select fewer events with `where`");
}

static enum status store(struct events_reader *r, struct moment at,
                         const struct raw_field *fields, struct error *err)
{
    struct events *e = r->e;
    TRY(ARRAY_NEED(e->v, e->capacity, e->n + 1, "event log", err));
    struct logged_event *event = memset(&e->v[e->n++], 0, sizeof *event);
    event->at = at;
    event->cells = e->cells.n;
    event->batch = e->n_batches & INT32_MAX;
    for (size_t i = 0; i < e->n_names - (e->flag != SIZE_MAX); i++) {
        const struct raw_field *f = &fields[r->first_kept + i];
        uint32_t n = f->n ? (uint32_t)f->v[0].n : MISSING_CELL;
        buffer_add(&e->cells, &n, sizeof n);
        if (f->n) buffer_add(&e->cells, f->v[0].s, n);
    }
    if (e->cells.failed) return mem_error(err, "event log", e->cells.n);
    r->read.n++;
    r->read.n_until += at.time <= r->batch->until;
    r->read.earliest = fmin(r->read.earliest, at.time);
    return check_memory(r, err);
}

/* ST_DATA means a bad row. */
static enum status add_row(struct events_reader *r, struct error *err)
{
    const struct raw_field *fields = raw_reader_fields(r->rows);
    struct moment at;
    bool wanted;
    TRY(moments_read(&r->moments, fields, &r->scratch, &at, err));
    if (isnan(at.time)) return error_set(err, ST_DATA, "the event has no time");
    if (!at.key) {
        if (at.time <= r->batch->limit) r->heartbeat = fmax(r->heartbeat, at.time);
        return ST_OK;
    }
    TRY(is_wanted(r, fields, &wanted, err));
    TRY(ARRAY_NEED(r->times, r->max_times, r->n_times + 1, "event log", err));
    r->times[r->n_times++] = at.time;
    return wanted ? store(r, at, fields, err) : ST_OK;
}

static enum status read_rows(struct events_reader *r, struct error *err)
{
    TRY(list_known(r, err));
    if (!r->known.n) return ST_OK; /* the files are empty */
    TRY(open_rows(r, err));
    for (;;) {
        bool got;
        struct error why;
        TRY(raw_reader_next(r->rows, &got, err));
        if (!got) return ST_OK;
        enum status st = add_row(r, &why);
        r->read.n_rows += st == ST_OK;
        if (st == ST_OK) continue;
        if (st != ST_DATA) {
            if (err) *err = why;
            return st;
        }
        bad_rows_add(r->bad, raw_reader_file(r->rows), raw_reader_line(r->rows), 0,
                     why.text, (struct text){0});
        TRY(bad_rows_check(r->bad, false, err));
    }
}

static void close_reader(struct events_reader *r)
{
    raw_reader_close(r->rows);
    expr_destroy(r->where);
    moment_scratch_close(&r->scratch);
    moments_close(&r->moments);
    raw_names_close(&r->known);
    mem_free(r->times);
    arena_close(&r->arena);
}

enum status events_add(struct events *e, const struct events_batch *batch,
                       struct bad_rows *bad, struct events_read *out, struct error *err)
{
    struct events_reader r = {.e = e,
                              .batch = batch,
                              .source = e->cfg->source,
                              .bad = bad,
                              .heartbeat = NAN,
                              .read.earliest = NAN};
    size_t first = e->n, bytes = e->cells.n;
    r.source.files = batch->files;
    TRY(ARRAY_NEED(e->batches, e->max_batches, e->n_batches + 1, "event log", err));
    enum status st = read_rows(&r, err);
    if (st == ST_OK) st = index_from(e, first, err);
    if (st == ST_OK) {
        e->batches[e->n_batches++] = (struct batch_of_events){
            .id = batch->id, .first = first, .end = e->n, .live = true};
        *out = r.read;
        out->span = moments_span(r.times, r.n_times, e->cfg->events.wait, batch->limit);
        out->span.last = fmax(out->span.last, r.heartbeat);
    } else {
        e->n = first;
        e->cells.n = bytes;
    }
    close_reader(&r);
    return st;
}

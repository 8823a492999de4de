/* Begins, loads and ends deliveries. At most one delivery is open in the ledger (ledger.h), and a row is parsed only
 * while that is *loaded*: its events and the values of its counters are in memory. */
#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/notice.h"
#include "data/prepared/follow/joins/joiner_parts.h"

enum { NOTICES_APART_S = 60 };

static enum status plan_events(struct joiner *j, size_t i, struct wait_record rows, struct error *err)
{
    struct event_log *log = j->joins[i].log;
    struct arena arena = {0};
    struct join_change change = {.kind = JOIN_EVENTS};
    enum status st = waiting_for_events(&j->waiting, log, rows, j->record != NULL, &arena, &change.events, err);
    if (st == ST_OK) st = joiner_decide(j, change, &event_log_tally(log)->expired, err);
    arena_close(&arena);
    return st;
}

static enum status read_clock(struct joiner *j, struct error *err)
{
    if (j->record || !j->cfg->time.text) return ST_OK;
    if (!joiner_acquire(j)) return joiner_stopped(err);
    j->clock = *join_state_clock(j->spec.state);
    join_state_release(j->spec.state);
    return ST_OK;
}

bool joiner_is_old(struct joiner *j, const char *path)
{
    return j && j->cfg->time.text && read_clock(j, NULL) == ST_OK &&
           scan_file_times(j->cfg, path, ROWS_FOR_TIME).span.last < log_clock_now(&j->clock) - DELIVERIES_APART_S;
}

void joiner_close_scans(struct joiner *j)
{
    row_scan_close(j->scan);
    row_scan_close(j->late_scan);
    j->scan = j->late_scan = NULL;
}

static enum status open_scan(const struct joiner *j, bool is_late, struct row_scan **out, struct error *err)
{
    const struct row_scan_spec spec = {.followed = &j->followed,
                                       .of_times = !is_late,
                                       .of_counters = is_late == j->counts_late_events,
                                       .threads = j->spec.threads,
                                       .cancelled = j->spec.cancelled};
    return row_scan_open(&spec, out, err);
}

/* Reads the times and keys of a delivery's rows into j->delivery, before any of them is
 * parsed. */
static enum status scan(struct joiner *j, struct delivery_files files, struct error *err)
{
    if (!j->scan && pass_note_is_needed(j->cfg)) TRY(open_scan(j, false, &j->scan, err));
    TRY(delivery_scan(&j->delivery, files, j->cfg->n_counters, j->scan, err));
    j->is_timed = false;
    return read_clock(j, err);
}

/* Loads the events that the current delivery needs, and then scans the rows for the counters that read those events. */
static enum status load_events(struct joiner *j, struct error *err)
{
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) TRY(event_log_load(j->joins[i].log, j->spec.replayed_run, err));
    if (!j->counts_late_events) return ST_OK;
    if (!j->late_scan) TRY(open_scan(j, true, &j->late_scan, err));
    TRY(delivery_scan_counters(&j->delivery, ledger_delivery(j->ledger), j->late_scan, err));
    /* Resets the count of rows that cannot be matched with events because they lack a key or a time. The scan for
     * the counters has just counted them, and parsing the rows will count them again. */
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) events_take_unmatchable(j->tables[i]);
    return ST_OK;
}

/* Loads the events and the counters' values that the rows in j->delivery need. */
static enum status load(struct joiner *j, struct error *err)
{
    TRY(load_events(j, err));
    j->file = 0;
    if (j->cfg->n_counters) {
        if (!joiner_acquire(j)) return joiner_stopped(err);
        enum status st = followed_counts_begin(join_state_counts(j->spec.state), j->delivery.lists,
                                               (struct text){j->counted.text, j->counted.n}, err);
        join_state_release(j->spec.state);
        TRY(st);
    }
    j->is_loaded = true;
    return ST_OK;
}

static bool is_recorded(const struct joiner *j, size_t i)
{
    return ledger_events(j->ledger, &j->cfg->joins[i]) && !j->joins[i].decides;
}

/* Loads the events and counter values for a delivery that the job's record of joined files (ledger.h) shows as
 * begun, but that is not in memory. It first scans the delivery's rows for their times and keys. */
static enum status load_delivery(struct joiner *j, struct error *err)
{
    assert(!j->is_loaded && ledger_delivery(j->ledger).n > 0);
    TRY(joiner_update_sides(j, false, err));
    TRY(scan(j, ledger_delivery(j->ledger), err));
    for (size_t i = 0; i < j->cfg->n_joins; i++) {
        if (!j->joins[i].log || is_recorded(j, i)) continue;
        j->joins[i].decides = j->record != NULL;
        TRY(plan_events(j, i, (struct wait_record){.first = *ledger_delivery(j->ledger).v}, err));
    }
    return load(j, err);
}

/* The files of a delivery, which borrow their paths. */
struct file_list {
    struct delivery_files files;
    size_t capacity;
};

static enum status add_file(struct file_list *l, const char *path, uint64_t from, struct error *err)
{
    TRY(ARRAY_NEED(l->files.v, l->capacity, l->files.n + 1, "a delivery", err));
    l->files.v[l->files.n++] = (struct delivery_file){.path = path, .from = from};
    return ST_OK;
}

/* Begins a delivery while replaying passes that were recorded without joins. The journal then has no list of the
 * delivery's files, so it is rebuilt: the remaining files of the current pass, and those of the following passes up
 * to the first one whose record does not say `more`. */
static enum status begin_recorded(struct joiner *j, struct file_list *l, struct error *err)
{
    const struct pass_record *record = j->record;
    for (size_t next = j->next_record, first = j->entries; record; first = 0) {
        for (size_t i = first; i < record->files.n; i++) {
            const struct file_entry *e = &record->files.v[i];
            if (!l->files.n || strcmp(l->files.v[l->files.n - 1].path, e->path) != 0)
                TRY(add_file(l, e->path, e->first_row, err));
        }
        record = record->more && next < j->spec.n_records ? &j->spec.records[next++] : NULL;
    }
    assert(l->files.n > 0);
    TRY(joiner_decide(j, (struct join_change){JOIN_BEGIN, .begin = {l->files}}, NULL, err));
    j->ends_with_record = true;
    return load_delivery(j, err);
}

bool joiner_has_waited_for(const struct joiner *j, const struct log_file *f)
{
    const struct wait_record *w = j ? waiting_begun_for(&j->waiting, f->path, f->next.row) : NULL;
    return w && w->file.n && w->file.v->bytes == f->bytes && w->file.v->hash == f->hash;
}

bool joiner_shorten(const struct joiner *j, struct log_file *f)
{
    const struct wait_record *w = j ? waiting_begun_for(&j->waiting, f->path, f->next.row) : NULL;
    if (!w || !w->file.n || f->text_bytes || w->file.v->bytes >= f->bytes) return false;
    struct log_file earlier = log_file_of_entry(w->file.v);
    earlier.path = f->path;
    earlier.next = f->next;
    if (log_file_check(&earlier, NULL) != ST_OK) return false;
    *f = earlier;
    return true;
}

static void report_far_rows(struct joiner *j, const char *path)
{
    if (!j->delivery.n_far || clock_seconds() < j->said_far + NOTICES_APART_S) return;
    j->said_far = clock_seconds();
    notice(NOTICE_WRONG_TIME,
           "%s: the time (data.time) of %" PRIu64 " rows is far from that of the other rows, "
           "so it does not count as the log's current time",
           path, j->delivery.n_far);
}

/* Begins a delivery of `f` and the files that have come with it. The side tables are chosen
 * first, since the scan of its rows reads them; then it waits for its events. */
static enum status begin_new(struct joiner *j, const struct log_file *f, struct file_list *l, struct error *err)
{
    TRY(add_file(l, f->path, f->next.row, err));
    if (joiner_has_waited_for(j, f)) l->files.v->end = j->waiting.last->wait.first.end;
    for (size_t i = 0;; i++) {
        const struct log_file next = watch_peek(j->spec.watch, i);
        if (!next.path) break;
        TRY(add_file(l, next.path, next.next.row, err));
    }
    TRY(joiner_update_sides(j, true, err));
    TRY(scan(j, l->files, err));
    report_far_rows(j, f->path);
    struct file_entry state = log_file_entry(f, f->next.row);
    const struct wait_record rows = {.first = l->files.v[0], .file = {&state, 1}};
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) TRY(plan_events(j, i, rows, err));
    TRY(joiner_decide(j, (struct join_change){JOIN_BEGIN, .begin = {l->files}}, NULL, err));
    return load(j, err);
}

static enum status begin_delivery(struct joiner *j, const struct log_file *f, struct error *err)
{
    assert(!ledger_delivery(j->ledger).n);
    struct file_list l = {0};
    enum status st = j->record ? begin_recorded(j, &l, err) : begin_new(j, f, &l, err);
    mem_free(l.files.v);
    return st;
}

enum status joiner_note_delivery(struct joiner *j, struct error *err)
{
    struct delivery *d = &j->delivery;
    if (!j->cfg->n_counters) return ST_OK;
    if (!j->is_loaded) { /* earlier passes have all rows of the delivery, so it was never loaded */
        TRY(joiner_update_sides(j, false, err));
        TRY(scan(j, ledger_delivery(j->ledger), err));
        if (j->counts_late_events) TRY(load_events(j, err));
        for (size_t i = 0; i < d->n_files; i++) d->taken[i] = true;
    }
    delivery_keep_taken(d);
    return followed_counts_end(j->cfg, d->lists, &j->counted, err);
}

enum status joiner_end_delivery(struct joiner *j, size_t entries, struct error *err)
{
    if (!j || !j->schema || !ledger_delivery(j->ledger).n) return ST_OK;
    j->entries = entries;
    j->ends_with_record = false;
    TRY(joiner_note_delivery(j, err));
    struct time_list rows = {0};
    if (j->is_loaded) {
        delivery_keep_taken(&j->delivery);
        rows = delivery_times(&j->delivery);
    }
    struct join_change end = {.kind = JOIN_END};
    end.end.used.v = arena_take(&j->pass_arena, j->cfg->n_joins + 1, sizeof *end.end.used.v);
    for (size_t i = 0; end.end.used.v && i < j->cfg->n_joins; i++)
        if (j->joins[i].log)
            end.end.used.v[end.end.used.n++] = event_log_take_used(j->joins[i].log, rows, &j->pass_arena);
    TRY(arena_status(&j->pass_arena, "a journal record", err));
    return joiner_decide(j, end, NULL, err);
}

/* ---- files ---- */

/* The index of the file among those of the current delivery, or SIZE_MAX. */
static size_t find_file(const struct joiner *j, const char *path)
{
    const struct delivery_files files = ledger_delivery(j->ledger);
    for (size_t k = 0; k < files.n; k++) {
        size_t i = (j->file + k) % files.n;
        if (!strcmp(files.v[i].path, path)) return i;
    }
    return SIZE_MAX;
}

enum status joiner_prepare(struct joiner *j, const struct layout *layout, const struct log_file *f, size_t entries,
                           struct error *err)
{
    if (!j) return ST_OK;
    if (!j->schema) TRY(joiner_bind(j, layout, err));
    /* Reserves room for the delivery's first and last time now, because joiner_added() appends them and cannot
     * report a failure. */
    TRY(ARRAY_NEED(j->firsts.v, j->firsts.capacity, j->firsts.n + 2, "times of rows", err));
    TRY(ARRAY_NEED(j->lasts.v, j->lasts.capacity, j->lasts.n + 2, "times of rows", err));
    j->entries = entries;
    size_t n_changes = j->next_change;
    if (j->record) TRY(joiner_follow_record(j, entries, true, err));
    size_t file = find_file(j, f->path);
    if (file == SIZE_MAX) {
        TRY(joiner_end_delivery(j, entries, err));
        return begin_delivery(j, f, err);
    }
    if (!j->is_loaded) {
        TRY(load_delivery(j, err));
        /* If the journal had no change of the joins to replay for this file, its delivery began in an earlier pass.
         * So the delivery's files before this one are marked as used already. */
        if (n_changes == j->next_change)
            for (size_t i = 0; i < file; i++) j->delivery.taken[i] = true;
    }
    j->file = file;
    return ST_OK;
}

/* Notes that the pass being prepared has rows of the current file. The first call for a delivery also adds the
 * delivery's time span, if it has one, to that of the pass. joiner_prepare() has reserved the memory for that. */
void joiner_added(struct joiner *j)
{
    if (!j) return;
    assert(j->is_loaded && j->file < j->delivery.n_files);
    j->delivery.taken[j->file] = true;
    if (j->is_timed || isnan(j->delivery.span.last)) return;
    assert(j->firsts.n < j->firsts.capacity && j->lasts.n < j->lasts.capacity);
    j->firsts.v[j->firsts.n++] = j->delivery.span.first;
    j->lasts.v[j->lasts.n++] = j->delivery.span.last;
    const struct time_span bulk = j->delivery.bulk;
    j->bulk = j->firsts.n == 1 ? bulk : time_spans_join(j->bulk, bulk);
    j->is_timed = true;
}

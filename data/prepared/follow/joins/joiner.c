/* The joiner has a ledger of its own, which is one pass ahead of the carry's. Tables in memory
 * follow the ledger only when rows are parsed, so recorded passes that are kept cost nothing. */
#include "data/prepared/follow/joins/joiner.h"

#include <limits.h>
#include <math.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/store/journal.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/follow/joins/delivery.h"
#include "data/prepared/follow/joins/event_log.h"
#include "data/prepared/follow/joins/ledger.h"
#include "data/prepared/follow/joins/side_watch.h"

/* A join has one of these, or neither if its rows come from a command alone. */
struct followed_join {
    struct side_watch *side;
    struct event_log *log;
    struct join_id id;
    bool decides; /* the recorded passes were made without this event log */
    bool said_waiting;
};

struct joiner {
    struct joiner_spec spec;
    const struct data_cfg *cfg;
    double opened_at;
    json_t *ledger;
    uint64_t pruned; /* the covered pass when copies were last deleted */
    struct followed_join *joins;
    struct events **tables;
    struct arena arena;

    /* What rows are joined with. */
    const struct schema *schema;
    bool misconfigured;
    struct raw_followed followed;
    struct data_cfg data;
    struct arena data_arena;
    bool data_is_current;
    uint64_t version;
    struct moment_scan *scan;

    /* The ledger's delivery, if `is_loaded`. */
    bool is_loaded, said_no_time;
    bool
        ends_with_record; /* it is in no record, and ends with the first that has no "more" */
    struct delivery delivery;
    size_t file; /* that is being read */

    /* The open pass. */
    uint64_t previous; /* the latest pass that has been handed over */
    size_t entries;
    json_t *changes;
    struct buffer counted;
    double time;
    const json_t *record; /* NULL unless it is a recorded one */
    size_t next_change, next_record;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the state of the joins", sizeof(struct joiner));
}

static enum status stopped(struct error *err)
{
    return error_set(err, ST_STOPPED, "stopped on request");
}

static enum status open_join(struct joiner *j, size_t i, struct error *err)
{
    const struct join_cfg *cfg = &j->cfg->joins[i];
    struct followed_join *join = &j->joins[i];
    join->id = ledger_id(cfg);
    if (cfg->events.given) return event_log_open(j->spec.settings, i, &join->log, err);
    if (!strcmp(cfg->source.files.v[0], SOURCE_STREAM)) return ST_OK;
    ARENA_ARRAY(&j->arena, join->side, 1);
    if (!join->side) return no_memory(err);
    *join->side = (struct side_watch){.settings = j->spec.settings, .join = i};
    return ST_OK;
}

static enum status set_up(struct joiner *j, struct error *err)
{
    j->ledger = carry_copy_ledger(j->spec.carry);
    j->changes = json_array();
    ARENA_ARRAY(&j->arena, j->joins, j->cfg->n_joins + 1);
    ARENA_ARRAY(&j->arena, j->tables, j->cfg->n_joins + 1);
    if (!j->ledger || !j->changes || !j->joins || !j->tables) return no_memory(err);
    j->followed = (struct raw_followed){
        .data = &j->data, .events = j->tables, .counts = carry_counts(j->spec.carry)};
    for (size_t i = 0; i < j->cfg->n_joins; i++) TRY(open_join(j, i, err));
    return ST_OK;
}

enum status joiner_open(const struct joiner_spec *spec, struct joiner **out,
                        struct error *err)
{
    const struct data_cfg *cfg = &spec->settings->data;
    *out = NULL;
    if (!cfg->n_joins && !carry_has_notes(cfg)) return ST_OK;
    struct joiner *j = mem_zeroed(1, sizeof *j);
    if (!j) return no_memory(err);
    *j = (struct joiner){
        .spec = *spec, .cfg = cfg, .opened_at = clock_unix_seconds(), .time = NAN};
    enum status st = set_up(j, err);
    if (st == ST_OK)
        *out = j;
    else
        joiner_close(j);
    return st;
}

/* While recorded passes are ahead, the ledger does not know their copies. */
static void prune(struct joiner *j)
{
    uint64_t covered = carry_covered(j->spec.carry);
    bool is_behind = j->record || j->next_record < json_array_size(j->spec.records);
    if (covered == j->pruned || is_behind) return;
    ledger_forget(j->ledger, j->cfg, covered);
    json_t *wanted = ledger_copies(j->ledger);
    if (wanted) copies_prune(j->spec.settings->run_dir, wanted);
    json_decref(wanted);
    j->pruned = covered;
}

void joiner_close(struct joiner *j)
{
    if (!j) return;
    if (j->ledger && j->spec.watch) prune(j);
    moment_scan_close(j->scan);
    for (size_t i = 0; j->joins && i < j->cfg->n_joins; i++)
        event_log_close(j->joins[i].log);
    delivery_close(&j->delivery);
    buffer_close(&j->counted);
    json_decref(j->changes);
    json_decref(j->ledger);
    arena_close(&j->data_arena);
    arena_close(&j->arena);
    mem_free(j);
}

void joiner_interrupt(struct joiner *j)
{
    if (!j) return;
    carry_interrupt(j->spec.carry);
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) event_log_interrupt(j->joins[i].log);
}

const struct raw_followed *joiner_followed(const struct joiner *j, uint64_t *version)
{
    *version = j ? j->version : 0;
    return j ? &j->followed : NULL;
}

/* ---- changes ---- */

static enum status apply(struct joiner *j, const json_t *change, uint64_t *expired,
                         struct error *err)
{
    const json_t *version = json_object_get(change, "version");
    const json_t *before =
        json_object_get(json_object_get(j->ledger, "sides"), journal_text(change, "id"));
    if (strcmp(journal_text(version, "hash"), journal_text(before, "hash")) != 0)
        j->data_is_current = false;
    if (journal_is(change, "end")) j->is_loaded = false;
    return ledger_change(j->ledger, change, expired, err);
}

/* Applies a new change, which it takes over. NULL is ST_NOMEM. */
static enum status decide(struct joiner *j, json_t *change, uint64_t *expired,
                          struct error *err)
{
    if (json_array_append_new(j->changes, change) ||
        json_object_set_new(change, "at", json_integer((json_int_t)j->entries)))
        return no_memory(err);
    return apply(j, change, expired, err);
}

/* ---- side tables ---- */

/* A recorded pass never waits for long. */
static void set_idle(const struct joiner *j, size_t i, bool idle)
{
    if (!j->record) j->spec.set_awaited(j->spec.arg, idle ? &j->cfg->joins[i] : NULL);
}

static enum status check_side(struct joiner *j, size_t i, bool *has_one,
                              struct error *err)
{
    const json_t *current = ledger_side(j->ledger, &j->cfg->joins[i]);
    const char *run_dir = j->spec.settings->run_dir;
    json_t *version;
    *has_one = true;
    if (current && j->record) return copies_restore(run_dir, current, j->spec.donor, err);
    if (!copies_exist(run_dir, current)) {
        j->data_is_current = false;
        current = NULL;
    }
    TRY(side_watch_check(j->joins[i].side, j->schema, current, &version, err));
    *has_one = current || version;
    if (!version) return ST_OK;
    return decide(j,
                  json_pack("{s:s, s:s, s:o}", "kind", "side", "id", j->joins[i].id.text,
                            "version", version),
                  NULL, err);
}

/* No row can be read before a table has its first version. */
static enum status await_side(struct joiner *j, size_t i, struct error *err)
{
    enum { NAP_US = 200000 };
    for (bool has_one;; usleep(NAP_US)) {
        if (*j->spec.cancelled) return stopped(err);
        TRY(check_side(j, i, &has_one, err));
        if (j->record && !has_one && !j->joins[i].side->unsettled)
            return error_set(err, ST_NOINPUT, "the side table %s cannot be used",
                             j->cfg->joins[i].source.files.v[0]);
        set_idle(j, i, !has_one && !j->joins[i].side->unsettled);
        if (has_one) return ST_OK;
    }
}

/* Within a delivery the tables stay as they are, if their copies exist. */
static enum status update_sides(struct joiner *j, bool may_change, struct error *err)
{
    const struct settings *s = j->spec.settings;
    for (size_t i = 0; i < j->cfg->n_joins; i++) {
        bool exists = copies_exist(s->run_dir, ledger_side(j->ledger, &j->cfg->joins[i]));
        if (j->joins[i].side && (may_change || !exists)) TRY(await_side(j, i, err));
    }
    if (j->data_is_current) return ST_OK;
    moment_scan_close(j->scan);
    j->scan = NULL;
    arena_close(&j->data_arena);
    j->data_arena = (struct arena){0};
    TRY(ledger_data(j->ledger, s, &j->data_arena, &j->data, err));
    j->data_is_current = true;
    j->version++;
    return ST_OK;
}

/* ---- event logs ---- */

static const json_t *state_of(const struct joiner *j, size_t i)
{
    return ledger_events(j->ledger, &j->cfg->joins[i]);
}

static void sleep_for_events(struct joiner *j, size_t i, double until)
{
    struct followed_join *join = &j->joins[i];
    bool idle = !event_log_is_settling(join->log);
    if (idle && !join->said_waiting)
        log_line(LOG_INFO, "follow", "rows wait until the event log %s has passed them",
                 j->cfg->joins[i].source.files.v[0]);
    join->said_waiting |= idle;
    set_idle(j, i, idle);
    event_log_sleep(join->log, until - clock_unix_seconds());
}

/* Waits until the rows' events are due. It waits a little longer while an event file is about
 * to become complete, because that file may hold their events. */
static enum status await_events(struct joiner *j, size_t i, struct time_span rows,
                                struct error *err)
{
    struct event_log *log = j->joins[i].log;
    double arrival = fmin(fmax(j->delivery.arrival, j->opened_at), clock_unix_seconds());
    double grace = 2 * j->spec.settings->follow.settle_s;
    while (!*j->spec.cancelled) {
        TRY(event_log_poll(log, state_of(j, i), err));
        double due = event_log_due(log, state_of(j, i), rows, arrival);
        if (j->record) due = fmin(due, arrival);
        if (event_log_is_settling(log)) due = fmax(due, arrival) + grace;
        if (clock_unix_seconds() >= due) return ST_OK;
        sleep_for_events(j, i, due);
    }
    return stopped(err);
}

static enum status plan_events(struct joiner *j, size_t i, struct error *err)
{
    struct event_log *log = j->joins[i].log;
    struct time_span rows;
    json_t *change = NULL;
    TRY(delivery_span(&j->delivery, j->cfg->joins[i].events.wait,
                      clock_unix_seconds() + FUTURE_S, &rows, err));
    TRY(await_events(j, i, rows, err));
    set_idle(j, i, false);
    enum status st = event_log_plan(log, state_of(j, i), rows, &change, err);
    if (st == ST_OK) return decide(j, change, &event_log_counts(log)->expired, err);
    json_decref(change);
    return st;
}

/* Without a file, an event log has no other column than its flag. */
static enum status name_sample(struct joiner *j, size_t i, struct join_cfg *out,
                               struct arena *arena, struct error *err)
{
    struct event_log *log = j->joins[i].log;
    double due = out->events.flag ? j->opened_at + out->events.timeout : (double)INFINITY;
    char pattern[2 * PATH_MAX];
    const char *sample;
    for (;; sleep_for_events(j, i, event_log_is_settling(log) ? (double)INFINITY : due)) {
        if (*j->spec.cancelled) return stopped(err);
        TRY(event_log_poll(log, state_of(j, i), err));
        TRY(event_log_sample(log, &sample, err));
        if (sample) break;
        if (clock_unix_seconds() >= due && !event_log_is_settling(log)) return ST_OK;
    }
    log_file_pattern(sample, pattern);
    ARENA_ARRAY(arena, out->source.files.v, 1);
    if (out->source.files.v) out->source.files.v[0] = arena_strdup(arena, pattern);
    out->source.files.n = 1;
    return arena_status(arena, "event log", err);
}

enum status joiner_columns(struct joiner *j, const struct source_cfg *source,
                           struct raw_columns *out, struct error *err)
{
    struct arena arena = {0};
    struct data_cfg data;
    enum status st = update_sides(j, false, err);
    if (st == ST_OK) st = ledger_data(j->ledger, j->spec.settings, &arena, &data, err);
    for (size_t i = 0; st == ST_OK && !j->record && i < data.n_joins; i++)
        if (j->joins[i].log) st = name_sample(j, i, &data.joins[i], &arena, err);
    set_idle(j, 0, false);
    if (st == ST_OK) st = raw_columns_read(&data, source, out, err);
    arena_close(&arena);
    return st;
}

/* ---- deliveries ---- */

static enum status scan(struct joiner *j, const json_t *files, struct error *err)
{
    if (!j->scan && carry_has_notes(j->cfg))
        TRY(moment_scan_open(&j->followed, j->spec.threads, j->spec.cancelled, &j->scan,
                             err));
    TRY(delivery_scan(&j->delivery, files, j->cfg->n_counters, j->scan, err));
    return delivery_copy(&j->delivery, false, err);
}

/* Makes the events and the counts those of the scanned delivery. */
static enum status load(struct joiner *j, struct error *err)
{
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log)
            TRY(event_log_load(j->joins[i].log, state_of(j, i), j->spec.donor, err));
    j->file = 0;
    if (j->cfg->n_counters) {
        if (!carry_acquire(j->spec.carry, j->previous, j->spec.cancelled))
            return stopped(err);
        enum status st = counts_begin(carry_counts(j->spec.carry), j->delivery.copy,
                                      (struct text){j->counted.text, j->counted.n}, err);
        carry_release(j->spec.carry);
        TRY(st);
    }
    j->is_loaded = true;
    return ST_OK;
}

static bool is_recorded(const struct joiner *j, size_t i)
{
    return json_object_get(json_object_get(j->ledger, "events"), j->joins[i].id.text) &&
           !j->joins[i].decides;
}

/* For a delivery that the ledger has already. */
static enum status load_delivery(struct joiner *j, struct error *err)
{
    TRY(update_sides(j, false, err));
    TRY(scan(j, ledger_delivery(j->ledger), err));
    for (size_t i = 0; i < j->cfg->n_joins; i++) {
        if (!j->joins[i].log || is_recorded(j, i)) continue;
        j->joins[i].decides = j->record != NULL;
        TRY(plan_events(j, i, err));
    }
    return load(j, err);
}

static enum status add_file(json_t *files, const char *path, uint64_t from,
                            struct error *err)
{
    json_t *file = json_pack("{s:s, s:I}", "path", path, "from", (json_int_t)from);
    /* A name that is not UTF-8 is refused when its turn comes. */
    return file && json_array_append_new(files, file) ? no_memory(err) : ST_OK;
}

/* A record of a configuration without joins has no deliveries, but says where they end. */
static enum status list_recorded(const struct joiner *j, json_t *files, struct error *err)
{
    const json_t *record = j->record;
    for (size_t next = j->next_record, first = j->entries; record; first = 0) {
        const json_t *entries = json_object_get(record, "files");
        for (size_t i = first; i < json_array_size(entries); i++) {
            const json_t *entry = json_array_get(entries, i);
            const json_t *last = json_array_get(files, json_array_size(files) - 1);
            if (strcmp(journal_text(last, "path"), journal_text(entry, "path")) != 0)
                TRY(add_file(files, journal_text(entry, "path"),
                             journal_number(entry, "first_row"), err));
        }
        bool more = json_is_true(json_object_get(record, "more"));
        record = more ? json_array_get(j->spec.records, next++) : NULL;
    }
    return ST_OK;
}

static enum status begin_recorded(struct joiner *j, json_t *files, struct error *err)
{
    TRY(list_recorded(j, files, err));
    TRY(decide(j, json_pack("{s:s, s:O}", "kind", "begin", "files", files), NULL, err));
    j->ends_with_record = true;
    return load_delivery(j, err);
}

static enum status begin_new(struct joiner *j, const struct log_file *f, json_t *files,
                             struct error *err)
{
    TRY(add_file(files, f->path, f->next.row, err));
    for (size_t i = 0;; i++) {
        const struct log_file next = watch_peek(j->spec.watch, i);
        if (!next.path) break;
        TRY(add_file(files, next.path, next.next.row, err));
    }
    TRY(update_sides(j, true, err));
    TRY(scan(j, files, err));
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) TRY(plan_events(j, i, err));
    TRY(decide(j, json_pack("{s:s, s:O}", "kind", "begin", "files", files), NULL, err));
    return load(j, err);
}

static enum status begin_delivery(struct joiner *j, const struct log_file *f,
                                  struct error *err)
{
    json_t *files = json_array();
    enum status st = !files      ? no_memory(err)
                     : j->record ? begin_recorded(j, files, err)
                                 : begin_new(j, f, files, err);
    json_decref(files);
    return st;
}

/* Adds the files that were taken to the note of the open pass. */
static enum status note_delivery(struct joiner *j, struct error *err)
{
    struct delivery *d = &j->delivery;
    struct time_span span;
    if (!carry_has_notes(j->cfg)) return ST_OK;
    if (!j->is_loaded) { /* earlier passes have all that will come of it */
        TRY(update_sides(j, false, err));
        TRY(scan(j, ledger_delivery(j->ledger), err));
        for (size_t i = 0; i < d->n_files; i++) d->taken[i] = true;
    }
    TRY(delivery_copy(d, true, err));
    TRY(delivery_span(d, 0, clock_unix_seconds() + FUTURE_S, &span, err));
    j->time = fmax(j->time, span.last);
    return counts_end(j->cfg, d->copy, &j->counted, err);
}

enum status joiner_end_delivery(struct joiner *j, size_t entries, struct error *err)
{
    if (!j || !j->schema || !ledger_delivery(j->ledger)) return ST_OK;
    j->entries = entries;
    j->ends_with_record = false;
    TRY(note_delivery(j, err));
    json_t *used = json_object();
    for (size_t i = 0; used && i < j->cfg->n_joins; i++) {
        const struct followed_join *join = &j->joins[i];
        if (!join->log ||
            !json_object_set_new(used, join->id.text,
                                 event_log_take_used(join->log, state_of(j, i))))
            continue;
        json_decref(used);
        used = NULL;
    }
    return decide(j, json_pack("{s:s, s:o}", "kind", "end", "used", used), NULL, err);
}

/* ---- files ---- */

/* Applies the record's changes that were made before this many of its files. */
static enum status follow_record(struct joiner *j, size_t entries, bool parses,
                                 struct error *err)
{
    const json_t *changes = json_object_get(j->record, "joins");
    for (uint64_t expired = 0; j->next_change < json_array_size(changes);
         j->next_change++) {
        const json_t *change = json_array_get(changes, j->next_change);
        if (journal_number(change, "at") > entries) break;
        if (parses && journal_is(change, "end") && ledger_delivery(j->ledger))
            TRY(note_delivery(j, err));
        TRY(apply(j, change, &expired, err));
    }
    return ST_OK;
}

static enum status check_expressions(const struct joiner *j, struct moments *m,
                                     struct error *err)
{
    const struct raw_columns *columns = &j->followed.columns;
    struct moment_scan *trial;
    const struct raw_followed plain = {.data = j->cfg, .columns = *columns};
    TRY(moment_scan_open(&plain, 1, j->spec.cancelled, &trial, err));
    moment_scan_close(trial);
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log)
            TRY(moments_add_events(m, &j->cfg->joins[i], &j->cfg->time, columns, err));
    return ST_OK;
}

bool joiner_is_misconfigured(const struct joiner *j)
{
    return j && j->misconfigured;
}

static enum status bind(struct joiner *j, const struct layout *layout, struct error *err)
{
    j->followed.columns = schema_columns(layout->schema);
    struct moments trial = {0};
    enum status st = check_expressions(j, &trial, err);
    moments_close(&trial);
    j->misconfigured = st != ST_OK;
    TRY(st);
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log)
            TRY(event_log_bind(j->joins[i].log, layout, &j->tables[i], err));
    j->schema = layout->schema;
    return ST_OK;
}

/* The index of the file in the ledger's delivery, or SIZE_MAX. */
static size_t find_file(const struct joiner *j, const char *path)
{
    const json_t *files = ledger_delivery(j->ledger);
    size_t n = json_array_size(files);
    for (size_t k = 0; k < n; k++) {
        size_t i = (j->file + k) % n;
        if (!strcmp(journal_text(json_array_get(files, i), "path"), path)) return i;
    }
    return SIZE_MAX;
}

enum status joiner_prepare(struct joiner *j, const struct layout *layout,
                           const struct log_file *f, size_t entries, struct error *err)
{
    if (!j) return ST_OK;
    if (!j->schema) TRY(bind(j, layout, err));
    j->entries = entries;
    size_t n_changes = j->next_change;
    if (j->record) TRY(follow_record(j, entries, true, err));
    size_t file = find_file(j, f->path);
    if (file == SIZE_MAX) {
        TRY(joiner_end_delivery(j, entries, err));
        return begin_delivery(j, f, err);
    }
    if (!j->is_loaded) {
        TRY(load_delivery(j, err));
        /* Unless the delivery begins here, its earlier files are in earlier passes. */
        for (size_t i = 0; n_changes == j->next_change && i < file; i++)
            j->delivery.taken[i] = true;
    }
    j->file = file;
    return ST_OK;
}

void joiner_added(struct joiner *j)
{
    if (j) j->delivery.taken[j->file] = true;
}

/* ---- passes ---- */

static enum status complete_record(struct joiner *j, json_t *record, struct error *err)
{
    json_t *events = json_array();
    bool failed = !events;
    for (size_t i = 0; !failed && i < j->cfg->n_joins; i++)
        if (j->joins[i].log)
            failed = json_array_append_new(
                events, event_log_report(j->joins[i].log, state_of(j, i)));
    if (json_array_size(events)) failed |= json_object_set(record, "events", events) != 0;
    json_decref(events);
    if (!isnan(j->time))
        failed |= json_object_set_new(record, "latest", json_real(j->time)) != 0;
    failed |= json_object_set_new(record, "joins", json_copy(j->changes)) != 0;
    return failed ? no_memory(err) : ST_OK;
}

static void warn_no_time(struct joiner *j)
{
    if (j->said_no_time || !j->cfg->time.text || !isnan(j->time) ||
        ledger_delivery(j->ledger))
        return;
    log_line(LOG_WARN, "follow",
             "data.time: no row of this pass has a usable time; it is missing, cannot be "
             "parsed, or lies more than a day in the future");
    j->said_no_time = true;
}

static enum status close_pass(struct joiner *j, uint64_t pass, struct error *err)
{
    json_array_clear(j->changes);
    buffer_clear(&j->counted);
    j->time = NAN;
    j->record = NULL;
    j->entries = j->next_change = 0;
    if (pass > j->previous) j->previous = pass;
    return pass > ledger_pass(j->ledger) ? ledger_end_pass(j->ledger, pass, err) : ST_OK;
}

/* Of the counts before the open pass. */
static enum status get_lineage(struct joiner *j, uint64_t *out, struct error *err)
{
    *out = 0;
    if (!j->cfg->n_counters) return ST_OK;
    if (!carry_acquire(j->spec.carry, j->previous, j->spec.cancelled))
        return stopped(err);
    *out = carry_lineage(j->spec.carry);
    carry_release(j->spec.carry);
    return ST_OK;
}

static enum status write_note(struct joiner *j, uint64_t pass, struct error *err)
{
    struct pass_note note = {.time = j->time, .changes = {j->counted.text, j->counted.n}};
    TRY(get_lineage(j, &note.lineage, err));
    return carry_write_note(j->spec.settings, pass, &note, err);
}

enum status joiner_finish(struct joiner *j, uint64_t pass, json_t *record,
                          struct error *err)
{
    if (!j) return ST_OK;
    if (j->record) TRY(follow_record(j, SIZE_MAX, true, err));
    if (j->ends_with_record && !json_is_true(json_object_get(j->record, "more")))
        TRY(joiner_end_delivery(j, j->entries, err));
    if (carry_has_notes(j->cfg)) TRY(write_note(j, pass, err));
    warn_no_time(j);
    if (record) TRY(complete_record(j, record, err));
    TRY(close_pass(j, pass, err));
    if (record) prune(j);
    return ST_OK;
}

/* The side tables are wanted for publishing, but the pass does not depend on them. */
enum status joiner_skip(struct joiner *j, struct error *err)
{
    if (!j) return ST_OK;
    const json_t *changes = json_object_get(j->record, "joins");
    for (size_t i = 0; j->spec.donor && i < json_array_size(changes); i++) {
        const json_t *version = json_object_get(json_array_get(changes, i), "version");
        if (copies_exist(j->spec.donor, version))
            TRY(copies_restore(j->spec.settings->run_dir, version, j->spec.donor, err));
    }
    TRY(follow_record(j, SIZE_MAX, false, err));
    j->is_loaded = false;
    return close_pass(j, journal_number(j->record, "pass"), err);
}

/* Applies the passes before this one that have not been replayed, such as dropped ones. */
static enum status catch_up(struct joiner *j, uint64_t pass, struct error *err)
{
    for (; j->next_record < json_array_size(j->spec.records); j->next_record++) {
        const json_t *record = json_array_get(j->spec.records, j->next_record);
        uint64_t number = journal_number(record, "pass");
        if (number > pass) break;
        if (number == pass || number <= ledger_pass(j->ledger)) continue;
        j->record = record;
        TRY(joiner_skip(j, err));
    }
    return ST_OK;
}

enum status joiner_end_replay(struct joiner *j, struct error *err)
{
    return j ? catch_up(j, UINT64_MAX, err) : ST_OK;
}

static bool has_raw_files(const json_t *record)
{
    const json_t *files = json_object_get(record, "files");
    for (size_t i = 0; i < json_array_size(files); i++) {
        const struct log_file f = log_file_of_json(json_array_get(files, i), NULL);
        if (log_file_check(&f, NULL) != ST_OK) return false;
    }
    return true;
}

/* After a rollback, the counters of later passes still include the dropped rows. */
static enum status check_note(struct joiner *j, uint64_t pass, bool *fits,
                              struct error *err)
{
    uint64_t then, now;
    *fits = carry_find_note(j->spec.settings, pass, j->spec.donor, &then);
    if (!*fits || pass <= ledger_pass(j->ledger)) return ST_OK;
    TRY(get_lineage(j, &now, err));
    *fits = then == now || !has_raw_files(j->record);
    return ST_OK;
}

enum status joiner_replay(struct joiner *j, const json_t *record, bool *has_note,
                          struct error *err)
{
    uint64_t pass = journal_number(record, "pass");
    *has_note = true;
    if (!j) return ST_OK;
    TRY(catch_up(j, pass, err));
    j->record = record;
    /* A pass that is accepted later must not take the ledger back. */
    if (pass <= ledger_pass(j->ledger)) j->next_change = SIZE_MAX;
    return carry_has_notes(j->cfg) ? check_note(j, pass, has_note, err) : ST_OK;
}

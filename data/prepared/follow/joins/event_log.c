/* Opens an event log, keeps its events in memory, and counts what becomes of them. After event_log_load(), memory
 * has the events of exactly those files that the ledger (ledger.h) holds. */
#include "data/prepared/follow/joins/event_log_impl.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/read_warnings.h"
#include "common/base/notice.h"
#include "data/prepared/follow/joins/copies.h"

enum status event_log_open(const struct settings *settings, size_t join, const struct ledger *ledger,
                           struct event_log **out, struct error *err)
{
    struct event_log *l = *out = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "event log", sizeof *l);
    l->settings = settings;
    l->join = join;
    l->cfg = &settings->data.joins[join];
    l->ledger = ledger;
    l->advanced_at = -INFINITY;
    return watch_open(&l->cfg->source.files, &settings->follow, &l->watch, err);
}

void event_log_close(struct event_log *l)
{
    if (!l) return;
    for (size_t i = 0; i < l->n_pending; i++) arena_close(&l->pending[i].arena);
    mem_free(l->pending);
    watch_close(l->watch);
    events_destroy(l->table);
    arena_close(&l->arena);
    mem_free(l);
}

const struct join_cfg *event_log_cfg(const struct event_log *l)
{
    return l->cfg;
}

struct log_watch *event_log_watch(const struct event_log *l)
{
    return l->watch;
}

struct ledger_log event_log_state(const struct event_log *l)
{
    const struct ledger_log *log = ledger_events(l->ledger, l->cfg);
    return log ? *log : (struct ledger_log){.from = LEDGER_NEVER, .until = LEDGER_NEVER};
}

struct event_progress event_log_progress(const struct event_log *l)
{
    const struct backlog b = watch_backlog(l->watch);
    bool unreadable = false;
    for (size_t i = 0; i < l->n_pending; i++) unreadable |= l->pending[i].unreadable;
    return (struct event_progress){.unreadable = unreadable,
                                   .advanced_at = l->advanced_at,
                                   .pace =
                                       log_clock_is_confirmed(&l->clock) ? l->clock.believed.pace : (double)INFINITY,
                                   .settling = b.settling,
                                   .away = b.away && event_log_state(l).batches.n + l->n_pending > 0};
}

const struct event_batch *event_log_file_at(const struct event_log *l, const struct event_batches *read, size_t i)
{
    if (i < read->n) return &read->v[i];
    return i - read->n < l->n_pending ? &l->pending[i - read->n].batch : NULL;
}

uint64_t event_log_batch_id(const char *hash)
{
    char half[17];
    snprintf(half, sizeof half, "%s", hash);
    return strtoull(half, NULL, 16);
}

/* ---- the table ---- */

static void want_column(const char **names, size_t *n, const char *name)
{
    for (size_t i = 0; i < *n; i++)
        if (!strcmp(names[i], name)) return;
    names[(*n)++] = name;
}

enum status event_log_bind(struct event_log *l, const struct layout *layout, const struct counter_reader *counters,
                           struct events **table, struct error *err)
{
    struct schema_plan *plan = layout->schema->plan;
    const char **names;
    size_t n = 0, n_counted;
    const char *const *counted = counter_reader_columns(counters, &n_counted);
    ARENA_ARRAY(&l->arena, names, plan->n_columns + layout->n_kept + n_counted);
    TRY(arena_status(&l->arena, "event log", err));
    for (size_t c = 0; c < plan->n_columns; c++)
        if (plan->columns[c].owner == (int)l->join) want_column(names, &n, plan->columns[c].name);
    for (size_t k = 0; k < layout->n_kept; k++)
        if (schema_owner(plan, layout->kept[k].name) == (int)l->join) want_column(names, &n, layout->kept[k].name);
    for (size_t k = 0; k < n_counted; k++)
        if (schema_owner(plan, counted[k]) == (int)l->join) want_column(names, &n, counted[k]);
    TRY(events_create(l->cfg, names, n, l->settings->data.join_memory, &l->table, err));
    *table = l->table;
    return ST_OK;
}

static bool is_in_set(const void *ids, uint64_t id)
{
    return key_set_find(ids, id) != SET_NONE;
}

/* Adds the events of a copied file to the in-memory table. Its bad events were reported when the copy was made. */
static enum status load_batch(struct event_log *l, struct copy copy, const char *replayed_run, struct error *err)
{
    struct pending_file scratch = {0};
    struct events_batch batch = {.id = event_log_batch_id(copy.hash)};
    struct bad_rows ignored = {.max = INFINITY};
    TRY(copies_restore(l->settings->run_dir, copy, replayed_run, err));
    copies_list(l->settings->run_dir, copy, &scratch.arena, &batch.files);
    enum status st = event_files_read(l, l->table, batch, &scratch, &ignored, err);
    arena_close(&scratch.arena);
    return st;
}

enum status event_log_load(struct event_log *l, const char *replayed_run, struct error *err)
{
    const struct ledger_log log = event_log_state(l);
    const struct event_batch *v = log.batches.v;
    struct key_set ids = {0};
    bool ok = true;
    for (size_t i = 0; ok && i < log.batches.n; i++)
        ok = !v[i].hash || key_set_add(&ids, event_log_batch_id(v[i].hash)) != SET_NONE;
    if (ok) events_retain(l->table, is_in_set, &ids);
    key_set_close(&ids);
    if (!ok) return mem_error(err, "event log", sizeof ids);
    for (size_t i = 0; i < log.batches.n; i++)
        if (v[i].hash && !events_has(l->table, event_log_batch_id(v[i].hash)))
            TRY(load_batch(l, COPY_OF_EVENTS(&v[i]), replayed_run, err));
    return events_index(l->table, (struct time_span){log.from, log.until}, log.unknown, err);
}

/* ---- the tally ---- */

struct event_tally *event_log_tally(struct event_log *l)
{
    return &l->tally;
}

struct log_use event_log_take_used(struct event_log *l, struct time_list rows, struct arena *arena)
{
    const struct event_batches read = event_log_state(l).batches;
    struct log_use use = {.id = arena_strdup(arena, ledger_id(l->cfg).text)};
    use.batches.v = arena_take(arena, read.n + 1, sizeof *use.batches.v);
    l->n_rows += rows.n;
    l->tally.unknown_rows += events_take_unmatchable(l->table);
    for (size_t i = 0; i < rows.n; i++) {
        const bool is_unknown = !events_cover(l->table, rows.v[i]);
        l->tally.unknown_rows += is_unknown;
        l->n_too_old += is_unknown && events_begin_later(l->table, rows.v[i]);
        l->n_doubted += events_doubt(l->table, rows.v[i]);
    }
    for (size_t i = 0; use.batches.v && i < read.n; i++) {
        if (!read.v[i].hash) continue;
        const struct events_used used = events_take_used(l->table, event_log_batch_id(read.v[i].hash));
        l->tally.joined += used.joined;
        l->tally.repeated += used.repeated;
        if (used.joined + used.repeated)
            use.batches.v[use.batches.n++] =
                (struct batch_use){arena_strdup(arena, read.v[i].hash), used.joined + used.repeated};
    }
    return use;
}

struct event_tally event_log_report(struct event_log *l, uint64_t pass)
{
    const struct event_batches read = event_log_state(l).batches;
    struct event_tally t = l->tally;
    t.log = l->cfg->source.files.v[0];
    for (size_t i = 0; i < read.n; i++)
        if (read.v[i].hash && read.v[i].n > read.v[i].used) t.waiting += read.v[i].n - read.v[i].used;
    if (t.delayed)
        notice(NOTICE_EVENTS_DELAYED,
               "pass %" PRIu64 ": %" PRIu64 " events of %s arrived after the rows of "
               "their time had been trained on; raise events.delay",
               pass, t.delayed, t.log);
    if (t.unknown_rows > l->n_too_old || read_warnings_are_many(l->n_too_old, l->n_rows))
        notice(NOTICE_LABELS_UNKNOWN,
               "pass %" PRIu64 ": %" PRIu64 " rows get no labels from the event log %s, "
               "because the log has stalled or does not cover their time, or because the "
               "rows lack a key or time; " STRETCHES_ADVICE,
               pass, t.unknown_rows, t.log);
    if (l->n_doubted)
        notice(NOTICE_LABELS_UNKNOWN,
               "pass %" PRIu64 ": %" PRIu64 " rows fall into a silence of the event log %s" STRETCHES_DOUBT, pass,
               l->n_doubted, t.log);
    l->n_doubted = l->n_rows = l->n_too_old = 0;
    l->tally = (struct event_tally){0};
    return t;
}

/* Reads the files that arrive in an event log, learns their times, and keeps them *pending* until rows need them.
 * That changes neither the ledger (ledger.h) nor the events in memory: a file takes effect only through
 * event_log_plan(). */
#include "data/prepared/follow/joins/event_log_impl.h"

#include <assert.h>
#include <limits.h>
#include <math.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/notice.h"
#include "data/prepared/follow/joins/side_watch.h"
#include "data/raw/io/source_guard.h"

enum status event_files_read(const struct event_log *l, struct events *table, struct events_batch batch,
                             struct pending_file *p, struct bad_rows *bad, struct error *err)
{
    struct events_read read;
    batch.arena = &p->arena;
    TRY(arena_status(&p->arena, "event log", err));
    TRY(events_add(table, &batch, bad, &read, err));
    p->batch.n = read.n;
    /* A file with an id is read from the job's copy. It keeps the times that were found in the original, including
     * any marks that they are wrong. */
    if (batch.id) return ST_OK;
    stretches_drop_strays(&read.stretches);
    p->batch.stretches = read.stretches;
    p->batch.last = read.stretches.n ? read.stretches.v[read.stretches.n - 1].last : LEDGER_NEVER;
    p->n_delayed = read.n_until;
    return side_trial_check_rows(&l->settings->data, bad, read.n_rows, err);
}

/* Reads a new file into a table that is thrown away, to learn its times and whether it is
 * sound. */
static enum status try_file(const struct event_log *l, struct pending_file *p, struct error *err)
{
    char pattern[2 * PATH_MAX];
    const char *patterns[] = {pattern}, *const *names = NULL;
    size_t n_names = 0;
    const struct events_batch batch = {.files = {.v = patterns, .n = 1}, .until = event_log_state(l).until};
    struct bad_rows bad = {.max = INFINITY};
    struct events *trial;
    log_file_pattern(p->batch.file.path, pattern);
    if (l->table) names = events_columns(l->table, &n_names);
    TRY(events_create(l->cfg, names, n_names, l->settings->data.join_memory, &trial, err));
    enum status st = event_files_read(l, trial, batch, p, &bad, err);
    events_destroy(trial);
    return st;
}

static void remove_pending(struct event_log *l, size_t i)
{
    assert(i < l->n_pending);
    arena_close(&l->pending[i].arena);
    memmove(&l->pending[i], &l->pending[i + 1], (--l->n_pending - i) * sizeof *l->pending);
}

enum status event_files_push(struct event_log *l, const struct event_batch *batch, struct error *err)
{
    TRY(ARRAY_NEED(l->pending, l->max_pending, l->n_pending + 1, "event log", err));
    struct pending_file *p = memset(&l->pending[l->n_pending], 0, sizeof *p);
    const struct event_batch *kept = codec_keep(&EVENT_BATCH_CODEC, batch, &p->arena);
    if (!kept) return mem_error(err, "event log", sizeof *kept);
    p->batch = *kept;
    p->batch.used = 0;
    l->n_pending++;
    return ST_OK;
}

/* Looks in the event files that have arrived but are not used yet (l->pending) for events whose times lie far ahead
 * of the rest of the event log. Those times are probably wrong, so it warns, and keeps them from advancing the
 * watermark. The events themselves stay. */
static void doubt_times_ahead(struct event_log *l)
{
    double limit = l->clock.highest + log_clock_reach(&l->clock);
    for (struct pending_file *p = l->pending; p < l->pending + l->n_pending; p++) {
        for (size_t i = 0; i < p->batch.stretches.n; i++) {
            struct time_stretch *s = &p->batch.stretches.v[i];
            if (s->first <= limit || isnan(s->reached)) continue;
            s->reached = NAN;
            notice(NOTICE_WRONG_TIME,
                   "%s: some events are %.0f hours later than the rest of the event log "
                   "%s, so they do not move its watermark",
                   p->batch.file.path, (s->first - l->clock.highest) / 3600, l->cfg->source.files.v[0]);
        }
    }
}

/* Advances the event log's clock with the times of one file's events. `times` has the periods in which the file has
 * events without a long gap. The clock goes to the end of the period with the most events, so a few wrong times
 * cannot move it. Returns whether the clock has changed. */
static bool note_times(struct event_log *l, struct time_stretches times)
{
    double before = log_clock_now(&l->clock);
    const struct time_stretch *largest = times.v;
    for (size_t i = 1; i < times.n; i++)
        if (times.v[i].n > largest->n) largest = &times.v[i];
    if (times.n) log_clock_advance(&l->clock, largest->reached);
    return times.n && log_clock_now(&l->clock) != before;
}

/* Notes when, by the host's clock, the event log's time last advanced. For a file that was there at the start, that
 * is its modification time. */
static void note_advance(struct event_log *l, const char *path)
{
    struct source_guard state;
    double age = 0;
    if (!l->has_polled && source_guard_take(path, &state, NULL) == ST_OK)
        age = clock_unix_seconds() - 1e-9 * (double)state.changed_ns;
    if (age >= 0) l->advanced_at = fmax(l->advanced_at, clock_seconds() - age);
}

/* The last entry of l->pending is an event file that has just arrived. This removes the entries for earlier versions
 * of that file. A readable version is recognised even under another name (ledger_is_same_file()). A broken one is
 * matched by its path, since a repair changes the contents. The new entry keeps its flag `counted`, which says that
 * the job's statistics include the file, only if every removed version had it. */
static void drop_earlier_states(struct event_log *l)
{
    assert(l->n_pending > 0);
    for (size_t i = l->n_pending - 1; i-- > 0;) {
        struct pending_file *old = &l->pending[i], *newest = &l->pending[l->n_pending - 1];
        const struct file_entry *a = &old->batch.file, *b = &newest->batch.file;
        bool is_same = old->broken ? !strcmp(a->path, b->path) : ledger_is_same_file(a, b);
        if (!is_same) continue;
        newest->counted &= old->counted;
        remove_pending(l, i);
    }
}

/* Whether this event file, the last in l->pending, has been read before, and has only grown or moved. */
static bool is_known(const struct event_log *l, const struct pending_file *p)
{
    assert(p == &l->pending[l->n_pending - 1]);
    const struct event_batches read = event_log_state(l).batches;
    for (size_t i = 0; i + 1 < read.n + l->n_pending; i++) {
        const struct event_batch *b = event_log_file_at(l, &read, i);
        if (b->stretches.n && ledger_is_same_file(&b->file, &p->batch.file)) return true;
    }
    return false;
}

/* Adds an event file that has arrived to l->pending, where it waits until rows need it. A broken one is kept too,
 * without times, until it is repaired or deleted. Only a lack of memory is an error. */
static enum status add_file(struct event_log *l, const struct arrival *a, struct error *err)
{
    struct log_file f = a->file;
    struct error why = a->why;
    f.complete = true;
    const struct event_batch batch = {.file = log_file_entry(&f, 0), .last = LEDGER_NEVER};
    TRY(event_files_push(l, &batch, err));
    struct pending_file *p = &l->pending[l->n_pending - 1];
    enum status st = a->status != ST_OK ? a->status : try_file(l, p, &why);
    if (st == ST_NOMEM && err) *err = why;
    if (st == ST_NOMEM) return st;
    if (st == ST_USAGE) l->mismatch = why;
    bool is_malformed = st == ST_DATA || st == ST_USAGE;
    p->counted = a->is_renamed;
    p->broken = st != ST_OK;
    p->unreadable = p->broken && !is_malformed;
    if (p->broken) p->batch = (struct event_batch){.file = p->batch.file, .last = LEDGER_NEVER};
    /* Events that arrived after rows had needed them are added to the statistics only when their file is first seen,
     * so that a grown or renamed file does not report them twice. */
    bool is_new = !p->broken && !p->counted && !is_known(l, p);
    if (is_new) l->tally.delayed += p->n_delayed;
    bool advances = note_times(l, p->batch.stretches);
    drop_earlier_states(l);
    if (advances) note_advance(l, f.path);
    if (st == ST_OK) return watch_note(l->watch, &f, err);
    bool named = strstr(why.text, f.path) != NULL;
    if (watch_fail(l->watch, !is_malformed))
        notice(NOTICE_FILE_SKIPPED,
               "%s%s%s; until this file of events is repaired or deleted, rows of its time "
               "wait as if the event log had stalled",
               named ? "" : f.path, named ? "" : ": ", why.text);
    return ST_OK;
}

/* After a restart, goes through the event files that the job has read before. It marks them as read in the folder's
 * watch, so that they do not arrive again, and advances the event log's clock by their times. */
static enum status learn_ledger(struct event_log *l, struct error *err)
{
    const struct event_batches read = event_log_state(l).batches;
    for (size_t i = 0; i < read.n; i++) {
        const struct log_file f = log_file_of_entry(&read.v[i].file);
        TRY(watch_note(l->watch, &f, err));
        note_times(l, read.v[i].stretches);
    }
    return ST_OK;
}

enum status event_log_poll(struct event_log *l, struct error *err)
{
    if (!l->has_polled) TRY(learn_ledger(l, err));
    /* Sleeping for no time makes the watch notice changes in the folder since its last scan. */
    watch_sleep(l->watch, 0);
    for (struct arrival a;;) {
        TRY(watch_next(l->watch, &a, err));
        if (!a.file.path) break;
        TRY(add_file(l, &a, err));
        if (log_clock_is_confirmed(&l->clock) && !log_clock_is_doubted(&l->clock)) doubt_times_ahead(l);
    }
    l->has_polled = true;
    /* Forgets the broken event files that have been deleted, since rows wait for as long as one is pending. This is
     * skipped while the whole folder is missing, as when it is not mounted, because the files may still exist. */
    for (size_t i = l->n_pending; !watch_backlog(l->watch).away && i-- > 0;)
        if (l->pending[i].broken && !source_exists(l->pending[i].batch.file.path)) remove_pending(l, i);
    return ST_OK;
}

enum status event_log_sample(const struct event_log *l, const char **path, struct error *err)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *best = NULL;
    for (const struct pending_file *p = l->pending; p < l->pending + l->n_pending; p++)
        if (!p->broken && (!best || !best->n)) best = &p->batch;
    /* Any event file will do to show the columns. While no new ones arrive, l->pending may be empty, so the files
     * that rows have already used are searched too. */
    for (size_t i = read.n; !best && !*l->mismatch.text && i-- > 0;)
        if (read.v[i].n && source_exists(read.v[i].file.path)) best = &read.v[i];
    *path = best ? best->file.path : NULL;
    if (best || !*l->mismatch.text) return ST_OK;
    if (err) *err = l->mismatch;
    return ST_USAGE;
}

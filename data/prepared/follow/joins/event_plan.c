/* Plans how an event log supplies the late labels for one delivery of training rows: which event files are copied
 * and loaded, which time span of events stays in memory, and which rows get no label. The plan is recorded as a
 * change to the ledger (ledger.h). A replay has only that record, so it must state every such decision. */
#include "data/prepared/follow/joins/event_log_impl.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/notice.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/raw/io/source_guard.h"

enum { KEPT_AHEAD_S = 24 * 3600 }; /* events that lie further ahead of the rows are not kept in memory */

/* Returns the time span of the events that can label training rows with times in `rows`, widened by a second at each
 * end. */
static struct time_span window_of(const struct event_log *l, const struct time_stretch *rows)
{
    return (struct time_span){rows->first - l->cfg->events.early - 1, rows->last + l->cfg->events.wait + 1};
}

/* Whether these training rows need some events of the file for their labels. With `by_many`, the few rows with
 * outlying times are ignored. */
static bool is_needed(const struct event_log *l, const struct event_batch *b, struct time_stretches rows, bool by_many)
{
    for (size_t i = 0; i < rows.n; i++)
        if (!(by_many && isnan(rows.v[i].reached)) && stretches_overlap(b->stretches, window_of(l, &rows.v[i])))
            return true;
    return false;
}

static bool is_pending(const struct event_log *l, const struct file_entry *file)
{
    for (size_t i = 0; i < l->n_pending; i++)
        if (ledger_is_same_file(&l->pending[i].batch.file, file)) return true;
    return false;
}

/* Whether a file of events was deleted. Its whole folder may be missing without the watch having noticed yet, so
 * some other file must still exist. */
static bool is_deleted(const struct event_log *l, const char *path)
{
    const struct event_batches read = event_log_state(l).batches;
    if (source_exists(path) || watch_backlog(l->watch).away) return false;
    for (size_t i = read.n + l->n_pending; i-- > 0;)
        if (source_exists(event_log_file_at(l, &read, i)->file.path)) return true;
    return false;
}

/* Puts event files back into l->pending if their events were dropped from memory, the rows need them, and the files
 * are unchanged. */
static enum status recall_files(struct event_log *l, const struct event_request *r, struct error *err)
{
    const struct event_batches read = event_log_state(l).batches;
    for (size_t i = 0; i < read.n; i++) {
        const struct event_batch *b = &read.v[i];
        const struct log_file f = log_file_of_entry(&b->file);
        if (b->hash || !is_needed(l, b, r->rows, true)) continue;
        /* A file whose events were dropped from memory may have no recorded start time. It is then not loaded again. */
        bool has_known_start = b->stretches.v->first != LEDGER_NEVER;
        if (!has_known_start || is_pending(l, &b->file)) continue;
        enum status st = log_file_check(&f, err);
        if (st == ST_OK) TRY(event_files_push(l, b, err));
        /* If the whole folder of an event file is missing, it may come back. So the rows wait for the file, until
         * r->gives_up is set. */
        bool is_awaited = !r->gives_up && !source_exists(f.path) && !is_deleted(l, f.path);
        if (is_awaited) TRY(st);
    }
    return ST_OK;
}

/* Copies an event file into the run directory, and loads its events into memory. */
static enum status hold_file(struct event_log *l, struct pending_file *p, struct error *err)
{
    assert(l->table && !p->broken);
    char hash[COPY_HASH_TEXT];
    struct text_list files = {arena_take(&p->arena, 1, sizeof *files.v), 1};
    struct bad_rows bad = {.max = INFINITY};
    TRY(arena_status(&p->arena, "event log", err));
    files.v[0] = p->batch.file.path;
    const struct log_file f = log_file_of_entry(&p->batch.file);
    TRY(log_file_check(&f, err));
    TRY(copies_make(l->settings->run_dir, files, hash, err));
    struct events_batch batch = {.id = event_log_batch_id(hash)};
    const struct copy copy = {arena_strdup(&p->arena, hash), .files = files};
    copies_list(l->settings->run_dir, (struct copy){hash, .files = files}, &p->arena, &batch.files);
    TRY(event_files_read(l, l->table, batch, p, &bad, err));
    p->batch.hash = copy.hash;
    p->batch.files = files;
    l->tally.bad += bad.n_bad;
    if (bad.n_bad)
        notice(NOTICE_BAD_ROWS, "%s: skipped %" PRIu64 " bad events; the first: %s", files.v[0], bad.n_bad,
               bad.shown[0]);
    return ST_OK;
}

/* Copies an event file into the run directory and loads its events, or else skips it for good, with a warning. It is
 * skipped if it is malformed. If it is missing, it is skipped in three cases: the caller has stopped waiting
 * (r->gives_up), it was deleted from a folder that still exists, or another file has taken its name. Any other
 * failure, such as one to write the copy, is returned as an error. */
static enum status hold_or_give_up(struct event_log *l, struct pending_file *p, const struct event_request *r,
                                   struct error *err)
{
    struct error why;
    enum status st = hold_file(l, p, &why);
    bool is_gone = is_deleted(l, p->batch.file.path);
    for (const struct pending_file *q = p + 1; q < l->pending + l->n_pending; q++)
        is_gone |= !strcmp(q->batch.file.path, p->batch.file.path);
    bool is_malformed = st == ST_DATA || st == ST_USAGE;
    bool stays_missing = st == ST_NOINPUT && (r->gives_up || is_gone);
    if (is_malformed || stays_missing) {
        notice(NOTICE_FILE_SKIPPED,
               "%s; the events of %s are lost, so rows of their time get no labels "
               "from this event log",
               why.text, p->batch.file.path);
        return ST_OK;
    }
    if (st != ST_OK && err) *err = why;
    return st;
}

/* Whether an event file is not empty, but all its events have timestamps that were judged implausible. */
static bool is_doubted(const struct event_batch *b)
{
    for (size_t i = 0; i < b->stretches.n; i++)
        if (!isnan(b->stretches.v[i].reached)) return false;
    return b->stretches.n > 0;
}

/* Chooses which waiting event files are recorded in the journal now (ledger.h). Files with events that the training
 * rows need are recorded and loaded. Files that are too old to keep in memory are recorded without being loaded. So
 * is a file whose timestamps were all judged implausible, because a restarted job could not repeat that judgement. */
static enum status take_files(struct event_log *l, const struct event_request *r, struct time_span keep,
                              struct error *err)
{
    TRY(recall_files(l, r, err));
    for (struct pending_file *p = l->pending; p < l->pending + l->n_pending; p++) {
        if (p->broken || p->taken) continue;
        bool needed = is_needed(l, &p->batch, r->rows, p->batch.last < keep.first);
        if (needed) TRY(hold_or_give_up(l, p, r, err));
        bool came_too_late = p->n_delayed && p->batch.last <= event_log_state(l).until;
        bool is_old = came_too_late || p->batch.last < keep.first;
        p->taken = needed || is_old || is_doubted(&p->batch);
    }
    return ST_OK;
}

/* Whether file i of the event log has events within `period`, but will not be in memory, so that these events cannot
 * label any row. `keep` is the time span that stays in memory. The answer is no for an old version of a file whose
 * newer version has arrived. */
static bool is_missing(const struct event_log *l, size_t i, struct time_span period, struct time_span keep)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *b = event_log_file_at(l, &read, i);
    bool is_held = b->hash && stretches_overlap(b->stretches, keep);
    if (is_held || !stretches_overlap(b->stretches, period)) return false;
    bool is_superseded = i < read.n && is_pending(l, &b->file);
    return !is_superseded;
}

/* Finds the time spans in which training rows get no label from the event log, because the log has a gap there, or
 * because the events are in a file that is not in memory. *doubtful gets the silences of the log that may be outages
 * (stretches_doubtful()). */
static struct time_spans find_unknown(const struct event_log *l, struct time_span period, struct time_span keep,
                                      double began, struct time_spans *doubtful, struct arena *arena)
{
    const struct events_cfg *cfg = &l->cfg->events;
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *b;
    struct arena scratch = {0};
    size_t n = 1;
    for (size_t i = 0; (b = event_log_file_at(l, &read, i)); i++) n += b->stretches.n;
    struct time_stretches all = {arena_take(&scratch, n, sizeof *all.v), 0};
    struct time_spans unknown = {arena_take(arena, 2 * n, sizeof *unknown.v), 0};
    for (size_t i = 0; all.v && unknown.v && (b = event_log_file_at(l, &read, i)); i++) {
        bool lacks_events = is_missing(l, i, period, keep);
        for (size_t k = 0; k < b->stretches.n; k++) {
            const struct time_stretch s = all.v[all.n++] = b->stretches.v[k];
            if (lacks_events)
                unknown.v[unknown.n++] = (struct time_span){s.first - cfg->wait - 1e-3, s.last + cfg->early + 1e-3};
        }
    }
    const struct time_spans rows = stretches_unlabelled(all, cfg->early, cfg->wait, arena);
    /* rows.v[0] spans the training rows that are too early for the event log to label. If the training log began a
     * whole `wait` before its end, the event log has clearly started later. The span then gets no margin, and
     * reaches up to the first event. */
    if (rows.n && all.n && began < rows.v[0].last - cfg->wait) rows.v[0].last = all.v[0].first + cfg->early;
    if (rows.n) events_set_beginning(l->table, rows.v[0].last);
    for (size_t i = 0; unknown.v && i < rows.n; i++) unknown.v[unknown.n++] = rows.v[i];
    if (unknown.v) stretches_unite(&unknown, period);
    *doubtful = stretches_doubtful(all, arena);
    arena_close(&scratch);
    return unknown;
}

/* Adds a file's new events to the pass's count of events read. Events are counted once, even if their file grows or
 * is renamed. */
static void count_batch(struct event_log *l, struct pending_file *p)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *old = NULL;
    for (size_t i = 0; i < read.n; i++)
        if (ledger_is_same_file(&read.v[i].file, &p->batch.file)) old = &read.v[i];
    /* Counts no events for a file that was only renamed, and that is in memory under neither name. Its events were
     * already reported as expired under the old name. */
    bool stays_dropped = old && !old->hash && !p->batch.hash;
    if (p->counted && stays_dropped) p->batch.n = 0;
    uint64_t before = old && old->hash ? old->n : 0;
    l->tally.read += p->batch.n > before ? p->batch.n - before : 0;
}

/* Removes the event files that take_files() has chosen from the list of waiting ones, and returns them for entering
 * in the ledger (ledger.h). */
static struct event_batches hand_over_taken(struct event_log *l, struct arena *arena)
{
    struct event_batches taken = {arena_take(arena, l->n_pending + 1, sizeof *taken.v), 0};
    size_t n = 0;
    for (struct pending_file *p = l->pending; p < l->pending + l->n_pending; p++) {
        if (!p->taken) {
            l->pending[n++] = *p;
            continue;
        }
        assert(!p->broken);
        count_batch(l, p);
        const struct event_batch *kept = codec_keep(&EVENT_BATCH_CODEC, &p->batch, arena);
        if (kept && taken.v) taken.v[taken.n++] = *kept;
        arena_close(&p->arena);
    }
    l->n_pending = n;
    return taken;
}

enum status event_log_plan(struct event_log *l, const struct event_request *r, struct arena *arena,
                           struct events_change *out, struct error *err)
{
    const struct events_cfg *cfg = &l->cfg->events;
    struct time_span rows = {NAN, NAN};
    /* The earliest time of the delivery's rows, ignoring the few rows with outlying times. */
    double most_from = NAN;
    for (const struct time_stretch *s = r->rows.v; s < r->rows.v + r->rows.n; s++) {
        rows = (struct time_span){fmin(rows.first, s->first), s->last};
        if (!isnan(s->reached)) most_from = fmin(most_from, s->first);
    }
    /* `keep` is the time span of the events that stay in memory. An event is dropped only if it is too old to label
     * this delivery's rows, and also too old for rows at the time that the training log as a whole has reached
     * (r->clock). So a delivery whose times are wrongly far ahead cannot drop events that the next delivery needs. */
    double late = cfg->early + cfg->wait + cfg->timeout;
    const struct time_span keep = {fmax(fmin(most_from, r->clock) - late - 1, LEDGER_NEVER),
                                   fmin(fmax(rows.last, r->clock) + cfg->wait + KEPT_AHEAD_S, -LEDGER_NEVER)};
    TRY(take_files(l, r, keep, err));
    double complete = nextafter(event_log_watermark(l, rows), -INFINITY);
    *out = (struct events_change){.id = arena_strdup(arena, ledger_id(l->cfg).text),
                                  .from = fmax(rows.first - late, LEDGER_NEVER),
                                  .until = fmax(rows.last + cfg->wait, LEDGER_NEVER),
                                  .keep = keep};
    out->until = fmin(out->until, complete);
    struct time_spans doubtful;
    out->unknown =
        find_unknown(l, (struct time_span){out->from, out->until}, keep, fmin(most_from, r->began), &doubtful, arena);
    TRY(events_set_doubtful(l->table, doubtful, err));
    out->batches = hand_over_taken(l, arena);
    return arena_status(arena, "event log", err);
}

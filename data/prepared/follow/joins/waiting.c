/* Waits for the events of a delivery. The thread sleeps until the event log's folder changes, and reports meanwhile
 * that it is idle. */
#include "data/prepared/follow/joins/waiting.h"

#include <math.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "data/prepared/follow/joins/patience.h"

enum {
    NAP_US = 200000,
    TIMEOUTS_OF_UNREADABLE = 24 /* the wait for an unreadable event file, in multiples of events.timeout */
};

static enum status stopped(struct error *err)
{
    return error_set(err, ST_STOPPED, "stopped on request");
}

/* ---- the journal ---- */

/* Converts an earlier Unix time to a moment by clock_seconds(). One that lies ahead tells nothing, and gives NaN. */
static double moment_of(double time_of_day)
{
    double age = clock_unix_seconds() - time_of_day;
    return age >= 0 ? clock_seconds() - age : (double)NAN;
}

enum status waiting_open(struct waiting *w, struct error *err)
{
    const struct journal_record *last = w->spec->last_wait;
    w->since = last ? moment_of(last->time) : (double)NAN;
    return isnan(w->since) ? ST_OK : record_clone(last, &w->last, err);
}

void waiting_close(struct waiting *w)
{
    mem_free(w->last);
}

/* Begins a wait for events: keeps it as w->last, and hands its record to the journal. */
static enum status begin(struct waiting *w, struct wait_record wait, struct error *err)
{
    const struct journal_record record = {.kind = RECORD_WAIT, .wait = wait};
    mem_free(w->last);
    w->last = NULL;
    TRY(record_clone(&record, &w->last, err));
    w->since = clock_seconds();
    w->spec->set_awaited(w->spec->arg, NULL);
    return w->spec->record(w->spec->arg, &record, err);
}

const struct wait_record *waiting_begun_for(const struct waiting *w, const char *path, uint64_t from)
{
    const struct wait_record *last = w->last ? &w->last->wait : NULL;
    return last && !strcmp(last->first.path, path) && last->first.from == from ? last : NULL;
}

/* Returns since when a delivery has been waiting for its events, going by the journal's newest record of a wait; NaN
 * if its wait begins now. That record counts in two cases:
 *
 *   - It is about this same delivery, and the file has not been replaced by one with newer rows.
 *   - It is about other rows whose events have still not all arrived. The event log has then been stalled since that
 *     wait began, and the delivery has waited since then, or since its own arrival if that is later. Those rows may
 *     end a little later than the delivery's, as do another writer's of the same period. Much later ones prove no
 *     stall, since their times may be wrong. */
static double waited_since(const struct waiting *w, const struct event_log *log, const struct wait_record *rows)
{
    if (!w->last) return NAN;
    double earlier = w->last->wait.rows;
    bool is_same_file = waiting_begun_for(w, rows->first.path, rows->first.from) != NULL;
    if (is_same_file && rows->rows <= earlier) return w->since;
    double watermark = event_log_watermark(log, (struct time_span){earlier, earlier});
    bool is_about_much_later_rows = earlier > rows->rows + log_clock_reach(w->clock);
    bool stall_has_ended = watermark > earlier + event_log_cfg(log)->events.wait;
    if (is_about_much_later_rows || stall_has_ended) return NAN;
    return fmax(w->since, moment_of(w->delivery->arrival));
}

/* ---- waiting ---- */

/* Sleeps until a time by clock_seconds(), or until a new event file may have come. It gives a notice once the rows
 * have used up half of their timeout, and the next file is overdue. */
static void sleep_until(struct waiting *w, struct event_log *log, double until)
{
    const struct join_cfg *cfg = event_log_cfg(log);
    const struct event_progress p = event_log_progress(log);
    const char *where = cfg->source.where.text;
    double now = clock_seconds();
    double overdue = fmax(until - cfg->events.timeout / 2, p.advanced_at + 1.5 * p.pace);
    if (!p.settling && !w->said)
        log_line(LOG_INFO, "follow", "rows wait until the event log %s reaches the end of their label window%s%s",
                 cfg->source.files.v[0], where ? "; its events are the rows with " : "", where ? where : "");
    w->said |= !p.settling;
    if (!p.settling && now >= overdue)
        notice_begin(NOTICE_JOIN_AWAITED, "rows wait unusually long for the event log %s", cfg->source.files.v[0]);
    w->spec->set_awaited(w->spec->arg, p.settling ? NULL : cfg);
    watch_sleep(event_log_watch(log), (now < overdue ? fmin(overdue, until) : until) - now);
}

/* The journal records this wait for the event log's first file like a wait for rows with the earliest possible time.
 * The first real delivery therefore counts it as part of its own wait, and does not wait for the whole
 * events.timeout again. */
enum status waiting_for_sample(struct waiting *w, struct event_log *log, const char **path, struct error *err)
{
    const struct events_cfg *cfg = &event_log_cfg(log)->events;
    while (!*w->spec->cancelled) {
        TRY(event_log_poll(log, err));
        TRY(event_log_sample(log, path, err));
        if (*path) return ST_OK;
        if (!waiting_begun_for(w, "", 0))
            TRY(begin(w, (struct wait_record){.first.path = "", .rows = LEDGER_NEVER}, err));
        bool may_end = cfg->flag && !event_log_progress(log).settling;
        double end = may_end ? w->since + cfg->timeout : (double)INFINITY;
        if (clock_seconds() >= end) return ST_OK;
        sleep_until(w, log, end);
    }
    return stopped(err);
}

/* Returns the time span of those rows of the delivery whose events the job waits for. Rows that are far later than
 * most of the others may have wrong times, so they are left out. The exception is rows whose times are near the
 * host's clock: these are plausible, as after a pause in the traffic. */
static struct time_span awaited_rows(const struct waiting *w)
{
    const struct delivery *d = w->delivery;
    struct time_span rows = {d->span.first, d->most_until};
    for (size_t i = 0; i < d->stretches.n; i++) {
        double age = clock_unix_seconds() - d->stretches.v[i].reached;
        if (age >= 0 && age <= log_clock_reach(w->clock)) rows.last = fmax(rows.last, d->stretches.v[i].reached);
    }
    return rows;
}

/* Waits for the events that label a delivery's rows, normally until the deadline patience_end() at most. It waits a
 * little longer if an event file is just being completed, and without limit while the event log's folder is missing,
 * because the awaited events may be there. */
static enum status await_events(struct waiting *w, struct event_log *log, struct wait_record wait, struct error *err)
{
    struct waiting_rows r = {.cfg = &event_log_cfg(log)->events, .clock = w->clock, .rows = awaited_rows(w)};
    double began = clock_seconds(), grace = 2 * w->spec->settings->follow.settle_s;
    wait.rows = r.rows.last;
    r.since = waited_since(w, log, &wait);
    bool is_in_journal = !isnan(r.since);
    if (!is_in_journal) r.since = began;
    for (bool was_away = false; !*w->spec->cancelled;) {
        const struct event_progress p = event_log_progress(log);
        r.now = clock_seconds();
        r.time_of_day = clock_unix_seconds();
        r.watermark = event_log_watermark(log, r.rows);
        r.advanced_at = p.advanced_at;
        double end = patience_end(&r);
        if (p.unreadable) end += (TIMEOUTS_OF_UNREADABLE - 1) * r.cfg->timeout;
        if (!is_in_journal && end > r.now) TRY(begin(w, wait, err));
        is_in_journal |= end > r.now;
        if (p.away || was_away) began = r.now;
        if (p.away) end = fmax(end, began + 1);
        was_away = p.away;
        if (p.settling) end = fmax(end, began) + grace;
        if (r.now >= end) return ST_OK;
        sleep_until(w, log, end);
        TRY(event_log_poll(log, err));
    }
    return stopped(err);
}

/* Waits, for at most twice follow.settle_s, while an event file is about to count as complete. This is the only wait
 * of a delivery that is replayed from the journal. */
static enum status await_settling(const struct waiting *w, struct event_log *log, struct error *err)
{
    double end = clock_seconds() + 2 * w->spec->settings->follow.settle_s;
    while (event_log_progress(log).settling && clock_seconds() < end) {
        if (*w->spec->cancelled) return stopped(err);
        watch_sleep(event_log_watch(log), end - clock_seconds());
        TRY(event_log_poll(log, err));
    }
    return ST_OK;
}

/* Calls event_log_plan(), and retries after errors of files. A full disk or a missing folder delays the rows, but
 * costs them no label. A file that is there and cannot be read is given up in the end. */
static enum status plan(const struct waiting *w, struct event_log *log, struct event_request *r, struct arena *arena,
                        struct events_change *out, struct error *err)
{
    const struct join_cfg *cfg = event_log_cfg(log);
    double end = clock_seconds() + TIMEOUTS_OF_UNREADABLE * cfg->events.timeout;
    for (struct error why; !*w->spec->cancelled;) {
        enum status st = event_log_plan(log, r, arena, out, &why);
        if (st != ST_OK && err) *err = why;
        if (st != ST_NOINPUT && st != ST_IO && st != ST_CANTCREATE) return st;
        notice_begin(st == ST_NOINPUT ? NOTICE_JOIN_AWAITED : NOTICE_WRITE_FAILED,
                     "%s; rows wait until the events of %s can be copied", why.text, cfg->source.files.v[0]);
        w->spec->set_awaited(w->spec->arg, cfg);
        usleep(NAP_US);
        TRY(event_log_poll(log, err));
        r->gives_up = clock_seconds() >= end && !event_log_progress(log).away;
    }
    return stopped(err);
}

enum status waiting_for_events(struct waiting *w, struct event_log *log, struct wait_record rows, bool is_recorded,
                               struct arena *arena, struct events_change *out, struct error *err)
{
    struct event_request r = {.rows = w->delivery->stretches,
                              .clock = log_clock_now(w->clock),
                              .began = w->clock->believed.steps ? w->clock->believed.first : (double)NAN,
                              .gives_up = is_recorded};
    TRY(event_log_poll(log, err));
    if (is_recorded) {
        TRY(await_settling(w, log, err));
        return event_log_plan(log, &r, arena, out, err);
    }
    TRY(await_events(w, log, rows, err));
    TRY(plan(w, log, &r, arena, out, err));
    notice_end(NOTICE_JOIN_AWAITED);
    notice_end(NOTICE_WRITE_FAILED);
    w->spec->set_awaited(w->spec->arg, NULL);
    return ST_OK;
}

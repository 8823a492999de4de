/* Tells how far an event log has come, from the times of its files. A few events with wrong times
 * must not move the watermark ahead, and it must not pass a period in which a broken file may
 * have events. Nothing here changes the log. */
#include "data/prepared/follow/joins/event_log_impl.h"

#include <math.h>
#include <string.h>

#include "common/base/clock.h"
#include "data/prepared/follow/joins/patience.h"

enum {
    /* A silence between two event files suggests a missing file if it is so many times the mean time between events.
     * Chance gives one that long once in 2,000 times. */
    EVENTS_IN_HOLE = 10,
    WRITTEN_TOGETHER_S = 3600,
    WELL_WITHIN_S = 1800
};

/* ---- sound files ---- */

/* One event file has events in the time span `a`, then a gap, and then events in the span `b`. Returns whether the
 * times in `b` are taken to be wrong. They are if `b` has fewer events than `a`, and some file's events end well
 * inside the gap, which shows that the log did not really pause there. */
static bool went_on_between(const struct event_log *l, const struct time_stretch *a, const struct time_stretch *b)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *file;
    if (b->n >= a->n) return false;
    for (size_t i = 0; (file = event_log_file_at(l, &read, i)); i++) {
        for (size_t k = 0; k < file->stretches.n; k++) {
            double end = file->stretches.v[k].reached;
            if (end > a->last + WELL_WITHIN_S && end < b->first - WELL_WITHIN_S) return true;
        }
    }
    return false;
}

/* Returns the time up to which the event log is complete (its watermark), for training rows that need events until
 * the time `needed`. Event times near `needed` are trusted. A much later time may come from a wrong clock. It is
 * trusted only if a second file has such times too, or if its file begins with a heartbeat: a row with a time but no
 * join key. A heartbeat further down a file proves nothing, because an event of a visitor without an id and with a
 * wrong clock looks the same. */
static double reached(const struct event_log *l, double needed)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *b;
    double near = needed + log_clock_reach(&l->clock), future = clock_unix_seconds() + FUTURE_S;
    double time = log_clock_is_confirmed(&l->clock) ? log_clock_now(&l->clock) : LEDGER_NEVER;
    /* The latest event time far beyond `needed` in the files so far. It is trusted only if a second file confirms
     * it. */
    double unproven = NAN;
    for (size_t i = 0; (b = event_log_file_at(l, &read, i)); i++) {
        double far = NAN;
        for (size_t k = 0; k < b->stretches.n; k++) {
            const struct time_stretch *s = &b->stretches.v[k];
            if (k > 0 && s->reached > time && went_on_between(l, s - 1, s)) break;
            bool is_vouched_for = k == 0 && s->heartbeat && s->reached <= future;
            if (s->first <= near || is_vouched_for)
                time = fmax(time, s->reached);
            else if (s->reached <= future)
                far = fmax(far, s->reached);
        }
        if (!isnan(far) && !isnan(unproven)) time = fmax(time, fmin(far, unproven));
        unproven = fmax(unproven, far);
    }
    return time;
}

/* ---- broken files ---- */

/* A comparison that sorts event files, by name or by time of writing. The neighbours of an unreadable file in such
 * an order suggest which times its events have. No single order is reliable: files are copied or touched out of
 * order, names may be random, and the files of several writers overlap. So the unreadable file's events are assumed
 * to lie wherever either order, or a gap in the log, suggests. */

typedef bool file_order(const struct file_entry *a, const struct file_entry *b);

static bool is_named_before(const struct file_entry *a, const struct file_entry *b)
{
    return strverscmp(a->path, b->path) < 0;
}

static bool is_written_before(const struct file_entry *a, const struct file_entry *b)
{
    if (a->modified_ns != b->modified_ns) return a->modified_ns < b->modified_ns;
    return is_named_before(a, b);
}

struct neighbours {
    const struct event_batch *before, *after; /* the event files just before and after an unreadable one, or NULL */
};

static struct neighbours neighbours_of(const struct event_log *l, const struct file_entry *broken,
                                       file_order *is_before)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *b, *before = NULL, *after = NULL;
    for (size_t i = 0; (b = event_log_file_at(l, &read, i)); i++) {
        if (!b->stretches.n) continue;
        if (!is_before(&b->file, broken)) {
            if (!after || is_before(&b->file, &after->file)) after = b;
        } else if (!before || is_before(&before->file, &b->file)) {
            before = b;
        }
    }
    return (struct neighbours){before, after};
}

/* The mean time between consecutive events within a file; infinite if no file has two. */
static double usual_distance(const struct event_log *l)
{
    const struct event_batches read = event_log_state(l).batches;
    const struct event_batch *b;
    double seconds = 0, n = 0;
    for (size_t i = 0; (b = event_log_file_at(l, &read, i)); i++) {
        for (size_t k = 0; k < b->stretches.n; k++) {
            const struct time_stretch *s = &b->stretches.v[k];
            if (s->n < 2 || s->first == LEDGER_NEVER) continue;
            seconds += s->last - s->first;
            n += (double)(s->n - 1);
        }
    }
    return n > 0 ? seconds / n : (double)INFINITY;
}

/* Finds the first unusually long time without events within `period`, which may be where the events of the
 * unreadable file `broken` belong. Returns the start of that gap, or infinity. A gap does not count if the file that
 * follows it was written long after `broken`, since it then has another cause. */
static double first_hole(const struct event_log *l, const struct file_entry *broken, struct time_span period)
{
    const struct event_batches read = event_log_state(l).batches;
    double unusual = EVENTS_IN_HOLE * usual_distance(l);
    for (double at = period.first; at <= period.last;) {
        const struct event_batch *b, *next = NULL;
        double ends = LEDGER_NEVER, resumes = INFINITY;
        for (size_t i = 0; (b = event_log_file_at(l, &read, i)); i++) {
            for (size_t k = 0; k < b->stretches.n; k++) {
                const struct time_stretch *s = &b->stretches.v[k];
                if (s->first <= at) {
                    ends = fmax(ends, s->last);
                } else if (s->first < resumes) {
                    resumes = s->first;
                    next = b;
                }
            }
        }
        if (!next) break;
        double later_s = 1e-9 * ((double)next->file.modified_ns - (double)broken->modified_ns);
        bool is_hole = ends > LEDGER_NEVER && resumes - ends > unusual;
        if (is_hole && later_s < WRITTEN_TOGETHER_S) return ends;
        at = resumes;
    }
    return INFINITY;
}

/* Estimates the time span of an unreadable event file: from the last event of the file written just before it to the
 * last event of the file written just after it. */
static struct time_span period_by_writing(const struct event_log *l, const struct file_entry *broken)
{
    const struct neighbours n = neighbours_of(l, broken, is_written_before);
    double first = n.before ? n.before->last : LEDGER_NEVER;
    double last = n.after ? n.after->last : (double)INFINITY;
    return (struct time_span){fmin(first, last), fmax(first, last)};
}

/* Estimates the time span of an unreadable event file from the two files whose names sort just before and after its
 * name. If no gap in time lies between those two, the unreadable file must come from another writer, and is taken to
 * overlap both. The span is NaN if the names are not in the order of time. It is also NaN if no name sorts after
 * this one, since none may ever come. */
static struct time_span period_by_name(const struct event_log *l, const struct file_entry *broken)
{
    const struct neighbours n = neighbours_of(l, broken, is_named_before);
    if (!n.after) return (struct time_span){NAN, NAN};
    if (!n.before) return (struct time_span){LEDGER_NEVER, n.after->last};
    if (n.after->last < n.before->stretches.v->first) return (struct time_span){NAN, NAN};
    double resumes = n.after->stretches.v->first, hole = EVENTS_IN_HOLE * usual_distance(l);
    if (resumes - n.before->last > hole) return (struct time_span){n.before->last, n.after->last};
    double begins = fmin(n.before->stretches.v->first, resumes) - hole;
    return (struct time_span){fmax(begins, LEDGER_NEVER), fmax(n.before->last, n.after->last)};
}

/* The time from which a broken file may have events that are needed, or infinity. */
static double lost_from(const struct event_log *l, const struct file_entry *broken, struct time_span needed)
{
    const struct time_span clues[] = {period_by_writing(l, broken), period_by_name(l, broken)};
    double from = first_hole(l, broken, needed);
    for (size_t i = 0; i < sizeof clues / sizeof *clues; i++)
        if (clues[i].last + l->cfg->events.delay > needed.first) from = fmin(from, clues[i].first);
    return from;
}

double event_log_watermark(const struct event_log *l, struct time_span rows)
{
    const struct events_cfg *cfg = &l->cfg->events;
    const struct time_span needed = {rows.first - cfg->early, rows.last + cfg->wait};
    double time = reached(l, needed.last + cfg->delay);
    for (const struct pending_file *p = l->pending; p < l->pending + l->n_pending; p++)
        if (p->broken) time = fmin(time, lost_from(l, &p->batch.file, needed));
    return time - cfg->delay;
}

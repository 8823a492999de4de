#include "common/remote/attempts.h"

#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/os/unique.h"
#include "common/remote/entries.h"
#include "common/remote/failures.h"
#include "common/remote/rclone_log.h"
#include "common/remote/remote.h"
#include "common/remote/upload_process.h"

static const double DEFAULT_PATIENCE = 60, FIRST_PAUSE = 0.05, LONGEST_PAUSE = 4;
static const double NOTICE_AFTER = 5; /* seconds without an answer before the user is told */
/* When the store refuses a request, rclone is made to reload its access keys, unless it has loaded them within this
 * many seconds. Some refusals are routine, and should not each cause a reload. */
static const double FRESH_KEYS_SECONDS = 1;

static _Thread_local struct remote_patience patience;
static _Thread_local bool (*give_up_test)(void);
static struct {
    _Atomic uint64_t requests, retries, failures, bytes_read, bytes_written;
    atomic_bool has_answered;
} totals;

/* ---- the notice ----
 * It lasts while no request is answered, or while one call keeps failing among others that work. */

static struct {
    pthread_mutex_t lock;
    double since;     /* when the store began to fail, after its last answer to any request; 0: it is not failing */
    size_t n_overdue; /* calls of remote_attempt() that have been failing for at least NOTICE_AFTER seconds */
} outage = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* One call of remote_attempt(). */
struct call {
    const struct remote_location *location;
    const struct rclone_request *request;
    double seconds;               /* how long the call is repeated */
    double failing_since;         /* the time of the first failure, or 0 */
    struct upload_reach furthest; /* the most progress that any attempt at this upload has made */
    bool is_overdue;
    bool has_tried[CURE_REPEAT + 1];
};

static void note_failure(struct call *c, const char *cause)
{
    const char *address = c->location->address;
    const double now = clock_seconds();
    log_line(LOG_DEBUG, "store", "%s: %s", address, cause);
    if (c->failing_since == 0) c->failing_since = now;
    pthread_mutex_lock(&outage.lock);
    if (outage.since == 0) outage.since = now;
    if (!c->is_overdue && now - c->failing_since >= NOTICE_AFTER) {
        c->is_overdue = true;
        outage.n_overdue++;
    }
    if (c->is_overdue || now - outage.since >= NOTICE_AFTER)
        notice_begin(NOTICE_STORE_UNAVAILABLE, "%s: the store does not answer, so requests are repeated (%s)", address,
                     cause);
    pthread_mutex_unlock(&outage.lock);
}

static void note_end(const struct call *c, bool is_answered)
{
    if (is_answered) totals.has_answered = true;
    pthread_mutex_lock(&outage.lock);
    outage.n_overdue -= c->is_overdue;
    if (is_answered) outage.since = 0;
    if (is_answered && !outage.n_overdue) notice_end(NOTICE_STORE_UNAVAILABLE);
    pthread_mutex_unlock(&outage.lock);
}

/* ---- large uploads ---- */

/* The least size of a large upload. A smaller file is sent again in about the time that rclone needs to start. */
enum { LARGE_UPLOAD_BYTES = 16 << 20 };
/* The extra time for which a part of a multipart upload is retried. rclone pauses for up to 20 s between two tries
 * of a part, and giving up loses all parts so far. */
static const double PART_GRACE_SECONDS = 40;
/* The slowest rate at which rclone is assumed to read a file for its checksum, during which it logs nothing. */
static const double SLOWEST_READ_BYTES_PER_S = 10e6;

static bool is_stopped(void)
{
    return (patience.stop && *patience.stop) || (give_up_test && give_up_test());
}

/* Watches an upload until it is over. ST_IO if it is given up before. `c` tracks the failures of this attempt alone. */
static enum status watch_upload(struct call *c, struct upload_process *u, struct error *err)
{
    const double longest_silence = RCLONE_SILENT_SECONDS + (double)c->request->upload_bytes / SLOWEST_READ_BYTES_PER_S;
    double heard_at = clock_seconds();
    for (enum upload_news news; (news = upload_process_next(u)) != UPLOAD_OVER;) {
        const double now = clock_seconds();
        if (news != UPLOAD_QUIET) heard_at = now;
        if (news == UPLOAD_ADVANCED) {
            if (c->failing_since > 0) note_end(c, true);
            c->failing_since = 0;
            c->is_overdue = false;
        } else if (news == UPLOAD_FAILED_REQUEST) {
            totals.requests++;
            totals.retries++;
            note_failure(c, u->cause);
            if (is_stopped() || now >= c->failing_since + c->seconds + PART_GRACE_SECONDS)
                return error_set(err, ST_IO, "%s", u->cause);
        }
        if (patience.stop && *patience.stop) return error_set(err, ST_IO, "mtps cancelled the upload");
        if (now - heard_at > longest_silence) return error_set(err, ST_IO, "rclone does not answer");
    }
    return ST_OK;
}

/* Records an upload's progress. Progress beyond that of all earlier attempts restarts the time limit, and lets
 * remedies such as new access keys be tried again. Repeating earlier progress does not, so an upload that always
 * fails at the same part is given up in the end. */
static void note_reach(struct call *c, struct upload_reach reach)
{
    struct upload_reach *most = &c->furthest;
    if (reach.n_answers <= most->n_answers && reach.percent <= most->percent) return;
    if (reach.n_answers > most->n_answers) most->n_answers = reach.n_answers;
    if (reach.percent > most->percent) most->percent = reach.percent;
    c->failing_since = 0;
    memset(c->has_tried, 0, sizeof c->has_tried);
}

static enum status upload_large(struct call *c, struct rclone_reply *reply, struct error *err)
{
    struct upload_process u;
    struct call own = {c->location, c->request, .seconds = c->seconds};
    TRY(upload_process_start(&u, c->request, c->seconds, err));
    const enum status st = watch_upload(&own, &u, err);
    upload_process_end(&u, reply);
    note_end(&own, false);
    if (st == ST_OK)
        note_reach(c, u.reach);
    else if (c->failing_since == 0)
        c->failing_since = own.failing_since;
    return st;
}

/* ---- one attempt ---- */

/* Makes rclone read the access keys again, by clearing its cache of clients. It reads keys only when it makes a
 * client for a store, and would keep a busy client for ever. Returns whether its keys may now be newer than those of
 * a request that started at `began`. */
static bool renew_keys(double began)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static double renewed_at = -INFINITY;
    pthread_mutex_lock(&lock);
    if (renewed_at < began - FRESH_KEYS_SECONDS) {
        struct buffer json = {0};
        struct rclone_request request = {0};
        struct rclone_reply reply = {0};
        buffer_puts(&json, "{}");
        rclone_request_call(&request, "fscache/clear", &json);
        if (rclone_exchange(&request, patience.stop, &reply, NULL) == ST_OK) renewed_at = clock_seconds();
        buffer_close(&reply.body);
        buffer_close(&request.text);
        buffer_close(&json);
    }
    const bool are_newer = renewed_at >= began;
    pthread_mutex_unlock(&lock);
    return are_newer;
}

static enum status judge(const struct call *c, struct rclone_reply *reply, enum remote_cure *cure, struct error *err)
{
    char cause[RCLONE_CAUSE];
    if (reply->code == 200 || reply->code == 206 || reply->code == 416) return ST_OK;
    struct remote_failure f = {.has_worked = totals.has_answered};
    f.is_of_contents = c->request->into && reply->code == 404 && !remote_is_json(&reply->body);
    if (!f.is_of_contents)
        f.message = remote_parse_error(&reply->body);
    else if (rclone_log_take_cause(c->location->path, cause))
        f.message = cause;
    else
        f.message = "rclone finds the object, but cannot open it";
    return remote_explain(c->location, f, cure, err);
}

/* Makes a request. If the store refuses it, each remedy that may help, such as new access keys, is tried once. With
 * ST_IO, the message has only the cause, and the caller adds the address. */
static enum status attempt(struct call *c, struct rclone_reply *reply, struct error *err)
{
    for (;; totals.retries++) {
        const double began = clock_seconds();
        enum remote_cure cure = CURE_NONE;
        totals.requests++;
        enum status st = c->request->upload_bytes >= LARGE_UPLOAD_BYTES
                             ? upload_large(c, reply, err)
                             : rclone_exchange(c->request, patience.stop, reply, err);
        if (st == ST_IO) return st;
        if (st != ST_OK) return error_wrap(err, st, "%s", c->location->address);
        st = judge(c, reply, &cure, err);
        if (cure == CURE_NONE || c->has_tried[cure]) return st;
        if (cure == CURE_NEW_KEYS && !renew_keys(began)) return st;
        c->has_tried[cure] = true;
    }
}

/* ---- repeating ---- */

struct remote_patience remote_set_patience(struct remote_patience new_patience)
{
    const struct remote_patience old = patience;
    patience = new_patience;
    return old;
}

static enum status patience_seconds(double *seconds, struct error *err)
{
    const char *text = getenv("MTPS_STORE_PATIENCE");
    char *end = NULL;
    *seconds = patience.seconds > 0 ? patience.seconds : DEFAULT_PATIENCE;
    if (patience.seconds > 0 || !text || !*text) return ST_OK;
    *seconds = strtod(text, &end);
    if (!*end && *seconds >= 0) return ST_OK;
    return error_set(err, ST_USAGE, "MTPS_STORE_PATIENCE: '%s' is not a number of seconds", text);
}

void remote_give_up_when(bool (*gives_up)(void))
{
    give_up_test = gives_up;
}

/* Sleeps for a varying time, so that the requests of a throttled job do not all come back at once. */
static void pause_for(double longest)
{
    const double end = clock_seconds() + longest * (0.5 + unique_number() / 0x1p33);
    for (double left; (left = end - clock_seconds()) > 0 && !is_stopped();)
        nanosleep(&(struct timespec){.tv_nsec = (long)(1e9 * fmin(left, 0.05))}, NULL);
}

enum status remote_attempt(const struct remote_location *l, const struct rclone_request *r, struct rclone_reply *reply,
                           struct error *err)
{
    struct call c = {.location = l, .request = r};
    struct error why;
    double pause = FIRST_PAUSE;
    TRY(patience_seconds(&c.seconds, err));
    enum status st;
    while ((st = attempt(&c, reply, &why)) == ST_IO && !is_stopped()) {
        note_failure(&c, why.text);
        /* The time limit starts at the first failure, because a large upload may
         * have run for long before it failed. */
        const double deadline = c.failing_since + c.seconds;
        if (clock_seconds() >= deadline) break;
        pause_for(fmin(pause, 2 * (deadline - clock_seconds())));
        pause = fmin(2 * pause, LONGEST_PAUSE);
        totals.retries++;
    }
    note_end(&c, st == ST_OK || st == ST_NOINPUT);
    totals.failures += st == ST_USAGE;
    if (st == ST_IO) {
        totals.failures += !is_stopped();
        error_wrap(&why, st, "%s: the store does not answer", l->address);
        error_hint(&why, st,
                   "check the endpoint and the network; MTPS_STORE_PATIENCE sets the "
                   "seconds for which a request is repeated");
    }
    if (st != ST_OK && err) *err = why;
    return st;
}

/* ---- counts ---- */

void remote_count_failure(void)
{
    totals.failures++;
}

void remote_count_retry(void)
{
    totals.retries++;
}

void remote_count_bytes(uint64_t read, uint64_t written)
{
    totals.bytes_read += read;
    totals.bytes_written += written;
}

struct remote_counts remote_counts(void)
{
    const uint64_t own = rclone_log_retries();
    return (struct remote_counts){totals.requests + own, totals.retries + own, totals.failures, totals.bytes_read,
                                  totals.bytes_written};
}

void remote_write_metrics(struct buffer *out, const char *labels)
{
    const struct remote_counts c = remote_counts();
    const struct {
        const char *name, *help;
        uint64_t value;
    } series[] = {{"requests", "Requests to object stores, including repeated ones.", c.requests},
                  {"retries", "Requests that failed, were throttled or stalled, and were repeated.", c.retries},
                  {"failures", "Requests that were refused or given up.", c.failures},
                  {"read_bytes", "Bytes read from object stores.", c.bytes_read},
                  {"written_bytes", "Bytes written to object stores.", c.bytes_written}};
    if (!c.requests) return;
    for (size_t i = 0; i < sizeof series / sizeof *series; i++) {
        const char *name = series[i].name;
        buffer_printf(out, "# HELP mtps_store_%s_total %s\n", name, series[i].help);
        buffer_printf(out, "# TYPE mtps_store_%s_total counter\n", name);
        buffer_printf(out, "mtps_store_%s_total%s%s%s %" PRIu64 "\n", name, *labels ? "{" : "", labels,
                      *labels ? "}" : "", series[i].value);
    }
}

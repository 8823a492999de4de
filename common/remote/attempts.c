#include "common/remote/attempts.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/os/unique.h"
#include "common/remote/client.h"
#include "common/remote/entries.h"
#include "common/remote/remote.h"

static const double DEFAULT_PATIENCE = 60, FIRST_PAUSE = 0.05, LONGEST_PAUSE = 4;
static const double NOTICE_AFTER = 5; /* seconds without any answer */

static _Thread_local struct remote_patience patience;
static _Thread_local bool (*give_up_test)(void);
static struct {
    _Atomic uint64_t requests, retries, failures, bytes_read, bytes_written;
    atomic_bool has_answered;
    _Atomic double failing_since; /* 0 after an answer */
} totals;

/* ---- what a failure means ----
 * rclone passes on the words of each store's library, and no code. */

static const char *const refused_keys[] = {"StatusCode: 401",
                                           "StatusCode: 403",
                                           "status code: 401",
                                           "status code: 403",
                                           "Error 401",
                                           "Error 403",
                                           "RESPONSE 401",
                                           "RESPONSE 403",
                                           "ExpiredToken",
                                           "InvalidToken",
                                           "invalid_grant",
                                           "permission denied",
                                           NULL};
static const char *const missing_keys[] = {"failed to refresh cached credentials",
                                           "could not find default credentials",
                                           "NoCredentialProviders",
                                           "DefaultAzureCredential",
                                           "failed to get shared config profile",
                                           NULL};
static const char *const missing_bucket[] = {"NoSuchBucket", "ContainerNotFound",
                                             "specified bucket does not exist", NULL};
static const char *const missing_object[] = {
    "object not found", "directory not found",   "is a directory not a file",
    "NoSuchKey",        "is not a regular file", NULL};
/* S3 reports some failures of the network as bad requests. */
static const char *const passing[] = {"RequestTimeout", "IncompleteBody", "BadDigest",
                                      "Throttl", NULL};
static const char *const wrong_settings[] = {"StatusCode: 400",
                                             "StatusCode: 301",
                                             "StatusCode: 405",
                                             "didn't find section in config",
                                             "didn't find backend",
                                             "couldn't parse",
                                             "couldn't find method",
                                             "not a valid URI",
                                             "x509:",
                                             "failed to load config",
                                             "account must be set",
                                             NULL};

static bool mentions(const char *text, const char *const *phrases)
{
    while (*phrases && !strstr(text, *phrases)) phrases++;
    return *phrases;
}

/* The cause comes last in the message, after the names of all layers that it has passed. */
static const char *cause_of(const char *message)
{
    static const char *const marks[] = {"api error ", "request send failed, ",
                                        "get credentials: "};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (strstr(message, marks[i]))
            return strstr(message, marks[i]) + strlen(marks[i]);
    return message;
}

static const char *where_keys_are(enum address_store store)
{
    switch (store) {
    case ADDRESS_GCS:
        return "check GOOGLE_APPLICATION_CREDENTIALS, and the rights of the account";
    case ADDRESS_AZURE:
        return "check the AZURE_ variables or 'az login', and the rights of the account";
    case ADDRESS_HDFS:
        return "check HADOOP_USER_NAME, and the rights of that user";
    case ADDRESS_RCLONE:
        return "check the remote with 'rclone config'";
    default:
        return "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, and "
               "the "
               "rights of those keys";
    }
}

enum status remote_no_bucket(const struct remote_location *l, struct error *err)
{
    totals.failures++;
    error_set(err, ST_USAGE, "%s: the bucket '%.*s' does not exist", l->address,
              (int)strcspn(l->path, "/"), l->path);
    return error_hint(err, ST_USAGE,
                      "check its name and the store's endpoint, or create it");
}

static enum status refusal(const struct remote_location *l, const char *what,
                           const char *message, const char *hint, struct error *err)
{
    totals.failures++;
    error_set(err, ST_USAGE, "%s: %s (%.300s)", l->address, what, cause_of(message));
    return error_hint(err, ST_USAGE, "%s", hint);
}

/* With ST_IO the text is only the cause. */
static enum status judge(const struct remote_location *l, struct rclone_reply *reply,
                         struct error *err)
{
    if (reply->code == 200 || reply->code == 206 || reply->code == 416) return ST_OK;
    const char *message = remote_parse_error(&reply->body);
    const char *keys = where_keys_are(l->parts.store);
    if (mentions(message, missing_bucket)) return remote_no_bucket(l, err);
    if (mentions(message, missing_object))
        return error_set(err, ST_NOINPUT, "%s: there is no such object", l->address);
    /* Keys that have worked are being renewed, and their source may come back. */
    if (mentions(message, missing_keys) && !totals.has_answered)
        return refusal(l, "no keys for the store were found", message, keys, err);
    if (mentions(message, refused_keys))
        return refusal(l, "the store refuses the keys", message, keys, err);
    if (mentions(message, wrong_settings) && !mentions(message, passing))
        return refusal(l, "the store cannot be used with these settings", message,
                       "check the address, the endpoint, the region and the keys", err);
    return error_set(err, ST_IO, "%.400s", cause_of(message));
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
    return error_set(err, ST_USAGE,
                     "MTPS_STORE_PATIENCE: '%s' is not a number of seconds", text);
}

void remote_give_up_when(bool (*gives_up)(void))
{
    give_up_test = gives_up;
}

static bool is_stopped(void)
{
    return (patience.stop && *patience.stop) || (give_up_test && give_up_test());
}

/* The pause varies, so that the requests of a throttled job do not all come back at once. */
static void pause_for(double longest)
{
    const double end = clock_seconds() + longest * (0.5 + unique_number() / 0x1p33);
    for (double left; (left = end - clock_seconds()) > 0 && !is_stopped();)
        nanosleep(&(struct timespec){.tv_nsec = (long)(1e9 * fmin(left, 0.05))}, NULL);
}

static void note_answer(void)
{
    totals.has_answered = true;
    if (atomic_exchange(&totals.failing_since, 0) > 0)
        notice_end(NOTICE_STORE_UNAVAILABLE);
}

static void note_failure(const char *address, const char *cause)
{
    double since = 0;
    log_line(LOG_DEBUG, "store", "%s: %s", address, cause);
    if (!atomic_compare_exchange_strong(&totals.failing_since, &since, clock_seconds()) &&
        clock_seconds() - since >= NOTICE_AFTER)
        notice_begin(NOTICE_STORE_UNAVAILABLE,
                     "%s: the store does not answer, so requests are repeated (%s)",
                     address, cause);
}

static enum status attempt(const struct remote_location *l,
                           const struct rclone_request *r, struct rclone_reply *reply,
                           struct error *err)
{
    totals.requests++;
    enum status st = rclone_exchange(r, patience.stop, reply, err);
    if (st == ST_OK) return judge(l, reply, err);
    return st == ST_IO ? st : error_wrap(err, st, "%s", l->address);
}

enum status remote_attempt(const struct remote_location *l,
                           const struct rclone_request *r, struct rclone_reply *reply,
                           struct error *err)
{
    struct error why;
    double seconds, deadline = INFINITY, pause = FIRST_PAUSE;
    TRY(patience_seconds(&seconds, err));
    enum status st;
    while ((st = attempt(l, r, reply, &why)) == ST_IO && !is_stopped()) {
        note_failure(l->address, why.text);
        /* The time limit starts at the first failure, because a large upload may
         * have run for long before it failed. */
        deadline = fmin(deadline, clock_seconds() + seconds);
        if (clock_seconds() >= deadline) break;
        pause_for(fmin(pause, 2 * (deadline - clock_seconds())));
        pause = fmin(2 * pause, LONGEST_PAUSE);
        totals.retries++;
    }
    if (st == ST_OK || st == ST_NOINPUT) note_answer();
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

void remote_count_bytes(uint64_t read, uint64_t written)
{
    totals.bytes_read += read;
    totals.bytes_written += written;
}

struct remote_counts remote_counts(void)
{
    const uint64_t own = rclone_own_retries();
    return (struct remote_counts){totals.requests + own, totals.retries + own,
                                  totals.failures, totals.bytes_read,
                                  totals.bytes_written};
}

void remote_write_metrics(struct buffer *out, const char *labels)
{
    const struct remote_counts c = remote_counts();
    const struct {
        const char *name, *help;
        uint64_t value;
    } series[] = {
        {"requests", "Requests to object stores, including repeated ones.", c.requests},
        {"retries", "Requests that failed, were throttled or stalled, and were repeated.",
         c.retries},
        {"failures", "Requests that were refused or given up.", c.failures},
        {"read_bytes", "Bytes read from object stores.", c.bytes_read},
        {"written_bytes", "Bytes written to object stores.", c.bytes_written}};
    for (size_t i = 0; c.requests && i < sizeof series / sizeof *series; i++) {
        const char *name = series[i].name;
        buffer_printf(out, "# HELP mtps_store_%s_total %s\n", name, series[i].help);
        buffer_printf(out, "# TYPE mtps_store_%s_total counter\n", name);
        buffer_printf(out, "mtps_store_%s_total%s%s%s %" PRIu64 "\n", name,
                      *labels ? "{" : "", labels, *labels ? "}" : "", series[i].value);
    }
}

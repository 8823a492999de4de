#include "common/remote/upload_process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/os/child.h"
#include "common/base/text/raw_text.h"
#include "common/remote/client.h"

enum {
    POLL_MS = 50,
    ABORT_SECONDS = 5, /* the time allowed for removing an upload's parts from the store */
    MOST_TRIES = 100   /* the most attempts of a request that rclone's S3 library allows */
};

/* ---- starting ---- */

/* Returns how many tries of an upload's part take about `patience` seconds. S3's library pauses for 1, 2, 4 and 8
 * seconds on average, and from then on for 20. rclone goes through these tries twice, which makes up for pauses that
 * happen to be short. */
static unsigned tries_for(double patience)
{
    unsigned tries = 1;
    for (unsigned paused = 0; paused < patience && tries < MOST_TRIES; tries++)
        paused += tries <= 4 ? 1u << (tries - 1) : 20;
    return tries;
}

static void close_pipes(const struct upload_process *u)
{
    if (u->log >= 0) close(u->log);
    if (u->output >= 0) close(u->output);
}

enum status upload_process_start(struct upload_process *u, const struct rclone_request *r, double patience,
                                 struct error *err)
{
    int log[2] = {-1, -1}, output[2] = {-1, -1};
    char tries[48];
    if (r->text.failed) return error_set(err, ST_NOMEM, "out of memory: a request to the store");
    snprintf(tries, sizeof tries, "--low-level-retries=%u", tries_for(patience));
    const char *const words[] = {"rc", "--loopback", RCLONE_COPY, "--json", rclone_request_json(r), tries,
                                 /* These options make the lines that read_line() looks for. */
                                 "--dump=headers", "--stats=1s", "--stats-one-line", NULL};
    *u = (struct upload_process){.cause = "rclone has ended without a reason"};
    const bool has_pipes = !pipe2(log, O_CLOEXEC) && !pipe2(output, O_CLOEXEC);
    const int why = has_pipes ? rclone_spawn(words, output[1], log[1], &u->pid) : errno;
    if (log[1] >= 0) close(log[1]);
    if (output[1] >= 0) close(output[1]);
    u->log = log[0];
    u->output = output[0];
    if (!why) return ST_OK;
    close_pipes(u);
    return rclone_explain_start(why, err);
}

/* ---- the log ---- */

static const char *after(const char *line, const char *mark)
{
    const char *at = strstr(line, mark);
    return at ? at + strlen(mark) : NULL;
}

static enum upload_news fail_request(struct upload_process *u, const char *cause)
{
    snprintf(u->cause, sizeof u->cause, "%.400s", cause);
    u->has_failed_request = true;
    return UPLOAD_FAILED_REQUEST;
}

/* Parses an HTTP status, such as "1.1 503 Service Unavailable". A lookup that finds nothing is no failure, and GCS
 * accepts a part with 308. */
static enum upload_news read_status(struct upload_process *u, const char *text)
{
    const char *status = text + strcspn(text, " ");
    const long code = strtol(status, NULL, 10);
    if (code >= 400 && code != 404) return fail_request(u, status + 1);
    if (code / 100 != 2 && code != 308) return UPLOAD_QUIET;
    u->reach.n_answers++;
    return UPLOAD_ADVANCED;
}

/* Parses rclone's progress, such as "5 MiB / 20 MiB, 25%, 1 MiB/s, ETA 15s". rclone counts a repeated part again. */
static enum upload_news read_statistics(struct upload_process *u, const char *text)
{
    const char *figure = after(text, ", ");
    const uint64_t percent = figure ? strtoull(figure, NULL, 10) : 0;
    if (u->has_failed_request || percent <= u->reach.percent) return UPLOAD_QUIET;
    u->reach.percent = percent;
    return UPLOAD_ADVANCED;
}

/* Ends a multipart upload after rclone has discarded the parts sent so far. rclone itself would now begin the whole
 * file again, without a pause and with the same access keys, which may be the cause. */
static enum upload_news lose_parts(struct upload_process *u, const char *cause)
{
    const char *end = strstr(cause, " - low level retry");
    const int n = end ? (int)(end - cause) : (int)strlen(cause);
    snprintf(u->cause, sizeof u->cause, "%.*s", n, cause);
    return UPLOAD_OVER;
}

/* Parses a log line, "TIME LEVEL : TEXT". The headers of requests have no level, and are passed over. */
static enum upload_news read_line(struct upload_process *u, const char *line)
{
    const char *debug = after(line, " DEBUG : "), *info = after(line, " INFO  : ");
    if (info && strstr(info, "/s, ETA ")) return read_statistics(u, info);
    if (!debug) return UPLOAD_QUIET;
    if (raw_text_begins_with(debug, "HTTP/")) return read_status(u, debug);
    if (raw_text_begins_with(debug, "Error: ")) return fail_request(u, after(debug, ": "));
    const char *cause = after(debug, ": Received error: ");
    return cause && strstr(cause, "low level retry") ? lose_parts(u, cause) : UPLOAD_QUIET;
}

/* Reads more of rclone's log. It drops the beginning of a line that is too long. */
static void read_more(struct upload_process *u)
{
    if (poll(&(struct pollfd){.fd = u->log, .events = POLLIN}, 1, POLL_MS) <= 0) return;
    if (u->n == sizeof u->lines) u->n = 0;
    const ssize_t got = read(u->log, u->lines + u->n, sizeof u->lines - u->n);
    if (got > 0) u->n += (size_t)got;
    u->has_ended = !got || (got < 0 && errno != EINTR);
}

enum upload_news upload_process_next(struct upload_process *u)
{
    char *end = memchr(u->lines, '\n', u->n);
    if (!end) {
        read_more(u);
        return u->has_ended ? UPLOAD_OVER : UPLOAD_QUIET;
    }
    *end = '\0';
    u->lines[strcspn(u->lines, "\r")] = '\0';
    const enum upload_news news = read_line(u, u->lines);
    u->n -= (size_t)(end + 1 - u->lines);
    memmove(u->lines, end + 1, u->n);
    return news;
}

/* ---- the end ---- */

/* Stops rclone. After SIGTERM it removes the parts that it has uploaded, which the store would otherwise keep and
 * charge for. */
static void stop(struct upload_process *u)
{
    kill(-u->pid, SIGTERM);
    for (const double end = clock_seconds() + ABORT_SECONDS; !u->has_ended && clock_seconds() < end; u->n = 0)
        read_more(u);
    kill(-u->pid, SIGKILL);
}

void upload_process_end(struct upload_process *u, struct rclone_reply *reply)
{
    char block[4096];
    const bool has_replied = u->has_ended;
    if (!has_replied) stop(u);
    buffer_clear(&reply->body);
    for (ssize_t n; has_replied && (n = read(u->output, block, sizeof block)) > 0;)
        buffer_add(&reply->body, block, (size_t)n);
    if (!reply->body.n) buffer_puts(&reply->body, u->cause);
    const bool has_succeeded = child_wait(u->pid).code == 0 && has_replied;
    *reply = (struct rclone_reply){.code = has_succeeded ? 200 : 500, .body = reply->body};
    close_pipes(u);
}

#include "cli/passes/pass_request.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/job/stored/run_home.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/child.h"
#include "common/base/os/file.h"
#include "common/base/os/unique.h"
#include "common/base/text/shell_quote.h"
#include "common/store/lock.h"
#include "common/store/run_dir.h"

enum { POLL_MS = 20, MOST_ANSWER_BYTES = 1 << 16 };

struct letter {
    const struct pass_request *spec;
    char run_dir[PATH_MAX]; /* absolute */
    char request[PATH_MAX + 64], answer[PATH_MAX + 64];
    bool ran_job; /* this process has run a job itself, which has carried out all pending requests */
};

/* Writes the request for the job. Requests are served in the order of their names, which begin with the time. */
static enum status post(struct letter *l, struct request body, struct error *err)
{
    char stem[PATH_MAX + 48];
    struct buffer text = {0};
    snprintf(stem, sizeof stem, "%s/" RUN_REQUESTS, l->run_dir);
    enum status st = file_mkdirs(stem, err);
    snprintf(stem, sizeof stem, "%s/" RUN_REQUESTS "/%016" PRIu64 "-%08" PRIx32, l->run_dir,
             (uint64_t)(clock_unix_seconds() * 1e6), unique_number());
    snprintf(l->request, sizeof l->request, "%s.json", stem);
    snprintf(l->answer, sizeof l->answer, "%s.answer", stem);
    if (st == ST_OK) st = codec_print(&REQUEST_CODEC, &body, &text, err);
    if (st == ST_OK) st = file_write_atomic(l->request, text.text, text.n, err);
    buffer_close(&text);
    return st;
}

/* ---- without a running job ---- */

/* Changes to the folder in which the job was started, since the paths of its configuration are relative to that. */
static enum status enter_job_directory(const struct letter *l, struct error *err)
{
    char directory[PATH_MAX];
    TRY(run_home_of_journal(l->run_dir, directory, err));
    if (*directory && chdir(directory))
        log_line(LOG_WARN, "passes",
                 "the job was started in %s, which cannot be entered (%s); "
                 "its relative paths now start at the current folder",
                 directory, strerror(errno));
    return ST_OK;
}

/* Starts the job in its own folder. This process then returns to the current one. */
static enum status start_job(const struct letter *l, const struct child_spec *job, pid_t *pid, struct error *err)
{
    int here = open(".", O_PATH | O_CLOEXEC);
    if (here < 0) return error_set(err, ST_IO, "the current folder: %s", strerror(errno));
    enum status st = enter_job_directory(l, err);
    if (st == ST_OK) st = child_start(job, pid, err);
    if (fchdir(here) && st == ST_OK) st = error_set(err, ST_IO, "the current folder: %s", strerror(errno));
    close(here);
    return st;
}

static enum status run_job(struct letter *l, struct error *err)
{
    char config[PATH_MAX];
    run_dir_path(config, l->run_dir, RUN_CONFIG);
    const char *argv[] = {"mtps", "train",     "--requests-only", "-c",
                          config, "--run-dir", l->run_dir,        l->spec->verbose ? NULL : "-q",
                          NULL};
    const struct child_spec job = {
        .argv = argv, .program = CHILD_SELF, .out.path = "/dev/null", .death_signal = SIGTERM};
    pid_t pid = 0;
    log_line(LOG_INFO, "passes", "the job is not running, so this command loads its model");
    TRY(start_job(l, &job, &pid, err));
    struct child_exit end = child_wait(pid);
    if (end.code == status_exit_code(ST_BUSY) && lock_is_held(l->run_dir)) return ST_OK;
    l->ran_job = true;
    enum status st = ST_INTERNAL;
    for (int i = 1; i < ST_COUNT; i++)
        if (status_exit_code((enum status)i) == end.code) st = (enum status)i;
    if (child_check(end, "mtps train", st, err) == ST_OK) return ST_OK;
    return error_hint(err, st, "the request is kept, and the job carries it out at its next start");
}

/* ---- answers ---- */

static enum status read_answer(const struct letter *l, struct error *err)
{
    struct request_answer *answer;
    char *text;
    size_t n;
    TRY(file_read_all(l->answer, &text, &n, MOST_ANSWER_BYTES, err));
    unlink(l->answer);
    enum status st = codec_parse(&REQUEST_ANSWER_CODEC, (struct text){text, n}, &answer, err);
    mem_free(text);
    if (st != ST_OK) return error_wrap(err, ST_IO, "%s: the job's answer", l->answer);
    if (answer->error) {
        error_set(err, ST_USAGE, "%s", answer->error);
        st = answer->hint && *answer->hint
                 ? error_hint(err, ST_USAGE, "%s", answer->hint)
                 : error_hint(err, ST_USAGE, "see `mtps passes list %s`", shell_word(l->spec->run_dir).text);
    }
    mem_free(answer);
    return st;
}

static enum status await_answer(struct letter *l, struct error *err)
{
    double deadline = clock_seconds() + l->spec->timeout_s;
    while (!file_exists(l->answer)) {
        if (l->ran_job || clock_seconds() > deadline) {
            error_set(err, ST_BUSY, "%s: the job has not carried out the request yet", l->spec->run_dir);
            return error_hint(err, ST_BUSY, "the request is kept; `mtps top %s` shows the job",
                              shell_word(l->spec->run_dir).text);
        }
        if (lock_is_held(l->run_dir))
            nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
        else
            TRY(run_job(l, err));
    }
    return read_answer(l, err);
}

enum status pass_request_send(const struct pass_request *r, struct request body, struct error *err)
{
    struct letter l = {.spec = r};
    if (!realpath(r->run_dir, l.run_dir)) return error_set(err, ST_NOINPUT, "%s: %s", r->run_dir, strerror(errno));
    TRY(post(&l, body, err));
    if (r->queues) return ST_OK;
    TRY(await_answer(&l, err));
    if (l.ran_job) return ST_OK;
    TRY(post(&l, (struct request){.kind = REQUEST_SYNC}, err));
    return await_answer(&l, err);
}

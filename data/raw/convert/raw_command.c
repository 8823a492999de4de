/* Runs a command and streams its output, polling so that a stop request is noticed. */
#include "data/raw/convert/raw_command.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/child.h"
#include "common/base/os/user_environment.h"

enum { BLOCK = 256 * 1024, POLL_MS = 200, TAIL = 900 };

/* Tells whether the process was asked to stop. It is global because signals go to the whole process. */
static _Atomic(bool (*)(void)) stopping;

void raw_command_stop_when(bool (*when)(void))
{
    atomic_store(&stopping, when);
}

static bool is_stopping(void)
{
    bool (*when)(void) = atomic_load(&stopping);
    return when && when();
}

struct command_run {
    const struct raw_command *c;
    pid_t pid;
    bool group;   /* the command has its own process group, so its children can be ended too */
    int out;      /* the read end of the command's standard output */
    FILE *errors; /* a temporary file with the command's standard error */
};

static enum status stopped(const struct command_run *r, struct error *err)
{
    return error_set(err, ST_STOPPED, "stopped on request while the command '%s' was running", r->c->argv[0]);
}

/* ---- starting ---- */

static enum status start(struct command_run *r, struct error *err)
{
    const struct raw_command *c = r->c;
    r->errors = tmpfile();
    if (!r->errors)
        return error_set(err, ST_NOINPUT,
                         "%s: cannot create a temporary file for the error output of the "
                         "command '%s': %s",
                         c->what, c->argv[0], strerror(errno));
    const struct child_spec spec = {.argv = c->argv,
                                    .environment = user_environment(),
                                    .in.path = "/dev/null",
                                    .errors.fd = fileno(r->errors),
                                    .close_other_fds = true,
                                    .restored = SIGXFSZ,
                                    .own_group = r->group};
    enum status st = child_start_piped(&spec, &r->pid, &r->out, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", c->what);
}

/* ---- reading ---- */

static enum status read_some(struct command_run *r, char *block, bool *ended, struct error *err)
{
    struct pollfd ready = {r->out, POLLIN, 0};
    if (poll(&ready, 1, POLL_MS) <= 0) return is_stopping() ? stopped(r, err) : ST_OK;
    ssize_t n = read(r->out, block, BLOCK);
    if (n < 0 && errno == EINTR) return ST_OK;
    if (n < 0) return error_set(err, ST_IO, "%s: %s", r->c->what, strerror(errno));
    *ended = n == 0;
    return n ? r->c->sink(r->c->arg, block, (size_t)n, err) : ST_OK;
}

static enum status read_all(struct command_run *r, struct error *err)
{
    bool ended = false;
    char *block = mem_alloc(BLOCK);
    if (!block) return mem_error(err, "a command's output", BLOCK);
    enum status st = ST_OK;
    while (st == ST_OK && !ended) st = read_some(r, block, &ended, err);
    mem_free(block);
    return st;
}

/* ---- the end ---- */

/* Joins the last lines of standard error into one, without a partial first line. */
static void read_errors(FILE *from, char out[TAIL + 1])
{
    long size = fseek(from, 0, SEEK_END) ? 0 : ftell(from);
    long begin = size > TAIL ? size - TAIL : 0;
    size_t n = fseek(from, begin, SEEK_SET) ? 0 : fread(out, 1, TAIL, from);
    while (n && strchr(" \t\r\n", out[n - 1])) n--;
    out[n] = '\0';
    char *line = begin ? strchr(out, '\n') : NULL;
    if (line) memmove(out, line + 1, strlen(line));
    for (char *c = out; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f) *c = ' ';
}

static enum status fail(const struct command_run *r, struct child_exit end, const char *errors, struct error *err)
{
    struct error why;
    if (is_stopping()) return stopped(r, err);
    enum status st = child_check(end, r->c->argv[0], ST_NOINPUT, &why);
    return error_set(err, st, "%s: %s%s%s", r->c->what, why.text, *errors ? ": " : "", errors);
}

/* Waits for the command. After a failure on our side it is terminated first. */
static enum status finish(struct command_run *r, enum status st, struct error *err)
{
    char errors[TAIL + 1];
    close(r->out);
    if (st != ST_OK) kill(r->group ? -r->pid : r->pid, SIGTERM);
    struct child_exit end = child_wait(r->pid);
    if (st != ST_OK) return st;
    read_errors(r->errors, errors);
    if (end.code) return fail(r, end, errors, err);
    if (*errors) log_line(LOG_INFO, "data", "%s: %s", r->c->argv[0], errors);
    return ST_OK;
}

enum status raw_command_run(const struct raw_command *c, struct error *err)
{
    assert(c->argv && c->argv[0] && c->sink);
    struct command_run r = {.c = c, .pid = -1, .group = atomic_load(&stopping) != NULL, .out = -1};
    enum status st = start(&r, err);
    if (st == ST_OK) st = finish(&r, read_all(&r, err), err);
    if (r.errors) fclose(r.errors);
    return st;
}

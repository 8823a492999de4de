#include "data/raw/convert/raw_command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"

enum { BLOCK = 256 * 1024, LOOK_MS = 200, TAIL = 900 };

/* Signals come to the whole process. */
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

struct running {
    const struct raw_command *c;
    pid_t pid;
    bool group;   /* it leads a process group of its own */
    int out;      /* read end of its standard output */
    FILE *errors; /* what it writes to standard error */
};

/* ---- starting ---- */

static int spawn(struct running *r, int out, char *const *argv)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t defaults;
    const char *input = r->c->input ? r->c->input : "/dev/null";
    sigemptyset(&defaults);
    sigaddset(&defaults, SIGPIPE);
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &defaults);
    /* Who can be told to stop ends the command, with what that has started. */
    posix_spawnattr_setflags(
        &attributes,
        (short)(POSIX_SPAWN_SETSIGDEF | (r->group ? POSIX_SPAWN_SETPGROUP : 0)));
    int failed =
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, input, O_RDONLY, 0);
    if (!failed) failed = posix_spawn_file_actions_adddup2(&files, out, STDOUT_FILENO);
    if (!failed)
        failed =
            posix_spawn_file_actions_adddup2(&files, fileno(r->errors), STDERR_FILENO);
    if (!failed)
        failed = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    if (!failed)
        failed = posix_spawnp(&r->pid, argv[0], &files, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    return failed;
}

static enum status start(struct running *r, struct error *err)
{
    const struct raw_command *c = r->c;
    int ends[2] = {-1, -1};
    char **argv = mem_zeroed(c->n + 1, sizeof *argv);
    if (!argv) return mem_error(err, "command", c->n * sizeof *argv);
    for (size_t i = 0; i < c->n; i++) argv[i] = (char *)c->argv[i];
    r->errors = tmpfile();
    int failed = 0;
    if (!r->errors || pipe2(ends, O_CLOEXEC)) {
        failed = errno;
    } else {
        failed = spawn(r, ends[1], argv);
        close(ends[1]);
        r->out = ends[0];
    }
    mem_free(argv);
    if (!failed) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the command '%s' cannot be started: %s",
                     c->what, c->argv[0], strerror(failed));
}

/* ---- reading ---- */

static enum status read_some(struct running *r, char *block, bool *ended,
                             struct error *err)
{
    struct pollfd ready = {r->out, POLLIN, 0};
    if (poll(&ready, 1, LOOK_MS) <= 0)
        return is_stopping()
                   ? error_set(err, ST_STOPPED, "stopped while the command '%s' ran",
                               r->c->argv[0])
                   : ST_OK;
    ssize_t n = read(r->out, block, BLOCK);
    if (n < 0 && errno == EINTR) return ST_OK;
    if (n < 0) return error_set(err, ST_IO, "%s: %s", r->c->what, strerror(errno));
    *ended = n == 0;
    return n ? r->c->take(r->c->arg, block, (size_t)n, err) : ST_OK;
}

static enum status read_all(struct running *r, struct error *err)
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

/* The last lines of standard error as one line, whole ones if they fit. */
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

static enum status fail(const struct running *r, int state, const char *errors,
                        struct error *err)
{
    const char *program = r->c->argv[0], *colon = *errors ? ": " : "";
    if (is_stopping())
        return error_set(err, ST_STOPPED, "stopped while the command '%s' ran", program);
    if (WIFSIGNALED(state))
        return error_set(err, ST_NOINPUT,
                         "%s: the command '%s' was ended by signal %d (%s)%s%s",
                         r->c->what, program, WTERMSIG(state), strsignal(WTERMSIG(state)),
                         colon, errors);
    return error_set(err, ST_NOINPUT, "%s: the command '%s' failed with exit code %d%s%s",
                     r->c->what, program, WEXITSTATUS(state), colon, errors);
}

/* Wait for it; one whose output nobody wants any more is ended. */
static enum status finish(struct running *r, enum status st, int *code, struct error *err)
{
    int state = 0;
    char errors[TAIL + 1];
    close(r->out);
    if (st != ST_OK) kill(r->group ? -r->pid : r->pid, SIGTERM);
    while (waitpid(r->pid, &state, 0) < 0)
        if (errno != EINTR)
            return error_set(err, ST_INTERNAL, "cannot wait for '%s': %s", r->c->argv[0],
                             strerror(errno));
    if (st != ST_OK) return st;
    *code = WIFEXITED(state) ? WEXITSTATUS(state) : -1;
    read_errors(r->errors, errors);
    if (state) return fail(r, state, errors, err);
    if (*errors) log_line(LOG_INFO, "data", "%s: %s", r->c->argv[0], errors);
    return ST_OK;
}

enum status raw_command_run(const struct raw_command *c, int *code, struct error *err)
{
    struct running r = {
        .c = c, .pid = -1, .group = atomic_load(&stopping) != NULL, .out = -1};
    *code = -1;
    enum status st = start(&r, err);
    if (st == ST_OK)
        st = finish(&r, read_all(&r, err), code, err);
    else if (r.out >= 0)
        close(r.out);
    if (r.errors) fclose(r.errors);
    return st;
}

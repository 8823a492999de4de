#include "common/base/os/fork_server.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/os/child.h"
#include "common/base/os/full_io.h"

static const char option[] = "--fork-server", end_mark[] = "exit ";
/* The indices of the fields in a request to the fork server, not counting the leading number of words: the working
 * directory, the files of the three standard streams, and then the words of the command line. */
enum { FOLDER, STREAMS, WORDS = STREAMS + 3 };
enum { MOST_WORDS = 1 << 20, ABORT_SIGNAL = SIGALRM };

/* ---- the server ---- */

static pid_t client; /* the pid of the fork server's client, in the server and its children; otherwise 0 */

static _Noreturn void fail(enum status st, const char *what)
{
    fprintf(stderr, "error: %s: %s\n", what, strerror(errno));
    _exit(status_exit_code(st));
}

/* Reads one field of a request, which the caller frees with free(). Ends the process when the client has no more
 * requests. */
static char *read_field(FILE *requests)
{
    char *text = NULL;
    size_t capacity = 0;
    const ssize_t n = getdelim(&text, &capacity, '\0', requests);
    if (n <= 0 || text[n - 1]) _exit(0);
    return text;
}

/* Reads one request, and returns its fields, which end with NULL. */
static char **read_request(FILE *requests, int *n_words)
{
    char *count = read_field(requests);
    const long n = strtol(count, NULL, 10);
    free(count);
    errno = EINVAL;
    char **fields = n > 0 && n <= MOST_WORDS ? mem_zeroed(WORDS + (size_t)n + 1, sizeof *fields) : NULL;
    if (!fields) fail(ST_USAGE, "a request to the fork server cannot be read");
    for (long i = 0; i < WORDS + n; i++) fields[i] = read_field(requests);
    *n_words = (int)n;
    return fields;
}

/* Gives the forked process its working directory and its streams, and ties it to the server. */
static void enter_command(char *const *fields, pid_t server)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != server) _exit(status_exit_code(ST_STOPPED));
    if (*fields[FOLDER] && chdir(fields[FOLDER])) fail(ST_NOINPUT, fields[FOLDER]);
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        const char *path = fields[STREAMS + stream];
        if (!*path) continue;
        const int fd = open(path, stream == STDIN_FILENO ? O_RDONLY : O_WRONLY | O_CREAT | O_TRUNC, 0666);
        if (fd < 0 || dup2(fd, stream) < 0) fail(ST_IO, path);
        if (fd != stream) close(fd);
    }
}

static sigset_t set_of(int one, int other)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, one);
    sigaddset(&set, other);
    return set;
}

/* Waits for the forked command, and writes its exit code to the client. If the server gets SIGTERM or ABORT_SIGNAL
 * meanwhile, it ends the command and then exits itself, without writing a code. */
static void see_to_end(pid_t pid)
{
    sigset_t watched = set_of(SIGTERM, ABORT_SIGNAL);
    sigaddset(&watched, SIGCHLD);
    struct child_exit end;
    int ending = 0;
    while (!child_poll(pid, &end)) {
        const int number = sigwaitinfo(&watched, NULL);
        if (number != SIGTERM && number != ABORT_SIGNAL) continue;
        ending = number;
        kill(pid, number == SIGTERM ? SIGTERM : SIGKILL);
    }
    if (ending) _exit(128 + ending);
    dprintf(STDERR_FILENO, "%c%s%d\n", '\0', end_mark, end.signal ? -end.signal : end.code);
}

void fork_server_serve_if_asked(int *argc, char ***argv)
{
    if (*argc != 2 || strcmp((*argv)[1], option) != 0) return;
    FILE *requests = fdopen(dup(STDIN_FILENO), "r");
    if (!requests) fail(ST_IO, "standard input");
    const pid_t server = getpid();
    const sigset_t endings = set_of(SIGTERM, ABORT_SIGNAL);
    sigset_t all, inherited;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &inherited);
    /* The client may have ignored signals, which the server inherits. Without SIGCHLD, no command would have an exit
     * code. */
    signal(SIGCHLD, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    signal(ABORT_SIGNAL, SIG_DFL);
    client = getppid();
    for (;;) {
        sigprocmask(SIG_UNBLOCK, &endings, NULL);
        char **fields = read_request(requests, argc);
        sigprocmask(SIG_BLOCK, &endings, NULL);
        const pid_t pid = fork();
        if (pid < 0) fail(ST_NOMEM, "cannot start a process");
        if (!pid) {
            sigprocmask(SIG_SETMASK, &inherited, NULL);
            fclose(requests);
            enter_command(fields, server);
            *argv = fields + WORDS;
            return;
        }
        see_to_end(pid);
        for (char **field = fields; *field; field++) free(*field);
        mem_free(fields);
    }
}

pid_t fork_server_caller(void)
{
    return client ? client : getppid();
}

/* ---- a client ---- */

static enum status start_server(struct fork_server *s, struct error *err)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return error_set(err, ST_NOINPUT, "cannot make a socket: %s", strerror(errno));
    const struct child_spec spec = {.argv = (const char *const[]){"mtps", option, NULL},
                                    .program = CHILD_SELF,
                                    .in = {.fd = ends[1]},
                                    .errors = {.fd = ends[1]},
                                    .death_signal = ABORT_SIGNAL,
                                    .restored = ABORT_SIGNAL};
    const enum status st = child_start(&spec, &s->pid, err);
    const int why = errno;
    close(ends[1]);
    s->socket = ends[0];
    if (st != ST_OK) close(ends[0]);
    errno = why;
    return st;
}

enum status fork_server_begin(struct fork_server *s, const char *const *argv, const char *input, const char *output,
                              struct error *err)
{
    struct buffer request = {0};
    size_t n = 0;
    s->code = status_exit_code(ST_INTERNAL);
    if (!s->pid) TRY(start_server(s, err));
    while (argv[n]) n++;
    const char *const fields[WORDS] = {"", input, output, "/dev/null"};
    buffer_printf(&request, "%zu", n);
    buffer_add(&request, "", 1);
    for (size_t i = 0; i < WORDS + n; i++) {
        const char *field = i < WORDS ? fields[i] : argv[i - WORDS];
        buffer_add(&request, field, strlen(field) + 1);
    }
    s->is_busy = !request.failed && full_write(s->socket, request.text, request.n, FULL_IO_NEXT) == request.n;
    buffer_close(&request);
    if (!s->is_busy) fork_server_stop(s); /* sending failed, so the command counts as failed */
    return ST_OK;
}

void fork_server_wait(struct fork_server *s, int milliseconds)
{
    char answer[32] = "";
    if (!s->is_busy || poll(&(struct pollfd){.fd = s->socket, .events = POLLIN}, 1, milliseconds) <= 0) return;
    /* The server's answer begins with a zero byte. Text before it, such as a warning of the dynamic loader, is
     * skipped. */
    if (read(s->socket, answer, 1) == 1 && *answer) return;
    const ssize_t n = read(s->socket, answer, sizeof answer - 1);
    s->is_busy = false;
    if (n >= (ssize_t)sizeof end_mark)
        s->code = (int)strtol(answer + strlen(end_mark), NULL, 10);
    else
        fork_server_stop(s); /* the server has died */
}

void fork_server_stop(struct fork_server *s)
{
    if (!s->pid) return;
    kill(s->pid, ABORT_SIGNAL);
    close(s->socket);
    child_wait(s->pid);
    *s = (struct fork_server){.code = s->code};
}

#include "common/base/os/child.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/background.h"

enum { NOT_STARTED = 127, MOST_FDS = 1 << 16 };

/* ---- in the child ----
 * Until exec it shares the parent's memory (vfork), so it makes system calls and nothing
 * else. posix_spawn() works alike but has no death signal and no limit of processor time. */

static bool redirect(const struct child_stream *s, int to)
{
    int writing = O_WRONLY | O_CREAT | (s->append ? O_APPEND : O_TRUNC);
    if (!s->path) return s->fd <= 0 || dup2(s->fd, to) >= 0;
    int fd = open(s->path, to == STDIN_FILENO ? O_RDONLY : writing, 0666);
    if (fd < 0 || fd == to) return fd == to;
    return dup2(fd, to) >= 0 && close(fd) == 0;
}

static void close_other_fds(void)
{
#ifdef SYS_close_range
    if (syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0) == 0) return;
#endif
    /* Linux before 5.9 has no close_range(). */
    for (int fd = STDERR_FILENO + 1; fd < MOST_FDS; fd++) close(fd);
}

static void set_action(int number, void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler};
    if (number) sigaction(number, &action, NULL);
}

/* Sets the child's signal actions and mask. A handler of the parent must not run here, where it would change the
 * parent's memory. */
static void set_signals(const struct child_spec *spec, const sigset_t *inherited)
{
    struct sigaction action;
    for (int number = 1; number < NSIG; number++)
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler != SIG_IGN && action.sa_handler != SIG_DFL)
            set_action(number, SIG_DFL);
    set_action(SIGPIPE, SIG_DFL);
    set_action(spec->restored, SIG_DFL);
    for (size_t i = 0; i < sizeof spec->ignored / sizeof *spec->ignored; i++) set_action(spec->ignored[i], SIG_IGN);
    pthread_sigmask(SIG_SETMASK, spec->mask ? spec->mask : inherited, NULL);
}

/* Executes the program in the child. Returns only on a failure, with errno set. */
static void execute(const struct child_spec *spec, pid_t parent, const sigset_t *mask)
{
    const struct rlimit cpu = {spec->cpu_seconds, spec->cpu_seconds};
    if (spec->own_group) setpgid(0, 0);
    if (spec->cpu_seconds) setrlimit(RLIMIT_CPU, &cpu);
    if (spec->death_signal) {
        prctl(PR_SET_PDEATHSIG, spec->death_signal);
        /* A parent that has died already will not trigger spec->death_signal, so the child ends itself. */
        if (getppid() != parent) _exit(NOT_STARTED);
    }
    if (!redirect(&spec->in, STDIN_FILENO) || !redirect(&spec->out, STDOUT_FILENO) ||
        !redirect(&spec->errors, STDERR_FILENO))
        return;
    if (spec->close_other_fds) close_other_fds();
    if (spec->keep_fd > 0) fcntl(spec->keep_fd, F_SETFD, 0);
    set_signals(spec, mask);
    execvpe(spec->program ? spec->program : spec->argv[0], (char *const *)spec->argv,
            spec->environment ? (char *const *)spec->environment : environ);
}

/* ---- in the parent ---- */

static enum status not_started(const struct child_spec *spec, int why, struct error *err)
{
    const char *name = spec->argv[0];
    const int shown = (int)strcspn(name, "="); /* the value of a variable may be a password */
    error_set(err, ST_NOINPUT, "the command '%.*s%s' cannot be started: %s", shown, name, name[shown] ? "=..." : "",
              strerror(why));
    if (name[shown]) error_hint(err, ST_NOINPUT, "no shell runs the command, so begin it with `env` to set a variable");
    errno = why;
    return ST_NOINPUT;
}

enum status child_start(const struct child_spec *spec, pid_t *pid, struct error *err)
{
    assert(spec->argv && spec->argv[0]);
    assert(!spec->close_other_fds || spec->keep_fd <= 0);
    volatile int failure = 0; /* the child process writes its errno here */
    const pid_t parent = getpid();
    sigset_t all, mask;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &mask);
    const sigset_t *outer = background_outer_mask();
    // NOLINTBEGIN(clang-analyzer-security.insecureAPI.vfork,clang-analyzer-unix.Vfork)
    pid_t started = vfork();
    if (started == 0) {
        execute(spec, parent, outer ? outer : &mask);
        failure = errno;
        _exit(NOT_STARTED);
    }
    // NOLINTEND(clang-analyzer-security.insecureAPI.vfork,clang-analyzer-unix.Vfork)
    int why = started < 0 ? errno : failure;
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    if (why && started > 0) child_wait(started);
    if (why) return not_started(spec, why, err);
    *pid = started;
    return ST_OK;
}

enum status child_start_piped(const struct child_spec *spec, pid_t *pid, int *output, struct error *err)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC)) return not_started(spec, errno, err);
    struct child_spec piped = *spec;
    piped.out = (struct child_stream){.fd = ends[1]};
    enum status st = child_start(&piped, pid, err);
    close(ends[1]);
    if (st == ST_OK)
        *output = ends[0];
    else
        close(ends[0]);
    return st;
}

static bool reap(pid_t pid, int options, struct child_exit *end)
{
    assert(pid > 0);
    int state = 0;
    pid_t got;
    while ((got = waitpid(pid, &state, options)) < 0 && errno == EINTR) continue;
    if (got == 0) return false;
    if (got < 0)
        *end = (struct child_exit){.code = NOT_STARTED};
    else if (WIFSIGNALED(state))
        *end = (struct child_exit){128 + WTERMSIG(state), WTERMSIG(state)};
    else
        *end = (struct child_exit){.code = WEXITSTATUS(state)};
    return true;
}

struct child_exit child_wait(pid_t pid)
{
    struct child_exit end = {0};
    reap(pid, 0, &end);
    return end;
}

bool child_poll(pid_t pid, struct child_exit *end)
{
    return reap(pid, WNOHANG, end);
}

enum status child_check(struct child_exit end, const char *name, enum status failure, struct error *err)
{
    if (end.signal)
        return error_set(err, failure, "the command '%s' was ended by signal %d (%s)", name, end.signal,
                         strsignal(end.signal));
    if (end.code) return error_set(err, failure, "the command '%s' failed with exit code %d", name, end.code);
    return ST_OK;
}

#include "cli/launch/container.h"

#include <assert.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/launch/daemon_guard.h"
#include "cli/launch/processes.h"
#include "common/base/clock.h"
#include "common/base/os/child.h"

enum { POLL_MS = 250 };
/* After the ranks have ended, an ssh session needs a moment to deliver their last lines and its exit code. */
static const double LOGOUT_S = 5;

static bool owns_container;

/* Reaps all children that have ended. True if `awaited` was among them. */
static bool reap(pid_t awaited, int *code)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != awaited) continue;
        *code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        return true;
    }
    return false;
}

static _Noreturn void act_as_init(pid_t child, const sigset_t *blocked)
{
    int code;
    while (!reap(child, &code)) {
        siginfo_t info;
        int sig = sigwaitinfo(blocked, &info);
        if (sig < 0 || sig == SIGCHLD) continue;
        /* A terminal sends Ctrl-C to the child too, but a hangup only to us. */
        if (info.si_code != SI_KERNEL || sig == SIGHUP) kill(child, sig);
    }
    _exit(code);
}

void container_leave_process_1(void)
{
    if (getpid() != 1) return;
    owns_container = true;
    sigset_t all, before;
    sigfillset(&all);
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_BLOCK, &all, &before);
    pid_t child = fork();
    if (child > 0) act_as_init(child, &all);
    sigprocmask(SIG_SETMASK, &before, NULL);
}

static bool is_guard(pid_t pid)
{
    static const char arguments[] = "launch\0--guard";
    char path[64], words[4096] = "";
    snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    FILE *f = fopen(path, "re");
    if (!f) return false;
    size_t n = fread(words, 1, sizeof words - 1, f), program = strlen(words) + 1;
    fclose(f);
    return n >= program + sizeof arguments && memcmp(words + program, arguments, sizeof arguments) == 0;
}

/* Whether process `pid` supervises an mpirun daemon (daemon_guard.h) that would be killed when our own process,
 * `self`, ends. Its job should then be stopped first. If `self` is a container's main process, that holds for all
 * such supervisors in the container, and otherwise only for descendants of `self`. */
static bool is_our_guard(pid_t pid, pid_t self)
{
    if (!is_guard(pid)) return false;
    while (!owns_container && pid && pid != self) pid = processes_parent(pid);
    return pid != 0;
}

/* Asks our jobs to stop, and waits for them. The request is repeated, because a login may still be starting its
 * ranks. */
static void stop_jobs(void)
{
    for (double seen_at = clock_seconds();; poll(NULL, 0, POLL_MS)) {
        if (processes_signal(is_our_guard, getpid(), DAEMON_GUARD_LEAVE))
            seen_at = clock_seconds();
        else if (!processes_signal_children(getpid(), 0) || clock_seconds() - seen_at > LOGOUT_S)
            return;
    }
}

enum status container_run_sshd(char **command, struct error *err)
{
    static const int signals[] = {SIGTERM, SIGINT, SIGHUP, SIGCHLD};
    assert(command[0]);
    sigset_t awaited, before;
    sigemptyset(&awaited);
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) sigaddset(&awaited, signals[i]);
    sigprocmask(SIG_BLOCK, &awaited, &before);
    daemon_guard_adopt_orphans(); /* so ssh sessions become our children when the ssh server ends */
    const struct child_spec spec = {
        .argv = (const char *const *)command, .own_group = true, .death_signal = SIGTERM, .mask = &before};
    pid_t server;
    TRY(child_start(&spec, &server, err));
    int code = 0, sig = SIGCHLD;
    while (sig == SIGCHLD && !reap(server, &code)) sigwait(&awaited, &sig);
    /* The ssh server ends first, so that the job's next attempt cannot choose this host. */
    if (sig != SIGCHLD) kill(server, SIGTERM);
    stop_jobs();
    if (sig != SIGCHLD) return error_set(err, ST_STOPPED, "stopped on request");
    error_set(err, ST_PEER, "--sshd: '%s' has ended with exit code %d", command[0], code);
    return error_hint(err, ST_PEER, "sshd needs -D to stay, and -e to print its errors");
}

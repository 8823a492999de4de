/* Supervising mpirun's daemon (daemon_guard.h). */
#include "cli/launch/daemon_guard.h"

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "cli/launch/processes.h"
#include "cli/launch/temporary_folder.h"
#include "common/base/os/child.h"

static const double LINGER_S = 5; /* how long a daemon may outlive its ranks */
enum { POLL_MS = 250, NOT_STARTED = 127 };

static void nap(void)
{
    nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
}

/* The most children that are remembered as older than mtps, and so are not killed with a job. A process keeps its
 * children across exec, such as the `tee` of `mtps launch ... 2> >(tee log)`, or whatever a script has started
 * before `exec mtps launch`. */
enum { MOST_INHERITED = 1024 };
static struct {
    pid_t v[MOST_INHERITED];
    size_t n;
    bool are_listed;
} inherited_children;

static bool note_inherited(pid_t pid, pid_t self)
{
    if (processes_parent(pid) == self && inherited_children.n < MOST_INHERITED)
        inherited_children.v[inherited_children.n++] = pid;
    return false;
}

static bool is_child_of_job(pid_t pid, pid_t self)
{
    for (size_t i = 0; i < inherited_children.n; i++)
        if (inherited_children.v[i] == pid) return false;
    return processes_parent(pid) == self;
}

void daemon_guard_adopt_orphans(void)
{
    if (!inherited_children.are_listed) processes_signal(note_inherited, getpid(), 0);
    inherited_children.are_listed = true;
    prctl(PR_SET_CHILD_SUBREAPER, 1);
}

size_t daemon_guard_count_children(void)
{
    return processes_signal(is_child_of_job, getpid(), 0);
}

void daemon_guard_kill_children(void)
{
    while (processes_signal(is_child_of_job, getpid(), SIGKILL)) nap();
    while (waitpid(-1, NULL, WNOHANG) > 0) {
    }
}

/* Sleeps like nap(), but returns one of the blocked signals that it awaits as soon as it comes. */
static int await_signal(void)
{
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, DAEMON_GUARD_LEAVE);
    return sigtimedwait(&awaited, NULL, &(struct timespec){.tv_nsec = POLL_MS * 1000000L});
}

static void announce_leaving(void)
{
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    fprintf(stderr, "warning: the host %s " DAEMON_GUARD_LEAVING "\n", host);
}

/* Waits for the daemon, and kills it if it outlives its ranks for too long. */
static int supervise(pid_t daemon)
{
    struct child_exit ended;
    struct children_watch ranks = {.parent = daemon};
    bool has_announced = false;
    while (!child_poll(daemon, &ended)) {
        bool leaves = await_signal() == DAEMON_GUARD_LEAVE;
        if (leaves && !has_announced) announce_leaving();
        has_announced |= leaves;
        /* If the host shuts down, asks the ranks to stop by a SIGTERM to all children of the daemon. Its other
         * children are remote shells, which block that signal. */
        if (leaves) processes_signal_children(daemon, SIGTERM);
        if (processes_childless_s(&ranks) > LINGER_S) kill(daemon, SIGKILL);
    }
    return ended.code;
}

int daemon_guard_run(char **argv)
{
    daemon_guard_adopt_orphans();
    /* The connection that started this supervisor may break before the job ends. */
    signal(SIGHUP, SIG_IGN);
    /* Blocks the signals that would otherwise kill this supervisor, which Slurm sends to all processes of a job. The
     * daemon inherits only the blocking of SIGTERM. */
    sigset_t own, inherited;
    sigemptyset(&inherited);
    sigaddset(&inherited, SIGTERM);
    own = inherited;
    sigaddset(&own, SIGUSR1);
    sigaddset(&own, SIGUSR2);
    sigaddset(&own, SIGCHLD);
    sigaddset(&own, DAEMON_GUARD_LEAVE);
    sigprocmask(SIG_BLOCK, &own, NULL);
    const struct child_spec spec = {
        .argv = (const char *const *)argv, .death_signal = SIGKILL, .mask = &inherited, .restored = SIGHUP};
    struct error err;
    pid_t pid;
    if (temporary_folder_provide(&err) != ST_OK || child_start(&spec, &pid, &err) != ST_OK) {
        fprintf(stderr, "error: %s\n", err.text);
        return NOT_STARTED;
    }
    int code = supervise(pid);
    daemon_guard_kill_children();
    return code;
}

/* Supervising mpirun's daemon (daemon_guard.h). Children are found through /proc. */
#include "cli/launch/daemon_guard.h"

#include <ctype.h>
#include <dirent.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/os/child.h"
#include "common/base/os/file.h"

static const double LINGER_S = 5; /* how long a daemon may outlive its ranks */
enum { POLL_MS = 250, NOT_STARTED = 127 };

static int parent_of(int pid)
{
    char path[64], state;
    int parent = 0;
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    FILE *f = fopen(path, "r");
    if (!f) return 0;
    /* The format is "pid (name) state parent". A zombie counts as no process. */
    if (fscanf(f, "%*d (%*[^)]) %c %d", &state, &parent) != 2 || state == 'Z') parent = 0;
    fclose(f);
    return parent;
}

/* Counts the living children of a process, and calls visit() for each unless it is NULL. */
static int children(int parent, void (*visit)(int pid))
{
    int n = 0;
    DIR *d = opendir("/proc");
    if (d)
        for (const struct dirent *e; (e = readdir(d));) {
            int pid = isdigit((unsigned char)e->d_name[0]) ? atoi(e->d_name) : 0;
            if (!pid || parent_of(pid) != parent) continue;
            n++;
            if (visit) visit(pid);
        }
    if (d) closedir(d);
    return n;
}

static void kill_child(int pid)
{
    kill(pid, SIGKILL);
}

static void nap(void)
{
    nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
}

void daemon_guard_adopt_orphans(void)
{
    prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void daemon_guard_kill_children(void)
{
    while (children(getpid(), kill_child)) {
        nap();
        while (waitpid(-1, NULL, WNOHANG) > 0) {
        }
    }
}

/* Sleeps like nap(), but wakes when a child ends. SIGCHLD must be blocked. */
static void await_child(void)
{
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    sigtimedwait(&child, NULL, &(struct timespec){.tv_nsec = POLL_MS * 1000000L});
}

/* Waits for the daemon, and kills it if it outlives its ranks for too long. */
static int supervise(pid_t daemon)
{
    struct child_exit ended;
    bool had_ranks = false;
    for (double last_seen = 0; !child_poll(daemon, &ended); await_child()) {
        if (children(daemon, NULL)) {
            had_ranks = true;
            last_seen = clock_seconds();
        }
        if (had_ranks && clock_seconds() - last_seen > LINGER_S) kill(daemon, SIGKILL);
    }
    return ended.code;
}

/* A login script or a scheduler may name a scratch disk that this host lacks. Open MPI's daemon
 * would then fail without naming the host. */
static void replace_unusable_tmpdir(void)
{
    const char *folder = getenv("TMPDIR");
    struct error err;
    if (!folder || !*folder) return;
    if (file_mkdirs(folder, &err) == ST_OK && access(folder, W_OK | X_OK) == 0) return;
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    fprintf(stderr,
            "warning: TMPDIR %s cannot be written on %s, so that host uses /tmp\n",
            folder, host);
    setenv("TMPDIR", "/tmp", 1);
}

int daemon_guard_run(char **argv)
{
    replace_unusable_tmpdir();
    daemon_guard_adopt_orphans();
    /* The connection that started the guard may break before the job ends. */
    signal(SIGHUP, SIG_IGN);
    /* Slurm sends these to the guard as it does to any task. */
    sigset_t own, inherited;
    sigemptyset(&inherited);
    sigaddset(&inherited, SIGTERM);
    own = inherited;
    sigaddset(&own, SIGUSR1);
    sigaddset(&own, SIGUSR2);
    sigaddset(&own, SIGCHLD);
    sigprocmask(SIG_BLOCK, &own, NULL);
    const struct child_spec spec = {.argv = (const char *const *)argv,
                                    .death_signal = SIGKILL,
                                    .mask = &inherited,
                                    .restored = SIGHUP};
    struct error err;
    pid_t pid;
    if (child_start(&spec, &pid, &err) != ST_OK) {
        fprintf(stderr, "error: %s\n", err.text);
        return NOT_STARTED;
    }
    int code = supervise(pid);
    daemon_guard_kill_children();
    return code;
}

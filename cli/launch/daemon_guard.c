#include "cli/launch/daemon_guard.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"

static const double LINGER = 5; /* s that a daemon may live without its ranks */
enum { LOOK_MS = 250, NOT_STARTED = 127 };

static int parent_of(int pid)
{
    char path[64], state;
    int parent = 0;
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    FILE *f = fopen(path, "r");
    if (!f) return 0;
    /* The name in parentheses may hold anything but ours, orted, has no blanks. */
    if (fscanf(f, "%*d (%*[^)]) %c %d", &state, &parent) != 2 || state == 'Z') parent = 0;
    fclose(f);
    return parent;
}

/* Calls visit for every living child of a process; gives their number. */
static int children(int parent, void (*visit)(int pid))
{
    int n = 0;
    DIR *d = opendir("/proc");
    for (const struct dirent *e; d && (e = readdir(d));) {
        int pid = isdigit((unsigned char)e->d_name[0]) ? atoi(e->d_name) : 0;
        if (!pid || parent_of(pid) != parent) continue;
        n++;
        if (visit) visit(pid);
    }
    if (d) closedir(d);
    return n;
}

static void end(int pid)
{
    kill(pid, SIGKILL);
}

static void nap(void)
{
    nanosleep(&(struct timespec){.tv_nsec = LOOK_MS * 1000000L}, NULL);
}

void guard_adopt(void)
{
    prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void guard_end_all(void)
{
    while (children(getpid(), end)) {
        nap();
        while (waitpid(-1, NULL, WNOHANG) > 0) {
        }
    }
}

/* Until the daemon has ended. */
static int watch(pid_t daemon)
{
    bool had_ranks = false;
    double last = clock_seconds();
    for (int how = 0;; nap()) {
        if (waitpid(daemon, &how, WNOHANG) == daemon)
            return WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
        if (children(daemon, NULL)) {
            had_ranks = true;
            last = clock_seconds();
        }
        if (had_ranks && clock_seconds() - last > LINGER) kill(daemon, SIGKILL);
    }
}

int guard_run(char **argv)
{
    guard_adopt();
    signal(SIGHUP,
           SIG_IGN); /* the connection that started this may break before the job ends */
    pid_t pid = fork();
    if (pid < 0) return NOT_STARTED;
    if (!pid) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        signal(SIGHUP, SIG_DFL);
        signal(SIGPIPE, SIG_DFL);
        execvp(argv[0], argv);
        fprintf(stderr, "error: %s cannot be started\n", argv[0]);
        _exit(NOT_STARTED);
    }
    int code = watch(pid);
    guard_end_all();
    return code;
}

#include "cli/launch/rank_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/launch/processes.h"
#include "common/base/containers/array.h"
#include "common/base/mem.h"

/* mpirun closes inherited files, so ranks open the pipe by its path in /proc. */
#define VARIABLE "MTPS_RANK_WATCH"
#define PROC "/proc/"

/* A rank's message on the pipe. A write of this size is atomic. */
struct report {
    pid_t pid;
    int code; /* the rank's exit code; -1: the rank has just begun */
};

enum status rank_watch_open(struct rank_watch *w, struct error *err)
{
    char path[64];
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK))
        return error_set(err, ST_INTERNAL, "the ranks cannot be watched: %s", strerror(errno));
    close(ends[1]);
    *w = (struct rank_watch){.fd = ends[0], .code = -1};
    snprintf(path, sizeof path, PROC "%d/fd/%d", (int)getpid(), w->fd);
    setenv(VARIABLE, path, 1);
    return ST_OK;
}

void rank_watch_poll(struct rank_watch *w)
{
    struct report r;
    ssize_t n;
    while ((n = read(w->fd, &r, sizeof r)) == sizeof r) {
        w->n_done += r.code >= 0;
        if (r.code > w->code) w->code = r.code;
        if (r.code < 0 && ARRAY_RESERVE(w->ranks, w->capacity, w->n + 1)) w->ranks[w->n++] = r.pid;
    }
    w->has_ranks = n != 0 && w->n_done < w->n;
}

/* Whether the process descends from ours. The id of a rank that has ended may belong to another process by now. */
static bool is_descendant(pid_t pid)
{
    while (pid > 0 && pid != getpid()) pid = processes_parent(pid);
    return pid > 0;
}

void rank_watch_signal(const struct rank_watch *w, int number)
{
    for (size_t i = 0; i < w->n; i++)
        if (is_descendant(w->ranks[i])) kill(w->ranks[i], number);
}

void rank_watch_close(struct rank_watch *w)
{
    close(w->fd);
    mem_free(w->ranks);
}

/* ---- in a rank ---- */

static int to_watcher = -1; /* the pipe to the watcher; open until the process ends */

static bool tell(int code)
{
    const struct report r = {getpid(), code};
    return to_watcher >= 0 && write(to_watcher, &r, sizeof r) == sizeof r;
}

pid_t rank_watch_join(void)
{
    const char *path = getenv(VARIABLE);
    if (!path || strncmp(path, PROC, strlen(PROC)) != 0) return 0;
    to_watcher = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    return tell(-1) ? (pid_t)strtol(path + strlen(PROC), NULL, 10) : 0;
}

void rank_watch_leave(int code)
{
    tell(code);
}

#include "cli/launch/processes.h"

#include <assert.h>
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"

static const double SEARCH_PAUSE_S = 0.2;

pid_t processes_parent(pid_t pid)
{
    char path[64], line[256];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    FILE *f = fopen(path, "re");
    if (!f) return 0;
    /* The format is "pid (name) state parent". */
    const char *rest = fgets(line, sizeof line, f) ? strrchr(line, ')') : NULL;
    fclose(f);
    if (!rest || strlen(rest) < strlen(") S 1") || rest[2] == 'Z') return 0;
    return (pid_t)strtol(rest + strlen(") S"), NULL, 10);
}

/* Gives the next process in the listing of /proc, or 0 at its end. */
static pid_t next_process(DIR *all)
{
    for (const struct dirent *entry; (entry = readdir(all));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0) return pid;
    }
    return 0;
}

size_t processes_signal(bool (*is_chosen)(pid_t pid, pid_t relative), pid_t relative, int sig)
{
    size_t n = 0;
    DIR *all = opendir("/proc");
    if (!all) return 0;
    for (pid_t pid; (pid = next_process(all));) {
        if (!is_chosen(pid, relative)) continue;
        n++;
        kill(pid, sig);
    }
    closedir(all);
    return n;
}

static bool is_child(pid_t pid, pid_t parent)
{
    return processes_parent(pid) == parent;
}

size_t processes_signal_children(pid_t parent, int sig)
{
    assert(parent > 0);
    return processes_signal(is_child, parent, sig);
}

static bool is_watched(const struct children_watch *w, pid_t pid)
{
    const pid_t parent = processes_parent(pid);
    if (!parent) return false;
    return parent == w->parent || (w->group && getpgid(parent) == w->group && getpgid(pid) != w->group);
}

/* Gives a live child, or 0 if there is none. */
static pid_t find_child(const struct children_watch *w)
{
    DIR *all = opendir("/proc");
    if (!all) return 0;
    pid_t pid;
    do pid = next_process(all);
    while (pid && !is_watched(w, pid));
    closedir(all);
    return pid;
}

/* Finding a child reads /proc for every process of the host, so the child found is remembered until it exits. */
double processes_childless_s(struct children_watch *w)
{
    const double now = clock_seconds();
    if (w->child && !is_watched(w, w->child)) w->child = 0;
    if (!w->child && now - w->searched_at > SEARCH_PAUSE_S) {
        w->child = find_child(w);
        w->searched_at = now;
        if (w->child && w->group) w->parent = processes_parent(w->child);
    }
    if (w->child) w->seen_at = now;
    return w->child || !w->seen_at || !processes_parent(w->parent) ? 0 : now - w->seen_at;
}

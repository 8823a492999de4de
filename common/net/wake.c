/* MPI does not expose its sockets, so they are found in /proc/self/fd. */
#include "common/net/wake.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MAX_EVENTS = 256 }; /* events or wake-ups that one call consumes */

void wake_open(struct wake *w)
{
    w->readable = epoll_create1(EPOLL_CLOEXEC);
    w->writable = epoll_create1(EPOLL_CLOEXEC);
    if (pipe2(w->pipe, O_CLOEXEC | O_NONBLOCK)) w->pipe[0] = w->pipe[1] = -1;
}

void wake_close(struct wake *w)
{
    const int all[] = {w->readable, w->writable, w->pipe[0], w->pipe[1]};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (all[i] >= 0) close(all[i]);
}

/* Adds a socket to an epoll set, which it leaves when its owner closes it. */
static bool watch(int set, int fd, uint32_t events)
{
    struct epoll_event e = {.events = events};
    return epoll_ctl(set, EPOLL_CTL_ADD, fd, &e) == 0 || errno == EEXIST;
}

uint64_t wake_watch_sockets(struct wake *w)
{
    uint64_t bytes = 0;
    DIR *open_files = opendir("/proc/self/fd");
    if (!open_files) return 0;
    for (const struct dirent *e; (e = readdir(open_files));) {
        int fd = (int)strtol(e->d_name, NULL, 10);
        struct tcp_info info = {0};
        socklen_t size = sizeof info;
        if (fd <= STDERR_FILENO || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size)) continue;
        if (watch(w->readable, fd, EPOLLIN) && watch(w->writable, fd, EPOLLOUT | EPOLLET))
            bytes += info.tcpi_bytes_received;
    }
    closedir(open_files);
    return bytes;
}

enum { READABLE, WRITABLE, PIPE, ALARM, SOURCES };

static bool await(const struct wake *w, int alarm, double seconds, struct pollfd v[SOURCES])
{
    v[READABLE] = (struct pollfd){.fd = w->readable, .events = POLLIN};
    v[WRITABLE] = (struct pollfd){.fd = w->writable, .events = POLLIN};
    v[PIPE] = (struct pollfd){.fd = w->pipe[0], .events = POLLIN};
    v[ALARM] = (struct pollfd){.fd = alarm, .events = POLLIN};
    struct timespec limit = {.tv_sec = (time_t)seconds};
    limit.tv_nsec = (long)(1e9 * (seconds - (double)limit.tv_sec));
    return ppoll(v, SOURCES, &limit, NULL) > 0;
}

void wake_listen(const struct wake *w, int alarm, double seconds)
{
    struct pollfd v[SOURCES];
    (void)await(w, alarm, seconds, v);
}

bool wake_sleep(struct wake *w, double seconds)
{
    struct pollfd v[SOURCES];
    if (!await(w, -1, seconds, v)) return false;
    struct epoll_event events[MAX_EVENTS];
    char calls[MAX_EVENTS];
    if (v[WRITABLE].revents) epoll_wait(w->writable, events, MAX_EVENTS, 0);
    while (v[PIPE].revents && read(w->pipe[0], calls, MAX_EVENTS) == MAX_EVENTS) {
    }
    return true;
}

int wake_connect(long pid, int their_pipe)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/fd/%d", pid, their_pipe);
    /* Opening the pipe for reading too avoids SIGPIPE when the other process has ended. */
    return open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
}

void wake_up(int connected)
{
    ssize_t written = write(connected, "", 1);
    (void)written; /* ignored: if the pipe is full, its reader wakes anyway */
}

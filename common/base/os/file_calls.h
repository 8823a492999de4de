/* The calls of file systems that this process is in, so that long_wait.h can name a file whose
 * server does not answer. Any thread may call these functions, but no signal handler. */
#ifndef MTPS_BASE_OS_FILE_CALLS_H
#define MTPS_BASE_OS_FILE_CALLS_H

#include <limits.h>
#include <stdbool.h>

/* A running call of a file system. It lives on the caller's stack. The caller sets `path` or `fd`, and leaves the
 * rest zero. */
struct file_call {
    const char *path;
    int fd;
    unsigned ticks;
    bool is_listed;
    struct file_call *older;
};

/* Mark the beginning and the end of a call. Both keep errno, and take no lock unless calls are recorded. */
void file_calls_begin(struct file_call *call);
void file_calls_end(struct file_call *call);

/* Turns the recording of calls on or off. It is off at first. */
void file_calls_record(bool on);
/* Ages every running file system call, such as open() or read(), by one tick of the caller's timer. Returns the age
 * of the oldest in ticks, or 0 if none is running, and writes the path of its file. Reads of pipes and sockets do
 * not count. */
unsigned file_calls_tick(char path[PATH_MAX]);

#endif

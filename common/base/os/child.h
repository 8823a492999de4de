/* Child processes: the one way in which mtps starts a program and learns how it ended.
 * No shell is involved. Starting does not copy the parent's memory, so a rank with large
 * tables and many threads may do it. */
#ifndef MTPS_BASE_OS_CHILD_H
#define MTPS_BASE_OS_CHILD_H

#include <signal.h>
#include <stdbool.h>
#include <sys/types.h>

#include "common/base/status.h"

#define CHILD_SELF "/proc/self/exe" /* as child_spec.program: mtps itself */

/* One standard stream of a child. With all fields zero it is the parent's. */
struct child_stream {
    const char *path; /* a file to open; an output is created, or emptied */
    bool append;      /* the output at path is not emptied */
    int fd;           /* if above 0, a descriptor to use in place of `path`; STDOUT_FILENO: the child's stdout */
};

/* Describes a child process to start. Fields that are zero change nothing, but SIGPIPE always has its default
 * action. */
struct child_spec {
    const char *const *argv;        /* ends with NULL */
    const char *program;            /* NULL: argv[0], searched for in PATH */
    const char *const *environment; /* ends with NULL; NULL: the parent's */
    struct child_stream in, out, errors;
    bool close_other_fds; /* close even the descriptors without FD_CLOEXEC, such as MPI's */
    int keep_fd;          /* a descriptor that the child keeps in spite of FD_CLOEXEC */
    bool own_group;       /* a process group of its own: Ctrl-C does not reach it */
    int death_signal;     /* sent to the child when the thread that started it ends */
    unsigned cpu_seconds; /* the child is killed after so much processor time */
    const sigset_t *mask; /* the child's blocked signals; NULL: the caller's (see background.h) */
    int ignored[2];       /* signals that the child begins by ignoring, until it installs its handlers */
    int restored;         /* a signal that the parent ignores and the child must not */
};

/* How a child ended. */
struct child_exit {
    int code;   /* as a shell gives it: the exit code, or 128 + signal */
    int signal; /* the signal that killed the child, or 0 */
};

/* Starts a child process. On ST_NOINPUT the program was not started and errno says why. Otherwise child_wait() or
 * child_poll() must see its end. */
enum status child_start(const struct child_spec *spec, pid_t *pid, struct error *err) MUST_USE;

/* Like child_start(), with the child's standard output in a pipe; the caller closes *output. */
enum status child_start_piped(const struct child_spec *spec, pid_t *pid, int *output, struct error *err) MUST_USE;

/* Waits for the end. A child whose exit status cannot be had counts as failed, with 127. */
struct child_exit child_wait(pid_t pid);
/* Checks without waiting whether the child has ended. Returns false while it runs. */
bool child_poll(pid_t pid, struct child_exit *end) MUST_USE;

/* ST_OK for exit code 0. Else `failure`, with "the command 'NAME' failed with exit code N"
 * or the signal. */
enum status child_check(struct child_exit end, const char *name, enum status failure, struct error *err) MUST_USE;

#endif

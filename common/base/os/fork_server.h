/* A fork server runs commands of mtps one after another, each in a copy of itself. Loading the program's libraries
 * takes longer than a small command, and a server does that only once.
 *
 * The server passes SIGTERM on to the running command, and ends after it. SIGALRM kills the command and ends the
 * server. All other signals are blocked. A command is killed if its server dies.
 *
 * `mtps --fork-server` reads requests from standard input. A request is a series of texts that each end with a zero
 * byte: the number of words, the working directory, the files for the three standard streams, and the words from the
 * program's name on. An empty directory or file leaves the server's own. When the command has ended, the server writes
 * a zero byte, "exit CODE" and a line end to its standard error. CODE is negative for a signal.
 * serve/python/mtps/processes.py is the other client. */
#ifndef MTPS_BASE_OS_FORK_SERVER_H
#define MTPS_BASE_OS_FORK_SERVER_H

#include <stdbool.h>
#include <sys/types.h>

#include "common/base/status.h"

/* Runs the fork server if the command line asks for that, and then returns only in a forked child, with the command
 * line that the child is to run. main() calls it first, before any thread starts. */
void fork_server_serve_if_asked(int *argc, char ***argv);
/* The process that has started this command: the fork server's client, or else the parent. */
pid_t fork_server_caller(void);

/* A client's handle of a fork server. A zeroed struct has started none yet. Not thread-safe. */
struct fork_server {
    pid_t pid;
    int socket;
    bool is_busy; /* a command is running */
    int code;     /* the exit code of the last command */
};

/* Begins a command, and first starts the server if there is none. The command reads the file `input` and writes
 * the file `output`, and its messages are discarded. On ST_NOINPUT nothing was started, and errno says why. */
enum status fork_server_begin(struct fork_server *s, const char *const *argv, const char *input, const char *output,
                              struct error *err) MUST_USE;
/* Waits at most so many milliseconds for the end of the command. It may return earlier with is_busy still set. */
void fork_server_wait(struct fork_server *s, int milliseconds);
/* Kills the server and a running command, and waits for both. A later command starts another server. */
void fork_server_stop(struct fork_server *s);

#endif

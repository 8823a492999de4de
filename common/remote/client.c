#include "common/remote/client.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/os/child.h"
#include "common/base/work.h"
#include "common/remote/azure_keys.h"
#include "common/remote/environment.h"
#include "common/remote/rclone_log.h"

#define INSTALL_HINT                                                                                                   \
    "install rclone 1.68 or newer from rclone.org or conda-forge, and put it on the "                                  \
    "PATH "                                                                                                            \
    "or name it in MTPS_RCLONE"

enum {
    START_SECONDS = 120,
    MOST_WORDS = 12,
    LONGEST_TEMP_FOLDER = 64 /* the path of a socket has at most 107 bytes */
};

static struct {
    pthread_mutex_t lock; /* guards all fields; the thread that runs rclone writes its results meanwhile */
    struct background keeper;
    char folder[LONGEST_TEMP_FOLDER + 16];
    struct sockaddr_un socket;
    int socket_handle; /* the socket's file, kept open to connect through /proc after it is unlinked; or -1 */
    atomic_bool has_worked;

    /* The fields from here on are written by the thread that keeps rclone running. */
    atomic_bool has_ended;
    _Atomic pid_t pid;
    int start_error; /* an errno value */
} rclone = {.lock = PTHREAD_MUTEX_INITIALIZER, .socket_handle = -1};

static const char *program(void)
{
    const char *named = getenv("MTPS_RCLONE");
    return named && *named ? named : "rclone";
}

const char *rclone_temp_folder(void)
{
    const char *const folders[] = {getenv("TMPDIR"), "/tmp", "/dev/shm"};
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
        if (folders[i] && folders[i][0] == '/' && strlen(folders[i]) <= LONGEST_TEMP_FOLDER &&
            access(folders[i], W_OK | X_OK) == 0)
            return folders[i];
    return "/tmp";
}

/* ---- processes ---- */

static enum status spawn(const char *const *argv, const char *const *environment, int output, int log, pid_t *pid)
{
    sigset_t none;
    sigemptyset(&none);
    const struct child_spec spec = {.argv = argv,
                                    .environment = environment,
                                    .in = {.path = "/dev/null"},
                                    .out = {.path = output ? NULL : "/dev/null", .fd = output},
                                    .errors = {.fd = log},
                                    .close_other_fds = true,
                                    .own_group = true,
                                    .death_signal = SIGKILL,
                                    .mask = &none};
    return child_start(&spec, pid, NULL);
}

int rclone_spawn(const char *const *words, int output, int log, pid_t *pid)
{
    const char *const usual[] = {"--ask-password=false", "--contimeout=10s",
                                 /* Without this option, a listing costs one more request for each object. */
                                 "--use-server-modtime",
                                 /* rclone need not read ahead, because the callers do. */
                                 "--buffer-size=0",
                                 /* rclone tells some causes of failures only at the level DEBUG. */
                                 "--log-level=DEBUG", getenv("RCLONE_TIMEOUT") ? NULL : "--timeout=30s", NULL};
    const char *argv[1 + MOST_WORDS + sizeof usual / sizeof *usual] = {program()};
    size_t n = 0;
    for (; words[n]; n++) {
        assert(n < MOST_WORDS);
        argv[1 + n] = words[n];
    }
    memcpy(argv + 1 + n, usual, sizeof usual);
    struct arena arena = {0};
    const char *azure[AZURE_REMOTE_ENTRIES];
    azure_remote_entries(azure, &arena);
    const char **environment = rclone_environment(azure, &arena);
    int why = ENOMEM;
    if (arena_status(&arena, "rclone's environment", NULL) == ST_OK)
        why = spawn(argv, environment, output, log, pid) == ST_OK ? 0 : errno;
    arena_close(&arena);
    return why;
}

enum status rclone_explain_start(int why, struct error *err)
{
    const bool may_pass = rclone.has_worked || why == EAGAIN || why == ENOMEM || why == EMFILE;
    const enum status st = may_pass ? ST_IO : ST_USAGE;
    error_set(err, st, "an address needs the program rclone, but '%s' cannot be started: %s", program(), strerror(why));
    return error_hint(err, st, INSTALL_HINT);
}

/* ---- the keeper ----
 * A child's death signal comes when the thread that started it ends, so rclone has a thread that
 * lives as long as it does. */

/* Starts the rclone process that this process's requests share. Returns an errno value, or 0. */
static int start_process(int log, pid_t *pid)
{
    char listen[sizeof rclone.socket.sun_path + 32];
    snprintf(listen, sizeof listen, "--rc-addr=unix://%s", rclone.socket.sun_path);
    const char *const words[] = {"rcd", listen, "--rc-no-auth", "--rc-serve",
                                 /* These two options make rclone discard the result of each request after a second.
                                  * By default it keeps them all in memory for a minute. */
                                 "--rc-job-expire-duration=1s", "--rc-job-expire-interval=1s",
                                 /* Turns off the timeouts of rclone's server, which would drop a reply that takes
                                  * over an hour. exchange.c has time limits of its own. */
                                 "--rc-server-read-timeout=0", "--rc-server-write-timeout=0",
                                 /* mtps repeats failed requests itself, so that it can count them and give them up. */
                                 "--low-level-retries=1", NULL};
    return rclone_spawn(words, 0, log, pid);
}

static void *keeper_main(void *unused)
{
    int log[2];
    pid_t pid = 0;
    work_stop_counting();
    if (pipe2(log, O_CLOEXEC)) {
        rclone.start_error = errno;
    } else {
        rclone.start_error = start_process(log[1], &pid);
        rclone.pid = pid;
        close(log[1]);
        rclone_log_read(log[0]);
        close(log[0]);
    }
    rclone.pid = 0;
    if (pid) child_wait(pid);
    rclone.has_ended = true;
    return unused;
}

/* ---- starting ---- */

static int dial(const struct sockaddr_un *to)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)to, sizeof *to) == 0) return fd;
    const int why = errno;
    close(fd);
    errno = why;
    return -1;
}

static bool answers(const struct sockaddr_un *at)
{
    int fd = dial(at);
    if (fd >= 0) close(fd);
    return fd >= 0;
}

static void remove_names(void)
{
    if (rclone.socket_handle < 0) unlink(rclone.socket.sun_path);
    rmdir(rclone.folder);
}

/* Unlinks rclone's socket file, so that nothing is left behind if this process is killed. Connections then go
 * through /proc/self/fd. Some sandboxes do not allow that, and there the file stays in its private folder. */
static void unname_socket(void)
{
    struct sockaddr_un unnamed = {.sun_family = AF_UNIX};
    int handle = open(rclone.socket.sun_path, O_PATH | O_CLOEXEC);
    if (handle < 0) return;
    snprintf(unnamed.sun_path, sizeof unnamed.sun_path, "/proc/self/fd/%d", handle);
    if (!answers(&unnamed)) {
        close(handle);
        return;
    }
    remove_names();
    rclone.socket = unnamed;
    rclone.socket_handle = handle;
}

static void forget_ended(void)
{
    background_join(&rclone.keeper);
    remove_names();
    if (rclone.socket_handle >= 0) close(rclone.socket_handle);
    rclone.socket_handle = -1;
}

static enum status explain_end(struct error *err)
{
    if (rclone.start_error) return rclone_explain_start(rclone.start_error, err);
    const enum status st = rclone.has_worked ? ST_IO : ST_USAGE;
    char last_line[RCLONE_CAUSE];
    rclone_log_last_line(last_line);
    error_set(err, st, "an address needs the program rclone, but '%s' ended at its start: %s", program(),
              *last_line ? last_line : "it gave no reason");
    return error_hint(err, st, INSTALL_HINT);
}

static bool await_socket(void)
{
    const double deadline = clock_seconds() + START_SECONDS;
    while (!rclone.has_ended) {
        if (answers(&rclone.socket)) return true;
        const pid_t pid = rclone.pid;
        if (pid && clock_seconds() > deadline) kill(-pid, SIGKILL);
        nanosleep(&(struct timespec){.tv_nsec = 4000000}, NULL);
    }
    return false;
}

static enum status start(struct error *err)
{
    snprintf(rclone.folder, sizeof rclone.folder, "%s/mtps-XXXXXX", rclone_temp_folder());
    if (!mkdtemp(rclone.folder)) {
        error_set(err, ST_USAGE, "rclone needs a temporary folder, but none can be made in %s: %s",
                  rclone_temp_folder(), strerror(errno));
        return error_hint(err, ST_USAGE, "set TMPDIR to a folder with a short path");
    }
    rclone.socket.sun_family = AF_UNIX;
    snprintf(rclone.socket.sun_path, sizeof rclone.socket.sun_path, "%s/rclone", rclone.folder);
    rclone.has_ended = false;
    enum status st = background_start(&rclone.keeper, "rclone", "the thread of rclone", keeper_main, NULL, err);
    if (st != ST_OK || !await_socket()) {
        forget_ended();
        return st != ST_OK ? st : explain_end(err);
    }
    rclone.has_worked = true;
    rclone_warn_of_withheld();
    unname_socket();
    return ST_OK;
}

enum status rclone_connect(int *fd, struct error *err)
{
    pthread_mutex_lock(&rclone.lock);
    if (rclone.keeper.running && rclone.has_ended) forget_ended();
    enum status st = rclone.keeper.running ? ST_OK : start(err);
    if (st == ST_OK && (*fd = dial(&rclone.socket)) < 0)
        st = error_set(err, ST_IO, "rclone does not answer: %s", strerror(errno));
    pthread_mutex_unlock(&rclone.lock);
    return st;
}

/* Starts the Python process that decodes Parquet, and passes connections to it. */
#include "data/raw/parquet/parquet_decoder.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/child.h"
#include "common/base/os/memory_use.h"
#include "common/base/text/raw_text.h"

/* The Python code that loads the decoder from standard input. The current folder holds data, so no module is
 * imported from it. */
static const char bootstrap[] = "# the Parquet decoder of mtps\n"
                                "import sys\n"
                                "sys.path[:] = filter(None, sys.path)\n"
                                "for word in sys.argv[1:]:\n"
                                "    name, size = word.split('=')\n"
                                "    module = sys.modules.setdefault(name, type(sys)(name))\n"
                                "    exec(sys.stdin.buffer.read(int(size)), vars(module))\n";

/* The decoder's modules, each after those that it imports. */
static const struct python_module {
    const char *name;
    const unsigned char *source;
    const size_t *bytes;
} modules[] = {
    {"mtps_infer._batches", batches_py, &batches_py_bytes},
    {"footer", footer_py, &footer_py_bytes},
    {"kept_types", kept_types_py, &kept_types_py_bytes},
    {"kept_values", kept_values_py, &kept_values_py_bytes},
    {"__main__", decoder_py, &decoder_py_bytes},
};
enum { N_MODULES = sizeof modules / sizeof *modules };

enum { NEXT = 'n', ABANDON = 'a' }; /* what the decoder is told during an answer */

struct parquet_connection {
    int socket, memory;
    char *mapped; /* [mapped_bytes] the shared memory, which the decoder extends */
    size_t mapped_bytes;
    bool answering, broken;
};

/* The Python process that decodes Parquet. There is only one, whatever the configurations, because importing pyarrow
 * takes longer than reading most files. */
static struct {
    pthread_mutex_t lock;
    pid_t pid;
    int control;                     /* the socket to the decoder; -1 if it is not running */
    struct parquet_connection *idle; /* a connection without a request, or NULL */
    bool stops_at_exit;
    size_t busy, most_busy;   /* connections with a request */
    uint64_t largest_process; /* the peak bytes of a connection's process */
} decoder = {.lock = PTHREAD_MUTEX_INITIALIZER, .control = -1};

/* ---- sockets ---- */

static bool read_all(int connection, void *to, size_t n)
{
    for (size_t done = 0; done < n;) {
        ssize_t got = recv(connection, (char *)to + done, n - done, MSG_WAITALL);
        if (got <= 0 && (got == 0 || errno != EINTR)) return false;
        if (got > 0) done += (size_t)got;
    }
    return true;
}

static bool send_all(int connection, const void *bytes, size_t n)
{
    for (size_t done = 0; done < n;) {
        ssize_t sent = send(connection, (const char *)bytes + done, n - done, MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR) return false;
        if (sent > 0) done += (size_t)sent;
    }
    return true;
}

/* Sends a few bytes together with one or two descriptors. */
static bool send_descriptors(int connection, void *bytes, size_t n, const int *fds, size_t n_fds)
{
    union {
        struct cmsghdr header;
        char space[CMSG_SPACE(2 * sizeof(int))];
    } control = {.space = {0}};
    struct iovec part = {bytes, n};
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_SPACE(n_fds * sizeof *fds)};
    control.header =
        (struct cmsghdr){.cmsg_len = CMSG_LEN(n_fds * sizeof *fds), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(&control.header), fds, n_fds * sizeof *fds);
    ssize_t sent;
    while ((sent = sendmsg(connection, &message, MSG_NOSIGNAL)) < 0 && errno == EINTR) {
    }
    return sent == (ssize_t)n;
}

static enum status cannot_connect(struct error *err)
{
    return error_set(err, ST_IO, "cannot connect to the Parquet decoder: %s", strerror(errno));
}

static enum status open_pair(int ends[2], struct error *err)
{
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) ? cannot_connect(err) : ST_OK;
}

/* ---- starting and stopping ---- */

static void disconnect(struct parquet_connection *c)
{
    if (!c) return;
    if (c->socket >= 0) close(c->socket);
    if (c->memory >= 0) close(c->memory);
    if (c->mapped) munmap(c->mapped, c->mapped_bytes);
    mem_free(c);
}

static void stop(void)
{
    disconnect(decoder.idle);
    if (decoder.control >= 0) {
        close(decoder.control);
        child_wait(decoder.pid);
    }
    decoder.idle = NULL;
    decoder.control = -1;
}

static void stop_at_exit(void)
{
    if (pthread_mutex_trylock(&decoder.lock)) return; /* no need to wait: the decoder ends when our socket closes */
    stop();
    pthread_mutex_unlock(&decoder.lock);
}

static enum status no_library(const char *python, const char *why, struct error *err)
{
    error_set(err, ST_NOINPUT, "Parquet files need pyarrow, but %s %s", python, why);
    return error_hint(err, ST_NOINPUT,
                      "run 'python3 -m pip install pyarrow' (or 'conda install pyarrow'), or "
                      "set MTPS_PYTHON to a Python that has it");
}

/* Sends the decoder's source code to the new Python process, which answers whether it has found pyarrow. */
static enum status greet(const char *python, struct error *err)
{
    struct parquet_message m;
    char text[400], why[512] = "cannot import it: ";
    size_t sent = 0;
    while (sent < N_MODULES && send_all(decoder.control, modules[sent].source, *modules[sent].bytes)) sent++;
    if (sent < N_MODULES || !read_all(decoder.control, &m, sizeof m))
        return no_library(python, "is not a working Python 3.9 or later", err);
    if (m.kind == MESSAGE_END) return ST_OK;
    size_t n = m.bytes < sizeof text ? m.bytes : sizeof text, at = strlen(why);
    if (m.kind != MESSAGE_ERROR || !read_all(decoder.control, text, n))
        return no_library(python, "does not have it", err);
    raw_text_print((struct text){text, n}, 200, why + at, sizeof why - at);
    return no_library(python, why, err);
}

static enum status start_with(const char *python, struct error *err)
{
    char words[N_MODULES][48];
    int ends[2];
    const char *argv[3 + N_MODULES + 1] = {python, "-c", bootstrap};
    for (size_t i = 0; i < N_MODULES; i++) {
        snprintf(words[i], sizeof words[i], "%s=%zu", modules[i].name, *modules[i].bytes);
        argv[3 + i] = words[i];
    }
    TRY(open_pair(ends, err));
    const struct child_spec spec = {.argv = argv,
                                    .in.fd = ends[1],
                                    .out.path = "/dev/null",
                                    .errors.path = "/dev/null",
                                    .close_other_fds = true,
                                    .own_group = true,
                                    .ignored = {SIGTERM, SIGUSR1}};
    enum status st = child_start(&spec, &decoder.pid, err);
    close(ends[1]);
    if (st != ST_OK) {
        close(ends[0]);
        return no_library(python, "cannot be started", err);
    }
    decoder.control = ends[0];
    st = greet(python, err);
    if (st != ST_OK) stop();
    return st;
}

static enum status start(struct error *err)
{
    const char *named = getenv("MTPS_PYTHON");
    if (!decoder.stops_at_exit) decoder.stops_at_exit = atexit(stop_at_exit) == 0;
    return start_with(named && *named ? named : "python3", err);
}

/* ---- memory ---- */

static void measure_locked(void)
{
    char path[64], pid[16];
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", decoder.pid, decoder.pid);
    FILE *children = decoder.control >= 0 ? fopen(path, "re") : NULL;
    if (!children) return;
    while (fscanf(children, "%15s", pid) == 1) {
        const uint64_t peak = memory_use_private_peak("", (int)strtol(pid, NULL, 10));
        if (peak > decoder.largest_process) decoder.largest_process = peak;
    }
    fclose(children);
}

struct parquet_memory parquet_decoder_memory(void)
{
    /* The estimated private memory of a connection's process. It is forked from the Python parent, and copies about
     * so many bytes of their shared pages by writing to them. */
    enum { COPIED_BYTES = 4 << 20 };
    struct parquet_memory m = {0};
    pthread_mutex_lock(&decoder.lock);
    if (decoder.control >= 0) {
        measure_locked();
        m = (struct parquet_memory){memory_use_private("", decoder.pid), COPIED_BYTES, decoder.most_busy};
        if (decoder.largest_process > m.library) m.connection += decoder.largest_process - m.library;
    }
    pthread_mutex_unlock(&decoder.lock);
    return m;
}

/* ---- connections ---- */

/* Sends the two descriptors of a new connection to the Python process that decodes Parquet, after starting it if
 * need be. */
static enum status pass_locked(const int fds[2], struct error *err)
{
    char any = 0;
    if (decoder.control >= 0 && send_descriptors(decoder.control, &any, 1, fds, 2)) return ST_OK;
    stop();
    TRY(start(err));
    if (send_descriptors(decoder.control, &any, 1, fds, 2)) return ST_OK;
    return cannot_connect(err);
}

static enum status connect_new(struct parquet_connection *c, struct error *err)
{
    int ends[2];
    c->socket = -1;
    c->memory = memfd_create("parquet", MFD_CLOEXEC);
    if (c->memory < 0) return cannot_connect(err);
    TRY(open_pair(ends, err));
    c->socket = ends[0];
    pthread_mutex_lock(&decoder.lock);
    enum status st = pass_locked((int[]){ends[1], c->memory}, err);
    pthread_mutex_unlock(&decoder.lock);
    close(ends[1]);
    return st;
}

static bool send_request(struct parquet_connection *c, int file, struct text request)
{
    uint64_t size = request.n;
    c->answering = true;
    return send_descriptors(c->socket, &size, sizeof size, &file, 1) && send_all(c->socket, request.s, request.n);
}

static enum status ask(int file, struct text request, struct parquet_connection **out, struct error *err)
{
    pthread_mutex_lock(&decoder.lock);
    *out = decoder.idle;
    decoder.idle = NULL;
    pthread_mutex_unlock(&decoder.lock);
    if (*out && send_request(*out, file, request)) return ST_OK;
    disconnect(*out);
    *out = mem_zeroed(1, sizeof **out);
    if (!*out) return mem_error(err, "Parquet decoder", sizeof **out);
    enum status st = connect_new(*out, err);
    if (st == ST_OK && !send_request(*out, file, request)) st = cannot_connect(err);
    if (st == ST_OK) return ST_OK;
    disconnect(*out);
    *out = NULL;
    return st;
}

enum status parquet_decoder_ask(int file, struct text request, struct parquet_connection **out, struct error *err)
{
    TRY(ask(file, request, out, err));
    pthread_mutex_lock(&decoder.lock);
    if (++decoder.busy > decoder.most_busy) decoder.most_busy = decoder.busy;
    pthread_mutex_unlock(&decoder.lock);
    return ST_OK;
}

bool parquet_decoder_send(struct parquet_connection *c, struct text bytes)
{
    return send_all(c->socket, bytes.s, bytes.n);
}

static bool map_memory(struct parquet_connection *c, size_t bytes)
{
    if (bytes <= c->mapped_bytes) return true;
    char *mapped = mmap(NULL, 2 * bytes, PROT_READ, MAP_SHARED, c->memory, 0);
    if (mapped == MAP_FAILED) return false;
    if (c->mapped) munmap(c->mapped, c->mapped_bytes);
    c->mapped = mapped;
    c->mapped_bytes = 2 * bytes;
    return true;
}

bool parquet_decoder_next(struct parquet_connection *c, struct parquet_message *m, const char **bytes)
{
    char turn = NEXT;
    c->broken = true;
    if (!send_all(c->socket, &turn, 1) || !read_all(c->socket, &turn, 1) ||
        pread(c->memory, m, sizeof *m, 0) != sizeof *m || !map_memory(c, sizeof *m + m->bytes))
        return false;
    *bytes = c->mapped + sizeof *m;
    c->broken = false;
    c->answering = m->kind != MESSAGE_END && m->kind != MESSAGE_ERROR;
    return true;
}

void parquet_decoder_drop(struct parquet_connection *c)
{
    c->broken = true;
    parquet_decoder_release(c);
}

void parquet_decoder_release(struct parquet_connection *c)
{
    bool usable = !c->broken && (!c->answering || send_all(c->socket, &(char){ABANDON}, 1));
    pthread_mutex_lock(&decoder.lock);
    bool keep = usable && !decoder.idle && decoder.control >= 0;
    if (keep) decoder.idle = c;
    if (!keep) measure_locked(); /* records the peak memory before the connection's process ends */
    decoder.busy--;
    pthread_mutex_unlock(&decoder.lock);
    if (!keep) disconnect(c);
}

#include "cli/launch/hosts.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/launch/attempt.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

enum { MOST_BYTES = 16 << 20, WORDS = 16 };
/* A host that is so many times slower than the others, and this many seconds, does not answer. */
static const double SLOWER = 5, LEAST_WAIT = 2;

/* ---- the list ---- */

static enum status add(struct hosts *h, const char *name, size_t length,
                       struct error *err)
{
    for (size_t i = 0; i < h->n; i++)
        if (strlen(h->v[i].name) == length && !memcmp(h->v[i].name, name, length))
            return ST_OK;
    struct host *more = mem_resize(h->v, h->n + 1, sizeof *more);
    if (!more) return mem_error(err, "hosts", (h->n + 1) * sizeof *more);
    h->v = more;
    char *copy = mem_alloc(length + 1);
    if (!copy) return mem_error(err, "hosts", length);
    memcpy(copy, name, length);
    copy[length] = '\0';
    h->v[h->n++] = (struct host){copy, true};
    return ST_OK;
}

/* Names in a text, ended by one of `ends`; what follows a blank is not part of one. */
static enum status add_all(struct hosts *h, const char *text, const char *ends,
                           struct error *err)
{
    while (*text) {
        size_t whole = strcspn(text, ends), name = strcspn(text, " \t\r:#");
        if (name > whole) name = whole;
        if (name) TRY(add(h, text, name, err));
        text += whole + (text[whole] != '\0');
    }
    return ST_OK;
}

static enum status read_file(const char *path, struct hosts *h, struct error *err)
{
    char *text;
    size_t bytes;
    TRY(file_read_all(path, &text, &bytes, MOST_BYTES, err));
    enum status st = add_all(h, text, "\n", err);
    mem_free(text);
    return st;
}

/* "node[01-04,7]" as names: Slurm itself knows how. */
static enum status read_slurm(struct hosts *h, struct error *err)
{
    char line[512];
    FILE *f = popen("scontrol show hostnames", "r"); /* of SLURM_JOB_NODELIST */
    enum status st = ST_OK;
    while (f && st == ST_OK && fgets(line, sizeof line, f))
        st = add_all(h, line, "\n", err);
    if (f) pclose(f);
    return st;
}

/* A name that no host has, such as "/shared/hosts" or "hosts.txt". */
static bool is_path(const char *list)
{
    static const char *const ends[] = {".txt", ".list", ".hosts", ".conf"};
    size_t length = strlen(list);
    if (strchr(list, '/')) return true;
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (length > strlen(ends[i]) && !strcmp(list + length - strlen(ends[i]), ends[i]))
            return true;
    return false;
}

enum status hosts_read(const char *list, struct hosts *out, struct error *err)
{
    *out = (struct hosts){0};
    const char *pbs = getenv("PBS_NODEFILE");
    enum status st = ST_OK;
    if (list)
        st = file_exists(list) || is_path(list) ? read_file(list, out, err)
                                                : add_all(out, list, ",", err);
    else if (pbs)
        st = read_file(pbs, out, err);
    else if (getenv("SLURM_JOB_NODELIST"))
        st = read_slurm(out, err);
    if (st == ST_OK && !out->n && list)
        st = error_set(err, ST_USAGE, "--hosts: '%s' names none", list);
    if (st == ST_OK && !out->n) st = add(out, "localhost", strlen("localhost"), err);
    if (st != ST_OK) hosts_close(out);
    return st;
}

void hosts_close(struct hosts *h)
{
    for (size_t i = 0; i < h->n; i++) mem_free(h->v[i].name);
    mem_free(h->v);
    *h = (struct hosts){0};
}

/* ---- asking ---- */

static bool same_address(const struct sockaddr *a, const struct sockaddr *b)
{
    if (!a || !b || a->sa_family != b->sa_family) return false;
    char x[NI_MAXHOST], y[NI_MAXHOST];
    socklen_t n = a->sa_family == AF_INET ? sizeof(struct sockaddr_in)
                                          : sizeof(struct sockaddr_in6);
    return !getnameinfo(a, n, x, sizeof x, NULL, 0, NI_NUMERICHOST) &&
           !getnameinfo(b, n, y, sizeof y, NULL, 0, NI_NUMERICHOST) && !strcmp(x, y);
}

static bool is_here(const char *name)
{
    char own[256] = "";
    gethostname(own, sizeof own - 1);
    if (!strcmp(name, "localhost") || !strcmp(name, own)) return true;
    struct addrinfo *found = NULL;
    struct ifaddrs *all = NULL;
    bool here = false;
    if (getaddrinfo(name, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found))
        return false;
    if (!getifaddrs(&all))
        for (const struct ifaddrs *i = all; i && !here; i = i->ifa_next)
            for (const struct addrinfo *a = found; a && !here; a = a->ai_next)
                here = i->ifa_addr &&
                       (i->ifa_addr->sa_family == AF_INET ||
                        i->ifa_addr->sa_family == AF_INET6) &&
                       same_address(i->ifa_addr, a->ai_addr);
    freeifaddrs(all);
    freeaddrinfo(found);
    return here;
}

/* What mpirun starts processes on a host with, and the host: srun in a Slurm allocation, else
 * the agent. agent: holds the words. */
static void ask_words(const char *name, char *agent, size_t size, char **words)
{
    static const char srun[] = "srun --mpi=none --nodes=1 --ntasks=1 --nodelist";
    const char *set = getenv("OMPI_MCA_plm_rsh_agent");
    size_t n = 0;
    snprintf(agent, size, "%s",
             set                      ? set
             : getenv("SLURM_JOB_ID") ? srun
                                      : "ssh -oBatchMode=yes");
    agent[strcspn(agent, ":")] = '\0'; /* the first of several */
    for (char *word, *at = agent; n < WORDS && (word = strsep(&at, " "));)
        if (*word) words[n++] = word;
    words[n++] = (char *)name;
    words[n++] = "true";
    words[n] = NULL;
}

/* A process that runs `true` on the host; in a group of its own, to be ended as a whole. */
static pid_t ask(const char *name)
{
    char agent[1024], *words[WORDS + 3];
    ask_words(name, agent, sizeof agent, words);
    pid_t pid = fork();
    if (pid) return pid;
    setpgid(0, 0);
    if (!freopen("/dev/null", "r", stdin) || !freopen("/dev/null", "w", stdout) ||
        !freopen("/dev/null", "w", stderr))
        _exit(1);
    execvp(words[0], words);
    _exit(1);
}

/* Whether all processes have ended; a host that answered has ended its one well. *last: when
 * one did. */
static bool collect(struct hosts *h, pid_t *pids, double *last)
{
    bool all = true;
    for (size_t i = 0; i < h->n; i++) {
        int how = 0;
        if (pids[i] <= 0) continue;
        if (waitpid(pids[i], &how, WNOHANG) != pids[i]) {
            all = false;
            continue;
        }
        h->v[i].answers = WIFEXITED(how) && !WEXITSTATUS(how);
        if (h->v[i].answers) *last = clock_seconds();
        pids[i] = 0;
    }
    return all;
}

void hosts_ask(struct hosts *h, double seconds)
{
    pid_t *pids = mem_zeroed(h->n, sizeof *pids);
    for (size_t i = 0; i < h->n; i++) {
        h->v[i].answers = !pids || is_here(h->v[i].name);
        if (!h->v[i].answers) pids[i] = ask(h->v[i].name);
    }
    double start = clock_seconds(), last = 0;
    while (pids && !collect(h, pids, &last)) {
        double waited = clock_seconds() - start, slowest = last - start;
        if (waited > seconds || attempt_stopping() ||
            (last > 0 && waited > LEAST_WAIT && waited > SLOWER * slowest))
            break;
        nanosleep(&(struct timespec){.tv_nsec = 20000000}, NULL);
    }
    for (size_t i = 0; pids && i < h->n; i++) {
        if (pids[i] <= 0) continue;
        kill(-pids[i], SIGKILL);
        waitpid(pids[i], NULL, 0);
    }
    mem_free(pids);
}

enum status hosts_line(const struct hosts *h, size_t most, size_t per_host, char **out,
                       size_t *n, struct error *err)
{
    size_t bytes = 1, at = 0;
    *n = 0;
    for (size_t i = 0; i < h->n; i++) bytes += strlen(h->v[i].name) + 24;
    *out = mem_zeroed(bytes, 1);
    if (!*out) return mem_error(err, "hosts", bytes);
    for (size_t i = 0; i < h->n && *n < most; i++) {
        if (!h->v[i].answers) continue;
        at += (size_t)snprintf(*out + at, bytes - at, "%s%s:%zu", *n ? "," : "",
                               h->v[i].name, per_host);
        ++*n;
    }
    if (*n) return ST_OK;
    mem_free(*out);
    error_set(err, ST_PEER, "none of %zu hosts answers", h->n);
    return error_hint(err, ST_PEER, "'ssh HOST true' must work without a password");
}

#include "cli/job/start_check.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/unique.h"
#include "common/base/os/file.h"

/* In seconds: how long a network file system may take to show a new file, and how much
 * the clocks of two hosts may differ. */
static const double SEEN_WITHIN = 5, CLOCKS_WITHIN = 5;

/* The lowest rank on each host does the checks for that host. */
static bool speaks(const struct transport *t)
{
    int rank = transport_rank(t);
    for (int r = 0; r < rank; r++)
        if (!strcmp(transport_host(t, r), transport_host(t, rank))) return false;
    return true;
}

static bool appears(const char *path)
{
    for (double end = clock_seconds() + SEEN_WITHIN; clock_seconds() < end;) {
        int fd = open(path, O_RDONLY | O_CLOEXEC); /* stat() could answer from a cache */
        if (fd >= 0) return close(fd) == 0;
        nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
    }
    return false;
}

static enum status not_shared(const struct job *j, int rank, const char *dir,
                              const char *what, const char *why, struct error *err)
{
    error_set(err, ST_CANTCREATE, "%s: %s is not shared with host %s: %s", dir, what,
              transport_host(j->net, rank), why);
    return error_hint(err, ST_CANTCREATE,
                      "use a folder that all hosts mount at the same path");
}

/* Each rank has a marker file in the probe folder. The leader's has the number -1. */
static void file_of(const char *folder, int rank, char *out, size_t size)
{
    snprintf(out, size, "%s/%d", folder, rank);
}

static enum status put(const char *folder, int rank, struct error *err)
{
    char path[4300];
    file_of(folder, rank, path, sizeof path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd >= 0 && close(fd) == 0) return ST_OK;
    return error_set(err, ST_CANTCREATE, "%s", strerror(errno));
}

/* Another host waits for the leader's marker and then writes its own. */
static enum status look(struct job *j, const char *folder, const char *dir,
                        const char *what, struct error *err)
{
    char path[4300];
    struct error why;
    int rank = transport_rank(j->net);
    if (j->leader || !speaks(j->net)) return ST_OK;
    file_of(folder, -1, path, sizeof path);
    if (!appears(path))
        return not_shared(j, rank, dir, what,
                          "that host cannot see the files that rank 0 writes there", err);
    if (put(folder, rank, &why) != ST_OK)
        return not_shared(j, rank, dir, what, why.text, err);
    return ST_OK;
}

/* The leader waits for the marker of every other host. */
static enum status look_back(struct job *j, const char *folder, const char *dir,
                             const char *what, struct error *err)
{
    char path[4300];
    const struct transport *t = j->net;
    for (int r = 1; r < transport_size(t); r++) {
        bool first = true;
        for (int k = 0; k < r; k++)
            first = first && strcmp(transport_host(t, k), transport_host(t, r));
        if (!first) continue;
        file_of(folder, r, path, sizeof path);
        if (!appears(path))
            return not_shared(j, r, dir, what,
                              "rank 0 cannot see the files that this host writes there",
                              err);
    }
    return ST_OK;
}

enum status start_check_shared(struct job *j, const char *dir, const char *what,
                               struct error *err)
{
    char folder[4200], *told = NULL;
    enum status st = ST_OK;
    if (!j->net) return ST_OK;
    if (j->leader) {
        snprintf(folder, sizeof folder, "%s/.start-%08x", dir, unique_number());
        st = file_mkdirs(folder, err);
        if (st == ST_OK) st = put(folder, -1, err);
    }
    TRY(job_agree(j, st, what, err));
    told = j->leader ? mem_strdup(folder) : NULL;
    TRY(job_tell(j, &told, err));
    st = told ? look(j, told, dir, what, err) : mem_error(err, "path", sizeof folder);
    mem_free(told);
    st = job_agree(j, st, what, err);
    bool seen = st == ST_OK;
    if (seen && j->leader) st = look_back(j, folder, dir, what, err);
    if (j->leader && file_remove_tree(folder, NULL) != ST_OK)
        log_line(LOG_WARN, "job", "%s cannot be removed", folder);
    return seen ? job_agree(j, st, what, err) : st;
}

/* ---- clocks ---- */

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

enum status start_check_clocks(struct job *j, struct error *err)
{
    if (!j->net) return ST_OK;
    const struct transport *t = j->net;
    double leader = now_s();
    void *data = &leader;
    size_t bytes = sizeof leader;
    int root = j->topology.worker_rank[0];
    TRY(transport_bcast(j->net, root, &data, &bytes, err));
    if (transport_rank(t) == root) return ST_OK;
    if (bytes == sizeof leader) memcpy(&leader, data, sizeof leader);
    mem_free(data);
    double ahead = now_s() - leader;
    if (fabs(ahead) > CLOCKS_WITHIN && speaks(t))
        log_line(LOG_WARN, "job",
                 "the clock of host %s is %.0f s %s that of %s, so their log timestamps "
                 "do not line up",
                 transport_host(t, transport_rank(t)), fabs(ahead),
                 ahead > 0 ? "ahead of" : "behind", transport_host(t, root));
    return ST_OK;
}

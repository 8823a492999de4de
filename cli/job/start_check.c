/* Checks of shared folders and clocks at the start of a job (start_check.h). */
#include "cli/job/start_check.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/job/layout.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/shared_file.h"
#include "common/base/os/unique.h"
#include "common/base/os/file.h"
#include "data/prepared/cache/catalog.h"

/* In seconds: how long a network file system may take to show a new file, and how much
 * the clocks of two hosts may differ. */
static const double FILE_WAIT_S = 5, MAX_CLOCK_SKEW_S = 5;

/* Whether this is the lowest rank on its host, which does the checks for that host. */
static bool is_first_on_host(const struct transport *t)
{
    return layout_first_on_host(t, transport_rank(t)) == transport_rank(t);
}

static bool wait_for_file(const char *path)
{
    for (double end = clock_seconds() + FILE_WAIT_S; clock_seconds() < end;) {
        int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC);
        if (fd >= 0) return close(fd) == 0;
        nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
    }
    return false;
}

static enum status not_shared(const struct job *j, int rank, const char *dir, const char *what, const char *why,
                              struct error *err)
{
    error_set(err, ST_CANTCREATE, "%s: %s is not shared with host %s: %s", dir, what, transport_host(j->net, rank),
              why);
    return error_hint(err, ST_CANTCREATE, "use a folder that all hosts mount at the same path");
}

/* Gives the path of a rank's marker file in the probe folder. The leader's has the number -1. */
static void marker_path(const char *folder, int rank, char *out, size_t size)
{
    snprintf(out, size, "%s/%d", folder, rank);
}

static enum status write_marker(const char *folder, int rank, struct error *err)
{
    char path[4300];
    marker_path(folder, rank, path, sizeof path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd >= 0 && close(fd) == 0) return ST_OK;
    const int why = errno;
    return file_cause(err, error_set(err, ST_CANTCREATE, "%s", strerror(why)), why);
}

/* Tests a shared folder from a host other than the leader's. The host's first rank waits for the marker file that
 * the leader has written there, and then writes a marker file for the leader to find. */
static enum status check_on_host(struct job *j, const char *folder, const char *dir, const char *what,
                                 struct error *err)
{
    char path[4300];
    int rank = transport_rank(j->net);
    if (j->leader || !is_first_on_host(j->net)) return ST_OK;
    marker_path(folder, -1, path, sizeof path);
    if (!wait_for_file(path))
        return not_shared(j, rank, dir, what, "that host cannot see the files that rank 0 writes there", err);
    if (write_marker(folder, rank, err) == ST_OK) return ST_OK;
    error_wrap(err, ST_CANTCREATE, "%s: host %s cannot write to %s", dir, transport_host(j->net, rank), what);
    return error_hint(err, ST_CANTCREATE, "check the mount options, the user id and the quota on that host");
}

/* The leader waits for the marker of every other host. */
static enum status check_on_leader(struct job *j, const char *folder, const char *dir, const char *what,
                                   struct error *err)
{
    char path[4300];
    const struct transport *t = j->net;
    for (int r = 1; r < transport_size(t); r++) {
        if (layout_first_on_host(t, r) < r) continue;
        marker_path(folder, r, path, sizeof path);
        if (!wait_for_file(path))
            return not_shared(j, r, dir, what, "rank 0 cannot see the files that this host writes there", err);
    }
    return ST_OK;
}

enum status start_check_shared(struct job *j, const char *dir, const char *what, struct error *err)
{
    char folder[4200], *leader_folder = NULL;
    enum status st = ST_OK;
    if (!j->net) return ST_OK;
    if (j->leader) {
        snprintf(folder, sizeof folder, "%s/.start-%08x", dir, unique_number());
        st = file_mkdirs(folder, err);
        if (st == ST_OK) st = write_marker(folder, -1, err);
    }
    TRY(job_agree(j, st, what, err));
    leader_folder = j->leader ? mem_strdup(folder) : NULL;
    TRY(job_tell(j, &leader_folder, err));
    st = leader_folder ? check_on_host(j, leader_folder, dir, what, err) : mem_error(err, "path", sizeof folder);
    mem_free(leader_folder);
    st = job_agree(j, st, what, err);
    bool seen = st == ST_OK;
    if (seen && j->leader) st = check_on_leader(j, folder, dir, what, err);
    if (j->leader && file_remove_tree(folder, NULL) != ST_OK) log_line(LOG_WARN, "job", "%s cannot be removed", folder);
    return seen ? job_agree(j, st, what, err) : st;
}

enum status start_check_cache(struct job *j, struct error *err)
{
    const char *cache = j->settings->data.cache;
    enum status st = j->leader ? file_mkdirs(cache, err) : ST_OK;
    st = job_agree(j, catalog_hint(err, st), "creating the data cache folder", err);
    if (st == ST_OK) st = start_check_shared(j, cache, "the folder of prepared data (data.cache)", err);
    return catalog_hint(err, st);
}

/* ---- clocks ---- */

enum status start_check_clocks(struct job *j, struct error *err)
{
    if (!j->net) return ST_OK;
    const struct transport *t = j->net;
    double leader = clock_unix_seconds();
    void *data = &leader;
    size_t bytes = sizeof leader;
    int root = j->topology.worker_rank[0];
    TRY(transport_bcast(j->net, root, &data, &bytes, err));
    if (transport_rank(t) == root) return ST_OK;
    if (bytes == sizeof leader) memcpy(&leader, data, sizeof leader);
    mem_free(data);
    double ahead = clock_unix_seconds() - leader;
    if (fabs(ahead) > MAX_CLOCK_SKEW_S && is_first_on_host(t))
        log_line(LOG_WARN, "job",
                 "the clock of host %s is %.0f s %s that of %s, so their log timestamps "
                 "do not line up",
                 transport_host(t, transport_rank(t)), fabs(ahead), ahead > 0 ? "ahead of" : "behind",
                 transport_host(t, root));
    return ST_OK;
}

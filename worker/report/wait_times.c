/* Finds what workers wait for (wait_times.h). Ranks report running totals; the differences between two reports make
 * a period. */
#include "worker/report/wait_times.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"

static const double MIN_SHARE = 0.1;
static const double MIN_GAIN = 1.05;       /* factor by which a single host must seem faster before it is advised */
static const double MIN_LOG_INTERVAL = 60; /* seconds */

struct wait_times {
    const struct settings *settings;
    const struct crew *crew;
    struct lane_table lane_table;
    size_t n_servers;
    struct stage_times *workers, *worker_totals; /* [n_workers] times in the last period, and since the start */
    struct wire_stats *servers, *server_totals;  /* [n_servers] statistics of the last period, and since the start */
    double ended, seconds;
    struct wait_diagnosis diagnosis;
    enum wait_cause before, logged; /* the previous cause and the last logged one; WAIT_CAUSES: none yet */
    double logged_at;
};

static double working(const struct stage_times *t)
{
    return t->read + t->keys + t->model;
}

struct wait_diagnosis wait_times_diagnose(const struct stage_times *workers, size_t n_workers,
                                          const struct wire_stats *servers, size_t n_servers)
{
    assert(n_workers > 0 && n_servers > 0);
    size_t slowest = 0, busiest = 0;
    double all = 0, waited = 0, due[WAIT_CAUSES] = {0};
    for (size_t i = 0; i < n_workers; i++) {
        if (working(&workers[i]) > working(&workers[slowest])) slowest = i;
        all += (working(&workers[i]) + workers[i].wait) / (double)n_workers;
        waited += workers[i].wait / (double)n_workers;
    }
    for (size_t i = 0; i < n_servers; i++)
        if (servers[i].busy_s > servers[busiest].busy_s) busiest = i;
    /* Divides the workers' waiting time among its causes. The time that the other workers wait longer than the
     * slowest one is blamed on that slowest worker. The slowest worker's own wait is blamed on the busiest server,
     * up to that server's busy time, and the rest on the network. The cause with the most time is reported, if that
     * exceeds the share MIN_SHARE of all time. */
    due[WAIT_NOTHING] = MIN_SHARE * all;
    due[WAIT_READING] = workers[slowest].read;
    due[WAIT_WORKER] = waited - workers[slowest].wait;
    due[WAIT_SERVER] = fmin(workers[slowest].wait, servers[busiest].busy_s);
    due[WAIT_NETWORK] = workers[slowest].wait - due[WAIT_SERVER];
    enum wait_cause most = WAIT_NOTHING;
    for (enum wait_cause c = WAIT_NOTHING; c < WAIT_CAUSES; c++)
        if (due[c] > due[most]) most = c;
    if (most == WAIT_NOTHING) return (struct wait_diagnosis){most, all > 0 ? waited / all : 0, 0};
    /* Over a short interval, the slowest worker may have measured more time than the others. Taking the larger total
     * keeps the share at most 1. */
    all = fmax(all, working(&workers[slowest]) + workers[slowest].wait);
    return (struct wait_diagnosis){most, due[most] / all, most == WAIT_SERVER ? busiest : slowest};
}

enum status wait_times_create(const struct settings *s, const struct crew *crew, struct lane_table lane_table,
                              struct wait_times **out, struct error *err)
{
    struct wait_times *w = mem_alloc(sizeof *w);
    size_t n = crew->topology->n_servers;
    if (!w) return mem_error(err, "timing statistics of the ranks", sizeof *w);
    *w = (struct wait_times){.settings = s,
                             .crew = crew,
                             .lane_table = lane_table,
                             .n_servers = n,
                             .workers = mem_zeroed(2 * crew->n_workers, sizeof *w->workers),
                             .servers = mem_zeroed(2 * n, sizeof *w->servers),
                             .ended = clock_seconds(),
                             .before = WAIT_CAUSES,
                             .logged = WAIT_CAUSES};
    if (!w->workers || !w->servers) {
        wait_times_destroy(w);
        return mem_error(err, "timing statistics of the ranks", n * sizeof(struct wire_stats));
    }
    w->worker_totals = w->workers + crew->n_workers;
    w->server_totals = w->servers + n;
    *out = w;
    return ST_OK;
}

void wait_times_destroy(struct wait_times *w)
{
    if (!w) return;
    mem_free(w->workers);
    mem_free(w->servers);
    mem_free(w);
}

void wait_times_record(struct wait_times *w, size_t worker, const struct stage_times *total)
{
    assert(worker < w->crew->n_workers);
    struct stage_times *before = &w->worker_totals[worker];
    w->workers[worker] = (struct stage_times){.read = total->read - before->read,
                                              .keys = total->keys - before->keys,
                                              .wait = total->wait - before->wait,
                                              .model = total->model - before->model};
    *before = *total;
}

enum status wait_times_end_period(struct wait_times *w, struct client *c, struct wire_stats *all, struct error *err)
{
    TRY(client_stats_each(c, w->servers, err));
    *all = client_stats_sum(w->servers, w->n_servers);
    for (size_t i = 0; i < w->n_servers; i++) {
        struct wire_stats *s = &w->servers[i], *before = &w->server_totals[i];
        const struct wire_stats total = *s;
        s->traffic -= before->traffic;
        s->keys_pulled -= before->keys_pulled;
        s->keys_pushed -= before->keys_pushed;
        s->busy_s -= before->busy_s;
        *before = total;
    }
    w->seconds = clock_seconds() - w->ended;
    w->ended += w->seconds;
    w->diagnosis = wait_times_diagnose(w->workers, w->crew->n_workers, w->servers, w->n_servers);
    return ST_OK;
}

static bool on_one_host(const struct transport *t)
{
    for (int r = 1; r < transport_size(t); r++)
        if (strcmp(transport_host(t, r), transport_host(t, 0)) != 0) return false;
    return true;
}

/* How many workers share the cores of the leader's host. */
static size_t workers_of_first_host(const struct crew *crew)
{
    size_t n = 0;
    for (size_t i = 0; i < crew->n_workers; i++)
        n += !strcmp(transport_host(crew->net, crew->topology->worker_rank[i]), transport_host(crew->net, 0));
    return n;
}

double wait_times_one_host(const struct stage_times *workers, size_t n_workers, size_t per_host, double serving_s)
{
    assert(per_host > 0 && per_host <= n_workers);
    double now = 0, alone = serving_s;
    for (size_t i = 0; i < n_workers; i++) {
        now += (working(&workers[i]) + workers[i].wait) / (double)n_workers;
        alone += working(&workers[i]) / (double)per_host;
    }
    return alone > 0 ? now / alone : 0;
}

static bool overlaps(const struct settings *s)
{
    return s->train.staleness && s->train.network_staleness;
}

/* Whether the batch is larger than the base batch. Staleness of the dense parameters then costs too much quality to
 * be advised. */
static bool is_raised(const struct settings *s)
{
    return s->train.batch_size > s->train.base_batch_size;
}

/* Whether the job would be faster on one host. That host would also do the busiest server's work. Its time is added
 * only if servers and workers take turns. If they work at the same time, the workers' measured times include it
 * already. */
static bool one_host_is_faster(const struct wait_times *w)
{
    double serving_s = 0;
    for (size_t i = 0; i < w->n_servers && !overlaps(w->settings); i++)
        serving_s = fmax(serving_s, w->servers[i].busy_s);
    return wait_times_one_host(w->workers, w->crew->n_workers, workers_of_first_host(w->crew), serving_s) > MIN_GAIN;
}

/* Returns the number of lanes to advise, so that faster workers can be given more lanes than slower ones. It aims at
 * 8 lanes for each worker, as far as the batch can be divided without making lanes too small. */
static size_t finer_lanes(const struct wait_times *w)
{
    enum { OF_WORKER = 8, LEAST_ROWS = 256 };
    const struct train_cfg *t = &w->settings->train;
    size_t lanes = t->lanes;
    while (lanes < OF_WORKER * w->crew->n_workers && t->batch_size % (2 * lanes) == 0 &&
           (t->batch_size / (2 * lanes) >= LEAST_ROWS || lanes < w->crew->n_workers))
        lanes *= 2;
    return lanes;
}

static void advise_on_worker(const struct wait_times *w, char *out, size_t size)
{
    enum { FEW = 4 }; /* lanes per worker that are needed to balance workers by their speed */
    size_t lanes = w->settings->train.lanes, n = w->crew->n_workers;
    bool has_one = lane_table_count(w->lane_table, lanes, w->diagnosis.index) <= 1;
    if (lanes < FEW * n && finer_lanes(w) > lanes)
        snprintf(out, size, "resume with train.lanes=%zu, so that its share can shrink", finer_lanes(w));
    else if (lanes < FEW * n)
        snprintf(out, size,
                 "resume with a larger train.batch_size and more train.lanes, "
                 "so that its share can shrink");
    else if (has_one)
        snprintf(out, size, "it has only one lane, so resume without that host");
    else
        snprintf(out, size, "lanes move to the others if that lasts%s",
                 w->settings->train.staleness || is_raised(w->settings)
                     ? ""
                     : "; if it is only slow now and then, resume with train.staleness=1, "
                       "which can cost a rare task 0.002 of AUC");
}

/* Advises on a slow network. No single setting is enough there, so this names all that are not yet in use. */
static void advise_on_traffic(const struct wait_times *w, char *out, size_t size)
{
    const struct settings *s = w->settings;
    const char *stale = s->train.staleness ? "set train.network_staleness=1, " : "set train.staleness=1, ";
    const bool names_stale = !overlaps(s) && !is_raised(s);
    snprintf(out, size, "%s%s%sraise %strain.batch_size; a batch above that of auto can lower the AUC%s",
             one_host_is_faster(w) ? "one host would be faster, if the model fits there; to gain from several, " : "",
             names_stale ? stale : "", s->cluster.wire == WIRE_FORMAT_BF16 ? "" : "set cluster.wire=bf16, ",
             w->diagnosis.cause == WAIT_SERVER ? "cluster.server_threads, cluster.servers or " : "",
             names_stale
                 ? ", and so can staleness: by 0.002 for a rare task, or by 0.005 for any task with a larger batch"
                 : "");
}

/* Writes into `out` the advice on how to shorten the workers' waits, for the diagnosed cause. It suggests only
 * changes that the user can make when resuming the run. */
static void advise(const struct wait_times *w, char *out, size_t size)
{
    if (w->diagnosis.cause == WAIT_READING)
        snprintf(out, size, "%s",
                 w->settings->data.one_pass ? "add hosts or cores, which parse the files"
                                            : "put data.cache on a faster disk");
    else if (on_one_host(w->crew->net))
        snprintf(out, size, "all ranks are on one host, so train without mpirun");
    else if (w->diagnosis.cause == WAIT_WORKER)
        advise_on_worker(w, out, size);
    else
        advise_on_traffic(w, out, size);
}

static const char *const causes[WAIT_CAUSES] = {"nothing", "reading", "worker", "server", "network"};

void wait_times_line(const struct wait_times *w, char out[WAIT_TIMES_LINE])
{
    const struct wait_diagnosis *v = &w->diagnosis;
    const struct topology *t = w->crew->topology;
    char what[WAIT_TIMES_LINE / 4], advice[WAIT_TIMES_LINE / 2];
    if (v->cause == WAIT_NOTHING) {
        snprintf(out, WAIT_TIMES_LINE, "workers wait %.0f%% of their time: computation is the bottleneck",
                 100 * v->share);
        return;
    }
    int rank = (v->cause == WAIT_SERVER ? t->server_rank : t->worker_rank)[v->index];
    if (v->cause == WAIT_WORKER || v->cause == WAIT_SERVER)
        snprintf(what, sizeof what, "%s %zu on %s", causes[v->cause], v->index, transport_host(w->crew->net, rank));
    else
        snprintf(what, sizeof what,
                 v->cause == WAIT_READING    ? "prepared data"
                 : on_one_host(w->crew->net) ? "messages"
                                             : "the network");
    advise(w, advice, sizeof advice);
    snprintf(out, WAIT_TIMES_LINE, "workers wait %.0f%% of their time for %s: %s", 100 * v->share, what, advice);
}

json_t *wait_times_json(const struct wait_times *w)
{
    json_t *servers = json_array(), *workers = json_array();
    for (size_t i = 0; i < w->crew->n_workers; i++) {
        size_t lanes = lane_table_count(w->lane_table, w->settings->train.lanes, i);
        json_array_append_new(
            workers, json_pack("{s:I, s:f}", "lanes", (json_int_t)lanes, "busy", working(&w->workers[i]) / w->seconds));
    }
    for (const struct wire_stats *s = w->servers; s < w->servers + w->n_servers; s++)
        json_array_append_new(servers, json_pack("{s:f, s:f, s:f, s:I, s:I}", "bytes_per_s",
                                                 round((double)s->traffic / w->seconds), "keys_per_s",
                                                 round((double)(s->keys_pulled + s->keys_pushed) / w->seconds), "busy",
                                                 s->busy_s / w->seconds, "rows", (json_int_t)s->rows, "resident",
                                                 (json_int_t)s->resident));
    return json_pack("{s:{s:s, s:f}, s:o, s:o}", "waits_for", "cause", causes[w->diagnosis.cause], "share",
                     w->diagnosis.share, "servers", servers, "workers", workers);
}

/* Whether to log this cause of waiting. One progress report can mislead, so a cause is logged once two in a row
 * agree on it. A run that has logged nothing logs its last one anyway. A change of cause is logged at most once in
 * MIN_LOG_INTERVAL, except at the end. */
static bool is_worth_logging(const struct wait_times *w, enum wait_cause cause, bool last)
{
    bool steady = cause == w->before;
    if (w->logged == WAIT_CAUSES) return steady || last;
    if (!steady || cause == w->logged) return false;
    return last || w->ended - w->logged_at >= MIN_LOG_INTERVAL;
}

void wait_times_log(struct wait_times *w, bool last)
{
    char line[WAIT_TIMES_LINE];
    enum wait_cause cause = w->diagnosis.cause;
    bool due = is_worth_logging(w, cause, last);
    w->before = cause;
    if (!due) return;
    wait_times_line(w, line);
    /* If all ranks are on one host, the user is probably trying them out and not after speed. The advice is then
     * logged only as a detail, unless reading the data is the cause. */
    bool needs_action = cause == WAIT_READING || (cause != WAIT_NOTHING && !on_one_host(w->crew->net));
    log_line(needs_action ? LOG_INFO : LOG_DETAIL, "job", "%s", line);
    w->logged = cause;
    w->logged_at = w->ended;
}

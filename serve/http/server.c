#include "serve/http/server.h"

#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/control_group.h"
#include "common/base/os/file.h"
#include "serve/http/folder_watch.h"
#include "serve/http/transport/closing.h"
#include "serve/infer/bundle.h"

enum { MIB = 1 << 20, OTHER_FILES = 256 + CLOSING_MOST };
enum { INCLUDED_THREADS = 64 }; /* whose files are among OTHER_FILES */
enum { MILLION = 1000000, USUAL_ROWS = 4096, USUAL_VALUES = MILLION, USUAL_WORK = 1500 };

#define OPTION(name, field, unit, least, most, usual, help) \
    {name, unit, help, least, most, usual, offsetof(struct server_numbers, field)}

const struct server_option server_options[] = {
    OPTION("port", port, "N", 0, 65535, 8080, "TCP port to listen on; 0 picks a free one"),
    OPTION("threads", threads, "N", 0, 1024, 0, "threads that handle requests; 0 means one per processor"),
    OPTION("versions", versions, "N", 1, MODELS_MAX_VERSIONS, 1,
            "how many of the newest versions of each model to keep loaded"),
    OPTION("poll", poll, "S", 0, 86400, 2, "seconds between checks for versions at an address, or that were not "
            "renamed into a local folder; 0 checks only on SIGHUP"),
    OPTION("batch-rows", batch_rows, "N", 1, 65536, 1, "combine requests into batches of up to N rows; 1 turns "
                                                       "batching off"),
    OPTION("batch-window", batch_window, "US", 0, 1000000, 500, "microseconds that a batch waits for more requests"),
    OPTION("max-waiting", max_waiting, "N", 1, 1000000, 256,
            "maximum number of requests waiting for a batch; further ones get HTTP 503"),
    OPTION("rank-cache", rank_cache, "BYTES", 0, UINT64_C(1) << 40, MTPS_DEFAULT_CACHE,
           "memory in which each thread keeps the items that it has ranked, for each loaded version; 0 keeps none"),
    OPTION("max-rows", max_rows, "N", 1, 1 << 24, USUAL_ROWS, "maximum rows or candidates per request; larger requests get HTTP 413"),
    OPTION("max-values", max_values, "N", 1, 1 << 30, USUAL_VALUES,
            "maximum values per request, over all rows and inputs; larger requests get HTTP 413"),
    OPTION("max-work", max_work, "N", 0, UINT64_C(1) << 30, 0,
            "maximum work per request, in millions of steps of up to a nanosecond; larger requests get HTTP 413; "
            "0 chooses 1500 or more"),
    OPTION("max-body", max_body, "BYTES", 1, UINT64_C(1) << 31, 8 * MIB,
            "maximum size of a request body; larger requests get HTTP 413"),
    OPTION("max-memory", max_memory, "BYTES", MIB, UINT64_C(1) << 40, 512 * (uint64_t)MIB,
           "maximum memory for all large requests in progress; further ones get HTTP 503"),
    OPTION("max-connections", max_connections, "N", 1, 1000000, 1024,
            "maximum number of open connections; further ones get HTTP 503"),
    OPTION("header-time", header_time, "S", 1, 86400, 10, "timeout in seconds for a TLS handshake, and for receiving a request's headers"),
    OPTION("body-time", body_time, "S", 1, 86400, 30, "timeout in seconds for receiving a request's body"),
    OPTION("idle-time", idle_time, "S", 1, 86400, 60, "seconds after which an idle connection is closed"),
    OPTION("write-time", write_time, "S", 1, 86400, 30, "timeout in seconds for sending a response"),
    OPTION("drain-time", drain_time, "S", 0, 86400, 5, "seconds that requests in progress get to finish after SIGTERM"),
    OPTION("log-interval", log_interval, "S", 1, 3600, 5,
           "seconds between two files of --log-lists; a killed server loses the lists since its last file"),
    OPTION("log-memory", log_memory, "BYTES", MIB, UINT64_C(1) << 40, 128 * (uint64_t)MIB,
           "maximum memory for rows that wait to be written to --log-lists; further ones are lost and counted")};
const size_t n_server_options = sizeof server_options / sizeof *server_options;

void server_defaults(struct server_numbers *numbers)
{
    for (size_t i = 0; i < n_server_options; i++)
        memcpy((char *)numbers + server_options[i].place, &server_options[i].usual, sizeof(uint64_t));
}

struct model_server {
    struct model_server_spec spec;
    struct service service;
    struct secrets *secrets;
    struct http *http;
    struct folder_watch *watch;
    struct bucket_watch **buckets; /* [n_buckets] borrowed */
    size_t n_buckets;
};

static void look_for_versions(void *server)
{
    struct model_server *s = server;
    folder_watch_look(s->watch);
    for (size_t i = 0; i < s->n_buckets; i++) bucket_watch_look(s->buckets[i]);
}

void server_look(struct model_server *s)
{
    secrets_look(s->secrets);
    look_for_versions(s);
    list_log_flush(s->service.log);
}

/* ---- parts ---- */

/* A connection is a file. Each thread has one to wait on, and one that wakes it. */
static enum status allow_files(uint64_t connections, uint64_t threads, struct error *err)
{
    struct rlimit limit;
    rlim_t need = connections + OTHER_FILES;
    if (threads > INCLUDED_THREADS) need += 2 * (threads - INCLUDED_THREADS);
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= need) return ST_OK;
    if (limit.rlim_max != RLIM_INFINITY && limit.rlim_max < need) {
        error_set(err, ST_USAGE, "--max-connections %llu needs %llu open files with %llu threads, but the system limit is %llu",
                  (unsigned long long)connections, (unsigned long long)need, (unsigned long long)threads,
                  (unsigned long long)limit.rlim_max);
        return error_hint(err, ST_USAGE, "raise the hard limit (ulimit -Hn), or lower --max-connections or --threads");
    }
    limit.rlim_cur = need;
    return setrlimit(RLIMIT_NOFILE, &limit) == 0 ? ST_OK : error_set(err, ST_INTERNAL,
            "cannot raise the limit on open files");
}

/* Said to people; somebody should look. */
static void say_waiting(const struct model_server *s, const struct server_place *p)
{
    char text[1024];
    snprintf(text, sizeof text, "%s: no usable version yet; it will be served once a version appears",
             p->name ? p->name : p->path);
    if (s->spec.say) s->spec.say(s->spec.arg, true, text);
}

/* A job that publishes may have been started at the same moment. It creates its folder first of all. */
static void await_folder(const char *path)
{
    enum { TRIES = 20, PAUSE_US = 50000 };
    for (int i = 0; i < TRIES && !file_exists(path); i++) usleep(PAUSE_US);
}

/* waits[i]: the folder of place i has no version that can be used. The server starts unless all folders have
 * only broken versions; *err is then that of the first. */
static enum status open_places(struct model_server *s, bool *waits, struct error *err)
{
    enum status failed = ST_OK;
    bool any_empty = false;
    for (size_t i = 0; i < s->spec.n_places; i++) {
        const struct server_place *p = &s->spec.places[i];
        struct error why;
        any_empty |= p->bucket != NULL;
        if (p->bucket) continue;
        await_folder(p->path);
        bool empty = !bundle_newest_version(p->path);
        enum status st = models_add(s->service.models, p->name, p->path, &why);
        waits[i] = st == ST_NOINPUT && models_is_folder(p->path);
        any_empty |= waits[i] && empty;
        if (st == ST_OK || (waits[i] && failed != ST_OK)) continue;
        *err = why;
        failed = st;
        if (!waits[i]) return st;
    }
    return s->service.models->n_items || any_empty ? ST_OK : failed;
}

/* Items move while others are added, so the watches start when all are there. */
static enum status open_buckets(struct model_server *s, struct error *err)
{
    struct models *m = s->service.models;
    size_t first = m->n_items;
    s->buckets = mem_array(s->spec.n_places, sizeof(struct bucket_watch *));
    if (!s->buckets) return mem_error(err, "models", s->spec.n_places);
    for (size_t i = 0; i < s->spec.n_places; i++) {
        const struct server_place *p = &s->spec.places[i];
        if (!p->bucket) continue;
        TRY(models_expect(m, p->name, p->path, err));
        s->buckets[s->n_buckets++] = p->bucket;
    }
    for (size_t i = 0; i < s->n_buckets; i++) TRY(bucket_watch_start(s->buckets[i], m, &m->items[first + i], err));
    return ST_OK;
}

/* Whoever allows larger requests than usual also allows the work for them. */
static struct served_work work_of(const struct server_numbers *n)
{
    if (n->max_work) return (struct served_work){n->max_work * MILLION, false};
    double scale = fmax(1, fmax((double)n->max_rows / USUAL_ROWS, (double)n->max_values / USUAL_VALUES));
    return (struct served_work){(uint64_t)(scale * USUAL_WORK * MILLION), true};
}

static enum status open_models(struct model_server *s, struct error *err)
{
    const struct server_numbers *n = &s->spec.numbers;
    struct models_spec spec = {n->versions, n->threads, s->spec.open_flags, s->spec.say, s->spec.arg, n->rank_cache,
                               work_of(n)};
    TRY(models_create(&spec, &s->service.models, err));
    bool *waits = mem_zeroed(s->spec.n_places, sizeof *waits);
    if (!waits) return mem_error(err, "models", s->spec.n_places);
    enum status st = open_places(s, waits, err);
    for (size_t i = 0; st == ST_OK && i < s->spec.n_places; i++) {
        const struct server_place *p = &s->spec.places[i];
        if (!waits[i]) continue;
        say_waiting(s, p);
        st = models_expect(s->service.models, p->name, p->path, err);
    }
    mem_free(waits);
    return st;
}

static enum status start_batcher(struct model_server *s, struct error *err)
{
    const struct server_numbers *n = &s->spec.numbers;
    struct batcher_spec spec = {n->threads, n->batch_rows, n->batch_window, n->max_waiting};
    s->service.is_unbatched = n->batch_rows == 1;
    if (s->service.is_unbatched) spec.max_jobs = n->max_connections;
    return batcher_create(&spec, &s->service.batcher, err);
}

static enum status start_log(struct model_server *s, struct error *err)
{
    const struct server_numbers *n = &s->spec.numbers;
    const struct list_log_spec spec = {.place = s->spec.log_lists,
                                       .interval = (double)n->log_interval,
                                       .last_seconds = (double)n->drain_time,
                                       .max_memory = n->log_memory};
    return spec.place ? list_log_start(&spec, s->service.models, &s->service.log, err) : ST_OK;
}

static enum status start_http(struct model_server *s, struct error *err)
{
    const struct server_numbers *n = &s->spec.numbers;
    struct http_spec spec = {.address = s->spec.address,
                             .port = (uint16_t)n->port,
                             .n_threads = n->threads,
                             .max_connections = n->max_connections,
                             .max_body = n->max_body,
                             .seconds = {(unsigned)n->header_time, (unsigned)n->body_time, (unsigned)n->idle_time,
                                         (unsigned)n->write_time},
                             .secrets = s->secrets,
                             .is_open = s->spec.is_open,
                             .service = &s->service};
    return http_start(&spec, &s->http, err);
}

static enum status start(struct model_server *s, struct error *err)
{
    struct server_numbers *n = &s->spec.numbers;
    if (!n->threads) n->threads = usable_cores();
    s->service.limits = (struct ask_limits){n->max_rows, n->max_values};
    s->service.memory.max = n->max_memory;
    s->service.version = s->spec.version;
    s->service.on_damage = look_for_versions;
    s->service.arg = s;
    s->service.plain = s->spec.plain;
    TRY(allow_files(n->max_connections, n->threads, err));
    TRY(secrets_start(&s->spec.secrets, &s->secrets, err));
    s->service.secrets = s->secrets;
    TRY(open_models(s, err));
    TRY(open_buckets(s, err));
    TRY(start_log(s, err));
    TRY(start_batcher(s, err));
    TRY(folder_watch_start(s->service.models, n->poll, &s->watch, err));
    return start_http(s, err);
}

enum status server_start(const struct model_server_spec *spec, struct model_server **out, struct error *err)
{
    struct model_server *s = *out = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "server", sizeof *s);
    s->spec = *spec;
    enum status st = start(s, err);
    if (st == ST_OK) return ST_OK;
    server_stop(s);
    *out = NULL;
    return st;
}

const struct http *server_http(const struct model_server *s)
{
    return s->http;
}

struct models *server_models(const struct model_server *s)
{
    return s->service.models;
}

void server_stop(struct model_server *s)
{
    if (!s) return;
    list_log_flush(s->service.log); /* in case the process is killed while it drains */
    if (s->http) http_drain(s->http, (unsigned)s->spec.numbers.drain_time);
    batcher_stop(s->service.batcher); /* wakes what waits: nothing is suspended after it */
    http_stop(s->http);
    secrets_stop(s->secrets);
    batcher_destroy(s->service.batcher);
    list_log_stop(s->service.log);
    folder_watch_stop(s->watch);
    for (size_t i = 0; i < s->n_buckets; i++) bucket_watch_stop(s->buckets[i]);
    mem_free(s->buckets);
    models_destroy(s->service.models);
    mem_free(s);
}

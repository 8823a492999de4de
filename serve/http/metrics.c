#include "serve/http/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/remote/remote.h"
#include "serve/http/skew_metrics.h"

static const char *const limits[METRICS_LIMITS] = {"header", "body", "idle", "write"};

static uint64_t get(_Atomic uint64_t *counter)
{
    return atomic_load_explicit(counter, memory_order_relaxed);
}

static void head(struct jsonout *out, const char *name, const char *type, const char *help)
{
    counts_print(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void one(struct jsonout *out, const char *name, const char *type, const char *help, uint64_t v)
{
    head(out, name, type, help);
    counts_print(out, "%s %" PRIu64 "\n", name, v);
}

static void put_forms(struct metrics *m, struct jsonout *out)
{
    static const char *const labels[METRICS_FORMS] = {"form=\"infer\"", "form=\"predict\"", "form=\"rank\"",
                                                      "form=\"recommend\"", "form=\"similar\"", "form=\"user_vector\"",
                                                      "form=\"other\""};
    head(out, "mtps_answers_total", "counter", "HTTP responses, by kind of endpoint and status code.");
    for (size_t f = 0; f < METRICS_FORMS; f++) counts_write_answers(&m->forms[f], "mtps_answers_total", labels[f], out);
    head(out, "mtps_answer_seconds", "histogram", "Seconds from receiving the complete request to having the "
                                                  "complete response.");
    for (size_t f = 0; f < METRICS_FORMS; f++) counts_write_seconds(&m->forms[f], "mtps_answer_seconds", labels[f], out);
}

static void put_models(struct models *models, struct jsonout *out)
{
    static const struct {
        const char *name, *help;
        size_t place;
    } counters[] = {
        {"mtps_rows_total", "Rows scored.", offsetof(struct models_item, rows)},
        {"mtps_requests_total", "Scoring requests that succeeded.", offsetof(struct models_item, requests)},
        {"mtps_lists_total", "Lists that were recommended.", offsetof(struct models_item, lists)},
        {"mtps_unknown_users_total", "Lists that were made of popular items, because the model does not know the user.",
                                     offsetof(struct models_item, unknown_users)},
        {"mtps_short_lists_total", "Lists with fewer items than the request asked for.",
                                   offsetof(struct models_item, short_lists)},
        {"mtps_versions_opened_total", "Model versions loaded since the server started.",
                                       offsetof(struct models_item, opened)},
        {"mtps_versions_refused_total", "Model versions that failed to load.", offsetof(struct models_item, refused)}};
    for (size_t c = 0; c < sizeof counters / sizeof *counters; c++) {
        head(out, counters[c].name, "counter", counters[c].help);
        for (size_t i = 0; i < models->n_items; i++) {
            struct models_item *item = &models->items[i];
            if (!item->name) continue;
            _Atomic uint64_t *counter = (_Atomic uint64_t *)((char *)item + counters[c].place);
            counts_print(out, "%s{model=\"%s\"} %" PRIu64 "\n", counters[c].name, item->name, get(counter));
        }
    }
}

static void put_rows(struct served *v, const char *name, const char *labels, struct jsonout *out)
{
    counts_print(out, "%s{%s} %" PRIu64 "\n", name, labels, get(&v->rows));
}

static void put_open(struct served *v, const char *name, const char *labels, struct jsonout *out)
{
    (void)v;
    counts_print(out, "%s{%s} 1\n", name, labels);
}

static void put_version_answers(struct served *v, const char *name, const char *labels, struct jsonout *out)
{
    counts_write_answers(&v->answers, name, labels, out);
}

static void put_version_seconds(struct served *v, const char *name, const char *labels, struct jsonout *out)
{
    counts_write_seconds(&v->answers, name, labels, out);
}

/* Series of each version that is open; they end with it. */
static void put_versions(struct models *models, struct jsonout *out)
{
    static const struct {
        const char *name, *type, *help;
        void (*put)(struct served *v, const char *name, const char *labels, struct jsonout *out);
    } families[] = {
        {"mtps_version", "gauge", "1 for each model version that is loaded.", put_open},
        {"mtps_version_rows_total", "counter", "Rows scored, by model version.", put_rows},
        {"mtps_version_answers_total", "counter", "Responses to scoring requests, by model version and status code.",
                                                  put_version_answers},
        {"mtps_version_answer_seconds", "histogram", "Latency of scoring requests in seconds, by model version.",
                                                     put_version_seconds}};
    for (size_t f = 0; f < sizeof families / sizeof *families; f++) {
        head(out, families[f].name, families[f].type, families[f].help);
        for (size_t i = 0; i < models->n_items; i++) {
            struct served *v[MODELS_MAX_VERSIONS];
            size_t n = models_hold_all(&models->items[i], v);
            for (size_t k = 0; k < n; k++) {
                char labels[384];
                snprintf(labels, sizeof labels, "model=\"%s\",version=\"%" PRIu64 "\"", models->items[i].name, v[k]->version);
                families[f].put(v[k], families[f].name, labels, out);
                served_release(v[k]);
            }
        }
    }
}

/* A model without a version may have no name yet, so these are only counted. */
static void put_missing_versions(struct models *models, struct jsonout *out)
{
    uint64_t n_without = 0;
    head(out, "mtps_newest_version_refused", "gauge",
         "1 while the model's newest version cannot be loaded, or a removed version answers.");
    for (size_t i = 0; i < models->n_items; i++) {
        struct models_item *item = &models->items[i];
        struct served *v = models_hold(item, 0);
        n_without += !v;
        served_release(v);
        const bool is_refused = atomic_load(&item->newest_is_broken) || atomic_load(&item->newest_is_damaged) ||
                                atomic_load(&item->serves_removed);
        if (item->name) counts_print(out, "mtps_newest_version_refused{model=\"%s\"} %d\n", item->name, (int)is_refused);
    }
    one(out, "mtps_models_without_version", "gauge", "Models of which no version is loaded.", n_without);
}

/* Older versions are left out: they may get no further request, and would keep the alert firing. */
static void put_stale_counters(struct models *models, struct jsonout *out)
{
    head(out, "mtps_counters_stale", "gauge", "1 while the model's counters are too old for its requests.");
    for (size_t i = 0; i < models->n_items; i++) {
        struct served *v = models_hold(&models->items[i], 0);
        if (!v) continue;
        counts_print(out, "mtps_counters_stale{model=\"%s\"} %d\n", models->items[i].name, (int)served_has_stale_counters(v));
        served_release(v);
    }
}

static void put_stores(struct models *models, struct jsonout *out)
{
    struct buffer totals = {0};
    remote_write_metrics(&totals, "");
    if (totals.n && !totals.failed) jsonout_raw(out, totals.text, totals.n);
    buffer_close(&totals);
    for (size_t i = 0, n = 0; i < models->n_items; i++) {
        const struct models_item *item = &models->items[i];
        if (!item->address || !item->name) continue;
        if (!n++) head(out, "mtps_fetch_failing", "gauge", "1 while new versions cannot be fetched from the model's address.");
        counts_print(out, "mtps_fetch_failing{model=\"%s\"} %d\n", item->name, (int)atomic_load(&item->fetch_fails));
    }
}

static void put_batches(struct batcher *batcher, struct jsonout *out)
{
    struct batcher_counts c;
    batcher_count(batcher, &c);
    one(out, "mtps_batches_total", "counter", "Batches scored.", c.batches);
    one(out, "mtps_batch_rows_total", "counter", "Rows scored in batches.", c.rows);
    one(out, "mtps_batch_waiting", "gauge", "Requests waiting in the queue for a batch.", c.waiting);
}

static uint64_t resident_bytes(void)
{
    unsigned long pages = 0;
    FILE *f = fopen("/proc/self/statm", "r");
    if (f && fscanf(f, "%*u %lu", &pages) != 1) pages = 0;
    if (f) fclose(f);
    return (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

void metrics_write(struct metrics *m, struct models *models, struct batcher *batcher, const struct budget *memory,
                   struct jsonout *out)
{
    /* It is read first, because this page is large enough to count as it grows. */
    const uint64_t request_bytes = atomic_load(&memory->used);
    put_forms(m, out);
    put_models(models, out);
    put_versions(models, out);
    put_missing_versions(models, out);
    put_stale_counters(models, out);
    put_stores(models, out);
    skew_metrics_write(models, out);
    if (batcher) put_batches(batcher, out);
    head(out, "mtps_connections_cut_total", "counter", "Connections closed because of a timeout.");
    for (size_t i = 0; i < METRICS_LIMITS; i++)
        counts_print(out, "mtps_connections_cut_total{limit=\"%s\"} %" PRIu64 "\n", limits[i], get(&m->cut[i]));
    one(out, "mtps_connections", "gauge", "Open connections.", (uint64_t)atomic_load(&m->connections));
    one(out, "mtps_request_memory_bytes", "gauge", "Bytes of memory that large requests are using.",
                                                   request_bytes);
    one(out, "process_resident_memory_bytes", "gauge", "Resident memory in bytes, including the mapped pages of "
                                                       "bundles.", resident_bytes());
}

void metrics_write_certificate(struct secrets *secrets, struct jsonout *out)
{
    struct tls_certificate *certificate = secrets_hold_certificate(secrets);
    one(out, "mtps_certificate_expiry_timestamp_seconds", "gauge", "When the TLS certificate in use expires.",
        (uint64_t)tls_expiry(certificate));
    tls_release(certificate);
}

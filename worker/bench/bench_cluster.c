/* Drives the real trainer, so that the benchmark sends the messages of a real job. */
#include "worker/bench/bench_cluster.h"

#include <math.h>

#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/base/os/memory_use.h"
#include "worker/step/rebalance.h"
#include "worker/step/trainer.h"
#include "worker/report/wait_times.h"

enum { REFILL_STEPS = 4 }; /* unmeasured steps that refill the pipeline */

struct cluster_bench {
    const struct bench_spec *spec;
    struct trainer *trainer;
    struct wait_times *waits;
};

static enum status run_steps(struct cluster_bench *b, uint64_t n, struct error *err)
{
    for (uint32_t flags = 0; n--; flags = 0) TRY(trainer_step(b->trainer, &flags, err));
    return ST_OK;
}

/* Trains up to the first rebalancing and carries it out, so that the servers are measured
 * with the loads that a real run would give them. */
static enum status warm_up(struct cluster_bench *b, struct error *err)
{
    const struct bench_spec *spec = b->spec;
    struct rebalance r = {0};
    TRY(trainer_begin(b->trainer, err));
    TRY(run_steps(b, REBALANCE_FIRST, err));
    TRY(trainer_settle(b->trainer, err));
    if (rebalance_due(spec->client, REBALANCE_FIRST))
        TRY(rebalance_plan(spec->client, spec->crew, REBALANCE_FIRST, &r, err));
    return r.moves ? rebalance_move(spec->client, spec->crew, &r, err) : ST_OK;
}

static enum status record_times(void *arg, size_t worker, const struct message *m, struct error *err)
{
    if (m->bytes != sizeof(struct stage_times))
        return error_set(err, ST_PEER, "worker %zu sent a timing report of the wrong size (%zu bytes)", worker,
                         m->bytes);
    wait_times_record(arg, worker, (const void *)m->data);
    return ST_OK;
}

static enum status end_period(struct cluster_bench *b, struct error *err)
{
    struct stage_times times;
    struct wire_stats all;
    TRY(trainer_settle(b->trainer, err));
    trainer_times(b->trainer, &times);
    TRY(crew_gather(b->spec->crew, &times, sizeof times, "times", record_times, b->waits, err));
    return b->spec->crew->worker ? ST_OK : wait_times_end_period(b->waits, b->spec->client, &all, err);
}

static json_t *result_json(const struct cluster_bench *b, double step_s)
{
    char advice[WAIT_TIMES_LINE];
    double batch = (double)b->spec->session->spec.settings->train.batch_size;
    wait_times_line(b->waits, advice);
    json_t *doc = json_pack("{s:s, s:I, s:f, s:f, s:I, s:s}", "name", "cluster", "workers",
                            (json_int_t)b->spec->crew->n_workers, "step_ms", 1e3 * step_s, "samples_per_s",
                            batch / step_s, "worker_resident", (json_int_t)memory_use_peak(), "advice", advice);
    /* Adds only missing keys, so that "workers" above is not overwritten. */
    json_object_update_missing_new(doc, wait_times_json(b->waits));
    return doc;
}

static enum status measure(struct cluster_bench *b, uint64_t steps, json_t **result, struct error *err)
{
    TRY(warm_up(b, err));
    TRY(end_period(b, err));
    TRY(run_steps(b, REFILL_STEPS, err));
    double start = clock_seconds();
    TRY(run_steps(b, steps, err));
    double step_s = (clock_seconds() - start) / (double)steps;
    TRY(end_period(b, err));
    if (b->spec->crew->worker) return ST_OK;
    *result = result_json(b, step_s);
    return *result ? ST_OK : mem_error(err, "bench", WAIT_TIMES_LINE);
}

enum status bench_cluster(const struct bench_spec *spec, uint64_t steps, double compute_s, json_t **result,
                          struct error *err)
{
    const struct trainer_spec train = {.session = spec->session,
                                       .client = spec->client,
                                       .threads = spec->threads,
                                       .worker = spec->crew->worker,
                                       .lane_table = lane_table_even(spec->crew->n_workers),
                                       .end_step = TRAINER_NO_END,
                                       .sleep_s = compute_s};
    /* This worker sleeps on purpose, so the transport must not take its idle time for a hung file system. */
    transport_patience(spec->crew->net, INFINITY, NULL);
    struct cluster_bench b = {.spec = spec};
    enum status st = trainer_create(&train, &b.trainer, err);
    if (st == ST_OK) st = wait_times_create(spec->session->spec.settings, spec->crew, train.lane_table, &b.waits, err);
    if (st == ST_OK) st = measure(&b, steps, result, err);
    wait_times_destroy(b.waits);
    trainer_destroy(b.trainer);
    return st;
}

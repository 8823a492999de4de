/* mtps bench: how fast the parts are, beside what the machine can do. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/job/job.h"
#include "cli/job/job_shape.h"
#include "cli/job/layout.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/math/gemm/blas.h"
#include "worker/bench/bench_cluster.h"
#include "worker/bench/bench_phases.h"
#include "worker/ckpt/saver.h"

enum { MAX_ROUNDS = 1000000, MAX_TIME = 1000000, MAX_THREADS = 4096 };

struct args {
    struct common_args common;
    size_t servers, rounds, steps, threads;
    double seconds, compute_ms, slow_ms;
    const char *verb, *slow_host;
    int form;
    enum benchmark { BENCH_NONE, BENCH_STEP, BENCH_DATA, BENCH_CLUSTER } what;
};

static enum status read_slow(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    char *colon = strrchr(value, ':');
    if (a->slow_host) return cli_refuse(p, "--slow: given twice; only one host can be made slow");
    if (!colon) return cli_refuse(p, "--slow: '%s' is not HOST:MS, such as node3:80", value);
    *colon = '\0';
    a->slow_host = value;
    return cli_store(p, &(struct cli_option){"--slow", AS_POSITIVE(slow_ms, MAX_TIME)}, colon + 1);
}

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    static const char *const forms[] = {"gather", "project", "auto"};
    if (!strcmp(a->verb, "step")) a->what = BENCH_STEP;
    else if (!strcmp(a->verb, "data")) a->what = BENCH_DATA;
    else if (!strcmp(a->verb, "cluster")) a->what = BENCH_CLUSTER;
    else return cli_refuse(p, "there is no benchmark '%s'; choose step, data or cluster", a->verb);
    /* These come last, so that they win over --set. */
    if (cli_given(p, "form")) cli_assign(p, "train.form=%s", forms[a->form]);
    if (a->threads) cli_assign(p, "cluster.threads=%zu", a->threads);
    return ST_OK;
}

static const struct cli_option options[] = {
    {"form", 'f', "gather|project|auto", AS_CHOICE(form),
     .help = "how the first layer is computed from the embeddings (default: train.form)"},
    {"rounds", 'n', "N", AS_WHOLE(rounds, 1, MAX_ROUNDS),
     .help = "number of measurements; their median is reported (default: 7)"},
    {"seconds", 't', "S", AS_POSITIVE(seconds, MAX_TIME),
     .help = "step: seconds that each round spends on training; it spends as long on timing the matrix "
             "products alone (default: 0.5)"},
    {"threads", 0, "N", AS_WHOLE(threads, 1, MAX_THREADS),
     .help = "step: number of compute threads, which may be more than this machine has cores (default: "
             "cluster.threads)"},
    SERVERS_OPTION(servers),
    {"compute", 0, "MS", AS_POSITIVE(compute_ms, MAX_TIME),
     .help = "cluster: milliseconds that a worker sleeps in each step to simulate computation (default: 50)"},
    {"slow", 0, "HOST:MS", AS_CUSTOM(read_slow),
     .help = "cluster: simulate a slow host, whose workers sleep MS milliseconds in each step"},
    {"steps", 0, "N", AS_WHOLE(steps, 1, MAX_ROUNDS),
     .help = "cluster: number of steps to measure (default: 50)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(verb), .missing = "no benchmark is given; choose step, data or cluster"},
                   {CONFIG_WORD}),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "step|data|cluster FILE",
    .about = "Measure the speed of training, data loading or communication.\v"
             "step     training throughput, compared with the upper bound set by the model's matrix "
             "products on one core; and the processor time of each phase, from which follows the time of a "
             "step with a core for every thread\n"
             "data     speed of preparing data.train and of reading the prepared data, on one thread; run "
             "it without mpirun\n"
             "cluster  speed of the parameter servers and the network, with workers that sleep instead of "
             "computing; run it under mpirun\n\n"
             "Example:\n"
             "  mtps bench step my.yaml --rounds 1"};

static void print_json(json_t *r)
{
    cli_print_json(json_incref(r), JSON_REAL_PRECISION(8), NULL);
}

static double number(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

static void print_cluster(const json_t *r)
{
    size_t i;
    json_t *s;
    printf("step   %.2f ms, %.0f samples/s; %.0f workers, worker 0 uses %.0f MiB\n", number(r, "step_ms"),
           number(r, "samples_per_s"), number(r, "workers"), number(r, "worker_resident") / 0x1p20);
    printf("%6s %10s %12s %6s %12s %8s\n", "server", "MB/s", "keys/s", "busy", "rows", "MiB");
    json_array_foreach(json_object_get(r, "servers"), i, s)
        printf("%6zu %10.1f %12.0f %5.0f%% %12.0f %8.0f\n", i, number(s, "bytes_per_s") / 1e6,
               number(s, "keys_per_s"), 100 * number(s, "busy"), number(s, "rows"),
               number(s, "resident") / 0x1p20);
    puts(json_string_value(json_object_get(r, "advice")));
}

static void print_phases(const json_t *p, double threads)
{
    size_t i;
    json_t *phase;
    printf("\nprocessor time of a step with %.0f threads, in us\n%-14s %10s %16s %9s\n", threads, "phase",
           "total", "busiest thread", "barriers");
    json_array_foreach(json_object_get(p, "phases"), i, phase)
        printf("%-14s %10.0f %16.0f %9.3g\n", json_string_value(json_object_get(phase, "name")),
               number(phase, "total_us"), number(phase, "busiest_us"), number(phase, "barriers"));
    printf("%-14s %10.0f %16.0f\n", "serial", number(p, "serial_us"), number(p, "serial_us"));
    printf("total %.0f us, critical path %.0f us, %.3g barriers; with a core for every thread and %g us "
           "for each barrier, a step takes %.0f us\n",
           number(p, "total_us"), number(p, "critical_path_us"), number(p, "barriers"),
           1e6 * BENCH_BARRIER_S, number(p, "predicted_us"));
}

static void print_step(const json_t *r)
{
    printf("step   %.0f samples/s", number(r, "samples_per_s"));
    if (!blas_available())
        puts("; this build has no OpenBLAS to measure the bound with");
    else if (json_is_null(json_object_get(r, "ratio")))
        puts("; the model has no matrix products, so there is no bound");
    else
        printf(", %.2f x the bound of %.0f samples/s (matrix products alone, on one core)\n",
               number(r, "ratio"),
               number(r, "bound_samples_per_s"));
    const char *stage;
    json_t *us;
    json_object_foreach(json_object_get(r, "stages"), stage, us)
        printf("%-8s %.0f us a step\n", stage, json_number_value(us));
    print_phases(json_object_get(r, "processor"), number(r, "threads"));
}

static bool is_slow(const struct args *a, const struct job *j, size_t worker)
{
    return a->slow_host && !strcmp(a->slow_host, transport_host(j->net, j->topology.worker_rank[worker]));
}

/* All ranks come to the same result. */
static enum status check_cluster(const struct args *a, const struct job *j, struct error *err)
{
    if (!j->net) {
        error_set(err, ST_USAGE, "bench cluster: only one process is running, so there is no "
                                 "communication to measure");
        return error_hint(err, ST_USAGE, "start it under mpirun with two ranks or more");
    }
    for (size_t w = 0; w < j->topology.n_workers; w++)
        if (!a->slow_host || is_slow(a, j, w)) return ST_OK;
    error_set(err, ST_USAGE, "--slow: no worker runs on '%s'", a->slow_host);
    return error_hint(err, ST_USAGE, "give the name that `hostname` prints on that host, such as "
                                     "%s", transport_host(j->net, 0));
}

static enum status run(const struct args *a, struct job *j, struct error *err)
{
    struct session_spec data = {.settings = j->settings, .net = j->net, .uses = SESSION_TRAIN};
    bool cluster = a->what == BENCH_CLUSTER;
    if (cluster) TRY(check_cluster(a, j, err));
    if (j->leader && j->settings->train.device == DEVICE_CUDA)
        log_line(LOG_WARN, "bench", "this times steps on the CPU; only mtps train uses train.device: cuda");
    if (cluster) j->settings->train.fresh_steps = 0; /* the speed of a long run */
    TRY(job_data(j, &data, err));
    TRY(job_agree(j, j->leader ? job_shape_choose(j, NULL, err) : ST_OK, "choosing the batch", err));
    TRY(job_shape_tell(j, err));
    layout_log_lanes(j);
    TRY(job_model(j, NULL, err));
    if (j->is_server) return ST_OK;
    uint8_t ready = 1;
    if (j->leader) TRY(saver_init(j->session, j->client, err));
    TRY(crew_tell(&j->crew, &ready, sizeof ready, "the parameters", err));
    struct bench_spec spec = {j->session, j->client, &j->crew, j->threads, a->rounds, a->seconds};
    json_t *result = NULL;
    double ms = cluster && is_slow(a, j, j->crew.worker) ? a->slow_ms : a->compute_ms;
    TRY(cluster ? bench_cluster(&spec, a->steps, ms / 1e3, &result, err) : bench_step(&spec, &result, err));
    if (result && a->common.json) print_json(result);
    else if (result) (cluster ? print_cluster : print_step)(result);
    json_decref(result);
    return ST_OK;
}

static int run_step(const struct args *a, struct settings *settings, enum status st,
                    struct error *err)
{
    struct job job;
    st = job_open(&job, settings, a->servers, st, err);
    if (st == ST_OK) st = run(a, &job, err);
    return job_close(&job, st, err);
}

static int run_data(const struct args *a, const struct settings *settings, enum status st,
                    struct error *err)
{
    json_t *lines = NULL, *line;
    size_t i;
    if (st == ST_OK) st = bench_data(settings, a->rounds, &lines, err);
    json_array_foreach(lines, i, line)
    {
        if (a->common.json) {
            print_json(line);
        } else {
            printf("%-8s %.0f rows/s\n", json_string_value(json_object_get(line, "name")),
                   number(line, "value"));
        }
    }
    json_decref(lines);
    return cli_finish(st, err);
}

int cmd_bench(int argc, char **argv)
{
    struct args a = {.servers = SIZE_MAX, .rounds = 7, .seconds = 0.5, .steps = 50, .compute_ms = 50};
    struct settings *settings = NULL;
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK) st = cli_settings(&a.common, &settings, &err);
    int code = a.what == BENCH_DATA ? run_data(&a, settings, st, &err)
                                    : run_step(&a, settings, st, &err);
    settings_destroy(settings);
    free(a.common.sets);
    return code;
}

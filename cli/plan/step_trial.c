/* Timing a few real training steps (step_trial.h). */
#include "cli/plan/step_trial.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "cli/job/job.h"
#include "cli/plan/first_deal.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "worker/bench/bench.h"
#include "worker/bench/bench_phases.h"
#include "worker/ckpt/saver.h"
#include "worker/state/part_functions.h"
#include "worker/step/staleness.h"
#include "worker/step/trainer.h"

enum { WARM_STEPS = 2, MIN_STEPS = 5, MAX_STEPS = 64, MAX_THREADS = 256 };
static const double TRIAL_S = 0.5;

/* The times measured in the training steps that had a full batch. The first steps are left out, because their first
 * use of memory makes them slower. */
struct samples {
    double compute[MAX_STEPS], apply[MAX_STEPS], apply_path[MAX_STEPS];
    double of_keys[MAX_STEPS]; /* the part of `compute` that is spent on embedding keys and their gradients */
    double keys[MAX_STEPS], floats[MAX_STEPS];
    size_t n;
    uint64_t full_rows;
    /* The times of building batches, kept apart from `compute`. Batches for several steps are built at once, so most
     * steps build none, and a typical step's time would leave that work out. */
    double build[MAX_STEPS];
    size_t n_builds;
    uint64_t steps, built_steps; /* steps run so far, and steps run when batches were last built */
};

static void book_times(const struct threads_account *a, double barrier_s, struct samples *s)
{
    s->compute[s->n] = a->serial_s;
    s->apply[s->n] = s->apply_path[s->n] = s->of_keys[s->n] = 0;
    for (const struct threads_phase *p = a->phases; p < a->phases + a->n_phases; p++) {
        const double path = p->busiest_s + (double)p->barriers * barrier_s;
        if (!strcmp(p->name, "apply") || !strcmp(p->name, "join")) {
            s->apply[s->n] += p->total_s;
            s->apply_path[s->n] += path;
        } else if (strcmp(p->name, "batches") != 0) {
            s->compute[s->n] += path;
            if (strstr(p->name, "keys of lanes") || !strcmp(p->name, "reduce rows")) s->of_keys[s->n] += path;
        } else if (s->n_builds < MAX_STEPS) {
            s->build[s->n_builds++] = path;
            s->built_steps = s->steps;
        }
    }
}

static enum status sample(const struct job *j, struct trainer *t, struct samples *s, struct error *err)
{
    const struct model_tables *tables = j->session->tables;
    const uint64_t rows_before = trainer_rows(t);
    struct threads_account account = {0};
    uint32_t flags = 0;
    assert(s->n < MAX_STEPS);
    s->keys[s->n] = s->floats[s->n] = 0;
    for (size_t i = 0; i < tables->n; i++) {
        size_t keys = trainer_keys(t)[i].n;
        s->keys[s->n] += (double)keys;
        s->floats[s->n] += (double)(keys * tables->dim[i]);
    }
    threads_measure(j->threads, &account);
    enum status st = trainer_step(t, &flags, err);
    threads_measure(j->threads, NULL);
    const uint64_t rows = trainer_rows(t) - rows_before;
    if (s->steps++ == 0) s->full_rows = rows; /* the first step of an epoch has a full batch */
    book_times(&account, threads_size(j->threads) > 1 ? BENCH_BARRIER_S : 0, s);
    if (s->steps > WARM_STEPS && rows >= s->full_rows) s->n++;
    return st;
}

static bool needs_more(const struct samples *s, size_t threads, double end)
{
    const bool awaits_build = s->n_builds == 0 && s->steps < threads;
    return s->n < (awaits_build || clock_seconds() < end ? MAX_STEPS : MIN_STEPS);
}

static enum status train(struct job *j, struct range lanes, struct samples *s, struct error *err)
{
    TRY(job_serve(j, err));
    TRY(saver_init(j->session, j->client, err));
    const size_t before[] = {0, lanes.first, lanes.end, j->settings->train.lanes};
    const struct trainer_spec spec = {.session = j->session,
                                      .client = j->client,
                                      .threads = j->threads,
                                      .worker =
                                          1, /* runs as the middle one of three workers; the other two do not exist */
                                      .lane_table = {3, before},
                                      .end_step = TRAINER_NO_END};
    struct trainer *t;
    TRY(trainer_create(&spec, &t, err));
    enum status st = trainer_begin(t, err);
    double end = clock_seconds() + TRIAL_S;
    while (st == ST_OK && needs_more(s, threads_size(j->threads), end)) st = sample(j, t, s, err);
    trainer_destroy(t);
    return st;
}

/* The standard deviation, estimated robustly from the differences of successive steps. A slow drift
 * of this machine's speed does not count. */
static double deviation_of(const double *x, size_t n)
{
    static const double NORMAL_DIFFERENCE = 0.954; /* the median distance of two standard normal numbers */
    double differences[MAX_STEPS];
    for (size_t i = 1; i < n; i++) differences[i - 1] = fabs(x[i] - x[i - 1]);
    return bench_median(differences, n - 1) / NORMAL_DIFFERENCE;
}

/* The lower quartile, because other programs and new embedding rows only add time. Sorts x. */
static double usual_time(double *x, size_t n)
{
    (void)bench_median(x, n);
    return x[n / 4];
}

/* Copies blocks of a typical message size across more memory than the caches hold. */
enum status step_trial_copies(double *byte_s, struct error *err)
{
    enum { BLOCK = 256 << 10, BLOCKS = 128, HALF = BLOCK * BLOCKS };
    unsigned char *memory = mem_zeroed(2, HALF);
    double times[BLOCKS];
    if (!memory) return mem_error(err, "the memory copy benchmark", 2 * (size_t)HALF);
    for (size_t i = 0; i < BLOCKS; i++) {
        double start = clock_seconds();
        memcpy(memory + HALF + i * BLOCK, memory + i * BLOCK, BLOCK);
        times[i] = clock_seconds() - start;
    }
    mem_free(memory);
    *byte_s = bench_median(times, BLOCKS) / BLOCK;
    return ST_OK;
}

static struct step_cost cost_of(const struct session *session, struct first_deal deal, struct samples *s)
{
    const struct train_cfg *t = &session->spec.settings->train;
    /* Scales the measured cost up to a full batch. With data.one_pass only a sample is prepared, which may have
     * fewer rows than a batch. */
    const double scale = (double)smaller(t->batch_size, dataset_expected_rows(session->train)) /
                         (double)smaller(t->batch_size, dataset_rows(session->train));
    const double deviation = deviation_of(s->compute, s->n);
    const double building = s->n_builds ? (double)s->n_builds / (double)s->built_steps : 0;
    const double build = s->n_builds ? building * usual_time(s->build, s->n_builds) : 0;
    const double compute = usual_time(s->compute, s->n) + build;
    return (struct step_cost){.compute_s = scale * compute,
                              .keys_s = scale * usual_time(s->of_keys, s->n),
                              .build_s = scale * build,
                              .building = building,
                              .apply_s = scale * usual_time(s->apply, s->n),
                              .apply_path_s = scale * usual_time(s->apply_path, s->n),
                              .spread = deviation / compute,
                              .params = (double)model_n_params(session->model),
                              .keys = scale * bench_median(s->keys, s->n),
                              .row_floats = scale * bench_median(s->floats, s->n),
                              .shares = (double)t->lanes / (double)(deal.lanes.end - deal.lanes.first),
                              .parts = (double)deal.parts,
                              .all_parts = (double)deal.all_parts};
}

static enum status start_threads(size_t wanted, struct threads **out, struct error *err)
{
    TRY(threads_create_up_to(wanted, out, err));
    if (threads_size(*out) < wanted)
        log_line(LOG_WARN, "plan",
                 "a step was timed on %zu instead of %zu threads, so its estimate is too long; "
                 "raise the limit on processes (ulimit -u, pids.max) or on virtual memory (ulimit -v)",
                 threads_size(*out), wanted);
    return ST_OK;
}

static enum status measure(const struct step_trial_spec *spec, struct session *session, struct step_cost *out,
                           struct error *err)
{
    struct job j = {.settings = spec->settings, .leader = true, .crew = {.n_workers = 1}, .session = session};
    struct samples s = {0};
    struct first_deal deal;
    TRY(first_deal(spec->shape.lanes, spec->hosts, &deal, err));
    TRY(start_threads(smaller(spec->threads, MAX_THREADS), &j.threads, err));
    enum status st = train(&j, deal.lanes, &s, err);
    client_destroy(j.client);
    server_destroy(j.server);
    threads_destroy(j.threads);
    if (st == ST_OK) *out = cost_of(session, deal, &s);
    return st;
}

/* Measures a step with another number of rows per lane than the session has. It builds a new model for that, because
 * the model chooses how to compute each feature's first layer by how often its ids repeat within a lane. `view` is a
 * copy of the session. */
static enum status measure_other_lanes(const struct step_trial_spec *spec, struct session view, struct step_cost *out,
                                       struct error *err)
{
    view.model = NULL;
    view.project = mem_zeroed(view.schema->n_features, 1);
    if (!view.project) return mem_error(err, "model", view.schema->n_features);
    enum status st = fit_set_lane_rows(view.train, session_lane_rows(spec->settings), view.fit, err);
    if (st == ST_OK) st = inherit_forms(&(struct run_parts){.session = &view}, NULL, err);
    if (st == ST_OK) st = session_assemble(&view, &view.model, err);
    if (st == ST_OK) st = measure(spec, &view, out, err);
    model_destroy(view.model);
    mem_free(view.project);
    return st;
}

enum status step_trial(const struct step_trial_spec *spec, struct step_trial *out, struct error *err)
{
    const struct run_shape own = shape_of(spec->settings);
    struct session view = *spec->session;
    assert(view.spec.settings == spec->settings);
    TRY(shape_set(spec->settings, spec->shape, err));
    out->steps = session_total_steps(&view);
    out->fresh_steps = staleness_of(&spec->settings->train).warmup;
    if (session_lane_rows(spec->settings) == own.batch / own.lanes) {
        TRY(measure(spec, &view, &out->cost, err));
    } else {
        TRY(measure_other_lanes(spec, view, &out->cost, err));
        TRY(fit_set_lane_rows(view.train, own.batch / own.lanes, view.fit, err));
    }
    return shape_set(spec->settings, own, err);
}

#include "worker/run.h"

#include <math.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "model/assemble/calibration.h"
#include "worker/state/epochs.h"
#include "worker/eval/evaluator.h"
#include "worker/loss_warning.h"
#include "worker/pause.h"
#include "worker/step/rebalance.h"
#include "worker/session/kernels.h"
#include "worker/session/signals.h"
#include "worker/step/trainer.h"
#include "worker/report/wait_times.h"
#include "worker/validation.h"

enum {
    FIRST_REPORTS = 1024,    /* steps until which reports come sooner */
    MAX_SKIPPED_IN_ROW = 10, /* non-finite steps, then the run ends */
    MAX_FAILED_SAVES = 3     /* in a row, then the run ends */
};

/* One pass may be this much longer or shorter than its estimate without a warning. */
#define MISPLANNED_SHARE 0.1

static bool follows(const struct train_run *r)
{
    return session_follows(r->spec->session);
}

/* ---- periods ---- */

/* True when a period in steps or epochs ends at this step; the same on all workers.
 * Periods of time end by the leader's clock: see due_by_time. */
static bool due(const struct train_run *r, const struct every_cfg *e, uint64_t step)
{
    if (e->steps && step % e->steps == 0) return true;
    if (follows(r)) return false;
    if (e->epochs > 0 && r->settings->data.one_pass && (r->pass_is_over || step >= r->steps_per_epoch))
        return r->pass_is_over;
    return e->epochs > 0 && epochs_passed(e->epochs, r->steps_per_epoch, step) >
                                epochs_passed(e->epochs, r->steps_per_epoch, step - 1);
}

/* Before a first period of time has ended, reports come at steps 8, 16, 32 and so on: short runs
 * have curves, too, and as many on any machine. */
static bool begins(const struct every_cfg *e, uint64_t step)
{
    return e->seconds > 0 && step >= 8 && step <= FIRST_REPORTS && (step & (step - 1)) == 0;
}

static bool elapsed(const struct every_cfg *e, double since)
{
    return e->seconds > 0 && clock_seconds() - since >= e->seconds;
}

/* Requests for what is due by the leader's clock, as wire_flags: the step's
 * messages carry them, so that all workers act at the same edge. */
static uint32_t due_by_time(const struct train_run *r)
{
    const struct settings *s = r->settings;
    if (!leads(r)) return 0;
    bool valid = r->spec->session->valid && elapsed(&s->train.eval_every, r->last_valid_s);
    /* The full checkpoint that ends a chain may take many intervals: training does not wait. */
    bool save = !r->saving && !follows(r) && elapsed(&s->checkpoint.every, r->last_commit_s);
    return (save ? WIRE_CHECKPOINT : 0) |
           (elapsed(&s->log.every, r->reported_s) ? WIRE_REPORT : 0) |
           (valid ? WIRE_VALIDATE : 0);
}

/* Rows that training had used in this state. */
static uint64_t rows_until(const struct train_run *r, const struct train_state *state)
{
    const struct train_cfg *t = &r->settings->train;
    if (r->settings->data.one_pass || follows(r)) return state->position.rows;
    uint64_t step = state->step;
    uint64_t n = dataset_rows(r->spec->session->train);
    uint64_t epochs = step / r->steps_per_epoch;
    uint64_t rows = epochs * n, used = step % r->steps_per_epoch * (t->batch_size / t->lanes);
    for (size_t l = 0; l < t->lanes; l++) {
        struct range part = partition_part(n, l, t->lanes);
        uint64_t size = part.end - part.first;
        rows += used < size ? used : size;
    }
    return rows;
}

/* The step at which the run is expected to end; 0 if it has no end. */
static uint64_t expected_end(const struct train_run *r)
{
    if (follows(r)) return 0;
    uint64_t step = r->state.step, planned = session_total_steps(r->spec->session);
    if (r->total_steps <= planned || r->total_steps == step) return r->total_steps;
    return planned > step ? planned : step + 1;
}

/* ---- progress ---- */

/* What workers tell the leader; the losses of all tasks follow. */
struct worker_progress {
    uint64_t rows, loss_rows; /* trained; that the losses are sums over */
    struct stage_times times;
    double loss[];
};

struct gathering {
    struct worker_progress *sum;
    struct wait_times *waits;
};

static enum status add_share(void *arg, size_t worker, const struct message *m, struct error *err)
{
    const struct gathering *g = arg;
    struct worker_progress *sum = g->sum;
    const struct worker_progress *s = (const void *)m->data;
    if (m->bytes < sizeof *s)
        return error_set(err, ST_PEER,
                         "worker %zu sent a truncated progress report (%zu bytes)",
                         worker, m->bytes);
    sum->rows += s->rows;
    sum->loss_rows += s->loss_rows;
    if (g->waits) wait_times_record(g->waits, worker, &s->times);
    if (worker == 0) sum->times = s->times;
    size_t n = (m->bytes - sizeof *s) / sizeof *s->loss;
    for (size_t k = 0; k < n; k++) sum->loss[k] += s->loss[k];
    return ST_OK;
}

static enum status say_progress(struct train_run *r, struct worker_progress *sum, struct error *err)
{
    struct wire_stats servers;
    TRY(r->waits ? wait_times_end_period(r->waits, r->spec->client, &servers, err)
                 : client_stats(r->spec->client, &servers, err));
    servers.evicted += r->state.evicted;
    double now = clock_seconds();
    size_t n = r->settings->n_tasks;
    for (size_t k = 0; k < n && sum->loss_rows; k++) sum->loss[k] /= (double)sum->loss_rows;
    struct progress p = {.step = r->state.step,
                         .total_steps = expected_end(r),
                         .updates = r->state.updates,
                         .skipped = r->state.skipped,
                         .rows = rows_until(r, &r->spec->start) + sum->rows,
                         .epoch = r->state.epoch,
                         .seconds = now - r->started_s,
                         .rows_per_s = (double)(sum->rows - r->reported_rows) / (now - r->reported_s),
                         .loss = sum->loss,
                         .weight = dwa_weight(r->dwa),
                         .times = sum->times,
                         .servers = &servers,
                         .ranks = r->waits ? wait_times_json(r->waits) : NULL};
    if (r->trainer) trainer_lag(r->trainer, &p.rows_lag, &p.network_lag);
    report_progress(r->spec->report, &p);
    const struct session *s = r->spec->session;
    if (p.step == p.total_steps && !session_has_eval(s) && !s->valid) loss_warn_training(s, sum->loss, sum->loss_rows);
    json_decref(p.ranks);
    const struct train_cfg *t = &r->settings->train;
    bool last = p.step == p.total_steps, fresh = t->staleness && p.step <= t->fresh_steps;
    if (r->waits && (last || !fresh)) wait_times_log(r->waits, last);
    r->reported_rows = sum->rows;
    return ST_OK;
}

static size_t progress_bytes(const struct train_run *r)
{
    return sizeof(struct worker_progress) + r->settings->n_tasks * sizeof(double);
}

/* Sets `own`, which is zeroed, to this worker's progress with all its trainers. The losses are
 * given only once. */
static void take_progress(struct train_run *r, struct worker_progress *own)
{
    struct worker_progress *e = r->earlier;
    if (r->trainer) {
        own->rows = trainer_rows(r->trainer);
        trainer_times(r->trainer, &own->times);
        trainer_take_losses(r->trainer, own->loss, &own->loss_rows);
    }
    own->rows += e->rows;
    own->loss_rows += e->loss_rows;
    own->times.read += e->times.read;
    own->times.keys += e->times.keys;
    own->times.wait += e->times.wait;
    own->times.model += e->times.model;
    own->times.apply += e->times.apply;
    for (size_t k = 0; k < r->settings->n_tasks; k++) own->loss[k] += e->loss[k];
    e->loss_rows = 0;
    memset(e->loss, 0, r->settings->n_tasks * sizeof *e->loss);
}

static enum status progress(struct train_run *r, struct error *err)
{
    size_t bytes = progress_bytes(r);
    struct worker_progress *own = mem_zeroed(1, bytes), *sum = mem_zeroed(1, bytes);
    enum status st = own && sum ? ST_OK : mem_error(err, "progress", bytes);
    if (st == ST_OK) {
        take_progress(r, own);
        struct gathering g = {sum, r->waits};
        st = crew_gather(r->spec->crew, own, bytes, "progress", add_share, &g, err);
    }
    if (st == ST_OK && leads(r)) st = say_progress(r, sum, err);
    r->reported_s = clock_seconds();
    r->reported_step = r->state.step;
    mem_free(own);
    mem_free(sum);
    return st;
}

/* ---- checkpoints ---- */

static struct saver_spec saver_of(const struct train_run *r)
{
    return (struct saver_spec){.session = r->spec->session,
                               .client = r->spec->client,
                               .run_dir = r->spec->run_dir,
                               .lock = r->spec->lock,
                               .run_uuid = r->spec->run_uuid,
                               .build = r->spec->build,
                               .balance = dwa_state(r->dwa),
                               .more = r->more,
                               .n_more = r->n_more};
}

/* A failure is a warning until it happens too often, or the run cannot do without. */
static enum status judge(struct train_run *r, enum status st, const struct error *why, bool must,
                         uint64_t step, struct error *err)
{
    if (must || st == ST_BUSY || st == ST_PEER || ++r->failed_saves >= MAX_FAILED_SAVES) {
        if (err) *err = *why;
        return error_wrap(err, st, "checkpoint at step %llu", (unsigned long long)step);
    }
    log_line(LOG_WARN, "ckpt", "checkpoint at step %llu failed, training continues: %s",
             (unsigned long long)step, why->text);
    return ST_OK;
}

enum status run_settle(struct train_run *r, struct error *err)
{
    if (!r->saving) return ST_OK;
    struct error why;
    char *path;
    uint64_t step = r->saved.step;
    bool waits = !saver_is_over(r->saving, true);
    if (waits) report_state(r->spec->report, "saving", r->state.step, NULL);
    enum status st = saver_end(r->saving, &path, &why);
    r->saving = NULL;
    if (path) {
        mem_free(r->path);
        r->path = path;
    }
    if (waits) report_state(r->spec->report, "running", r->state.step, NULL);
    if (st != ST_OK) return judge(r, st, &why, r->must_save, step, err);
    report_commit(r->spec->report, step, path, clock_seconds() - r->last_commit_s);
    r->failed_saves = 0;
    return ST_OK;
}

static enum status commit(struct train_run *r, const struct calibration *maps, bool must, struct error *err)
{
    r->last_commit = r->state.step;
    r->last_commit_s = clock_seconds();
    struct stale_state *stale_state = NULL;
    if (r->trainer) TRY(trainer_snapshot(r->trainer, r->spec->crew, &stale_state, err));
    enum status st = dwa_collect(r->dwa, err);
    if (st != ST_OK || !leads(r)) {
        stale_state_destroy(stale_state);
        return st;
    }
    struct error why;
    struct saver_spec saver = saver_of(r);
    saver.calibration = follows(r) ? r->spec->session->calibration : maps;
    saver.base = &r->base;
    saver.full = r->state.step == r->total_steps || r->state.stopped_early; /* what is left stands alone */
    saver.stale_state = stale_state;
    r->saved = r->state;
    if (r->trainer) {
        r->saved.updates = trainer_updates(r->trainer);
        r->saved.skipped = r->skipped_earlier + trainer_skipped(r->trainer);
    }
    r->must_save = must;
    st = saver_begin(&saver, &r->saved, &r->saving, &why);
    return st == ST_OK ? ST_OK : judge(r, st, &why, must, r->state.step, err);
}

enum status run_commit(struct train_run *r, bool must, struct error *err)
{
    struct calibration *maps;
    if (leads(r)) TRY(run_settle(r, err));
    enum status st = validation_calibrate(r, &maps, err);
    if (st == ST_OK) st = commit(r, maps, must, err);
    calibration_destroy(maps);
    return st;
}

/* ---- early stopping ---- */

static enum status validate(struct train_run *r, struct error *err)
{
    bool better;
    TRY(validation_look(r, &better, err));
    if (better) return run_commit(r, true, err);
    if (!r->settings->train.early_stop) return ST_OK;
    r->state.stale++;
    if (r->state.stale >= r->settings->train.early_stop_patience) {
        r->state.stopped_early = true;
        if (leads(r))
            log_line(LOG_INFO, "train",
                     "stopped early at step %llu: validation was best at step %llu",
                     (unsigned long long)r->state.step, (unsigned long long)r->state.best_step);
    }
    return ST_OK;
}

/* ---- the loop ---- */

static enum status add_largest(void *arg, size_t worker, const struct message *m,
                               struct error *err)
{
    uint64_t bytes, *largest = arg;
    if (m->bytes != sizeof bytes)
        return error_set(err, ST_PEER,
                         "worker %zu sent a malformed report of its message size (%zu bytes)",
                         worker, m->bytes);
    memcpy(&bytes, m->data, sizeof bytes);
    if (bytes > *largest) *largest = bytes;
    return ST_OK;
}

/* What a server needs to hold: one step message of every worker. */
static enum status say_messages(const struct train_run *r, struct error *err)
{
    const struct crew *c = r->spec->crew;
    uint64_t own = trainer_message_bytes(r->trainer), largest = 0;
    if (!c->net) return ST_OK;
    TRY(crew_gather(c, &own, sizeof own, "message sizes", add_largest, &largest, err));
    if (leads(r))
        log_line(LOG_INFO, "job",
                 "a worker sends up to %.3g MiB per step; a server buffers the messages of %zu "
                 "workers, up to %.3g MiB",
                 (double)largest / 0x1p20, c->n_workers,
                 (double)largest * (double)c->n_workers / 0x1p20);
    return ST_OK;
}

static enum status check_skipped(struct train_run *r, uint64_t skipped_before, struct error *err)
{
    uint64_t now = r->skipped_earlier + trainer_skipped(r->trainer);
    r->skipped_in_row = now > skipped_before ? r->skipped_in_row + 1 : 0;
    r->state.skipped = now;
    if (now > skipped_before && leads(r) && r->skipped_in_row <= MAX_SKIPPED_IN_ROW)
        log_line(LOG_WARN, "train",
                 "step %llu skipped: a loss or gradient is NaN, infinite or larger than 2^50",
                 (unsigned long long)r->state.step);
    /* The next file of a log may be sound, and a restart would only replay this one. */
    if (r->skipped_in_row < MAX_SKIPPED_IN_ROW || follows(r)) return ST_OK;
    error_set(err, ST_INTERNAL,
              "training diverged at step %llu: %d steps in a row had a NaN or infinite loss or "
              "gradient",
              (unsigned long long)r->state.step, MAX_SKIPPED_IN_ROW);
    return error_hint(err, ST_INTERNAL, "lower the learning rates, set train.clip_norm, or look "
                                        "for huge values with `mtps data stats`");
}

/* Takes from the trainer how far one pass has come, and where it ends. */
static void follow_pass(struct train_run *r)
{
    if (!r->settings->data.one_pass) return;
    r->total_steps = trainer_end_step(r->trainer);
    r->pass_is_over = r->state.step == r->total_steps && r->total_steps < session_step_limit(r->spec->session);
    trainer_position(r->trainer, &r->state.position);
    if (r->pass_is_over || r->state.epoch > 1) r->state.epoch = 1;
}

/* A cosine decay is planned for the estimated length of one pass. */
static void warn_misplanned(const struct train_run *r)
{
    uint64_t steps = r->state.step, planned = session_total_steps(r->spec->session);
    if (!leads(r) || r->settings->train.schedule.decay != DECAY_COSINE ||
        fabs((double)steps - (double)planned) <= MISPLANNED_SHARE * (double)planned)
        return;
    log_line(LOG_WARN, "train",
             "the pass took %llu steps, but the cosine decay was planned for an estimated %llu, so %s; "
             "use another schedule, or data.one_pass: false",
             (unsigned long long)steps, (unsigned long long)planned,
             steps > planned ? "the last steps had the lowest learning rate" : "it did not finish");
}

static enum status one_step(struct train_run *r, uint32_t *flags, struct error *err)
{
    double start = clock_seconds();
    uint64_t skipped = r->state.skipped;
    uint32_t due = due_by_time(r) & ~r->asked;
    *flags = signals_take() | due;
    r->asked |= due;
    TRY(trainer_step(r->trainer, flags, err));
    r->asked &= ~*flags;
    r->train_s += clock_seconds() - start;
    r->state.step = trainer_next_step(r->trainer);
    report_at(r->spec->report, r->state.step);
    r->state.updates = trainer_updates(r->trainer);
    if (follows(r)) return check_skipped(r, skipped, err);
    r->state.epoch = (double)r->state.step / (double)r->steps_per_epoch;
    follow_pass(r);
    if (r->state.step == r->total_steps) warn_misplanned(r);
    return check_skipped(r, skipped, err);
}

static enum status level_servers(struct train_run *r, struct error *err)
{
    uint64_t steps = r->state.step - r->spec->start.step;
    struct rebalance plan;
    if (r->settings->train.table_memory) return ST_OK; /* servers keep equal parts of it */
    if (!rebalance_due(r->spec->client, steps)) return ST_OK;
    TRY(trainer_settle(r->trainer, err));
    TRY(rebalance_plan(r->spec->client, r->spec->crew, steps, &plan, err));
    if (!plan.moves) return ST_OK;
    TRY(run_settle(r, err));
    r->base = (struct saver_base){0};
    return rebalance_move(r->spec->client, r->spec->crew, &plan, err);
}

/* What may happen at the edge after a step. */
static enum status edge(struct train_run *r, uint32_t flags, struct error *err)
{
    if (r->saving && saver_is_over(r->saving, flags & WIRE_SAVING)) TRY(run_settle(r, err));
    const struct train_cfg *t = &r->settings->train;
    uint64_t step = r->state.step;
    bool last = step == r->total_steps;
    if (dwa_ends(r->dwa, step)) TRY(trainer_settle(r->trainer, err));
    TRY(dwa_edge(r->dwa, step, err));
    if (!last && !(flags & WIRE_STOP)) TRY(level_servers(r, err));
    const struct every_cfg *reports = &r->settings->log.every;
    bool report_due = due(r, reports, step) || begins(reports, step) || flags & WIRE_REPORT;
    if (last || report_due) TRY(progress(r, err));
    r->looked = due(r, &t->eval_every, step) || flags & WIRE_VALIDATE;
    if (r->spec->session->valid && r->looked) TRY(validate(r, err));
    bool commit_due = due(r, &r->settings->checkpoint.every, step) || flags & WIRE_CHECKPOINT;
    bool must = last || flags & WIRE_STOP || r->state.stopped_early;
    r->hurries = flags & WIRE_STOP && !last && !(r->until && step >= r->until);
    if ((commit_due || must) && r->last_commit != step) TRY(run_commit(r, must, err));
    return ST_OK;
}

/* best.json says what the state says: the look at the end of the run before is undone, and
 * what another early stopping chose is forgotten. */
static enum status name_best(const struct train_run *r, struct error *err)
{
    char path[4200];
    if (!leads(r) || !r->spec->start_path) return ST_OK;
    struct saver_spec saver = saver_of(r);
    if (r->state.has_best) return saver_mark_best(&saver, &r->state, err);
    snprintf(path, sizeof path, "%s/checkpoints/best.json", r->spec->run_dir);
    return file_remove_tree(path, err);
}

/* The run was asked to go no further than this step, for now. */
static bool paused(const struct train_run *r)
{
    return r->until && r->state.step >= r->until;
}

/* Metrics for who decides whether the run goes on. Its state knows nothing of them: it would
 * go on otherwise than a run without a pause. */
static enum status look_at_pause(struct train_run *r, struct error *err)
{
    if (!r->spec->session->valid || r->looked || r->state.step == r->total_steps) return ST_OK;
    return validation_measure(r, r->spec->session->valid, "valid", r->state.step, err);
}

/* Waits for the parent's decision; the run's clocks stand still meanwhile. Adds WIRE_STOP to
 * flags when the run shall stop with its checkpoint. */
static enum status wait_at_pause(struct train_run *r, uint32_t *flags, struct error *err)
{
    uint64_t step = r->state.step;
    if (step == r->total_steps || r->state.stopped_early) return ST_OK;
    TRY(run_settle(r, err));
    report_state(r->spec->report, "paused", step, NULL);
    double since = clock_seconds();
    uint64_t answer = pause_wait(r->spec->pause_fd);
    if (answer == PAUSE_DROP)
        return error_set(err, ST_STOPPED,
                         "stopped at step %llu of %llu: the hyperparameter search dropped this "
                         "trial",
                         (unsigned long long)step, (unsigned long long)expected_end(r));
    if (answer == PAUSE_SAVE) {
        *flags |= WIRE_STOP;
        return r->last_commit == step ? ST_OK : run_commit(r, true, err);
    }
    double waited = clock_seconds() - since;
    r->started_s += waited;
    r->reported_s += waited;
    r->last_commit_s += waited;
    r->last_valid_s += waited;
    r->until = answer;
    report_state(r->spec->report, "running", step, NULL);
    return ST_OK;
}

/* A model that a hot start has loaded whole competes in early stopping: the new data may only
 * make it worse. Its checkpoint is complete before training changes a row. */
static enum status look_at_start(struct train_run *r, struct error *err)
{
    if (!r->spec->starts_trained || !r->settings->train.early_stop || !r->spec->session->valid) return ST_OK;
    TRY(validate(r, err));
    TRY(run_settle(r, err));
    r->base = (struct saver_base){0};
    return ST_OK;
}

static enum status make_trainer(struct train_run *r, uint64_t end_step, struct error *err)
{
    bool one_pass = r->settings->data.one_pass && !follows(r);
    struct trainer_spec spec = {.session = r->spec->session,
                                .client = r->spec->client,
                                .threads = r->spec->threads,
                                .worker = r->spec->crew->worker,
                                .n_workers = r->spec->crew->n_workers,
                                .start_step = r->state.step,
                                .end_step = end_step,
                                .position = one_pass ? &r->spec->start.position : NULL,
                                .dwa = r->dwa,
                                .ckpt = follows(r) ? NULL : r->spec->start_ckpt};
    return trainer_create(&spec, &r->trainer, err);
}

static enum status loop(struct train_run *r, struct error *err)
{
    TRY(make_trainer(r, r->total_steps, err));
    follow_pass(r);
    if (r->pass_is_over) { /* it was finished before */
        r->looked = due(r, &r->settings->train.eval_every, r->state.step);
        return ST_OK;
    }
    TRY(say_messages(r, err));
    if (leads(r) && r->spec->crew->net) TRY(wait_times_create(r->settings, r->spec->crew, &r->waits, err));
    TRY(trainer_begin(r->trainer, err));
    r->reported_s = r->last_commit_s = r->last_valid_s = clock_seconds();
    report_state(r->spec->report, "running", r->state.step, NULL);
    while (r->state.step < r->total_steps && !r->state.stopped_early) {
        uint32_t flags = WIRE_STOP;
        if (!paused(r)) TRY(one_step(r, &flags, err));
        if (paused(r) && !r->spec->pause_fd) flags |= WIRE_STOP;
        TRY(edge(r, flags, err));
        if (paused(r)) TRY(look_at_pause(r, err));
        if (paused(r) && !(flags & WIRE_STOP)) TRY(wait_at_pause(r, &flags, err));
        if (flags & WIRE_STOP && r->state.step < r->total_steps) {
            TRY(run_settle(r, err));
            error_set(err, ST_STOPPED, "stopped at step %llu of %llu after saving a checkpoint",
                      (unsigned long long)r->state.step, (unsigned long long)expected_end(r));
            return error_hint(err, ST_STOPPED, "run the same command again to resume");
        }
    }
    return ST_OK;
}

/* ---- passes of a followed log ---- */

static enum status end_pass(struct train_run *r, struct error *err)
{
    struct worker_progress *own = mem_zeroed(1, progress_bytes(r));
    if (!own) return mem_error(err, "progress", progress_bytes(r));
    take_progress(r, own);
    mem_free(r->earlier);
    r->earlier = own;
    r->skipped_earlier = r->state.skipped;
    r->state.position.rows += dataset_rows(r->spec->session->train);
    trainer_destroy(r->trainer);
    r->trainer = NULL;
    return ST_OK;
}

enum status run_pass(struct train_run *r, step_observer *observe, void *arg, uint32_t *requests,
                     struct error *err)
{
    const struct every_cfg *reports = &r->settings->log.every;
    uint64_t n_steps = session_epoch_steps(r->spec->session);
    TRY(make_trainer(r, r->state.step + n_steps, err));
    if (leads(r) && r->spec->crew->net && !r->waits)
        TRY(wait_times_create(r->settings, r->spec->crew, &r->waits, err));
    TRY(trainer_begin(r->trainer, err));
    for (uint64_t i = 0; i < n_steps; i++) {
        uint32_t flags;
        TRY(one_step(r, &flags, err));
        TRY(observe(arg, r->trainer, i, n_steps, err));
        *requests |= flags & (WIRE_STOP | WIRE_CHECKPOINT);
        if (r->saving && saver_is_over(r->saving, flags & WIRE_SAVING)) TRY(run_settle(r, err));
        if (dwa_ends(r->dwa, r->state.step)) TRY(trainer_settle(r->trainer, err));
        TRY(dwa_edge(r->dwa, r->state.step, err));
        if (due(r, reports, r->state.step) || flags & WIRE_REPORT) TRY(progress(r, err));
    }
    return end_pass(r, err);
}

enum status run_last_progress(struct train_run *r, struct error *err)
{
    return r->reported_step < r->state.step ? progress(r, err) : ST_OK;
}

/* ---- the end ---- */

static json_t *metrics_json(const struct train_run *r, const struct metric_result *results)
{
    json_t *tasks = json_object();
    for (size_t k = 0; k < r->settings->n_scores; k++)
        json_object_set_new(tasks, r->settings->scores[k].name, report_metric_json(&results[k]));
    return tasks;
}

/* Evaluation rows in the files of one pass would have all of these prepared, so such a run often
 * has validation rows alone. Their metrics are then its result. */
static bool ends_with_validation(const struct train_run *r)
{
    const struct session *s = r->spec->session;
    return r->settings->data.one_pass && s->valid && !session_has_eval(s);
}

static json_t *times_json(const struct train_run *r)
{
    struct stage_times t = {0};
    if (r->trainer) trainer_times(r->trainer, &t);
    return json_pack("{s:f, s:f, s:f, s:f, s:f}", "read", t.read, "keys", t.keys, "wait", t.wait,
                     "model", t.model, "apply", t.apply);
}

static json_t *result_json(const struct train_run *r)
{
    uint64_t rows = rows_until(r, &r->state);
    uint64_t fresh = rows - rows_until(r, &r->spec->start);
    json_t *doc = json_pack(
        "{s:I, s:f, s:I, s:I, s:f, s:f, s:o, s:s}", "steps", (json_int_t)r->state.step, "epochs",
        r->state.epoch, "rows", (json_int_t)rows, "skipped", (json_int_t)r->state.skipped,
        "samples_per_s", r->train_s > 0 ? (double)fresh / r->train_s : 0.0, "wall_s",
        clock_seconds() - r->started_s, "times", times_json(r), "checkpoint", r->path ? r->path : "");
    if (doc && r->settings->train.early_stop && r->state.has_best) {
        json_object_set_new(doc, "best_step", json_integer((json_int_t)r->state.best_step));
        json_object_set_new(doc, "stopped_early", json_boolean(r->state.stopped_early));
    }
    if (doc && r->spec->publisher)
        json_object_set_new(doc, "version", json_integer((json_int_t)publisher_newest(r->spec->publisher)));
    if (doc && r->calibrated) json_object_set(doc, "calibrated", r->calibrated);
    if (doc && r->spec->session->eval) {
        json_object_set_new(doc, "calibration", report_calibration_json(r->settings, r->results));
        json_object_set_new(doc, "eval", metrics_json(r, r->results)); /* last, where scripts look for it */
    }
    return doc;
}

/* A finished run that is started again keeps the speed of its training. */
static void keep_speed(const struct train_run *r, json_t *doc)
{
    json_t *last = report_last_result(r->spec->run_dir);
    static const char *const keys[] = {"samples_per_s", "wall_s", "times"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        json_t *v = json_object_get(last, keys[i]);
        if (v) json_object_set(doc, keys[i], v);
    }
    json_decref(last);
}

/* With early stopping the end of a run is looked at too, where that is not due. A
 * later run may go on from here, and do what one run would have done: the last
 * checkpoint, which is committed, knows nothing of this look. */
static enum status look_at_end(struct train_run *r, struct error *err)
{
    bool better;
    if (!r->settings->train.early_stop || !r->spec->session->valid || r->looked) return ST_OK;
    TRY(validation_look(r, &better, err));
    if (!better || !leads(r)) return ST_OK;
    struct saver_spec saver = saver_of(r);
    return saver_mark_best(&saver, &r->state, err);
}

/* Only the result is published: an unfinished model must not replace the served one. */
static enum status publish_result(const struct train_run *r, uint64_t step, struct error *err)
{
    const struct publish_request request = {.session = r->spec->session, .client = r->spec->client, .step = step};
    TRY(publisher_publish(r->spec->publisher, &request, err));
    enum status st = publisher_wait(r->spec->publisher, err);
    return st == ST_OK ? st : error_wrap(err, st, "--publish");
}

static enum status finish(struct train_run *r, bool trained, json_t **result, struct error *err)
{
    TRY(run_settle(r, err));
    TRY(look_at_end(r, err));
    bool better, unseen = !r->settings->train.early_stop && r->valid_step != r->state.step;
    if (unseen && ends_with_validation(r)) TRY(validation_look(r, &better, err));
    uint64_t scored;
    TRY(validation_load_best(r, &scored, err));
    TRY(validation_load_calibration(r, err));
    TRY(session_open_eval(r->spec->session, err));
    if (r->spec->session->eval) TRY(validation_measure(r, r->spec->session->eval, "eval", scored, err));
    TRY(validation_compare(r, &r->calibrated, err));
    if (!leads(r)) return ST_OK;
    const struct session *s = r->spec->session;
    if (s->valid && !s->eval && r->valid_step == scored) loss_warn_held_out(s, s->valid, "data.valid", r->valid, scored);
    if (r->spec->publisher) TRY(publish_result(r, scored, err));
    *result = result_json(r);
    if (!*result) return mem_error(err, "result", 1024);
    if (ends_with_validation(r) && scored && r->valid_step == scored)
        json_object_set_new(*result, "valid", metrics_json(r, r->valid));
    if (!trained) keep_speed(r, *result);
    TRY(report_result(r->spec->report, *result, err));
    report_state(r->spec->report, "done", r->state.step, NULL);
    return ST_OK;
}

static enum status prepare_run(struct train_run *r, struct error *err)
{
    const struct session *s = r->spec->session;
    r->settings = s->spec.settings;
    r->state = r->spec->start;
    r->until = r->spec->until;
    r->started_s = clock_seconds();
    if (r->spec->start_ckpt) saver_base_make(r->spec->start_ckpt, &r->base);
    r->last_commit = r->spec->start_path ? r->state.step : UINT64_MAX;
    r->reported_s = r->last_commit_s = r->started_s;
    r->reported_step = r->state.step;
    r->skipped_earlier = r->state.skipped;
    r->total_steps = follows(r) ? TRAINER_NO_END : session_step_limit(s);
    r->steps_per_epoch = follows(r) ? TRAINER_NO_END : session_epoch_steps(s);
    r->earlier = mem_zeroed(1, progress_bytes(r));
    r->looked = r->state.step && due(r, &r->settings->train.eval_every, r->state.step);
    r->results = mem_zeroed(r->settings->n_scores * (1 + model_n_members(r->spec->session->model)),
                            sizeof *r->results);
    r->undefined = mem_zeroed(r->settings->n_scores, sizeof *r->undefined);
    r->valid = mem_zeroed(r->settings->n_scores, sizeof *r->valid);
    if (!r->earlier || !r->results || !r->undefined || !r->valid) return mem_error(err, "results", sizeof *r->results);
    if (r->spec->start_path && !(r->path = mem_strdup(r->spec->start_path)))
        return mem_error(err, "path", strlen(r->spec->start_path));
    return ST_OK;
}

/* A run that fails still keeps the checkpoint on its way, if all servers are there. */
static void leave_saving(struct train_run *r, enum status st)
{
    struct error why;
    if (!r->saving) return;
    if (st == ST_PEER) {
        saver_drop(r->saving);
        r->saving = NULL;
    } else if (run_settle(r, &why) != ST_OK) {
        log_line(LOG_WARN, "ckpt", "%s", why.text);
    }
}

/* The sums of dynamic weight averaging are kept by lane, and so begin anew with other lanes. */
enum status run_open(struct train_run *r, struct error *err)
{
    const struct run_spec *spec = r->spec;
    struct ckpt *ckpt = spec->start_ckpt;
    TRY(prepare_run(r, err));
    if (ckpt && leads(r)) kernels_compare_resumed(&r->settings->train, ckpt_meta(ckpt)->kernels);
    if (ckpt && ckpt_meta(ckpt)->lanes != r->settings->train.lanes) ckpt = NULL;
    return dwa_create(spec->session, spec->crew, ckpt, &r->dwa, err);
}

void run_close(struct train_run *r, enum status st)
{
    leave_saving(r, st);
    trainer_destroy(r->trainer);
    wait_times_destroy(r->waits);
    dwa_destroy(r->dwa);
    mem_free(r->path);
    mem_free(r->results);
    mem_free(r->valid);
    json_decref(r->calibrated);
    mem_free(r->undefined);
    mem_free(r->earlier);
}

enum status run_train(const struct run_spec *spec, json_t **result, struct error *err)
{
    struct train_run r = {.spec = spec};
    enum status st = run_open(&r, err);
    if (st == ST_OK) st = name_best(&r, err);
    bool train = st == ST_OK && r.state.step < r.total_steps && !r.state.stopped_early;
    if (train) st = look_at_start(&r, err);
    if (train && st == ST_OK) st = loop(&r, err);
    /* A run of no steps (max_steps 0) still leaves its first checkpoint. */
    if (st == ST_OK && !train && !spec->start_path) st = run_commit(&r, true, err);
    if (st == ST_OK) st = finish(&r, r.state.step > spec->start.step, result, err);
    run_close(&r, st);
    return st;
}

/* Gathers the progress of all workers at the leader. Rows and times are totals since this
 * process began, while each loss goes into exactly one report. */
#include "worker/progress.h"

#include <assert.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/config/shape.h"
#include "worker/loss_warning.h"
#include "worker/report/wait_times.h"

/* What workers tell the leader; the losses of all tasks follow. */
struct worker_progress {
    uint64_t rows, loss_rows; /* rows trained; rows that the losses are sums over */
    struct stage_times times;
    struct loss_sum loss[];
};

static void add_losses(struct loss_sum *to, const struct loss_sum *more, size_t n)
{
    for (size_t k = 0; k < n; k++) {
        to[k].sum += more[k].sum;
        to[k].rows += more[k].rows;
    }
}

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
        return error_set(err, ST_PEER, "worker %zu sent a truncated progress report (%zu bytes)", worker, m->bytes);
    sum->rows += s->rows;
    sum->loss_rows += s->loss_rows;
    if (g->waits) wait_times_record(g->waits, worker, &s->times);
    if (worker == 0) sum->times = s->times;
    size_t n = (m->bytes - sizeof *s) / sizeof *s->loss;
    add_losses(sum->loss, s->loss, n);
    return ST_OK;
}

static enum status say_progress(struct train_run *r, struct worker_progress *sum, struct error *err)
{
    assert(leads(r));
    struct wire_stats servers;
    TRY(r->waits ? wait_times_end_period(r->waits, r->spec->client, &servers, err)
                 : client_stats(r->spec->client, &servers, err));
    servers.evicted += r->state.evicted;
    double now = clock_seconds();
    size_t n = r->settings->n_tasks;
    double *loss = mem_zeroed(n, sizeof *loss);
    if (!loss) return mem_error(err, "progress", n * sizeof *loss);
    for (size_t k = 0; k < n; k++)
        if (sum->loss[k].rows > 0) loss[k] = sum->loss[k].sum / sum->loss[k].rows;
    struct progress p = {.step = r->state.step,
                         .total_steps = r->expected_end,
                         .updates = r->state.updates,
                         .skipped = r->state.skipped,
                         .rows = r->start_rows + sum->rows,
                         .epoch = r->state.epoch,
                         .epoch_steps = r->steps_per_epoch,
                         .seconds = now - r->started_s,
                         .rows_per_s = (double)(sum->rows - r->reported_rows) / (now - r->reported_s),
                         .loss = loss,
                         .weight = dwa_weight(r->dwa),
                         .times = sum->times,
                         .servers = &servers,
                         .ranks = r->waits ? wait_times_json(r->waits) : NULL};
    if (r->trainer) trainer_lag(r->trainer, &p.rows_lag, &p.network_lag);
    report_progress(r->spec->report, &p);
    const struct session *s = r->spec->session;
    /* Without held-out rows, only the training loss can show a useless model. */
    if (p.step == p.total_steps && !session_has_eval(s) && !s->valid) loss_warn_training(s, loss, sum->loss_rows);
    mem_free(loss);
    json_decref(p.ranks);
    const struct train_cfg *t = &r->settings->train;
    bool last = p.step == p.total_steps;
    /* With staleness, the first train.fresh_steps steps still run synchronously, so workers wait longer in them than
     * they will later. The log's analysis of waiting times would mislead for those steps, and is skipped unless the
     * run ends within them. */
    bool fresh = t->staleness && p.step <= shape_fresh_steps(t);
    if (r->waits && (last || !fresh)) wait_times_log(r->waits, last);
    r->reported_rows = sum->rows;
    return ST_OK;
}

static size_t progress_bytes(const struct train_run *r)
{
    return sizeof(struct worker_progress) + r->settings->n_tasks * sizeof(struct loss_sum);
}

/* Fills the zeroed `own` with this worker's rows, times and losses: those of its current trainer, plus those kept
 * from earlier ones. The sums of losses are then reset, so each is reported once. */
static void take_progress(struct train_run *r, struct worker_progress *own)
{
    struct worker_progress *e = r->earlier;
    if (r->trainer) {
        own->rows = trainer_rows(r->trainer);
        trainer_times(r->trainer, &own->times);
        trainer_take_losses(r->trainer, own->loss, &own->loss_rows);
    }
    if (!e) return;
    own->rows += e->rows;
    own->loss_rows += e->loss_rows;
    own->times.read += e->times.read;
    own->times.keys += e->times.keys;
    own->times.wait += e->times.wait;
    own->times.model += e->times.model;
    own->times.apply += e->times.apply;
    add_losses(own->loss, e->loss, r->settings->n_tasks);
    e->loss_rows = 0;
    memset(e->loss, 0, r->settings->n_tasks * sizeof *e->loss);
}

enum status progress_report(struct train_run *r, struct error *err)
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

/* Keeps a trainer's counts, which end with it, as after each pass of a followed job. Later reports add those of the
 * next trainer. */
enum status progress_keep(struct train_run *r, struct error *err)
{
    struct worker_progress *own = mem_zeroed(1, progress_bytes(r));
    if (!own) return mem_error(err, "progress", progress_bytes(r));
    take_progress(r, own);
    mem_free(r->earlier);
    r->earlier = own;
    return ST_OK;
}

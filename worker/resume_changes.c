/* The changes are those against the resumed checkpoint's configuration. So they are applied again after
 * a crash, until the run has a checkpoint with the new one. */
#include "worker/resume_changes.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/log.h"
#include "common/config/auto_epochs.h"
#include "worker/early_stop.h"
#include "worker/learnt/new_rows.h"
#include "worker/session/shape_history.h"
#include "worker/state/epochs.h"
#include "worker/validation.h"

uint64_t resume_last_step(const struct settings *s, struct ckpt *ckpt)
{
    const struct ckpt_meta *meta = ckpt_meta(ckpt);
    const struct named_array *rows = ckpt_find_state(ckpt, "data_rows");
    uint64_t limit = s->train.has_max_steps ? s->train.max_steps : UINT64_MAX;
    bool reads_to_end = s->data.one_pass && s->train.epochs >= 1;
    if (reads_to_end || meta->epoch <= 0) return limit;
    bool has_rows = rows && rows->type == DTYPE_U64 && rows->rows == 1;
    uint64_t n = has_rows ? *(const uint64_t *)rows->data : 0;
    double epochs = auto_epochs_for(s, n);
    if (new_rows_continue(ckpt)) epochs = auto_epochs_continued(s, epochs);
    if (s->data.one_pass)
        n = (uint64_t)((double)n / meta->epoch); /* it stores the rows so far */
    uint64_t steps =
        meta->shapes && n
            ? shape_history_end(*meta->shapes, n, epochs)
            : epochs_steps(epochs, (uint64_t)round((double)meta->step / meta->epoch));
    return steps < limit ? steps : limit;
}

static void log_length(const struct train_run *r, const struct settings *then)
{
    uint64_t step = r->state.step;
    uint64_t planned = resume_last_step(then, r->spec->start_ckpt);
    if (step > r->total_steps)
        log_line(
            LOG_WARN, "train",
            "the checkpoint of step %" PRIu64 " is already past the last step, %" PRIu64
            ", that train.epochs and train.max_steps allow, so the model stays as it is; "
            "add --fresh for a shorter training",
            step, r->total_steps);
    bool goes_on = step && step < r->total_steps && !r->state.stopped_early;
    if (!goes_on || r->settings->train.schedule.decay != DECAY_COSINE) return;
    if (step >= planned)
        log_line(LOG_WARN, "train",
                 "the cosine decay had finished at step %" PRIu64
                 " and now ends at step %" PRIu64 ", so the learning rates rise again; "
                 "add --fresh for a single decay",
                 planned, r->expected_end);
    else if (planned != resume_last_step(r->settings, r->spec->start_ckpt))
        log_line(LOG_INFO, "train",
                 "the cosine decay now ends at step %" PRIu64
                 ", so the learning rates move to the new curve",
                 r->expected_end);
}

static void log_count(const struct train_run *r, const char *key, uint64_t then,
                      uint64_t now)
{
    if (then == now) return;
    log_line(LOG_INFO, "train",
             "%s changes from %" PRIu64 " to %" PRIu64 " at step %" PRIu64, key, then,
             now, r->state.step);
}

static void log_shape(const struct train_run *r)
{
    const struct step_shapes shapes = shape_history(r->spec->session);
    if (!shapes.n_earlier || shapes.now.first_step != r->state.step) return;
    const struct step_shape *last = &shapes.earlier[shapes.n_earlier - 1];
    struct step_shape widened = *last;
    widened.window_rows = shapes.now.window_rows;
    if (step_shapes_equal(&widened, &shapes.now)) {
        log_line(LOG_INFO, "train",
                 "each lane now shuffles the %" PRIu64
                 " rows of data.shuffle_window; until step %" PRIu64
                 " it shuffled %" PRIu64,
                 widened.window_rows, r->state.step, last->window_rows);
        return;
    }
    const struct step_shape *now = &shapes.now;
    log_count(r, "train.batch_size", last->batch_size, now->batch_size);
    log_count(r, "train.lanes", last->lanes, now->lanes);
    log_count(r, "train.staleness", last->staleness, now->staleness);
    log_count(r, "train.network_staleness", last->network_staleness,
              now->network_staleness);
    if (last->bf16 != now->bf16)
        log_line(LOG_INFO, "train",
                 "the message precision (cluster.wire) changes from %s at step %" PRIu64,
                 now->bf16 ? "f32 to bf16" : "bf16 to f32", r->state.step);
}

static void log_changes(const struct train_run *r, const struct settings *then,
                        const struct train_state *stored)
{
    const struct settings *now = r->settings;
    log_shape(r);
    log_length(r, then);
    if (stored->has_best && stored->best_step != stored->step && !now->train.early_stop)
        log_line(LOG_WARN, "train",
                 "early stopping is now off, so the best checkpoint, of step %" PRIu64
                 ", is no longer the run's model and may be deleted",
                 stored->best_step);
    if (now->train.table_memory != then->train.table_memory)
        log_line(
            LOG_INFO, "train",
            "train.table_memory has changed; embedding rows above the new limit are evicted, "
            "and evicted ones do not return");
}

enum status resume_changes_apply(struct train_run *r, struct error *err)
{
    struct ckpt *ckpt = r->spec->start_ckpt;
    struct settings *then = NULL;
    struct train_state stored = {0};
    bool rejudges = false;
    if (!ckpt) return ST_OK;
    enum status st = train_state_read(ckpt, &stored, err);
    if (st == ST_OK)
        st =
            settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &then, err);
    if (st == ST_OK && leads(r)) log_changes(r, then, &stored);
    if (st == ST_OK)
        rejudges =
            r->settings->train.early_stop && !early_stop_watches_same(then, r->settings);
    settings_destroy(then);
    TRY(team_agree(r->spec->session->team, st, err));
    bool is_trained = stored.step || stored.has_best;
    if (!is_trained || !r->spec->session->valid) return ST_OK;
    if (!rejudges) return validation_check_best(r, err);
    return validation_rejudge(r, stored.has_best ? stored.best_step : stored.step, err);
}

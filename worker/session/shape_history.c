#include "worker/session/shape_history.h"

#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/config/small_batch.h"
#include "data/prepared/stream/mixing.h"
#include "worker/state/epochs.h"
#include "worker/state/part_functions.h"

static struct step_shape shape_from(const struct settings *s, uint64_t first_step)
{
    return (struct step_shape){.first_step = first_step,
                               .batch_size = s->train.batch_size,
                               .lanes = s->train.lanes,
                               .window_rows = s->train.window_rows,
                               .staleness = s->train.staleness,
                               .network_staleness = s->train.network_staleness,
                               .bf16 = s->cluster.wire == WIRE_FORMAT_BF16};
}

struct step_shapes shape_history(const struct session *s)
{
    struct step_shape now = shape_from(s->spec.settings, s->shape_step);
    if (s->keeps_shape)
        now.sweeps = s->kept_sweeps;
    else if (s->train && s->model)
        now.sweeps = mixing_sweeps(s->train, &now, model_n_params(s->model));
    return (struct step_shapes){s->earlier_shapes, s->n_earlier_shapes, now};
}

int64_t shape_history_shift(const struct session *s)
{
    const struct step_shapes shapes = shape_history(s);
    if (!shapes.n_earlier) return 0;
    return step_shapes_shift(&shapes, dataset_expected_rows(s->train));
}

uint64_t shape_history_first_epoch(const struct session *s)
{
    const struct step_shapes shapes = shape_history(s);
    if (!shapes.n_earlier) return 0;
    const struct epoch_part p = step_shapes_part(&shapes, dataset_expected_rows(s->train), s->shape_step);
    return p.epoch_step == s->shape_step ? p.epoch_step : p.end_step;
}

/* Returns the step at which so many epochs of n rows end. A resume may have changed the batch size, so it goes
 * through the run's batch settings in order, and ignores those that began after that end. So a later change of the
 * batch size cannot give a finished run more steps. */
uint64_t shape_history_end(struct step_shapes shapes, uint64_t n, double epochs)
{
    uint64_t end = 0;
    for (size_t i = 0; i <= shapes.n_earlier; i++) {
        const struct step_shapes then = {shapes.earlier, i, i < shapes.n_earlier ? shapes.earlier[i] : shapes.now};
        if (i && end <= then.now.first_step) break;
        uint64_t per_epoch = (n + then.now.batch_size - 1) / then.now.batch_size;
        end = step_shifted(epochs_steps(epochs, per_epoch), -step_shapes_shift(&then, n));
        if (i && end <= then.now.first_step) end = then.now.first_step + 1;
    }
    return end;
}

uint64_t shape_history_epoch_end(const struct session *s, size_t epoch)
{
    if (!s->train || session_follows(s) || s->spec.settings->data.one_pass) return UINT64_MAX;
    return shape_history_end(shape_history(s), dataset_expected_rows(s->train), (double)epoch + 1);
}

bool shape_history_is_stored(const struct session *s)
{
    const struct settings *cfg = s->spec.settings;
    if (s->n_earlier_shapes) return true;
    if (session_follows(s)) return false;
    return shape_history(s).now.sweeps || cfg->train.window_rows != shape_shared_window(cfg);
}

static enum status stored_shapes(const struct ckpt *from, struct step_shapes *out, struct error *err)
{
    const struct ckpt_meta *meta = ckpt_meta(from);
    struct settings *then;
    if (meta->shapes) {
        *out = *meta->shapes;
        return ST_OK;
    }
    TRY(settings_parse(meta->config, ckpt_path(from), NULL, 0, &then, err));
    *out = (struct step_shapes){.now = shape_from(then, 0)};
    out->now.window_rows = shape_shared_window(then);
    settings_destroy(then);
    return ST_OK;
}

/* Whether the model has an id feature, whose embeddings can memorise examples. Bucketed numbers have embeddings too,
 * but cannot, and so do not count. */
static bool has_ids(const struct schema *schema)
{
    for (size_t i = 0; i < schema->n_features; i++)
        if (schema->features[i].kind == FEATURE_ID && !schema->features[i].cfg->bucketize) return true;
    return false;
}

/* Loads the factor that lowers the dense network's learning rate after the first epoch, so that a small batch does
 * not overfit. It is computed when a resume first adds epochs to a run, and later resumes read it from the
 * checkpoint. */
static enum status load_later_rate(struct session *s, struct ckpt *from, struct error *err)
{
    const struct named_array *a = ckpt_find_state(from, "later_rate");
    struct settings *then;
    TRY(settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, err));
    const double rate = a && a->type == DTYPE_F64 && a->rows == 1 ? *(const double *)a->data
                                                                  : small_batch_later_rate(s->spec.settings, then);
    settings_destroy(then);
    s->later_rate = rate < 1 ? rate : 0;
    if (rate < 1 && !a && !team_self(s->team))
        log_line(LOG_INFO, "train",
                 "the run's small batch would overfit after the first epoch, so the network's learning rate "
                 "is then multiplied by %g; write train.batch_size to keep the full rate",
                 rate);
    return ST_OK;
}

enum status load_layout(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    const struct step_shape wanted = shape_from(s->spec.settings, ckpt_meta(from)->step);
    struct step_shapes stored;
    if (!s->train || session_follows(s)) return ST_OK;
    if (has_ids(s->schema)) TRY(load_later_rate(s, from, err));
    TRY(stored_shapes(from, &stored, err));
    size_t n = stored.n_earlier;
    struct step_shape *v = mem_array(n + 1, sizeof *v);
    if (!v) return mem_error(err, "the shapes of the run", (n + 1) * sizeof *v);
    if (n) memcpy(v, stored.earlier, n * sizeof *v);
    s->shape_step = stored.now.first_step;
    s->keeps_shape = step_shapes_equal(&stored.now, &wanted);
    s->kept_sweeps = stored.now.sweeps;
    /* Adds the checkpoint's batch settings to the history, since this resume changes them. If no step was taken with
     * them, they are dropped instead. */
    if (!s->keeps_shape && s->shape_step < wanted.first_step) {
        v[n++] = stored.now;
        s->shape_step = wanted.first_step;
    }
    mem_free(s->earlier_shapes);
    s->earlier_shapes = v;
    s->n_earlier_shapes = n;
    return ST_OK;
}

/* Creates, saves, loads and inherits the kinds of training state that every session has besides its weights, such as
 * the features' statistics (worker/state/parts.h). */
#include <string.h>

#include "common/base/log.h"
#include "common/config/decisions.h"
#include "data/counters/warnings.h"
#include "data/feature/fit_impl.h"
#include "data/prepared/cache/digest.h"
#include "model/assemble/assemble.h"
#include "model/layer1/layer1_forms.h"
#include "model/assemble/own_label.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/rates.h"
#include "worker/session/data_warnings.h"
#include "data/feature/fit_impl.h"
#include "worker/session/label_decisions.h"
#include "worker/session/session.h"
#include "worker/state/part_functions.h"
#include "worker/state/train_state.h"
#include "worker/upgrade/session.h"

/* ---- the layout ---- */

static void store_paths(const struct session *s, struct state_arrays *out)
{
    const bool has_valid_files = s->spec.settings->data.valid.source.files.n > 0;
    struct buffer paths = {0};
    digest_list_paths(s->train, has_valid_files ? s->valid : NULL, &paths);
    state_arrays_take(out, DIGEST_PATHS_ARRAY, &paths);
}

enum status store_layout(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    const struct session *s = state->session;
    const struct settings *settings = s->spec.settings;
    uint64_t shape[2] = {settings->train.lanes, settings->train.batch_size};
    bool is_endless = settings->data.one_pass || session_follows(s);
    uint64_t rows = is_endless ? state->progress->position.rows : dataset_rows(s->train);
    /* The columns' names are stored because an export needs them, and may run on a host that lacks the data files. */
    const struct raw_columns columns = schema_columns(s->schema);
    char *names;
    size_t n_bytes;
    TRY(raw_columns_pack(&columns, &names, &n_bytes, err));
    const struct named_array arrays[] = {{"lanes_batch_size", DTYPE_U64, 2, 0, 0, shape},
                                         {"data_rows", DTYPE_U64, 1, 0, 0, &rows},
                                         state_bytes("columns", names, n_bytes)};
    state_arrays_copy(out, arrays, sizeof arrays / sizeof *arrays);
    double rate = s->later_rate;
    if (rate > 0) state_arrays_copy(out, &(struct named_array){"later_rate", DTYPE_F64, 1, 0, 0, &rate}, 1);
    state_arrays_lend(out, s->lists, s->n_lists);
    if (!session_follows(s)) store_paths(s, out);
    mem_free(names);
    return ST_OK;
}

/* ---- statistics ---- */

enum status store_statistics(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    size_t n;
    const struct named_array *arrays = fit_arrays(state->session->fit, &n);
    /* A followed job widens the ranges of its numbers while the checkpoint is written. */
    (session_follows(state->session) ? state_arrays_copy : state_arrays_lend)(out, arrays, n);
    return ST_OK;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

enum status load_statistics(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    struct fit_source stored = {find_state, from};
    enum status st = fit_from_arrays(s->schema, &stored, &s->fit, err);
    if (st != ST_OK) st = error_wrap(err, st, "checkpoint");
    if (!upgrade_may_have_gained_labels(s, from)) return st;
    TRY(team_agree(s->team, st, err));
    return upgrade_recount_labels(s, &stored, err);
}

/* Refuses features that would silently spoil the model, such as one that reads a task's own label. A hot start is
 * not refused for features that its checkpoint already had. */
static enum status check_features(const struct session *s, struct error *err)
{
    if (!s->changes) TRY(own_label_check_columns(s->schema, s->tables->graph, err));
    return counter_check_sampling(s->schema, s->changes ? s->changes->old_settings : NULL, err);
}

enum status inherit_statistics(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    const struct settings *settings = s->spec.settings;
    struct hot_past past = {settings, from};
    struct fit_source tasks = {hot_past_task, &past};
    TRY(fit_compute(s->train, session_lane_rows(settings), from ? &tasks : NULL, &s->fit, err));
    TRY(assemble_settle_units(settings, s->tables->graph, s->fit, err));
    if (!team_self(s->team)) warn_labels(s->fit, settings, s->freeze.explained);
    if (!team_self(s->team)) warn_outliers(s->fit, s->schema);
    s->fit->keeps_ranges = s->freeze.holds_scores || session_follows(s); /* a followed job widens them by passes */
    if (from) TRY(hot_changes_make(s->schema, s->fit, from, &s->changes, err));
    TRY(check_features(s, err));
    if (!team_self(s->team)) label_decisions_record(settings, s->fit);
    return ST_OK;
}

/* ---- the forms of the first layer ---- */

static struct layer1_form_choice form_choice(const struct session *s, size_t feature)
{
    const struct schema_feature *f = &s->schema->features[feature];
    if (f->kind != FEATURE_ID)
        return (struct layer1_form_choice){.kind = f->kind == FEATURE_DENSE ? INPUT_DENSE : INPUT_ONE_HOT};
    const size_t table = s->tables->deep_table[f->table];
    const bool is_given = s->tables->is_given[table];
    return (struct layer1_form_choice){.kind = INPUT_ID,
                                       .dim = s->tables->dim[table] / (is_given ? 1 : s->spec.settings->model.members),
                                       .is_given = is_given,
                                       .distinct_share = fit_distinct_share(s->fit, f->place),
                                       .mean_per_row = fit_mean_per_row(s->fit, f->place)};
}

/* Chooses how the first layer computes each id feature: by gathering each example's embedding, or by multiplying
 * each distinct id's embedding by the weights only once (*projecting*). The latter pays if ids repeat often within a
 * lane. A throwaway model is built to learn whether there is such a layer; without one, nothing is projected. */
enum status inherit_forms(struct run_parts *state, UNUSED struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    enum layer1_form form = s->spec.settings->train.form;
    struct model *probe;
    TRY(session_assemble(s, &probe, err));
    size_t width = model_layer1_width(probe), n = s->schema->n_features, in_x = 0;
    model_destroy(probe);
    if (width == 0 || form == FORM_GATHER) return ST_OK;
    struct layer1_form_choice *choices = mem_array(n, sizeof *choices);
    if (choices == NULL) return mem_error(err, "model", n * sizeof *choices);
    for (size_t i = 0; i < n; i++)
        if (s->tables->deep[i]) choices[in_x++] = form_choice(s, i);
    layer1_choose_forms(choices, in_x);
    for (size_t i = 0, j = 0; i < n; i++) {
        if (!s->tables->deep[i]) continue;
        s->project[i] = form == FORM_PROJECT ? choices[j].kind == INPUT_ID : choices[j].project;
        j++;
    }
    mem_free(choices);
    return ST_OK;
}

static bool has_training_only(const struct settings *s)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].training_only) return true;
    return false;
}

enum status load_forms(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    /* The checkpoint stores, for each feature, which of two equivalent ways the first layer computes it. A session
     * that only scores may lack the training-only features, so that list would not fit it. It does without the list,
     * which affects only speed and rounding. */
    if (!(s->spec.uses & SESSION_TRAIN) && has_training_only(s->spec.settings)) return ST_OK;
    const struct named_array *forms = ckpt_find_state(from, "layer1_project");
    if (!forms || forms->type != DTYPE_U8 || forms->rows != s->schema->n_features)
        return error_set(err, ST_MISMATCH,
                         "checkpoint: the array layer1_project is missing or does not match the "
                         "model's %zu features",
                         s->schema->n_features);
    memcpy(s->project, forms->data, forms->rows);
    return ST_OK;
}

enum status store_forms(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    const struct session *s = state->session;
    const struct named_array forms = state_bytes("layer1_project", s->project, s->schema->n_features);
    state_arrays_lend(out, &forms, 1);
    return ST_OK;
}

/* ---- factors of learning rates ---- */

static struct rates_model rates_model_of(const struct session *s)
{
    struct rates_model m = {.tables = s->tables->name,
                            .n_tables = s->tables->n,
                            .n_params = model_n_params(s->model),
                            .settings = s->spec.settings};
    m.tensors = model_tensors(s->model, &m.n_tensors);
    if (s->train && !m.settings->follow.enabled && !m.settings->data.one_pass && !s->is_idle)
        m.epoch_rows = dataset_expected_rows(s->train);
    return m;
}

enum status store_rates(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    const struct rates *r = state->session->rates;
    if (r) state_arrays_lend(out, r->arrays, r->n_arrays);
    return ST_OK;
}

enum status load_rates(struct run_parts *state, struct ckpt *from, struct error *err)
{
    const struct rates_model m = rates_model_of(state->session);
    return rates_read(from, &m, &state->session->rates, err);
}

static void record_new_layers(const struct settings *s, double factor)
{
    const struct decision d = {"hot_start.new_task.lr_scale", DECIDED_NUMBER(factor), .key = "hot_start.lr_scale"};
    decisions_put(s, d, "an epoch has too few steps for the layers of an added task");
    log_line(LOG_INFO, "hot", "an epoch has few steps, so the added task's layers learn at %g times the rate", factor);
}

enum status inherit_rates(struct run_parts *state, UNUSED struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    const struct settings *settings = s->spec.settings;
    const struct rates_model m = rates_model_of(s);
    if (!state->plan) return ST_OK;
    const double factor = rates_of_new_layers(state->plan, m.epoch_rows);
    if (factor > 1 && !team_self(s->team)) record_new_layers(settings, factor);
    return rates_make(state->plan, &m, &s->rates, err);
}

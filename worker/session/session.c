#include "worker/session/session.h"

#include <malloc.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/config/auto_epochs.h"
#include "data/feature/schema_plan.h"
#include "data/prepared/items/item_rows.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/stream/stream.h"
#include "data/upgrade/misread_counters.h"
#include "model/assemble/assemble.h"
#include "model/assemble/calibration.h"
#include "model/assemble/factors.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/rates.h"
#include "worker/session/row_checks.h"
#include "worker/session/shape_history.h"
#include "worker/session/table_matches.h"

enum status session_open(const struct session_spec *spec, struct session **out, struct error *err)
{
    struct session *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "session", sizeof *s);
    s->spec = *spec;
    if (spec->crew) {
        s->workers = crew_team(spec->crew);
        s->team = &s->workers;
    }
    enum status st = session_open_data(s, err);
    if (st != ST_OK) {
        session_close(s);
        return st;
    }
    const char *warning = s->schema->plan->lists_warning;
    if (warning && !team_self(s->team)) log_line(LOG_WARN, "data", "%s", warning);
    /* The large arrays of a training cannot reuse the small blocks that preparing has freed. */
    if (spec->uses & SESSION_TRAIN) malloc_trim(0);
    *out = s;
    return ST_OK;
}

void session_close(struct session *s)
{
    if (!s) return;
    model_destroy(s->model);
    calibration_destroy(s->calibration);
    factors_destroy(s->factors);
    mem_free(s->factor_sums);
    rates_destroy(s->rates);
    hot_changes_destroy(s->changes);
    row_checks_destroy(s->row_checks);
    item_rows_destroy(s->items);
    catalogue_destroy(s->catalogue);
    histories_close(&s->histories);
    learnt_destroy(s->learnt);
    fit_destroy(s->fit);
    dataset_close(s->train);
    dataset_close(s->valid);
    dataset_close(s->eval);
    schema_destroy(s->schema);
    mem_free(s->project);
    mem_free(s->earlier_shapes);
    model_tables_destroy(s->tables);
    mem_free(s);
}

/* ---- model ---- */

size_t session_lane_rows(const struct settings *s)
{
    return s->train.batch_size / s->train.lanes;
}

enum status session_assemble(const struct session *s, struct model **out, struct error *err)
{
    struct assembly a = {.settings = s->spec.settings,
                         .schema = s->schema,
                         .fit = s->fit,
                         .tables = s->tables,
                         .project = s->project};
    return assemble_model(&a, out, err);
}

static enum status begin_model(struct session *s, struct ckpt *ckpt, struct error *err)
{
    s->project = mem_zeroed(s->schema->n_features, 1);
    if (!s->project) return mem_error(err, "model", s->schema->n_features);
    TRY(model_tables_make(s->spec.settings, s->schema, &s->tables, err));
    size_t by;
    TRY(calibration_feature(s->schema, &by, err));
    if (!ckpt) ckpt = s->hot;
    return ckpt ? ckpt_read_state(ckpt, err) : ST_OK;
}

enum status session_select_rows(struct session *s, struct ckpt *ckpt, struct error *err)
{
    struct run_parts state = {.session = s};
    TRY(team_agree(s->team, begin_model(s, ckpt, err), err));
    return state_start(STATE_BEFORE_SHAPE, &state, session_origin(s, ckpt), err);
}

/* A training judges data.eval at its end, because data.one_pass opens it only then. */
static void warn_of_side_tables(const struct session *s, struct ckpt *ckpt)
{
    if (!ckpt && s->hot && s->spec.settings->hot_start.mode != HOT_COLD)
        table_matches_warn(s, s->train, settings_train_key(s->spec.settings), s->hot);
    if (!ckpt && !session_has_eval(s)) table_matches_warn(s, s->valid, "data.valid", NULL);
    if (!ckpt || s->spec.carried) return;
    table_matches_warn(s, s->eval, s->spec.uses & SESSION_INPUT ? "--data" : "data.eval", ckpt);
    table_matches_warn(s, s->valid, "data.valid", ckpt);
}

/* The checkpoint's own configuration decides, since a command may have other filters and named scores. */
static void warn_of_misread_counters(const struct session *s, struct ckpt *ckpt)
{
    if (!ckpt && !(s->hot && s->changes)) return;
    const struct schema *schema = ckpt ? s->schema : s->changes->then;
    const struct ckpt_meta *meta = ckpt_meta(ckpt ? ckpt : s->hot);
    struct settings *trained;
    struct error unused;
    if (!misread_counters_are_possible(&schema->settings->data, meta->build) ||
        settings_parse(meta->config, "checkpoint", NULL, 0, &trained, &unused) != ST_OK)
        return;
    const char *warning = misread_counters_warning(schema, trained, meta->build);
    if (warning) log_line(LOG_WARN, "data", "%s", warning);
    settings_destroy(trained);
}

enum status session_model(struct session *s, struct ckpt *ckpt, struct error *err)
{
    struct run_parts state = {.session = s};
    if (!s->tables) TRY(session_select_rows(s, ckpt, err));
    TRY(state_start(STATE_BEFORE_MODEL, &state, session_origin(s, ckpt), err));
    if (!ckpt && !session_follows(s)) TRY(row_checks_run(s, s->train, err));
    if (!team_self(s->team)) warn_of_side_tables(s, ckpt);
    if (!team_self(s->team)) warn_of_misread_counters(s, ckpt);
    return session_assemble(s, &s->model, err);
}

void session_log_model(const struct session *s)
{
    char *text;
    struct error err;
    if (model_describe(s->model, &text, &err) != ST_OK) return;
    const char *last = strrchr(text, '\n'); /* it has the totals */
    if (!s->spec.settings->split_by)
        log_line(LOG_BRIEF, "model", "model %s: %s", settings_model_name(s->spec.settings), last ? last + 1 : text);
    for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n"))
        log_line(LOG_DETAIL, "model", "%s", line);
    mem_free(text);
}

enum status session_count_params(const struct session *s, const struct settings *settings,
                                 size_t *params, struct error *err)
{
    struct session view = *s;
    struct model *model = NULL;
    view.spec.settings = settings;
    TRY(model_tables_make(settings, s->schema, &view.tables, err));
    enum status st = session_assemble(&view, &model, err);
    size_t n = 0;
    const struct model_tensor *tensors = st == ST_OK ? model_tensors(model, &n) : NULL;
    *params = 0;
    for (size_t i = 0; i < n; i++) *params += tensors[i].rows * tensors[i].cols;
    model_destroy(model);
    model_tables_destroy(view.tables);
    return st;
}

enum status session_after_model(struct session *s, struct ckpt *ckpt, const struct hot_plan *plan,
                                struct error *err)
{
    struct run_parts state = {.session = s, .plan = plan};
    return state_start(STATE_AFTER_MODEL, &state, session_origin(s, ckpt), err);
}

uint64_t session_epoch_steps(const struct session *s)
{
    const struct train_cfg *t = &s->spec.settings->train;
    return stream_steps_per_epoch(dataset_expected_rows(s->train), t->batch_size, t->lanes);
}

uint64_t session_total_steps(const struct session *s)
{
    const struct train_cfg *t = &s->spec.settings->train;
    double epochs = auto_epochs_for(s->spec.settings, dataset_expected_rows(s->train));
    if (s->is_idle) return 0;
    if (s->continues_model) epochs = auto_epochs_continued(s->spec.settings, epochs);
    uint64_t steps = shape_history_end(shape_history(s), dataset_expected_rows(s->train), epochs);
    return t->has_max_steps && t->max_steps < steps ? t->max_steps : steps;
}

uint64_t session_step_limit(const struct session *s)
{
    const struct settings *settings = s->spec.settings;
    if (!settings->data.one_pass || settings->train.epochs < 1 || s->is_idle) return session_total_steps(s);
    return settings->train.has_max_steps ? settings->train.max_steps : UINT64_MAX / 2;
}

/* ---- capacities ---- */

static void count_keys(const struct session *s, struct session_caps *c)
{
    const struct model_tables *tables = s->tables;
    size_t *of_source = c->max_keys + tables->n;
    memset(of_source, 0, s->schema->n_tables * sizeof *of_source);
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        if (f->kind == FEATURE_ID) of_source[f->table] += c->distinct[f->place];
    }
    for (size_t t = 0; t < tables->n; t++) c->max_keys[t] = of_source[tables->source[t]];
}

enum status session_caps_make(const struct session *s, const struct dataset *d, size_t rows,
                              struct session_caps *out, struct error *err)
{
    size_t n = s->schema->n_ids;
    size_t *distinct = mem_zeroed(n, sizeof *distinct);
    *out = (struct session_caps){.caps = {rows, distinct},
                                 .distinct = distinct,
                                 .max_keys = mem_zeroed(s->tables->n + s->schema->n_tables, sizeof(size_t))};
    if (!distinct || !out->max_keys) {
        session_caps_close(out);
        return mem_error(err, "capacities", n * sizeof *distinct);
    }
    dataset_caps(d, rows, distinct);
    count_keys(s, out);
    return ST_OK;
}

enum status session_caps_expected(const struct session *s, struct session_caps *out, struct error *err)
{
    size_t rows = session_lane_rows(s->spec.settings);
    TRY(session_caps_make(s, s->train, rows, out, err));
    for (size_t i = 0; i < s->schema->n_ids; i++) {
        double share = 2 * fit_distinct_share(s->fit, i);
        size_t expected = share > 1 ? (size_t)(share * (double)rows) : rows;
        if (expected < out->distinct[i]) out->distinct[i] = expected;
    }
    count_keys(s, out);
    return ST_OK;
}

bool session_caps_grow(const struct session *s, const struct batch *b, struct session_caps *c)
{
    bool grown = false;
    for (size_t i = 0; i < s->schema->n_ids; i++) {
        bool attended = s->schema->features[s->schema->plan->ids[i]].pool == POOL_ATTENTION;
        size_t needed = attended ? b->ids[i].n : b->ids[i].n_distinct;
        if (b->pool)
            needed +=
                attended ? b->pool->items.ids[i].n : b->pool->items.ids[i].n_distinct;
        if (needed <= c->distinct[i]) continue;
        c->distinct[i] = 2 * needed;
        grown = true;
    }
    if (grown) count_keys(s, c);
    return grown;
}

void session_caps_close(struct session_caps *c)
{
    mem_free(c->distinct);
    mem_free(c->max_keys);
    *c = (struct session_caps){0};
}

#include "worker/session/session.h"

#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/text/duration.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "data/prepared/fit/lists.h"
#include "data/prepared/cache/prepare_key.h"
#include "data/raw/join/counter_warnings.h"
#include "data/raw/convert/raw_command.h"
#include "data/raw/schema_check.h"
#include "model/assemble/assemble.h"
#include "model/layer1/layer1.h"
#include "worker/session/data_warnings.h"
#include "worker/state/epochs.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/rates.h"
#include "worker/session/session_prepare.h"
#include "worker/session/signals.h"

/* ---- data ---- */

static void on_prepare(void *arg, uint64_t done, uint64_t total, uint64_t rows, const char *phase)
{
    struct session *s = arg;
    if (s->spec.net) transport_progress(s->spec.net, done);
    if (!total || s->spec.found) return; /* the leader tells of all shares */
    char text[128], time[DURATION_SIZE], left[64] = "";
    double part = (double)done / (double)total, took = clock_seconds() - s->preparing_since;
    snprintf(text, sizeof text, "%s  %.0f%%  %llu rows", phase, 100 * part, (unsigned long long)rows);
    if (done && done < total)
        snprintf(left, sizeof left, "%s left", duration_text(took * (1 - part) / part, time));
    log_progress("prepare", left, "", text);
}

static bool on_stop(void *arg)
{
    (void)arg;
    return signals_stopping();
}

static const char *use_name(const struct session *s, enum use use)
{
    static const char *const names[] = {
        [USE_EVAL] = "data.eval", [USE_VALID] = "data.valid", [USE_INPUT] = "--input"};
    return use == USE_TRAIN ? settings_train_key(s->spec.settings) : names[use];
}

static const struct source_cfg *source_of(const struct session_spec *spec, enum use use)
{
    const struct data_cfg *data = &spec->settings->data;
    if (use == USE_INPUT) return spec->input;
    if (use == USE_EVAL) return &data->eval;
    return use == USE_VALID && data->valid.source.files.n ? &data->valid.source : &data->train;
}

static struct prepare_options options_of(struct session *s, enum use use)
{
    return (struct prepare_options){.labels_optional = use == USE_INPUT,
                                    .keep = s->spec.keep,
                                    .keep_option = s->spec.keep_option,
                                    .n_keep = use == USE_EVAL || use == USE_INPUT ? s->spec.n_keep : 0,
                                    .progress = on_prepare,
                                    .stop = on_stop,
                                    .arg = s};
}

static void warn_source(const struct session *s, enum use use, const struct dataset *d)
{
    const struct raw_columns columns = schema_columns(s->schema);
    warn_empty(d, use_name(s, use));
    if (use == USE_TRAIN) {
        counter_warn_labels(s->schema);
        counter_warn_hidden(s->schema);
    } else {
        counter_warn_restart(s->schema, source_of(&s->spec, use), &columns);
    }
}

static enum status open_source(struct session *s, enum use use, struct dataset **out, struct error *err)
{
    const struct source_cfg *source = source_of(&s->spec, use);
    struct session_share share = {s->spec.crew, s->schema, use};
    const struct prepare_crew crew = session_share_crew(&share);
    struct prepare_options opt = options_of(s, use);
    opt.crew = &crew;
    if (s->spec.uses & SESSION_TRAIN) opt.lane_rows = session_lane_rows(s->spec.settings);
    char *path = s->files[use];
    struct bad_rows bad;
    if (path) return dataset_open(path, s->schema, source, use, out, err);
    if (signals_stopping())
        return error_set(err, ST_STOPPED, "stopped before the first step");
    bad_rows_init(&bad, &s->spec.settings->data);
    if (use == USE_INPUT) bad_rows_allow_half(&bad);
    s->preparing_since = clock_seconds();
    TRY(prepare(s->schema, source, &opt, &path, &bad, err));
    s->files[use] = path;
    bool first = !s->spec.net || transport_rank(s->spec.net) == 0;
    if (first) warn_bad_rows(&bad);
    s->bad = bad;
    enum status st = dataset_open(path, s->schema, source, use, out, err);
    if (st == ST_OK && first) warn_source(s, use, *out);
    return st;
}

/* ---- what the leader has found ---- */

enum { N_USES = sizeof ((struct session *)0)->files / sizeof(char *) };

enum status session_found(const struct session *s, char **bytes, size_t *n, struct error *err)
{
    const struct raw_columns columns = schema_columns(s->schema);
    char *names;
    size_t n_names, at = 0;
    TRY(raw_columns_pack(&columns, &names, &n_names, err));
    *n = n_names;
    for (size_t u = 0; u < N_USES; u++) *n += (s->files[u] ? strlen(s->files[u]) : 0) + 1;
    *bytes = mem_zeroed(*n, 1);
    if (*bytes) {
        for (size_t u = 0; u < N_USES; u++, at++) {
            if (!s->files[u]) continue;
            memcpy(*bytes + at, s->files[u], strlen(s->files[u]));
            at += strlen(s->files[u]);
        }
        memcpy(*bytes + at, names, n_names);
    }
    mem_free(names);
    return *bytes ? ST_OK : mem_error(err, "found data", *n);
}

/* Paths first, each with its 0, then the columns. */
static enum status take_found(struct session *s, struct raw_columns *columns, struct error *err)
{
    const char *at = s->spec.found, *end = at + s->spec.n_found;
    for (size_t u = 0; u < N_USES; u++) {
        size_t length = strnlen(at, (size_t)(end - at));
        if (at + length == end) return error_set(err, ST_PEER,
                                                 "the leader sent a truncated description of the "
                                                 "data files");
        if (length && !(s->files[u] = mem_strdup(at))) return mem_error(err, "path", length);
        at += length + 1;
    }
    return raw_columns_unpack(at, (size_t)(end - at), columns, err);
}

/* The source whose header line names the columns. */
static const struct source_cfg *header_source(const struct session_spec *spec)
{
    const struct data_cfg *data = &spec->settings->data;
    if (spec->uses & SESSION_INPUT) return spec->input;
    if (spec->uses & SESSION_TRAIN) return &data->train;
    return &data->eval;
}

static enum status build_schema(struct session *s, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const struct source_cfg *source = header_source(&s->spec);
    if (!source->files.n)
        return error_set(err, ST_USAGE, "%s is not set: list its files in the configuration",
                         use_name(s, s->spec.uses & SESSION_TRAIN ? USE_TRAIN : USE_EVAL));
    struct raw_columns columns;
    if (s->spec.found) TRY(take_found(s, &columns, err));
    else TRY(raw_columns_read(&settings->data, source, &columns, err));
    enum status st = schema_build(settings, &columns, (s->spec.uses & SESSION_INPUT) != 0,
                                  &s->schema, err);
    raw_columns_close(&columns);
    return st;
}

/* Keys of the prepared files: they cover the schema and the contents of the raw ones. */
static enum status make_digest(struct session *s, struct error *err)
{
    const struct valid_cfg *valid = &s->spec.settings->data.valid;
    bool own = s->valid && valid->source.files.n > 0;
    char text[256], train[PREPARE_KEY_HEX], apart[PREPARE_KEY_HEX] = "";
    inputs_digest(dataset_digest(s->train), &s->spec.settings->data, train);
    if (own) inputs_digest(dataset_digest(s->valid), &s->spec.settings->data, apart);
    snprintf(text, sizeof text, "%s%s%s", train, own ? "+" : "", apart);
    s->data_digest = mem_strdup(text);
    return s->data_digest ? ST_OK : mem_error(err, "data digest", sizeof text);
}

static enum status count_lists(struct session *s, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    struct arena *arena = s->schema->arena;
    for (size_t j = 0; j < data->n_joins; j++) {
        if (!data->joins[j].source.items.given || data->joins[j].kept) continue;
        if (!s->lists) s->lists = arena_take(arena, data->n_joins, sizeof *s->lists);
        if (!s->lists) return mem_error(err, "statistics of lists", data->n_joins * sizeof *s->lists);
        TRY(lists_count(data, j, arena, &s->lists[s->n_lists++], err));
    }
    return ST_OK;
}

/* Metrics of nothing would look like a success. */
static enum status some_rows(const struct dataset *d, const char *name, const char *what,
                             struct error *err)
{
    if (!d || dataset_rows(d)) return ST_OK;
    return error_set(err, ST_DATA,
                     "%s: no row is left to %s after filtering and splitting (the files have %llu "
                     "rows)",
                     name, what, (unsigned long long)dataset_rows_all(d));
}

static enum status open_data(struct session *s, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    unsigned uses = s->spec.uses;
    TRY(build_schema(s, err));
    if (!s->spec.found) TRY(schema_check_pretrain(s->schema, err));
    if (uses & SESSION_EVAL && data->eval.files.n)
        TRY(open_source(s, USE_EVAL, &s->eval, err));
    TRY(some_rows(s->eval, use_name(s, USE_EVAL), "evaluate on", err));
    if (uses & SESSION_INPUT) TRY(open_source(s, USE_INPUT, &s->eval, err));
    if (uses & SESSION_VALID && data->valid.given) {
        TRY(open_source(s, USE_VALID, &s->valid, err));
        TRY(some_rows(s->valid, use_name(s, USE_VALID), "evaluate on", err));
    }
    if (uses & SESSION_TRAIN) {
        if (!s->spec.found) TRY(count_lists(s, err));
        TRY(open_source(s, USE_TRAIN, &s->train, err));
        TRY(some_rows(s->train, use_name(s, USE_TRAIN), "train on", err));
        TRY(make_digest(s, err));
    }
    return ST_OK;
}

enum status session_open(const struct session_spec *spec, struct session **out, struct error *err)
{
    struct session *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "session", sizeof *s);
    s->spec = *spec;
    raw_command_stop_when(signals_stopping);
    enum status st = open_data(s, err);
    s->spec.found = NULL; /* was borrowed for this call */
    if (st != ST_OK) {
        session_close(s);
        return st;
    }
    *out = s;
    return ST_OK;
}

enum status session_read_share(const struct session_spec *spec, enum use use, size_t n_threads,
                               struct text request, char **answer, size_t *n, struct error *err)
{
    struct session *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "session", sizeof *s);
    s->spec = *spec;
    struct prepare_options opt = options_of(s, use);
    opt.threads = n_threads;
    enum status st = build_schema(s, err);
    if (st == ST_OK) st = prepare_share(s->schema, source_of(spec, use), &opt, request, answer, n, err);
    session_close(s);
    return st;
}

void session_close(struct session *s)
{
    if (!s) return;
    model_destroy(s->model);
    rates_destroy(s->rates);
    hot_changes_destroy(s->changes);
    fit_destroy(s->fit);
    dataset_close(s->train);
    dataset_close(s->valid);
    dataset_close(s->eval);
    schema_destroy(s->schema);
    mem_free(s->project);
    model_tables_destroy(s->tables);
    for (size_t u = 0; u < N_USES; u++) mem_free(s->files[u]);
    mem_free(s->data_digest);
    mem_free(s);
}

/* ---- model ---- */

size_t session_lane_rows(const struct settings *s)
{
    return s->train.batch_size / s->train.lanes;
}

static enum status make_model(struct session *s, struct model **out, struct error *err)
{
    struct assembly a = {.settings = s->spec.settings,
                         .schema = s->schema,
                         .fit = s->fit,
                         .tables = s->tables,
                         .project = s->project};
    return assemble_model(&a, out, err);
}

/* The form of each feature follows from how often its ids repeat in a lane and
 * from the width of layer 1, which a first model (any form) tells. Without a layer 1
 * nothing is projected. */
static enum status choose_forms(struct session *s, struct error *err)
{
    enum layer1_form form = s->spec.settings->train.form;
    struct model *probe;
    TRY(make_model(s, &probe, err));
    size_t width = model_layer1_width(probe);
    model_destroy(probe);
    for (size_t i = 0; i < s->schema->n_features && width > 0; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        if (f->kind != FEATURE_ID || !s->tables->deep[i] || form == FORM_GATHER) continue;
        size_t dim = s->tables->dim[s->tables->deep_table[f->table]] / s->spec.settings->model.members;
        s->project[i] = form == FORM_PROJECT ||
                        layer1_prefers_project(fit_distinct_share(s->fit, f->place),
                                               fit_mean_per_row(s->fit, f->place),
                                               dim, width);
    }
    return ST_OK;
}

/* Which rows a step uses follows from the data: other data cannot go on from there. */
enum status session_same_data(const struct session *s, const struct ckpt *ckpt,
                              struct error *err)
{
    const struct ckpt_meta *meta = ckpt_meta(ckpt);
    if (!strcmp(s->data_digest, meta->data_digest)) return ST_OK;
    size_t train = strcspn(meta->data_digest, "+"), now = strcspn(s->data_digest, "+");
    bool same_train = train == now && !strncmp(s->data_digest, meta->data_digest, now);
    error_set(err, ST_MISMATCH,
              "%s%s: the files have changed since the checkpoint at step %llu (their digest is "
              "%s, the checkpoint has %s)",
              use_name(s, same_train ? USE_VALID : USE_TRAIN), same_train ? "" : " or data.joins",
              (unsigned long long)meta->step, s->data_digest, meta->data_digest);
    return error_hint(err, ST_MISMATCH,
                      "use a new run directory (--run-dir NEW), or restore the old files");
}

static enum status forms_from(struct session *s, struct ckpt *ckpt, struct error *err)
{
    const struct named_array *forms = ckpt_find_state(ckpt, "layer1_project");
    if (!forms || forms->type != DTYPE_U8 || forms->rows != s->schema->n_features)
        return error_set(err, ST_MISMATCH,
                         "checkpoint: the array layer1_project is missing or does not match the "
                         "model's %zu features",
                         s->schema->n_features);
    memcpy(s->project, forms->data, forms->rows);
    return ST_OK;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

static enum status fit_from(struct session *s, struct ckpt *ckpt, struct error *err)
{
    struct fit_source from = {find_state, ckpt};
    enum status st = fit_from_arrays(s->schema, &from, &s->fit, err);
    return st == ST_OK ? ST_OK : error_wrap(err, st, "checkpoint");
}

enum status session_model(struct session *s, struct ckpt *ckpt, struct error *err)
{
    const struct schema *schema = s->schema;
    const struct settings *settings = s->spec.settings;
    s->project = mem_zeroed(schema->n_features, 1);
    if (!s->project) return mem_error(err, "model", schema->n_features);
    TRY(model_tables_make(settings, schema, &s->tables, err));
    if (ckpt) {
        TRY(ckpt_read_state(ckpt, err));
        TRY(fit_from(s, ckpt, err));
        TRY(forms_from(s, ckpt, err));
    } else {
        struct hot_past past = {settings, s->hot};
        struct fit_source tasks = {hot_past_task, &past};
        if (s->hot) TRY(ckpt_read_state(s->hot, err));
        TRY(fit_compute(s->train, session_lane_rows(settings), s->hot ? &tasks : NULL, &s->fit,
                        err));
        if (!s->spec.net || transport_rank(s->spec.net) == 0) warn_labels(s->fit, settings);
        if (s->hot) TRY(hot_changes_make(schema, s->fit, s->hot, &s->changes, err));
        TRY(choose_forms(s, err));
    }
    return make_model(s, &s->model, err);
}

enum status session_count_params(const struct session *s, const struct settings *settings,
                                 size_t *params, struct error *err)
{
    struct session view = *s;
    struct model *model = NULL;
    view.spec.settings = settings;
    TRY(model_tables_make(settings, s->schema, &view.tables, err));
    enum status st = make_model(&view, &model, err);
    size_t n = 0;
    const struct model_tensor *tensors = st == ST_OK ? model_tensors(model, &n) : NULL;
    *params = 0;
    for (size_t i = 0; i < n; i++) *params += tensors[i].rows * tensors[i].cols;
    model_destroy(model);
    model_tables_destroy(view.tables);
    return st;
}

enum status session_rates(struct session *s, struct ckpt *ckpt, const struct hot_plan *plan,
                          struct error *err)
{
    size_t n;
    const struct model_tensor *tensors = model_tensors(s->model, &n);
    struct rates_model m = {.tables = s->tables->name,
                            .n_tables = s->tables->n,
                            .tensors = tensors,
                            .n_tensors = n,
                            .n_params = model_n_params(s->model),
                            .settings = s->spec.settings};
    return ckpt ? rates_read(ckpt, &m, &s->rates, err) : rates_make(plan, &m, &s->rates, err);
}

uint64_t session_epoch_steps(const struct session *s)
{
    const struct train_cfg *t = &s->spec.settings->train;
    return stream_steps_per_epoch(dataset_rows(s->train), t->batch_size, t->lanes);
}

uint64_t session_total_steps(const struct session *s)
{
    const struct train_cfg *t = &s->spec.settings->train;
    uint64_t steps = epochs_steps(t->epochs, session_epoch_steps(s));
    return t->has_max_steps && t->max_steps < steps ? t->max_steps : steps;
}

/* ---- capacities ---- */

enum status session_caps_make(const struct session *s, const struct dataset *d, size_t rows,
                              struct session_caps *out, struct error *err)
{
    const struct schema *schema = s->schema;
    size_t n = schema->n_ids;
    size_t *distinct = mem_zeroed(n, sizeof *distinct), *occur = mem_zeroed(n, sizeof *occur);
    *out = (struct session_caps){.caps = {rows, distinct, occur},
                                 .max_keys = mem_zeroed(s->tables->n, sizeof(size_t))};
    if (!distinct || !occur || !out->max_keys) {
        session_caps_close(out);
        return mem_error(err, "capacities", n * sizeof *distinct);
    }
    dataset_caps(d, s->fit, rows, distinct, occur);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        for (size_t t = 0; f->kind == FEATURE_ID && t < s->tables->n; t++)
            if (s->tables->source[t] == f->table) out->max_keys[t] += distinct[f->place];
    }
    return ST_OK;
}

void session_caps_close(struct session_caps *c)
{
    mem_free((void *)c->caps.max_distinct);
    mem_free((void *)c->caps.max_occurrences);
    mem_free(c->max_keys);
}

/* Which cells there are, and what each of them is: settings, parameters, folder. */
#include <stdio.h>
#include <string.h>

#include "cli/compare/compare.h"
#include "cli/compare/compare_metric.h"
#include "cli/compare/compare_planner.h"
#include "cli/compare/compare_starts.h"
#include "cli/compare/compare_vary.h"
#include "cli/config/from_rows.h"
#include "cli/config/train_check.h"
#include "cli/hints/valid_rows.h"
#include "cli/job/inherit.h"
#include "cli/job/vectors/vector_start.h"
#include "common/base/log.h"
#include "common/base/containers/buffer.h"
#include "common/base/os/presence.h"
#include "common/base/os/privacy.h"
#include "common/config/auto_epochs.h"
#include "common/config/config.h"
#include "common/config/presets/presets.h"
#include "common/config/print/flat.h"
#include "common/config/device.h"
#include "common/config/rules/rules.h"
#include "common/cuda/card.h"
#include "common/store/ckpt/ckpt.h"
#include "common/base/os/file.h"
#include "common/store/sha256.h"
#include "common/store/unfinished_run.h"
#include "data/raw/listing/private_logs.h"
#include "model/assemble/describe.h"
#include "worker/resume_changes.h"
#include "worker/session/session.h"
#include "worker/session/session_shape.h"

enum {
    MAX_CELLS = 10000,
    MAX_SLUG = 60,
    ID_HEX = 10,
    DRAWS_PER_CELL = 100,
    CURVE_POINTS = 100
};

const char *const compare_on_names[N_ON] = {"eval", "valid", "train"};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "comparison", sizeof(struct compare_cell));
}

/* ---- what makes a model ---- */

static bool is_under(const char *key, const char *prefix)
{
    size_t n = strlen(prefix);
    return !strncmp(key, prefix, n) && (!key[n] || key[n] == '.' || key[n] == ' ');
}

static bool is_varied(const struct compare *c, const char *key)
{
    for (size_t k = 0; k < c->n_keys; k++)
        if (is_under(key, c->keys[k])) return true;
    return false;
}

/* A folder's name covers the keys that shape the result, and those that are varied. The seed
 * is left out because it names a run of the cell. */
static bool is_in_name(const struct compare *c, const struct flat_line *line)
{
    return is_varied(c, line->key) || ((line->effect.shapes & SHAPES_RESULT) && strcmp(line->key, "seed") != 0);
}

/* Besides the data, an open session holds the settings of the tables in its schema. */
static bool is_of_table(const struct compare *c, const struct flat_line *line)
{
    (void)c;
    return is_under(line->key, "tables");
}

/* Closes the buffer in any case. */
static enum status hash_buffer(struct buffer *text, enum status st, char hex[SHA256_HEX],
                               struct error *err)
{
    if (st == ST_OK && text->failed) st = no_memory(err);
    if (st == ST_OK) bytes_sha256(text->text, text->n, hex);
    buffer_close(text);
    return st;
}

/* Hash of the keys that count and differ from their defaults, and of some more text. */
static enum status hash_settings(const struct compare *c, const struct settings *s,
                                 bool (*counts)(const struct compare *, const struct flat_line *),
                                 const char *more, char hex[SHA256_HEX],
                                 struct error *err)
{
    struct arena a = {0};
    struct flat flat;
    struct buffer text = {0};
    enum status st = flat_make_changed(&a, s, &flat, err);
    for (size_t i = 0; st == ST_OK && i < flat.n; i++)
        if (counts(c, &flat.lines[i]))
            buffer_printf(&text, "%s=%s\n", flat.lines[i].key, flat.lines[i].value);
    buffer_puts(&text, more);
    arena_close(&a);
    return hash_buffer(&text, st, hex, err);
}

/* Unlike a name, this hash tells apart all settings that give different results. */
static enum status fingerprint(const struct settings *s, unsigned shapes, char hex[SHA256_HEX],
                               struct error *err)
{
    struct buffer text = {0};
    return hash_buffer(&text, flat_fingerprint(s, shapes, &text, err), hex, err);
}

/* ---- a cell's settings ---- */

/* The cell gets a new array, so its copies stay as they are. */
enum status planner_add_set(struct planner *p, struct compare_cell *cell, const char *text)
{
    if (!text) return no_memory(p->err);
    const char **sets = arena_take(p->c->arena, cell->n_sets + 1, sizeof *sets);
    if (!sets) return no_memory(p->err);
    if (cell->n_sets) memcpy(sets, cell->sets, cell->n_sets * sizeof *sets);
    sets[cell->n_sets++] = text;
    cell->sets = sets;
    return ST_OK;
}

/* A checkpoint that cannot be opened is left for the run to report. */
enum status compare_inherit(const struct compare *c, struct settings *s, struct error *err)
{
    const struct hot_start_cfg *h = &s->hot_start;
    struct error ignored;
    struct ckpt *ckpt = NULL;
    char *path = NULL, imported[PATH_MAX];
    TRY(from_rows_settle(s, false, err));
    TRY(from_rows_settle_streams(s, false, err));
    if (!h->from) return ST_OK;
    enum status st = ckpt_resolve_to_load(vector_start_as_run(h->from, imported), NULL, NULL, &path, &ignored);
    if (st == ST_OK) st = ckpt_open(path, false, &ckpt, &ignored);
    mem_free(path);
    if (st != ST_OK) return ST_OK;
    log_setup("", 0, LOG_WARN); /* a cell is loaded many times */
    st = inherit_from_checkpoint(s, NULL, &(struct hot_start){.ckpt = ckpt}, err);
    log_setup("", 0, c->args->log_level);
    /* cell.yaml gets these numbers, and a finished run is reused only if that file agrees. */
    for (size_t k = 0; k < s->n_ranking_tasks; k++)
        if (s->tasks[k].own_dim) s->tasks[k].own_dim_is_auto = false;
    ckpt_close(ckpt);
    return st;
}

enum status planner_load_cell(struct planner *p, const struct compare_cell *cell,
                             struct settings **out)
{
    enum status st = settings_load_to_measure(cell->file, cell->sets, cell->n_sets, out, p->err);
    if (st != ST_OK) return p->c->n_keys ? error_wrap(p->err, st, "variant %s", cell->label) : st;
    st = settings_check_paths(*out, p->err);
    if (st == ST_OK) st = compare_inherit(p->c, *out, p->err);
    if (st == ST_OK) st = assemble_check(*out, p->err);
    const struct rule_facts facts = {.has = {[TRAIT_COMPARE] = true, [TRAIT_FOLLOW] = (*out)->follow.enabled}};
    if (st == ST_OK) st = rules_check(RULES_TRAINING, NULL, &facts, p->err);
    if (st == ST_OK) st = train_check_device(*out, p->err);
    /* Only the prepared rows tell whether the runs in an existing folder can be reused, which needs no card. */
    if (st == ST_OK && device_needs_card(*out) && !p->c->args->dry_run && !file_exists(p->c->out)) st = card_find(p->err);
    if (st != ST_OK) {
        settings_destroy(*out);
        *out = NULL;
    }
    return st;
}

/* "mmoe", or "type=mmoe count=8" when several keys vary. */
static const char *make_label(const struct compare *c, const char *const *values)
{
    const char *label = c->n_keys ? "" : "as configured";
    for (size_t k = 0; k < c->n_keys && label; k++) {
        const char *dot = strrchr(c->keys[k], '.');
        const char *name = dot ? dot + 1 : c->keys[k];
        bool alone = c->n_keys == 1;
        label = arena_printf(c->arena, "%s%s%s%s%s", label, k ? " " : "",
                             alone ? "" : name, alone ? "" : "=", values[k]);
    }
    return label;
}

static enum status start_cell(struct planner *p, const char *const *values,
                              struct compare_cell *cell)
{
    struct compare *c = p->c;
    const struct compare_args *args = c->args;
    *cell = (struct compare_cell){.file = args->files[0],
                                  .values =
                                      arena_take(c->arena, c->n_keys + 1, sizeof(char *)),
                                  .sets = p->sets.v,
                                  .n_sets = p->sets.n,
                                  .label = make_label(c, values)};
    if (!cell->values || !cell->label) return no_memory(p->err);
    memcpy(cell->values, values, c->n_keys * sizeof *values);
    for (size_t k = p->varies_start; k < c->n_keys; k++) {
        if (!strcmp(c->keys[k], "config"))
            cell->file = values[k];
        else
            TRY(planner_add_set(p, cell, arena_printf(c->arena, "%s=%s", c->keys[k], values[k])));
    }
    return p->n_starts ? starts_apply(p, p->varies_start ? values[0] : NULL, cell) : ST_OK;
}

/* PLE with one level is CGC, which is not what a comparison of types asks for. */
static enum status warn_of_levels(struct planner *p, const struct compare_cell *cell)
{
    static const char key[] = "model.experts.levels";
    struct settings *s;
    if (!is_varied(p->c, "model.type") || is_varied(p->c, key)) return ST_OK;
    TRY(planner_load_cell(p, cell, &s));
    const struct option *experts = option_find(option_find(&option_root, "model")->group, "experts");
    bool has_one = s->model.expert_levels == 1 && preset_uses(&s->model, option_find(experts->group, "levels"));
    settings_destroy(s);
    if (has_one && !p->told_of_levels)
        log_line(LOG_WARN, "compare", "ple with one level is the same model as cgc; add --set %s=2", key);
    p->told_of_levels |= has_one;
    return ST_OK;
}

/* ---- data ---- */

static void close_data(struct planner *p)
{
    session_close(p->session);
    settings_destroy(p->owner);
    p->session = NULL;
    p->owner = NULL;
}

/* Takes the settings over in any case. */
static enum status open_data(struct planner *p, struct settings *s)
{
    close_data(p);
    p->owner = s;
    struct session_spec spec = {.settings = s, .uses = SESSION_TRAIN | SESSION_VALID};
    if (s->data.eval.files.n) spec.uses |= SESSION_EVAL;
    TRY(session_open(&spec, &p->session, p->err));
    TRY(session_open_eval(p->session, p->err)); /* its contents are part of a cell's name */
    /* A start's rows may lack old labels, and then give no model without its checkpoint. */
    const struct compare_args *args = p->c->args;
    return args->from.source && !args->equal_params ? ST_OK : session_model(p->session, NULL, p->err);
}

static enum status need_data(struct planner *p, const struct compare_cell *cell,
                             const struct settings *s)
{
    char data[SHA256_HEX], signature[SHA256_HEX];
    TRY(fingerprint(s, SHAPES_DATA, data, p->err));
    TRY(hash_settings(p->c, s, is_of_table, data, signature, p->err));
    if (p->session && !strcmp(signature, p->signature)) return ST_OK;
    struct settings *own;
    TRY(planner_load_cell(p, cell, &own));
    memcpy(p->signature, signature, sizeof signature);
    return open_data(p, own);
}

enum status planner_open_data(struct planner *p, const struct compare_cell *cell)
{
    struct settings *s;
    TRY(planner_load_cell(p, cell, &s));
    const enum status st = need_data(p, cell, s);
    if (st != ST_OK) close_data(p);
    settings_destroy(s);
    return st;
}

static bool may_change_learnt_rows(const char *key)
{
    return !strcmp(key, "config") || !strcmp(key, "load") || strstr(key, "hot_start") == key ||
           strstr(key, "data") == key;
}

/* The offered command must suit all variants, and `cell` is only one of them. */
static enum status hint_at_valid_rows(struct planner *p, const struct compare_cell *cell,
                                      const struct settings *s)
{
    struct compare *c = p->c;
    struct vary *vary = arena_take(c->arena, c->n_keys + 1, sizeof *vary);
    const char **values = arena_take(c->arena, c->n_keys + 1, sizeof *values);
    if (!vary || !values) return no_memory(p->err);
    for (size_t k = 0; k < c->n_keys; k++)
        vary[k] = p->vary[k].n && may_change_learnt_rows(c->keys[k])
                      ? p->vary[k]
                      : (struct vary){.values = &cell->values[k], .n = 1};
    const struct error missing = *p->err;
    bool is_held_out = true;
    for (size_t i = 0; is_held_out && i < vary_grid_size(vary, c->n_keys); i++) {
        struct compare_cell variant;
        struct settings *own;
        vary_grid(vary, c->n_keys, i, values);
        TRY(start_cell(p, values, &variant));
        TRY(planner_load_cell(p, &variant, &own));
        is_held_out = valid_rows_can_be_held_out(own);
        settings_destroy(own);
    }
    *p->err = missing;
    return valid_rows_hint_comparison(c->args->typed, s, is_held_out, p->err);
}

static enum status check_rows(struct planner *p, const struct compare_cell *cell,
                              const struct settings *s)
{
    if (planner_may_skip_rows(s) && auto_epochs_continue_unsplit(s)) {
        error_set(p->err, ST_USAGE,
                  "train.continued_epochs: 1 lets a hot start learn its validation rows, "
                  "so no rows are left to compare the variants on");
        return error_hint(p->err, ST_USAGE, "give data.eval, or set train.continued_epochs=null");
    }
    if (p->c->args->halving && !s->data.valid.given) {
        error_set(p->err, ST_USAGE,
                  "--halving needs validation rows to rank the variants, but data.valid is not "
                  "given");
        return hint_at_valid_rows(p, cell, s);
    }
    for (size_t i = 0; i < p->c->n_on; i++) {
        enum compare_on on = p->c->on[i];
        bool there = on == ON_TRAIN || (on == ON_EVAL && s->data.eval.files.n) ||
                     (on == ON_VALID && s->data.valid.given);
        if (there) continue;
        error_set(p->err, ST_USAGE,
                  "data.%s is not given, so the variants cannot be evaluated on it",
                  compare_on_names[on]);
        if (on == ON_VALID) return hint_at_valid_rows(p, cell, s);
        return error_hint(p->err, ST_USAGE,
                          "add it to the configuration, or choose other data with --on");
    }
    return ST_OK;
}

/* ---- parameters and widths ---- */

struct param_counter {
    struct planner *p;
    const struct compare_cell *cell;
};

static enum status add_widths(struct planner *p, struct compare_cell *cell,
                              const struct widths *w)
{
    for (size_t i = 0; i < w->n; i++) {
        const char *text = arena_printf(p->c->arena, "%s=[", w->part[i].key);
        for (size_t l = 0; l < w->part[i].n && text; l++)
            text = arena_printf(p->c->arena, "%s%s%zu", text, l ? ", " : "",
                                w->part[i].v[l]);
        TRY(planner_add_set(p, cell, text ? arena_printf(p->c->arena, "%s]", text) : NULL));
    }
    return ST_OK;
}

/* A copy of the cell, whose sets may grow without changing it. */
static enum status cell_with(struct planner *p, const struct compare_cell *cell,
                             const struct widths *w, struct compare_cell *out)
{
    *out = *cell;
    return add_widths(p, out, w);
}

static enum status count_with(void *arg, const struct widths *w, size_t *params,
                              struct error *err)
{
    const struct param_counter *counter = arg;
    struct compare_cell with;
    struct settings *s;
    TRY(cell_with(counter->p, counter->cell, w, &with));
    TRY(planner_load_cell(counter->p, &with, &s));
    enum status st = session_count_params(counter->p->session, s, params, err);
    settings_destroy(s);
    return st;
}

static enum status solve_widths(struct planner *p, struct compare_cell *cell,
                                const struct settings *s)
{
    struct widths base;
    TRY(widths_of(s, &base, p->err));
    if (!base.n) return ST_OK; /* lr: neither scaled nor a measure for others */
    if (!p->target) p->target = cell->params;
    if (cell->params == p->target) return ST_OK;
    struct param_counter counter = {p, cell};
    TRY(widths_solve(&base, p->target, count_with, &counter, &cell->widths, &cell->params,
                     p->err));
    return add_widths(p, cell, &cell->widths);
}

static enum status count_params(struct planner *p, struct compare_cell *cell,
                                const struct settings *s)
{
    if (!p->session->model) return ST_OK; /* describe_training() counts them */
    TRY(session_count_params(p->session, s, &cell->params, p->err));
    return p->c->args->equal_params ? solve_widths(p, cell, s) : ST_OK;
}

static void set_deviations(struct planner *p)
{
    struct compare *c = p->c;
    if (!p->target && c->n_cells) p->target = c->cells[0].params;
    for (size_t i = 0; i < c->n_cells && p->target; i++)
        c->cells[i].deviation = (double)c->cells[i].params / (double)p->target - 1;
}

/* ---- the folder, and what a curve needs ---- */

/* Of the rows of a pretraining, which this prepares for all runs of the cell. */
static enum status pretrain_digest(const struct settings *s, char hex[33], struct error *err)
{
    struct session *session = NULL;
    struct session_spec spec = {.settings = s, .uses = SESSION_TRAIN};
    enum status st = session_open(&spec, &session, err);
    char name[SESSION_DATA_NAME];
    if (st == ST_OK) session_data_name(session, name);
    if (st == ST_OK) snprintf(hex, 33, "%.32s", name);
    session_close(session);
    return st == ST_OK ? st : error_wrap(err, st, "pretrain");
}

/* The runs of a hot start give this warning only in their own logs. */
static void warn_of_source(UNUSED void *arg, const char *text)
{
    log_line(LOG_WARN, "compare", "%s", text);
}

/* Of the checkpoint that the cell starts from: data like any other. "" when there is none,
 * or none that can be read, which training will say. */
static enum status start_digest(const struct settings *s, char hex[33], struct error *err)
{
    const struct hot_start_cfg *h = &s->hot_start;
    struct error ignored;
    struct digest d;
    struct ckpt *c = NULL;
    char *path = NULL, imported[PATH_MAX];
    hex[0] = '\0';
    if (s->pretrain.settings) return pretrain_digest(s->pretrain.settings, hex, err);
    if (!h->given || !h->from || h->mode == HOT_COLD) return ST_OK;
    enum status st = ckpt_resolve(vector_start_as_run(h->from, imported), NULL, NULL, &path, &ignored);
    if (st == ST_OK) st = ckpt_open(path, false, &c, &ignored);
    if (st == ST_OK) unfinished_run_warn(h->from, h->from, c, warn_of_source, NULL);
    if (st == ST_OK) st = ckpt_digest(c, &d, &ignored);
    if (st == ST_OK) digest_hex(&d, hex);
    ckpt_close(c);
    mem_free(path);
    return st == ST_NOMEM ? mem_error(err, "checkpoint of a hot start", 0) : ST_OK;
}

static const char *run_dir(const struct compare *c, const char *id, uint64_t seed)
{
    return arena_printf(c->arena, "%s/cells/%s/seed-%llu", c->out, id, (unsigned long long)seed);
}

static enum status name_cell(struct planner *p, struct compare_cell *cell, const struct settings *s)
{
    char more[4 * SHA256_HEX], hex[SHA256_HEX], exact[SHA256_HEX], slug[MAX_SLUG + 1], start[33];
    TRY(start_digest(s, start, p->err));
    char data[SESSION_DATA_NAME];
    session_data_name(p->session, data);
    snprintf(more, sizeof more, "%s%s%s", data, *start ? " " : "", start);
    TRY(hash_settings(p->c, s, is_in_name, more, hex, p->err));
    size_t n = 0;
    for (const char *t = cell->label; *t && n < MAX_SLUG; t++)
        slug[n++] =
            strspn(t,
                   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.=+-")
                ? *t
                : '_';
    slug[n] = '\0';
    cell->id = arena_printf(p->c->arena, "%s-%.*s", slug, ID_HEX, hex);
    if (!cell->id) return no_memory(p->err);
    TRY(fingerprint(s, SHAPES_RESULT, exact, p->err));
    cell->fingerprint = arena_printf(p->c->arena, "%s %s", hex, exact);
    return cell->fingerprint ? ST_OK : no_memory(p->err);
}

/* Sets *other when the folder has a run of this seed that the cell would train differently,
 * or whose configuration cannot be read. */
static enum status check_run(struct planner *p, const struct compare_cell *cell, uint64_t seed, bool *other)
{
    struct arena *a = p->c->arena;
    const char *dir = run_dir(p->c, cell->id, seed);
    const char *path = dir ? arena_printf(a, "%s/cell.yaml", dir) : NULL;
    if (!path) return no_memory(p->err);
    if (!presence_is_found(path, "the settings of this run are not checked")) return ST_OK;
    struct compare_cell seeded;
    TRY(cell_with(p, cell, &(struct widths){0}, &seeded));
    TRY(planner_add_set(p, &seeded, arena_printf(a, "seed=%llu", (unsigned long long)seed)));
    struct settings *wanted = NULL, *stored = NULL;
    char wanted_hex[SHA256_HEX], stored_hex[SHA256_HEX] = "";
    enum status st = planner_load_cell(p, &seeded, &wanted);
    if (st == ST_OK) st = fingerprint(wanted, SHAPES_RESULT, wanted_hex, p->err);
    if (st == ST_OK && settings_load(path, NULL, 0, &stored, p->err) == ST_NOMEM) st = ST_NOMEM;
    if (st == ST_OK && stored) st = fingerprint(stored, SHAPES_RESULT, stored_hex, p->err);
    *other = st == ST_OK && (strcmp(wanted_hex, stored_hex) != 0 || resume_changes_mixed_rates(dir));
    settings_destroy(stored);
    settings_destroy(wanted);
    return st;
}

/* Two models can have one name, as when a default has changed. The second model
 * then gets the folder NAME-2, the third NAME-3. */
static enum status choose_folder(struct planner *p, struct compare_cell *cell)
{
    const struct compare *c = p->c;
    const char *name = cell->id;
    for (size_t next = 2;; next++) {
        bool taken = false;
        for (size_t i = 0; i < c->n_cells && !taken; i++) taken = !strcmp(c->cells[i].id, cell->id);
        for (size_t k = 0; k < c->n_seeds && !taken; k++)
            TRY(check_run(p, cell, c->first_seed + k, &taken));
        if (!taken) return ST_OK;
        cell->id = arena_printf(c->arena, "%s-%zu", name, next);
        if (!cell->id) return no_memory(p->err);
    }
}

bool planner_may_skip_rows(const struct settings *s)
{
    return s->hot_start.from && s->hot_start.mode >= HOT_SPARSE_SHARED;
}

/* How long it trains, and what early stopping looks at. */
static enum status describe_training(struct planner *p, struct compare_cell *cell,
                                     const struct settings *s)
{
    struct session view = *p->session;
    const struct train_cfg *t = &s->train;
    view.spec.settings = s;
    struct length length = {.steps = session_total_steps(&view), .epoch_steps = session_epoch_steps(&view)};
    if (cell->start) {
        TRY(planner_decide_start(p, cell, &length));
        cell->params = length.params;
    } else if (planner_may_skip_rows(s)) {
        TRY(planner_decide_length(p, cell, false, &length));
    }
    cell->steps = length.steps;
    cell->epoch_steps = length.epoch_steps;
    cell->early_stop = t->early_stop;
    cell->watch_metric = p->c->args->metric;
    if (!t->early_stop) return ST_OK;
    bool mean = !strcmp(t->early_stop_task, "mean");
    cell->watch_task = mean ? NULL : arena_strdup(p->c->arena, t->early_stop_task);
    cell->watch_metric = arena_strdup(p->c->arena, t->early_stop_metric);
    return (mean || cell->watch_task) && cell->watch_metric ? ST_OK : no_memory(p->err);
}

static enum status name_scores(struct planner *p, struct compare_cell *cell,
                               const struct settings *s)
{
    cell->n_scores = s->n_scores;
    cell->scores = arena_take(p->c->arena, s->n_scores, sizeof *cell->scores);
    if (!cell->scores) return no_memory(p->err);
    for (size_t k = 0; k < s->n_scores; k++) {
        cell->scores[k] = arena_strdup(p->c->arena, s->scores[k].name);
        if (!cell->scores[k]) return no_memory(p->err);
    }
    return ST_OK;
}

/* A learning curve needs points; a progress line changes nothing else. */
static enum status set_progress(struct planner *p, struct compare_cell *cell,
                                const struct settings *s)
{
    if (s->log.every.steps || s->log.every.epochs > 0) return ST_OK;
    uint64_t every = cell->steps / CURVE_POINTS;
    return planner_add_set(p, cell,
                   arena_printf(p->c->arena, "log.every=%llu steps",
                                (unsigned long long)(every ? every : 1)));
}

static enum status describe_cell(struct planner *p, struct compare_cell *cell)
{
    struct settings *s = NULL, *final = NULL;
    TRY(planner_load_cell(p, cell, &s));
    enum status st = check_rows(p, cell, s);
    if (st == ST_OK) st = need_data(p, cell, s);
    if (st == ST_OK) st = count_params(p, cell, s);
    if (st == ST_OK) st = planner_settle_batch(p, cell, s);
    if (st == ST_OK) st = planner_load_cell(p, cell, &final);
    if (st == ST_OK) st = name_cell(p, cell, final);
    if (st == ST_OK) st = describe_training(p, cell, final);
    if (st == ST_OK) st = name_scores(p, cell, final);
    if (st == ST_OK) st = set_progress(p, cell, final);
    if (st == ST_OK) cell->threads = final->cluster.threads;
    settings_destroy(final);
    settings_destroy(s);
    return st;
}

/* ---- all cells ---- */

static enum status add_cell(struct planner *p, const char *const *values)
{
    struct compare *c = p->c;
    struct compare_cell *cell = &c->cells[c->n_cells];
    TRY(start_cell(p, values, cell));
    TRY(warn_of_levels(p, cell));
    TRY(describe_cell(p, cell));
    for (size_t i = 0; i < c->n_cells; i++) {
        const struct compare_cell *other = &c->cells[i];
        if (strcmp(other->fingerprint, cell->fingerprint) != 0) continue;
        log_line(LOG_WARN, "compare", "%s is the same model as %s, so it is skipped", cell->label,
                 other->label);
        return ST_OK;
    }
    TRY(choose_folder(p, cell));
    c->n_cells++;
    return ST_OK;
}

static enum status make_grid(struct planner *p, const char **values)
{
    struct compare *c = p->c;
    size_t n = vary_grid_size(p->vary, c->n_keys);
    if (n > MAX_CELLS) {
        error_set(p->err, ST_USAGE, "--vary: more than %d combinations", MAX_CELLS);
        return error_hint(p->err, ST_USAGE, "sample some of them with --random N");
    }
    c->cells = arena_take(c->arena, n, sizeof *c->cells);
    if (!c->cells) return no_memory(p->err);
    for (size_t i = 0; i < n; i++) {
        vary_grid(p->vary, c->n_keys, i, values);
        TRY(add_cell(p, values));
    }
    return ST_OK;
}

/* Draws that were met before are passed over; lists may hold fewer combinations
 * than are asked for. */
static enum status make_draws(struct planner *p, const char **values)
{
    struct compare *c = p->c;
    size_t n = c->args->draws;
    c->cells = arena_take(c->arena, n, sizeof *c->cells);
    if (!c->cells) return no_memory(p->err);
    for (uint64_t i = 0; c->n_cells < n && i < (uint64_t)n * DRAWS_PER_CELL; i++) {
        TRY(vary_draw(c->arena, p->vary, c->n_keys, c->first_seed, i, values, p->err));
        bool known = false;
        for (size_t j = 0; j < c->n_cells && !known; j++) {
            known = true;
            for (size_t k = 0; k < c->n_keys; k++)
                known = known && !strcmp(c->cells[j].values[k], values[k]);
        }
        if (!known) TRY(add_cell(p, values));
    }
    if (c->n_cells < n)
        log_line(LOG_WARN, "compare",
                 "--random %zu: there are only %zu different combinations", n,
                 c->n_cells);
    return ST_OK;
}

static enum status make_runs(struct planner *p)
{
    struct compare *c = p->c;
    set_deviations(p);
    c->runs = arena_take(c->arena, c->n_cells * c->n_seeds, sizeof *c->runs);
    if (!c->runs) return no_memory(p->err);
    for (size_t i = 0; i < c->n_cells; i++)
        for (size_t k = 0; k < c->n_seeds; k++) {
            struct compare_run *r = &c->runs[c->n_runs++];
            *r = (struct compare_run){.cell = i, .seed = c->first_seed + k};
            r->dir = run_dir(c, c->cells[i].id, r->seed);
            if (!r->dir) return no_memory(p->err);
        }
    return ST_OK;
}

/* ---- what is varied ---- */

static enum status check_key(const struct compare *c, const char *key, size_t k,
                             struct error *err)
{
    if (!strcmp(key, "seed") || !strcmp(key, "run_dir")) {
        error_set(err, ST_USAGE, "--vary %s: %s", key,
                  *key == 's' ? "every variant is trained with the same seeds"
                              : "compare chooses the directory of each run");
        return error_hint(err, ST_USAGE,
                          *key == 's' ? "set the number of seeds with --seeds N, and the first "
                                        "seed with --seed"
                                      : "set the comparison's directory with --output DIR");
    }
    for (size_t i = 0; i < k; i++)
        if (!strcmp(key, c->keys[i]))
            return error_set(err, ST_USAGE, "--vary %s: the key is given twice", key);
    return ST_OK;
}

static enum status read_vary(struct planner *p)
{
    struct compare *c = p->c;
    const struct compare_args *args = c->args;
    p->vary = arena_take(c->arena, args->n_vary + 2, sizeof *p->vary);
    c->keys = arena_take(c->arena, args->n_vary + 2, sizeof *c->keys);
    if (!p->vary || !c->keys) return no_memory(p->err);
    if (args->from.source) {
        const bool is_varied = args->n_vary || args->n_files > 1;
        TRY(starts_list(p, is_varied, p->vary));
        p->varies_start = !is_varied || p->n_starts > 1;
        if (p->varies_start) c->keys[c->n_keys++] = p->vary->key;
    }
    if (args->n_files > 1) {
        p->vary[c->n_keys] =
            (struct vary){.key = "config", .values = args->files, .n = args->n_files};
        c->keys[c->n_keys++] = "config";
    }
    for (size_t i = 0; i < args->n_vary; i++) {
        struct vary *v = &p->vary[c->n_keys];
        TRY(vary_parse(c->arena, args->vary[i], args->draws > 0, v, p->err));
        TRY(check_key(c, v->key, c->n_keys, p->err));
        c->keys[c->n_keys++] = v->key;
    }
    if (args->draws && !c->n_keys)
        return error_set(p->err, ST_USAGE, "--random %zu: nothing is varied; add --vary "
                                           "KEY=VALUES",
                         args->draws);
    return ST_OK;
}

/* Name, first seed and rows, from the first configuration. */
static enum status read_base(struct planner *p)
{
    struct compare *c = p->c;
    const struct compare_args *args = c->args;
    struct settings *s;
    key_changes_add(&p->sets, args->sets, args->n_sets);
    TRY(args->from.source ? starts_open(p, &s)
                          : settings_load_to_measure(args->files[0], args->sets, args->n_sets, &s, p->err));
    c->first_seed = s->seed;
    c->name = arena_strndup(c->arena, s->name, args->from.source ? next_run_stem(s->name) : strlen(s->name));
    c->out = args->out ? args->out : arena_printf(c->arena, "runs/%s-compare", c->name ? c->name : "");
    private_logs_note(s);
    privacy_guard_folder(c->out);
    memcpy(c->on, args->on, sizeof c->on);
    c->n_on = args->n_on;
    if (!args->on_given) {
        c->on[0] = s->data.eval.files.n || !s->data.valid.given ? ON_EVAL : ON_VALID;
        c->n_on = 1;
    }
    const enum status st = compare_metric_expect(args->metric, s, p->err);
    settings_destroy(s);
    return c->name && c->out && !p->sets.failed ? st : no_memory(p->err);
}

enum status compare_plan(const struct compare_args *args, struct compare *c,
                         struct error *err)
{
    *c = (struct compare){.args = args, .n_seeds = args->seeds};
    TRY(arena_create(&c->arena, err));
    struct planner p = {.c = c, .sets.arena = c->arena, .err = err, .target = args->equal_to};
    enum status st = read_base(&p);
    if (st == ST_OK) st = read_vary(&p);
    const char **values = arena_take(c->arena, c->n_keys + 1, sizeof *values);
    if (st == ST_OK && !values) st = no_memory(err);
    if (st == ST_OK) st = args->draws ? make_draws(&p, values) : make_grid(&p, values);
    if (st == ST_OK) st = make_runs(&p);
    close_data(&p);
    return st;
}

void compare_close(struct compare *c)
{
    for (size_t i = 0; i < c->n_runs; i++) {
        json_decref(c->runs[i].lines);
        json_decref(c->runs[i].valid_lines);
        json_decref(c->runs[i].traced);
        for (size_t k = 0; k < N_ON; k++) json_decref(c->runs[i].metrics[k]);
    }
    json_decref(c->source);
    if (c->arena) arena_destroy(c->arena);
    *c = (struct compare){0};
}

const char *compare_run_file(struct compare *c, const struct compare_run *r,
                             const char *name)
{
    return arena_printf(c->arena, "%s/%s", r->dir, name);
}

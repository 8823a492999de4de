#include "cli/job/holdout.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/text/raw_text.h"
#include "common/config/check/splits.h"
#include "common/config/config.h"
#include "common/config/print/diff.h"
#include "common/config/print/flat.h"
#include "common/config/shape.h"
#include "common/config/table/options.h"
#include "common/config/tree/flow.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "model/assemble/describe.h"
#include "worker/hot/plan/hot_source.h"
#include "worker/report/report.h"
#include "worker/resume_changes.h"

static const char *path_of(const struct settings *s, const char *name, char out[PATH_MAX])
{
    return run_dir_path(out, s->holdout->run_dir, name);
}

bool holdout_has_begun(const struct settings *s)
{
    char path[PATH_MAX];
    return presence_may_exist(path_of(s, RUN_CONFIG, path));
}

/* Deletes the first training's folder. It is renamed first, so that a kill leaves no half of it in its place. */
static enum status discard(const char *folder, struct error *err)
{
    char aside[PATH_MAX];
    snprintf(aside, sizeof aside, "%s.discarded", folder);
    TRY(file_remove_tree(aside, err));
    if (!presence_may_exist(folder)) return ST_OK;
    if (!file_rename_new(folder, aside)) return file_error(ST_IO, err, "cannot be removed", folder);
    return file_remove_tree(aside, err);
}

static enum status give_same_result(struct settings *then, const struct settings *now, bool *out, struct error *err)
{
    struct buffer a = {0}, b = {0};
    enum status st = ST_OK;
    then->train.device = now->train.device; /* a run that moves keeps its metrics */
    if (shape_equal(shape_resumed(now, shape_of(then)), shape_of(then))) {
        st = shape_set(then, shape_of(now), err);
        then->train.has_network_staleness = now->train.has_network_staleness;
    }
    if (st == ST_OK) st = flat_fingerprint(then, SHAPES_RESULT, &a, err);
    if (st == ST_OK) st = flat_fingerprint(now, SHAPES_RESULT, &b, err);
    *out = st == ST_OK && !strcmp(a.text, b.text);
    buffer_close(&a);
    buffer_close(&b);
    return st;
}

/* ---- the run and its first training ---- */

static bool hold_out_alike(const struct settings *a, const struct settings *b)
{
    return raw_text_equal(splits_written(a, &a->data.eval.where), splits_written(b, &b->data.eval.where));
}

/* Returns the settings that the first training has stored, or NULL if they cannot be read. */
static struct settings *stored_settings(const struct settings *s)
{
    char path[PATH_MAX];
    struct settings *then;
    struct error why;
    return settings_load_of_run(path_of(s, RUN_CONFIG, path), &then, &why) == ST_OK ? then : NULL;
}

/* Gives block `i` of the model in `s` its own copy of `options`. */
static enum status copy_options(struct settings *s, size_t i, const struct node *options, struct error *err)
{
    struct buffer text = {0};
    struct node *copy;
    flow_put(&text, options);
    enum status st = text.failed ? mem_error(err, "model.blocks", text.n)
                                 : flow_parse(s->arena, text.text, text.n, "model.blocks", &copy, err);
    buffer_close(&text);
    return st == ST_OK ? config_set_block_options(s, i, copy, err) : st;
}

/* Makes the settings of data.holdout's first training (s->holdout) comparable with those that it has stored. The
 * stored options of a model block may omit defaults that s->holdout spells out, and would then seem to differ. So
 * each block that is equal once its defaults are filled in gets the stored options. */
static enum status spell_blocks_as_stored(const struct settings *s, struct error *err)
{
    const struct model_cfg *now = &s->holdout->model;
    if (!now->n_blocks) return ST_OK;
    struct settings *stored = stored_settings(s), *complete = stored_settings(s);
    const bool is_comparable = stored && complete && stored->model.n_blocks == now->n_blocks &&
                               assemble_check(complete, &(struct error){0}) == ST_OK;
    enum status st = ST_OK;
    for (size_t i = 0; is_comparable && st == ST_OK && i < now->n_blocks; i++) {
        const struct open_cfg *a = &complete->model.blocks[i].kind, *b = &now->blocks[i].kind;
        if (!strcmp(a->key, b->key) && node_equal(a->value, b->value))
            st = copy_options(s->holdout, i, stored->model.blocks[i].kind.value, err);
    }
    settings_destroy(stored);
    settings_destroy(complete);
    return st;
}

bool holdout_has_other_rows(const struct settings *s)
{
    struct settings *then = stored_settings(s);
    const bool differs = then && !hold_out_alike(then, s->holdout);
    settings_destroy(then);
    return differs;
}

void holdout_warn_of_rates(const struct settings *s)
{
    if (resume_changes_mixed_rates(s->run_dir) || resume_changes_mixed_rates(s->holdout->run_dir))
        log_line(LOG_WARN, "train",
                 "data.holdout: a resume has changed the learning rates, so the metrics are from a training "
                 "with other rates than the run's; add --fresh to measure the new ones");
}

void holdout_warn_of_shape(const struct settings *s)
{
    struct settings *then = stored_settings(s);
    if (!then) return;
    struct run_shape measured = shape_of(then);
    measured.lanes = s->train.lanes; /* no warning for a changed train.lanes, which only affects rounding */
    if (!shape_equal(measured, shape_of(s)))
        log_line(LOG_WARN, "train",
                 "data.holdout: the metrics are from a training with %s, and the run now has %s; "
                 "add --fresh to measure the new settings",
                 shape_words(shape_of(then)).text, shape_words(shape_of(s)).text);
    settings_destroy(then);
}

/* How far a training has come. All is 0 if it has no checkpoint. */
struct reached {
    uint64_t step;
    uint64_t planned, last; /* the step at which training ends: by the checkpoint's settings; by today's */
    bool can_resume, has_other_hot_start;
    bool has_stopped_early;
};

static enum status read_reached(const struct settings *now, struct ckpt *ckpt, struct reached *out, struct error *err)
{
    struct train_state state;
    struct settings *then;
    char *differences = NULL, *of_hot_start = NULL;
    size_t n = 0, n_of_hot_start = 0;
    TRY(train_state_read(ckpt, &state, err));
    TRY(settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &then, err));
    enum status st = settings_diff_part(then, now, DIFF_BESIDE_FILES, &differences, &n, err);
    if (st == ST_OK) st = settings_diff_part(then, now, DIFF_HOT_START, &of_hot_start, &n_of_hot_start, err);
    *out = (struct reached){.step = state.step,
                            .planned = resume_last_step(then, ckpt),
                            .last = resume_last_step(now, ckpt),
                            .can_resume = n == 0,
                            .has_other_hot_start = n_of_hot_start > 0,
                            .has_stopped_early = state.stopped_early};
    mem_free(differences);
    mem_free(of_hot_start);
    settings_destroy(then);
    return st;
}

static enum status find_reached(const struct settings *now, const char *path, struct reached *out, struct error *err)
{
    struct ckpt *ckpt;
    *out = (struct reached){0};
    if (!path) return ST_OK;
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = read_reached(now, ckpt, out, err);
    ckpt_close(ckpt);
    return st;
}

static enum status find_first_reached(const struct settings *s, struct reached *out, struct error *err)
{
    char folder[PATH_MAX], *path = NULL;
    TRY(ckpt_newest(path_of(s, RUN_CHECKPOINTS, folder), NULL, NULL, &path, err));
    enum status st = find_reached(s->holdout, path, out, err);
    mem_free(path);
    return st;
}

/* Whether data.holdout's first training should restart from step 0 instead of resuming. Its learning rates should
 * resemble those of the main run. Suppose that the main run's total steps change in the middle of its cosine decay:
 * it then still has one long decay. The first training has finished its own decay, so only a restart gives it such a
 * schedule. */
static bool follows_better_anew(const struct settings *s, const struct reached *run)
{
    bool is_under_way = run->step < run->planned && !run->has_stopped_early;
    return s->train.schedule.decay == DECAY_COSINE && is_under_way && run->last != run->planned;
}

enum first_training { FIRST_STARTS, FIRST_RESUMES, FIRST_HOLDS };

static enum status compare_with(const struct settings *s, struct settings *then, const struct reached *run,
                                bool is_finished, enum first_training *out, struct error *err)
{
    struct reached first;
    bool is_same = false;
    if (is_finished) TRY(give_same_result(then, s->holdout, &is_same, err));
    if (is_same) {
        /* The first training of data.holdout has finished with equivalent settings. If the main run has a
         * checkpoint, the stored test metrics are reused. Otherwise the first training is resumed once more, because
         * only a resume checks whether the data files have changed. */
        *out = run->can_resume ? FIRST_HOLDS : FIRST_RESUMES;
        return ST_OK;
    }
    if (!hold_out_alike(then, s->holdout)) return ST_OK;
    TRY(find_first_reached(s, &first, err));
    if (first.step > first.last) return ST_OK;
    if (!run->can_resume && first.has_other_hot_start) return ST_OK;
    /* The first training of data.holdout is resumed if it is unfinished. If it has finished, it is extended only
     * when the main run also resumes from a checkpoint. Otherwise it restarts, so that both have the same schedule
     * of learning rates. */
    bool follows_run = run->can_resume && first.can_resume && !follows_better_anew(s, run);
    if (!is_finished || follows_run) *out = FIRST_RESUMES;
    return ST_OK;
}

static enum status decide(const struct settings *s, const struct reached *run, bool is_finished,
                          enum first_training *out, struct error *err)
{
    char path[PATH_MAX];
    struct settings *then;
    *out = FIRST_STARTS;
    if (!holdout_has_begun(s)) return ST_OK;
    enum status st = settings_load_of_run(path_of(s, RUN_CONFIG, path), &then, err);
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    st = compare_with(s, then, run, is_finished, out, err);
    settings_destroy(then);
    return st;
}

static enum status start_again(const struct settings *s, const struct reached *run, struct error *err)
{
    if (run->has_other_hot_start)
        log_line(LOG_WARN, "train",
                 "data.holdout: the run began with another hot_start than the first training now has, "
                 "so the metrics may not describe the run's model");
    if (!holdout_has_begun(s)) return ST_OK;
    if (presence_is_unreadable(s->holdout->run_dir,
                               "the first training is kept, and resumes if its settings allow that"))
        return ST_OK;
    log_line(LOG_INFO, "train", "%s has other settings, so it starts again", s->holdout->run_dir);
    return discard(s->holdout->run_dir, err);
}

enum status holdout_check_resume(const struct settings *s, const char *resume, struct error *err)
{
    struct reached run;
    TRY(find_reached(s, resume, &run, err));
    if (run.step <= run.last) return ST_OK;
    error_set(err, ST_MISMATCH,
              "the checkpoint of step %" PRIu64 " is already past the last step, %" PRIu64
              ", that train.epochs and train.max_steps allow, "
              "so the metrics of data.holdout would describe another model",
              run.step, run.last);
    return earlier_run_hint(err, ST_MISMATCH, "undo the change", s->run_dir);
}

enum status holdout_find(const struct settings *s, const char *resume, json_t **result, struct error *err)
{
    char path[PATH_MAX];
    struct reached run;
    enum first_training first;
    *result = NULL;
    if (resume) TRY(spell_blocks_as_stored(s, err));
    TRY(find_reached(s, resume, &run, err));
    json_t *stored = report_last_result(s->holdout->run_dir);
    enum status st = decide(s, &run, json_object_get(stored, "eval") != NULL, &first, err);
    if (st == ST_OK && first == FIRST_HOLDS) *result = json_incref(stored);
    json_decref(stored);
    if (st != ST_OK || first == FIRST_HOLDS) return st;
    if (first == FIRST_STARTS) return start_again(s, &run, err);
    /* Removes the first training's old result.json. If the job were killed, that file would otherwise pass for the
     * result of the new settings. */
    return resume ? file_remove_tree(path_of(s, RUN_RESULT, path), err) : ST_OK;
}

enum status holdout_skip(const struct settings *s, struct error *err)
{
    log_line(LOG_WARN, "train",
             "data.holdout: '%.200s' leaves too few rows or labels for a first training, "
             "so this run has no held-out metrics; to get them, let it choose only the newest "
             "rows of these files, or %s",
             s->data.holdout.text, log_remedy("EVALUATE", "run `mtps eval` on later files"));
    return discard(s->holdout->run_dir, err);
}

/* ---- where both start ---- */

/* Whether a hot start began from this checkpoint, according to `plan`, the JSON that the hot start has stored. The
 * checkpoint's SHA-256 is compared, or only its training step if the JSON has no SHA-256. */
static bool began_from(const json_t *plan, const char *checkpoint)
{
    struct ckpt *ckpt;
    struct error why;
    if (!checkpoint || ckpt_open(checkpoint, false, &ckpt, &why) != ST_OK) return false;
    const char *sha256 = json_string_value(json_object_get(plan, "sha256"));
    uint64_t step = (uint64_t)json_integer_value(json_object_get(plan, "step"));
    bool is_same = sha256 ? !strcmp(sha256, ckpt_sha256(ckpt)) : step == ckpt_meta(ckpt)->step;
    ckpt_close(ckpt);
    return is_same;
}

static bool began_elsewhere(const json_t *plan, const char *checkpoint)
{
    return json_object_get(plan, "step") && !began_from(plan, checkpoint);
}

/* Whether the first training began from another model than the run's hot start would load now. This cannot happen with
 * a pretraining, from which both trainings start. */
static bool is_stale(const struct settings *s, const struct hot_start *hot)
{
    if (!hot->path || s->pretrain.settings) return false;
    json_t *plan = hot_source_read_plan(s->holdout->run_dir);
    bool differs = began_elsewhere(plan, hot->path);
    char *counterpart = differs ? holdout_counterpart(hot->path) : NULL;
    if (began_from(plan, counterpart)) differs = false;
    mem_free(counterpart);
    json_decref(plan);
    return differs;
}

enum status holdout_find_checkpoint(const struct settings *s, const struct hot_start *hot, char **path,
                                    struct error *err)
{
    char folder[PATH_MAX];
    enum first_training first;
    *path = NULL;
    if (!file_is_dir(path_of(s, RUN_CHECKPOINTS, folder)) || is_stale(s, hot)) return ST_OK;
    json_t *stored = report_last_result(s->holdout->run_dir);
    const bool is_finished = json_object_get(stored, "eval") != NULL;
    json_decref(stored);
    TRY(decide(s, &(struct reached){0}, is_finished, &first, err));
    return first == FIRST_STARTS ? ST_OK : ckpt_newest_to_load(folder, NULL, NULL, path, err);
}

enum status holdout_drop_if_stale(const struct settings *s, const struct hot_start *hot, struct error *err)
{
    if (!is_stale(s, hot)) return ST_OK;
    log_line(LOG_INFO, "train", "%s did not begin from %s, so it starts again", s->holdout->run_dir, hot->path);
    return discard(s->holdout->run_dir, err);
}

static enum status start_like(const json_t *plan, struct hot_start *hot, struct error *err)
{
    const char *from = json_string_value(json_object_get(plan, "from"));
    if (!from || !began_elsewhere(plan, hot->path)) return ST_OK;
    if (began_from(plan, from) && !ckpt_is_damaged(from)) {
        hot_start_close(hot);
        return hot_start_open(from, hot, err);
    }
    log_line(LOG_WARN, "train",
             "data.holdout: the run began from %s, which is gone or has changed; "
             "the first training starts from %s, so the metrics may not describe the run's model",
             from, hot->path);
    return ST_OK;
}

enum status holdout_start_like_run(const char *run_dir, struct hot_start *hot, struct error *err)
{
    if (!hot->path) return ST_OK;
    json_t *plan = hot_source_read_plan(run_dir);
    enum status st = start_like(plan, hot, err);
    json_decref(plan);
    return st;
}

/* ---- its checkpoints ---- */

/* The name of a result's checkpoint, or "". The run may have moved since, so the rest of the path is of no use. */
static const char *checkpoint_name(const json_t *result)
{
    const char *path = json_string_value(json_object_get(result, "checkpoint"));
    const char *slash = path ? strrchr(path, '/') : NULL;
    return slash ? slash + 1 : "";
}

void holdout_trim_checkpoints(const struct settings *s, const json_t *result)
{
    char path[PATH_MAX];
    struct error why;
    if (ckpt_retire(path_of(s, RUN_CHECKPOINTS, path), 1, checkpoint_name(result), &why) != ST_OK)
        log_line(LOG_WARN, "train", "%s", why.text);
}

enum status holdout_drop_checkpoints(const char *run_dir, struct error *err)
{
    char path[PATH_MAX];
    run_dir_path(path, run_dir, RUN_HOLDOUT "/" RUN_CHECKPOINTS);
    return discard(path, err);
}

static bool stands_for(const json_t *first, const char *checkpoint)
{
    const char *sha256 = json_string_value(json_object_get(first, HOLDOUT_STANDS_FOR));
    struct ckpt *ckpt;
    struct error why;
    if (!sha256 || ckpt_open(checkpoint, false, &ckpt, &why) != ST_OK) return false;
    const bool is_same = !strcmp(sha256, ckpt_sha256(ckpt));
    ckpt_close(ckpt);
    return is_same;
}

static char *find_counterpart(const char *checkpoint, const char *run_dir, struct arena *arena)
{
    const char *first_dir = arena_printf(arena, "%s/" RUN_HOLDOUT, run_dir);
    if (!first_dir) return NULL;
    json_t *run = report_last_result(run_dir), *first = report_last_result(first_dir);
    const char *model = arena_printf(arena, "%s/" RUN_CHECKPOINTS "/%s", run_dir, checkpoint_name(run));
    const char *path = arena_printf(arena, "%s/" RUN_CHECKPOINTS "/%s", first_dir, checkpoint_name(first));
    bool belong_together =
        json_object_get(run, "holdout") && json_equal(json_object_get(run, "eval"), json_object_get(first, "eval"));
    belong_together |= stands_for(first, checkpoint);
    json_decref(run);
    json_decref(first);
    if (!belong_together || !model || !path || !file_is_same(model, checkpoint)) return NULL;
    return path[strlen(path) - 1] != '/' && file_is_dir(path) ? mem_strdup(path) : NULL;
}

char *holdout_counterpart(const char *checkpoint)
{
    char run_dir[PATH_MAX];
    struct arena arena = {0};
    const char *above = arena_printf(&arena, "%s/../..", checkpoint);
    char *path = above && realpath(above, run_dir) ? find_counterpart(checkpoint, run_dir, &arena) : NULL;
    arena_close(&arena);
    return path;
}

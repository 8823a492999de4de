/* Finds the state that a training starts from and loads it. A damaged checkpoint gives
 * way to an older one, unless a journal has named it. In the end all workers have opened
 * the checkpoint that the leader has loaded. */
#include "worker/resume.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/same_place.h"
#include "common/base/text/shell_quote.h"
#include "common/config/auto_weight.h"
#include "common/config/config.h"
#include "common/config/load/yaml.h"
#include "common/config/print/diff.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_hold.h"
#include "common/math/optim_convert.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "common/upgrade/config.h"
#include "model/assemble/tables.h"
#include "worker/calibrate/applied/session_factors.h"
#include "worker/ckpt/saver.h"
#include "worker/early_stop.h"
#include "worker/hot/hot_report.h"
#include "worker/hot/plan/hot_source.h"
#include "worker/resume_changes.h"
#include "worker/vectors/fill.h"

/* ---- finding a checkpoint ---- */

static void warn_skipped(void *n_skipped, const char *text)
{
    ++*(size_t *)n_skipped;
    log_line(LOG_WARN, "ckpt", "%s", text);
}

static enum status none_usable(const char *dir, size_t n, struct error *err)
{
    if (n == 1)
        error_set(err, ST_NOINPUT, "%s: the only checkpoint is not usable", dir);
    else
        error_set(err, ST_NOINPUT, "%s: none of %zu checkpoints is usable", dir, n);
    return error_hint(err, ST_NOINPUT, "restore a checkpoint from a backup, or add --fresh to train from scratch%s",
                      log_remedy("MOVES_ASIDE", " and move the old run aside (--run-dir NEW leaves it in place)"));
}

enum status resume_find(const char *run_dir, enum resume_mode mode, char **path, struct error *err)
{
    char dir[PATH_MAX];
    run_dir_path(dir, run_dir, RUN_CHECKPOINTS);
    size_t skipped = 0;
    *path = NULL;
    TRY(ckpt_sweep(dir, err));
    TRY(ckpt_newest_to_resume(dir, warn_skipped, &skipped, path, err));
    if ((*path || skipped) && mode == RESUME_NEVER) {
        error_set(err, ST_CANTCREATE, "--resume never: %s already contains checkpoints", dir);
        return earlier_run_hint(err, ST_CANTCREATE, "leave --resume out", run_dir);
    }
    if (!*path && skipped) return none_usable(dir, skipped, err);
    if (!*path && mode == RESUME_REQUIRE)
        return error_set(err, ST_NOINPUT, "--resume require: no usable checkpoint in %s", dir);
    return ST_OK;
}

static const char *precision_name(const struct settings *s)
{
    return s->train.precision == PRECISION_BF16 ? "bf16" : "f32";
}

/* Refuses a resume, and lists the first keys that differ. An unrelated run in the same folder differs in more keys than
 * a message can hold. */
static enum status refuse_differences(const char *path, const char *diff, size_t n_diff, struct error *err)
{
    enum { MAX_LISTED = 8 };
    static const char separator[] = " (config); ";
    const char *rest = n_diff > MAX_LISTED ? diff : NULL;
    for (size_t i = 0; rest && i < MAX_LISTED; i++) {
        rest = strstr(rest, separator);
        if (rest) rest += strlen(separator);
    }
    if (!rest) return error_set(err, ST_MISMATCH, "%s does not match the configuration: %s", path, diff);
    return error_set(err, ST_MISMATCH, "%s does not match the configuration: %.*sand %zu more", path,
                     (int)(rest - diff), diff, n_diff - MAX_LISTED);
}

static bool calibrates_otherwise(const struct calibration_cfg *a, const struct calibration_cfg *b)
{
    if (a->given != b->given || a->min_rows != b->min_rows || a->tasks.n != b->tasks.n) return true;
    for (size_t i = 0; i < a->tasks.n; i++)
        if (strcmp(a->tasks.v[i], b->tasks.v[i]) != 0) return true;
    return strcmp(a->by.text ? a->by.text : "", b->by.text ? b->by.text : "") != 0;
}

static bool misreads_state(struct optimizer_cfg a, struct optimizer_cfg b)
{
    return a.kind == b.kind && a.lr != b.lr && optim_other_meaning(&a, &b);
}

/* Whether some optimiser of the settings `b` would misread the state that was stored under `a`, so that the weights
 * would jump. Among the embedding tables, it compares only those that `a` configures by name. */
static bool moves_weights(const struct settings *a, const struct settings *b)
{
    for (const struct table_cfg *t = a->tables; t < a->tables + a->n_tables; t++)
        if (misreads_state(t->optimizer, model_tables_cfg(b, t->name).optimizer)) return true;
    return misreads_state(a->train.optimizer, b->train.optimizer) ||
           misreads_state(a->model.wide_optimizer, b->model.wide_optimizer);
}

/* Warns if a new rate makes FTRL's weights jump. A hot start converts the optimiser's state to the rate, but a
 * resume loads it as it is. */
static void warn_of_jump(const struct settings *then, const struct settings *now)
{
    if (moves_weights(then, now) || moves_weights(now, then))
        log_line(LOG_WARN, "train",
                 "ftrl with l1 or l2 computes its weights from the learning rate, "
                 "so the new rate makes them jump, and a lower one weakens the penalty; "
                 "to keep the weights, change the rate in a hot start");
}

static enum status read_facts(const struct settings *then, const struct settings *now, struct ckpt *ckpt,
                              struct resume_facts *out, struct error *err)
{
    struct train_state state;
    TRY(train_state_read(ckpt, &state, err));
    early_stop_resume(then, now, &state);
    const uint64_t last = resume_last_step(now, ckpt);
    out->shape = shape_of(then);
    out->is_finished =
        state.step && (state.step >= last || state.stopped_early || (now->data.one_pass && state.epoch >= 1));
    TRY(resume_changes_take_rates(then, now, ckpt, out->is_finished, err));
    if (!out->is_finished) warn_of_jump(then, now);
    char *idle = NULL;
    size_t n_idle = 0;
    if (out->is_finished) TRY(settings_diff_part(then, now, DIFF_NEEDS_STEPS, &idle, &n_idle, err));
    /* A run may have several trainings. Only the main one warns of a change without effect, and not a pretraining or
     * the first training of data.holdout. */
    if (n_idle && !now->split_by && !now->made_of)
        log_line(LOG_WARN, "train",
                 "the run has finished, so this change has no effect: %s; "
                 "add --fresh to train with it",
                 idle);
    else if (!out->is_finished && then->train.precision != now->train.precision)
        log_line(LOG_WARN, "train",
                 "training continues with train.precision %s, but the "
                 "checkpoint was trained with %s",
                 precision_name(now), precision_name(then));
    mem_free(idle);
    /* If the run has finished, and the changed settings cannot affect its model any more, it keeps its stored
     * settings. The exception is the first training of data.holdout (split_by). It takes the new settings, because
     * its config.yaml must show those for which its test metrics are reported. */
    out->keeps_settings = out->is_finished && (state.step > last || n_idle) && !now->split_by;
    return ST_OK;
}

static void warn_of_ignored_source(const char *from)
{
    log_line(LOG_WARN, "train",
             "hot_start.from is ignored, because the run resumes from its own checkpoint; "
             "add --fresh to start from %s",
             from);
}

/* Warns if hot_start.from now leads to another model than the run began from, although it names the same place as
 * the stored path. That happens if a symbolic link has been changed since the run began. */
static void warn_of_changed_link(const struct settings *then, const struct settings *now)
{
    const char *had = then->hot_start.from, *wanted = now->hot_start.from;
    if (had && wanted && !now->split_by && strcmp(had, wanted) != 0 && file_is_same(had, wanted) &&
        hot_source_has_changed(now->run_dir, wanted))
        warn_of_ignored_source(wanted);
}

static void warn_of_hot_start(const struct hot_start_cfg *had, const struct hot_start_cfg *wanted, const char *diff,
                              size_t n)
{
    const bool has_other_source = wanted->from && !same_place(wanted->from, had->from);
    if (has_other_source) warn_of_ignored_source(wanted->from);
    if (has_other_source && n == 1) return;
    log_line(LOG_WARN, "train",
             "the run keeps the start that it had, so this change has no effect: %s; "
             "add --fresh to start a new run with it",
             n ? diff : "hot_start.relearn");
}

/* Puts the stored hot_start back into the settings' tree. config.yaml and later checkpoints are printed from that,
 * and must say how the run began. */
static enum status restore_hot_start(struct settings *now, const char *config, struct error *err)
{
    struct node *root = now->tree->root, *stored;
    TRY(yaml_parse(now->arena, config, strlen(config), "default", true, &stored, err));
    struct node *had = node_get(stored, "hot_start");
    if (!had) node_take(root, "hot_start");
    return !had || node_put(now->arena, root, "hot_start", had->at, had) ? ST_OK : config_no_memory(err);
}

static enum status keep_hot_start(const struct settings *then, struct settings *now, const char *config,
                                  struct error *err)
{
    const struct hot_start_cfg *had = &then->hot_start, *wanted = &now->hot_start;
    char *diff;
    size_t n;
    TRY(settings_diff_part(then, now, DIFF_HOT_START, &diff, &n, err));
    /* With data.one_pass, an absent hot_start.relearn differs from `false`, which the comparison above ignores. */
    const bool differs = n || (now->data.one_pass && wanted->has_relearn != had->has_relearn);
    /* A resume ignores a changed `hot_start`, and warns of that. There is no warning if the section is merely left
     * out. */
    if (differs && wanted->given && !now->split_by) warn_of_hot_start(had, wanted, diff, n);
    mem_free(diff);
    return differs ? restore_hot_start(now, config, err) : ST_OK;
}

enum status resume_keep_weights(struct settings *now, const struct ckpt *ckpt, struct error *err)
{
    const struct ckpt_meta *meta = ckpt_meta(ckpt);
    const char *kept;
    TRY(auto_weight_keep_stored(now, meta->config, &kept, err));
    if (kept)
        log_line(upgrade_lacks_auto_weight(meta->build) ? LOG_INFO : LOG_WARN, "train",
                 "the run keeps the weights that it began with (%s), so auto has no effect; "
                 "write these keys, or start a new run (--fresh) for automatic weights",
                 kept);
    return ST_OK;
}

/* Adds a hint on how to go on to the refusal `st`, and returns it. */
static enum status hint_at_change(const struct settings *then, const struct settings *now, enum status st,
                                  struct error *err)
{
    struct needed_resize resize;
    char remedy[sizeof(struct shell_word) + 64] = "undo the change";
    if (calibrates_otherwise(&then->calibration, &now->calibration))
        snprintf(remedy, sizeof remedy, "undo the change and run `mtps calibrate %s -o NEW`",
                 shell_word(now->run_dir).text);
    TRY(settings_needed_resize(then, now, now->hot_start.mode > HOT_SPARSE, &resize, err));
    const bool can_load = settings_may_share_tables(then, now) && !resize.is_mixed;
    return earlier_run_hint_with(err, st, remedy, can_load ? now->run_dir : NULL, resize.option);
}

enum status resume_check_settings(struct settings *now, const char *path, struct resume_facts *out, struct error *err)
{
    struct ckpt *ckpt;
    struct settings *then = NULL;
    char *diff = NULL;
    size_t n_diff = 0;
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = settings_parse(ckpt_meta(ckpt)->config, path, NULL, 0, &then, err);
    if (st == ST_OK) st = settings_diff_part(then, now, DIFF_BESIDE_FILES, &diff, &n_diff, err);
    if (st == ST_OK && n_diff) st = hint_at_change(then, now, refuse_differences(path, diff, n_diff, err), err);
    if (st == ST_OK) st = resume_keep_weights(now, ckpt, err);
    if (st == ST_OK) st = read_facts(then, now, ckpt, out, err);
    /* Warns if hot_start.from now leads to another model than the run began from. For a finished run, that is
     * checked later instead, together with its other inputs. */
    if (st == ST_OK && !out->is_finished) warn_of_changed_link(then, now);
    if (st == ST_OK) st = keep_hot_start(then, now, ckpt_meta(ckpt)->config, err);
    mem_free(diff);
    settings_destroy(then);
    ckpt_close(ckpt);
    return st;
}

/* ---- loading it ---- */

/* Fits the stored state of early stopping to today's train.early_stop, which may differ from the checkpoint's. */
static enum status renew_early_stop(const struct settings *now, const struct ckpt *ckpt, const char *path,
                                    struct train_state *state, struct error *err)
{
    struct settings *then;
    TRY(settings_parse(ckpt_meta(ckpt)->config, path, NULL, 0, &then, err));
    early_stop_resume(then, now, state);
    settings_destroy(then);
    return ST_OK;
}

/* Opens the checkpoint at `path` in place of a damaged one. */
static enum status replace(const struct resume_spec *spec, const char *path, struct error *err)
{
    struct ckpt **ckpt = spec->ckpt, *damaged = *ckpt;
    TRY(ckpt_open(path, false, ckpt, err));
    enum status st = saver_check_fallback(damaged, *ckpt, err);
    /* The job has already been set up with the batch size, lanes and other batch settings of the damaged checkpoint.
     * So an older checkpoint can replace it only if it has the same ones, which hold since step shape_step. */
    if (st == ST_OK && ckpt_meta(*ckpt)->step < spec->session->shape_step) {
        error_set(err, ST_MISMATCH,
                  "checkpoint %s is damaged, and the older %s cannot replace it: "
                  "it precedes a change of the batch size, lanes, staleness or wire",
                  ckpt_path(damaged), path);
        st = error_hint(err, ST_MISMATCH, "restore the damaged checkpoint from a backup, or remove it");
    }
    ckpt_close(damaged);
    return st;
}

/* Loads the resumed checkpoint. Damage in a large one shows only while it is loaded; the files' hashes then tell
 * which checkpoint is valid. */
static enum status load_checkpoint(const struct resume_spec *spec, struct train_state *start, struct error *err)
{
    struct ckpt **ckpt = spec->ckpt;
    char dir[PATH_MAX], *path;
    size_t skipped = 0;
    enum status st = saver_load(spec->session, spec->client, ckpt_path(*ckpt), *ckpt, start, err);
    if (spec->from_journal) return st;
    run_dir_path(dir, spec->session->spec.settings->run_dir, RUN_CHECKPOINTS);
    if (st == ST_OK) return ckpt_mark_skipped(dir, *ckpt, err);
    if (!saver_may_be_damage(st)) return st;
    TRY(ckpt_newest(dir, warn_skipped, &skipped, &path, err));
    st = path ? replace(spec, path, err) : none_usable(dir, skipped, err);
    if (st == ST_OK) st = saver_load(spec->session, spec->client, path, *ckpt, start, err);
    mem_free(path);
    return st == ST_OK ? ckpt_mark_skipped(dir, *ckpt, err) : st;
}

static enum status resume(const struct resume_spec *spec, struct train_state *start, struct error *err)
{
    TRY(load_checkpoint(spec, start, err));
    const char *path = ckpt_path(*spec->ckpt);
    TRY(renew_early_stop(spec->session->spec.settings, *spec->ckpt, path, start, err));
    log_line(LOG_INFO, "train", "resumed from %s at step %llu", path, (unsigned long long)start->step);
    return ST_OK;
}

/* ---- hot starts ---- */

/* A followed job that hot-starts from its own checkpoint (from_journal) never falls back, since its journal fixes that
 * checkpoint. */
enum status resume_replace_damaged_source(const struct resume_spec *spec, enum status st, struct error *err)
{
    struct hot_start *hot = spec->hot;
    if (spec->from_journal || !hot->path) return st;
    if (!saver_may_be_damage(st) || !ckpt_is_damaged(hot->path)) return st;
    TRY(hot_start_replace(hot, spec->session, err));
    return hot_report_start(hot, spec->session, spec->crew->net, err);
}

enum status resume_plan_hot(const struct resume_spec *spec, struct error *err)
{
    struct hot_start *hot = spec->hot;
    TRY(hot_start_plan(hot, spec->session, err));
    /* A followed job that hot-starts from its own checkpoint continues its step numbers. It skips one, because
     * checkpoints are named by their step, and the next must not get the old one's name. */
    if (spec->from_journal) hot->plan->first_step = ckpt_meta(hot->ckpt)->step + 1;
    if (hot->plan) TRY(session_review_factors(spec->session, hot->plan, err));
    return session_after_model(spec->session, NULL, hot->plan, err);
}

enum status resume_report_hot(const struct resume_spec *spec, struct error *err)
{
    if (!spec->hot->plan) return ST_OK;
    enum status st = hot_report_start(spec->hot, spec->session, spec->crew->net, err);
    return st == ST_OK ? st : resume_replace_damaged_source(spec, st, err);
}

static enum status load_hot(const struct resume_spec *spec, struct train_state *start, struct error *err)
{
    struct hot_start *hot = spec->hot;
    enum status st = hot_start_load(hot, spec->session, spec->client, start, err);
    if (st != ST_OK) {
        TRY(resume_replace_damaged_source(spec, st, err));
        TRY(hot_start_load(hot, spec->session, spec->client, start, err));
    }
    /* The other ranks have read a fallback without a hold. They got the leader's contents if those are still there. */
    return hot->is_fallback && spec->crew->net ? ckpt_hold_check_in_place(hot->path, err) : ST_OK;
}

/* ---- any start ---- */

static enum status load_servers(const struct resume_spec *spec, struct train_state *start, struct error *err)
{
    if (*spec->ckpt) return resume(spec, start, err);
    TRY(spec->hot->plan ? load_hot(spec, start, err) : saver_init(spec->session, spec->client, err));
    /* A followed job loads its tables of vectors later, from the side table files that its journal names, and not
     * from those that are on disk now. */
    return session_follows(spec->session) ? ST_OK : vectors_start(spec->session, spec->client, err);
}

enum status resume_load(const struct resume_spec *spec, struct train_state *start, struct error *err)
{
    assert(!*spec->ckpt || !spec->hot->plan);
    *start = (struct train_state){0};
    enum status st = spec->crew->worker == 0 ? load_servers(spec, start, err) : ST_OK;
    if (spec->shares_damage && (st == ST_OK || saver_may_be_damage(st))) {
        const struct team workers = crew_team(spec->crew);
        st = team_agree(&workers, st, err);
    }
    TRY(st);
    if (*spec->ckpt) {
        /* If the checkpoint was damaged, the leader has loaded an older one. The other workers then open that one
         * too. */
        char path[PATH_MAX] = "";
        snprintf(path, sizeof path, "%s", ckpt_path(*spec->ckpt));
        TRY(crew_tell(spec->crew, path, sizeof path, "the initial state", err));
        if (strcmp(path, ckpt_path(*spec->ckpt)) != 0) TRY(replace(spec, path, err));
    }
    TRY(crew_tell(spec->crew, start, sizeof *start, "the initial state", err));
    hot_start_release(spec->hot);
    return ST_OK;
}

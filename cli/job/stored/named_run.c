#include "cli/job/stored/named_run.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/job/stored/run_home.h"
#include "cli/job/stored/stored_keys.h"
#include "cli/retrain/runs.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/same_place.h"
#include "common/base/text/shell_quote.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "data/raw/listing/present_paths.h"

/* ---- what a folder is ---- */

static bool has_file(struct arena *arena, const char *folder, const char *name)
{
    const char *path = arena_printf(arena, "%s/%s", folder, name);
    return path && file_exists(path);
}

static bool has_state(const char *folder)
{
    bool has = false;
    return earlier_run_has_state(folder, &has, &(struct error){0}) == ST_OK && has;
}

const char *named_run_config(struct arena *arena, const char *folder)
{
    if (address_is(folder) || !has_file(arena, folder, RUN_CONFIG)) return NULL;
    if (!has_file(arena, folder, RUN_LOCK) && !has_file(arena, folder, RUN_STATUS) && !has_state(folder)) return NULL;
    return arena_printf(arena, "%s/" RUN_CONFIG, folder);
}

/* If the real path of `path` matches the glob `pattern`, returns the run directory that lies n_parts levels above
 * it. NULL if it does not match, or if that folder is no run directory. */
static const char *run_above(struct arena *arena, const char *path, const char *pattern, int n_parts)
{
    char real[PATH_MAX];
    if (!realpath(path, real) || fnmatch(pattern, real, 0)) return NULL;
    for (char *slash; n_parts-- && (slash = strrchr(real, '/'));) *slash = '\0';
    return named_run_config(arena, real) ? arena_strdup(arena, real) : NULL;
}

const char *named_run_of_checkpoint(struct arena *arena, const char *checkpoint)
{
    return run_above(arena, checkpoint, "*/" RUN_CHECKPOINTS "/step-*", 2);
}

const char *named_run_of_source(struct arena *arena, const char *source)
{
    const char *run = named_run_of_checkpoint(arena, source);
    return run ? run : source;
}

bool named_run_is_trial(const char *folder)
{
    char real[PATH_MAX];
    return realpath(folder, real) && !fnmatch("*/cells/*/seed-[0-9]*", real, 0);
}

/* ---- refusals ---- */

static enum status hint_at_run(const char *run, enum status st, struct error *err)
{
    return error_hint(err, st, "to resume the run, use `mtps train %s`", shell_word(run).text);
}

static enum status refuse_checkpoint(const struct named_run *r, struct error *err)
{
    const char *run = named_run_of_checkpoint(r->arena, r->folder);
    error_set(err, ST_USAGE, "%s is a checkpoint, but only a run directory resumes", r->folder);
    if (!run)
        return error_hint(err, ST_USAGE, "to start a new run from it, use `mtps train FILE --from %s`",
                          shell_word(r->folder).text);
    return error_hint(err, ST_USAGE, "use `mtps train %s`, or start a new run from the checkpoint with --from",
                      shell_word(run).text);
}

static enum status refuse_other_path(const struct named_run *r, struct error *err)
{
    const char *path = r->folder;
    if (address_is(path)) {
        error_set(err, ST_USAGE, "%s is an address, but a run directory is expected", path);
        return error_hint(err, ST_USAGE, "to resume from a mirror, repeat the run's first command");
    }
    if (!file_exists(path)) {
        error_set(err, ST_USAGE, "%s: there is no such run directory", path);
        return error_hint(err, ST_USAGE,
                          "name a folder such as runs/my, or a configuration that ends "
                          "with .yaml");
    }
    if (ckpt_is(path)) return refuse_checkpoint(r, err);
    if (!file_is_dir(path)) {
        error_set(err, ST_USAGE, "%s is neither a run directory nor a .yaml file", path);
        return error_hint(err, ST_USAGE, "if it is a configuration, name it with -c");
    }
    error_set(err, ST_USAGE, "%s is no run directory: no run has stored its config.yaml there", path);
    return error_hint(err, ST_USAGE,
                      "name the folder that training wrote, such as runs/my, or a "
                      "configuration file; a bundle cannot be trained further");
}

/* Refuses a run that must not be trained by itself: the holdout or pretraining inside another run, a run of `mtps
 * retrain`, or a run of `mtps compare` that the command would change. Only the command that made such a run keeps it
 * consistent. */
static enum status check_owner(const struct named_run *r, const struct common_args *typed, struct error *err)
{
    const char *whole = run_above(r->arena, r->folder, "*/" RUN_HOLDOUT, 1);
    if (!whole) whole = run_above(r->arena, r->folder, "*/" RUN_PRETRAIN, 1);
    if (whole) {
        error_set(err, ST_USAGE, "%s is only a part of the run in %s", r->folder, whole);
        return hint_at_run(whole, ST_USAGE, err);
    }
    const bool changes = typed->n_sets || r->options->fresh;
    const bool is_trial = changes && named_run_is_trial(r->folder);
    if (!is_trial && !runs_is_in_series(r->folder)) return ST_OK;
    const char *owner = is_trial ? "compare" : "retrain";
    error_set(err, ST_USAGE, "%s belongs to `mtps %s`, so this command must not change it", r->folder, owner);
    return error_hint(err, ST_USAGE, "repeat `mtps %s`, or start a new run from this one with --from", owner);
}

static enum status check_run_dir(const struct named_run *r, const struct settings *s, struct error *err)
{
    if (same_place(s->run_dir, r->folder)) return ST_OK;
    error_set(err, ST_USAGE, "a run resumes in its own folder, %s, but --run-dir names %s", r->folder, s->run_dir);
    return error_hint(err, ST_USAGE,
                      "leave out --run-dir; or, for a new run there, put --from before "
                      "the run to start from its model, or name its config.yaml to "
                      "train from scratch");
}

static enum status check_stdin(const struct named_run *r, const struct settings *s, struct error *err)
{
    const struct source_cfg *train = &s->data.train;
    if (!train->files.n || strcmp(train->files.v[0], SOURCE_STREAM) != 0 || source_is_command(train) ||
        !isatty(STDIN_FILENO))
        return ST_OK;
    error_set(err, ST_NOINPUT, "%s has read its rows from standard input", r->folder);
    return error_hint(err, ST_NOINPUT, "pipe the same rows into this command");
}

/* For a copied run: returns the original run directory, which its configuration still names, if that has a model.
 * Otherwise NULL. */
static const char *original_of(const struct named_run *r, const struct settings *stored, const struct run_home *home)
{
    const char *path =
        *stored->run_dir == '/' ? stored->run_dir : arena_printf(r->arena, "%s/%s", home->path, stored->run_dir);
    return path && !same_place(path, r->folder) && has_state(path) ? path : NULL;
}

/* Refuses to train a copied run that would write to the same follow.publish or checkpoint.mirror as its original,
 * unless the command line sets that key. `s` has the stored settings with the command line's overrides. */
static enum status check_outputs(const struct named_run *r, const struct settings *s, const struct common_args *typed,
                                 const char *original, const struct run_home *home, struct error *err)
{
    const struct {
        const char *key, *place;
    } outputs[] = {{"follow.publish", s->follow.publish}, {"checkpoint.mirror", s->checkpoint.mirror}};
    for (size_t i = 0; i < sizeof outputs / sizeof *outputs; i++) {
        const char *key = outputs[i].key, *place = outputs[i].place;
        if (!place || r->options->dry_run || key_changes_typed(typed, key)) continue;
        if (original)
            error_set(err, ST_USAGE, "%s would write to %s, which is the %s of the run in %s", r->folder, place, key,
                      original);
        else if (home->is_guess && present_paths_is_relative(place))
            error_set(err, ST_USAGE, "%s: %s is %s, but the folder at which that path starts is unknown", r->folder,
                      key, place);
        else
            continue;
        return error_hint(err, ST_USAGE, "add --set %s=null, or name the place with --set %s=PLACE", key, key);
    }
    return ST_OK;
}

/* ---- the configuration ---- */

struct opening {
    const struct named_run *run;
    const struct common_args *typed;
    const char *config;
    struct settings *stored, *wanted; /* the run's settings without, and with, the command line's overrides */
    struct run_home home;
    struct key_changes keys;
};

static enum status load(struct opening *o, struct error *err)
{
    const struct named_run *r = o->run;
    TRY(settings_load(o->config, NULL, 0, &o->stored, err));
    /* Overrides run_dir only if the run has moved, or a new name would change it. Otherwise the stored relative path
     * stays, since it shows from which folder the run was started. */
    if (!same_place(o->stored->run_dir, r->folder) || key_changes_typed(o->typed, "name"))
        key_changes_put_text(&o->keys, "run_dir", r->folder);
    if (r->options->fresh) stored_keys_unresolve(o->stored, &o->keys);
    key_changes_add(&o->keys, o->typed->sets, o->typed->n_sets);
    TRY(key_changes_load(&o->keys, o->config, &o->wanted, err));
    TRY(check_run_dir(r, o->wanted, err));
    TRY(check_stdin(r, o->wanted, err));
    const struct run_home_spec spec = {r->folder, o->config, o->stored, NULL};
    TRY(run_home_find(&spec, &o->home, err));
    return check_outputs(r, o->wanted, o->typed, original_of(r, o->stored, &o->home), &o->home, err);
}

/* Warns that the run's original working folder is unknown, so its relative data paths may lead to other files. A
 * resume needs no warning, since its checkpoint would refuse such files, but a run that starts anew would train on
 * them. */
static void warn_of_guess(const struct opening *o)
{
    const struct named_run *r = o->run;
    const struct list_cfg *files = &o->wanted->data.train.files;
    if (!r->tells || !o->home.is_guess || (has_state(r->folder) && !r->options->fresh) || !files->n ||
        !present_paths_is_relative(files->v[0]) || key_changes_typed(o->typed, "data.train.files"))
        return;
    log_line(LOG_WARN, "job", "the folder in which %s began is unknown, so it reads %s in the current one", r->folder,
             files->v[0]);
}

/* Prepares to train in the folder that the run was started in. The paths on the command line must keep their meaning
 * there. */
static enum status prepare_move(struct opening *o, const char **home, struct error *err)
{
    char here[PATH_MAX], run[PATH_MAX];
    if (!getcwd(here, sizeof here) || !realpath(o->run->folder, run))
        return error_set(err, ST_NOINPUT, "the current folder: %s", strerror(errno));
    stored_keys_anchor_typed(o->wanted, here, &o->keys);
    key_changes_put_text(&o->keys, "run_dir", run);
    o->config = named_run_config(o->run->arena, run);
    *home = arena_strdup(o->run->arena, o->home.path);
    return ST_OK;
}

enum status named_run_open(const struct named_run *run, struct common_args *args, const char **home, struct error *err)
{
    struct opening o = {run, args, named_run_config(run->arena, run->folder), .keys.arena = run->arena};
    *home = NULL;
    if (!o.config) return refuse_other_path(run, err);
    TRY(check_owner(run, args, err));
    enum status st = load(&o, err);
    if (st == ST_OK) warn_of_guess(&o);
    if (st == ST_OK && !file_is_same(o.home.path, ".")) st = prepare_move(&o, home, err);
    if (st == ST_OK) st = key_changes_use(&o.keys, args, err);
    if (st == ST_OK) args->config = o.config;
    settings_destroy(o.stored);
    settings_destroy(o.wanted);
    return st;
}

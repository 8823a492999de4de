#include "cli/job/stored_config.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/hints/shell_command.h"
#include "cli/job/stored/key_changes.h"
#include "cli/job/stored/run_home.h"
#include "cli/job/stored/stored_keys.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/same_place.h"
#include "common/base/text/shell_quote.h"
#include "common/config/config.h"
#include "common/config/print/diff.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "common/upgrade/config.h"
#include "serve/versions/model_name.h"

static bool has_state(const char *folder)
{
    bool has = false;
    return earlier_run_has_state(folder, &has, &(struct error){0}) == ST_OK && has;
}

/* Finds the run that has stored this file. False for any other file. */
static bool find_own_run(const char *config, char out[PATH_MAX])
{
    char decisions[PATH_MAX];
    char *name = realpath(config, out) ? strrchr(out, '/') : NULL;
    if (!name || strcmp(name + 1, RUN_CONFIG) != 0) return false;
    *name = '\0';
    run_dir_path(decisions, out, RUN_DECISIONS);
    return file_exists(decisions) || has_state(out);
}

bool stored_config_has_old_counters(const char *run)
{
    struct ckpt *ckpt;
    if (ckpt_peek_state(run, &ckpt, &(struct error){0}) != ST_OK) return false;
    const bool has = upgrade_counters_were_opt_in(ckpt_meta(ckpt)->build);
    ckpt_close(ckpt);
    return has;
}

/* Adds overrides that keep the meaning of a run's stored config.yaml. They resolve its relative data paths against
 * the folder in which the run was started. If the run is from a release with other defaults for counters, they also
 * set publish.with_counters. */
static enum status add_keys_of_run(const char *config, const char *run, struct key_changes *keys, struct error *err)
{
    char home[PATH_MAX];
    struct settings *stored;
    TRY(run_home_of_checkpoint(run, home, err));
    if (settings_load(config, NULL, 0, &stored, &(struct error){0}) != ST_OK)
        return ST_OK; /* --set may mend a file that does not load */
    if (!file_is_same(home, ".")) stored_keys_anchor_sources(stored, home, keys);
    if (!stored->publish.with_counters && stored_config_has_old_counters(run))
        key_changes_put_text(keys, "publish.with_counters", "always");
    settings_destroy(stored);
    return ST_OK;
}

enum status stored_config_load(const struct common_args *args, struct settings **out, struct error *err)
{
    char run[PATH_MAX];
    if (!find_own_run(args->config, run)) return settings_load(args->config, args->sets, args->n_sets, out, err);
    struct arena arena = {0};
    struct key_changes keys = {.arena = &arena};
    enum status st = add_keys_of_run(args->config, run, &keys, err);
    key_changes_add(&keys, args->sets, args->n_sets);
    if (st == ST_OK) st = key_changes_load(&keys, args->config, out, err);
    arena_close(&arena);
    return st;
}

/* Returns the run's stored settings, or NULL if they cannot be loaded. */
static struct settings *load_stored(const char *run)
{
    char path[PATH_MAX];
    struct settings *s;
    run_dir_path(path, run, RUN_CONFIG);
    return settings_load(path, NULL, 0, &s, &(struct error){0}) == ST_OK ? s : NULL;
}

static bool differ(const struct settings *a, const struct settings *b)
{
    char *text = NULL;
    size_t n = 0;
    const enum status st = settings_diff_part(a, b, DIFF_OUTCOME, &text, &n, &(struct error){0});
    mem_free(text);
    return (st == ST_OK && n) || !same_place(a->follow.publish, b->follow.publish);
}

/* Whether s->run_dir already holds an unrelated run: one whose settings differ both from `s` and from those of
 * `own_run`, the run whose config.yaml the command was given. */
static bool has_other_settings(const struct settings *s, const char *own_run)
{
    struct settings *other = load_stored(s->run_dir), *own = load_stored(own_run);
    const bool has = other && own && differ(other, own) && differ(other, s);
    settings_destroy(other);
    settings_destroy(own);
    return has;
}

/* Whether a run has written this configuration, under whatever name it has been copied. Such a file has every key,
 * and nobody writes all of these by hand. */
static bool is_written_by_run(const struct settings *s)
{
    static const char *const keys[] = {"run_dir", "seed", "data.skip_lines", "checkpoint.keep", "log.level"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (!config_given(s, keys[i])) return false;
    return true;
}

/* Whether the run in s->run_dir may publish to s->follow.publish: its stored configuration already does, or it has
 * made the version that is served there. Any run may publish to a folder without a readable version. */
static bool is_publisher(const struct settings *s)
{
    struct settings *stored = load_stored(s->run_dir);
    const bool has_same_place = stored && same_place(stored->follow.publish, s->follow.publish);
    settings_destroy(stored);
    if (has_same_place) return true;
    const struct named_version served = model_name_at(s->follow.publish);
    return !*served.run_dir || same_place(served.run_dir, s->run_dir);
}

/* Refuses a copy of a run's config.yaml, with an edited run_dir, that would publish over another run's model. It may
 * be an experiment or an intended successor, so the user must say which on the command line. */
static enum status check_edited_copy(const struct common_args *args, const struct settings *s, struct error *err)
{
    if (!s->follow.publish || key_changes_typed(args, "follow.publish") || key_changes_typed(args, "follow") ||
        key_changes_typed(args, "run_dir") || !is_written_by_run(s) || is_publisher(s))
        return ST_OK;
    error_set(err, ST_USAGE, "%s is a copy of a run's file, and would publish a new run over the model in %s",
              args->config, s->follow.publish);
    return error_hint(err, ST_USAGE, "add --set follow.publish=null for a trial, or --publish %s to replace that model",
                      shell_word(s->follow.publish).text);
}

enum status stored_config_check(const struct common_args *args, const struct training_options *options,
                                const struct settings *s, struct error *err)
{
    char own_run[PATH_MAX], *advice;
    if (!options->dry_run && !find_own_run(args->config, own_run)) return check_edited_copy(args, s, err);
    if (key_changes_typed(args, "run_dir") || key_changes_typed(args, "name") || !find_own_run(args->config, own_run) ||
        same_place(own_run, s->run_dir))
        return ST_OK;
    struct buffer text = {0};
    buffer_puts(&text, "to train the file's own run, use `mtps train");
    shell_put_word(&text, own_run);
    buffer_puts(&text, "`, or add --run-dir");
    shell_put_word(&text, own_run);
    TRY(buffer_take(&text, &advice, err));
    const bool resumes =
        !options->fresh && !options->dry_run && options->resume != RESUME_NEVER && has_state(s->run_dir);
    enum status st = ST_OK;
    if (resumes && has_other_settings(s, own_run)) {
        st = error_set(err, ST_MISMATCH,
                       "%s is the file of a moved or copied run, "
                       "and would continue the run in %s, which has other settings",
                       args->config, s->run_dir);
        error_hint(err, st, "%s", advice);
    } else {
        log_line(LOG_WARN, "job", "%s is the file of a run, but trains in another folder, %s; %s", args->config,
                 s->run_dir, advice);
    }
    mem_free(advice);
    return st;
}

enum status stored_config_unpublish(struct common_args *args, struct arena *arena, bool tells, struct error *err)
{
    struct key_changes keys = {.arena = arena};
    struct settings *file = NULL, *wanted = NULL;
    struct error why;   /* ignored: the command's own loading reports errors */
    struct stat status; /* to recognise a pipe, which can be read only once */
    enum status st = ST_OK;
    if (!args->config || !key_changes_typed(args, "run_dir") || stat(args->config, &status) != 0 ||
        !S_ISREG(status.st_mode))
        return ST_OK;
    if (settings_load(args->config, NULL, 0, &file, &why) == ST_OK && file->follow.publish && is_written_by_run(file) &&
        settings_load(args->config, args->sets, args->n_sets, &wanted, &why) == ST_OK && wanted->follow.publish &&
        !same_place(file->run_dir, wanted->run_dir)) {
        const char *place = key_changes_unpublish(file, args, &keys);
        key_changes_add(&keys, args->sets, args->n_sets);
        if (place) st = key_changes_use(&keys, args, err);
        if (place && tells)
            log_line(LOG_WARN, "job",
                     "this run is not published, although the run in %s is; to publish it, add --publish %s",
                     file->run_dir, shell_word(place).text);
    }
    settings_destroy(wanted);
    settings_destroy(file);
    return st;
}

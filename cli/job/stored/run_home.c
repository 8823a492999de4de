#include "cli/job/stored/run_home.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/job/run_files.h"
#include "cli/job/stored/stored_keys.h"
#include "common/base/os/file.h"
#include "common/base/text/raw_text.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/journal.h"
#include "common/store/run_dir.h"
#include "data/raw/listing/present_paths.h"

struct search {
    const struct run_home_spec *spec;
    const char *likely;
    char run[PATH_MAX], real_run[PATH_MAX]; /* the run's absolute path, as typed and without links */
    struct ckpt *ckpt;                      /* the run's checkpoint, or NULL */
    char *found;                            /* [PATH_MAX] gets the folder in which the run was started */
};

/* ---- tests of a folder ---- */

typedef bool folder_test(const struct search *x, const char *folder);

/* Whether the run's stored run_dir, taken relative to `folder`, leads to the run. If so, the run may have been
 * started in `folder`. A run_dir with ".." would lead there from many folders, so it counts only for the likeliest
 * folder, x->likely. */
static bool has_run(const struct search *x, const char *folder)
{
    char path[2 * PATH_MAX];
    const char *run_dir = x->spec->stored->run_dir;
    if (*run_dir == '/' || (folder != x->likely && strstr(run_dir, ".."))) return false;
    snprintf(path, sizeof path, "%s/%s", folder, run_dir);
    return file_is_same(path, x->run);
}

/* Whether the training files that are found from `folder` include all of the run's, by their sizes and sampled
 * contents. */
static bool has_same_rows(const struct search *x, const char *folder)
{
    struct arena arena = {0};
    struct key_changes keys = {.arena = &arena};
    struct settings *s = NULL;
    struct run_files files = {0};
    struct error ignored;
    stored_keys_anchor_sources(x->spec->stored, folder, &keys);
    const bool has = key_changes_load(&keys, x->spec->config, &s, &ignored) == ST_OK &&
                     run_files_open(s, x->ckpt, &files, &ignored) == ST_OK && files.n_train &&
                     !run_files_lack_recorded(&files);
    run_files_close(&files);
    settings_destroy(s);
    arena_close(&arena);
    return has;
}

static bool exists(UNUSED const struct search *x, const char *folder)
{
    return file_is_dir(folder);
}

/* ---- the search ---- */

static bool try_folder(const struct search *x, const char *folder, folder_test *test)
{
    if (!*folder || !test(x, folder)) return false;
    snprintf(x->found, PATH_MAX, "%s", folder);
    return true;
}

/* Tries the folders above an absolute path, the nearest first. */
static bool try_above(const struct search *x, const char *path, folder_test *test)
{
    char folder[PATH_MAX];
    snprintf(folder, sizeof folder, "%s", path);
    for (char *slash; (slash = strrchr(folder, '/'));) {
        *slash = '\0';
        if (try_folder(x, *folder ? folder : "/", test)) return true;
    }
    return false;
}

static bool try_near_run(const struct search *x, folder_test *test)
{
    return try_folder(x, x->likely, test) || try_above(x, x->run, test) || try_above(x, x->real_run, test);
}

/* Opens the run's checkpoint, whose record of the training files can show in which folder the run was started. That
 * works only if their paths are relative, so it returns false otherwise. If the run has no checkpoint yet, it opens
 * that of data.holdout's first training. */
static bool open_checkpoint(struct search *x)
{
    char first[PATH_MAX];
    struct error ignored;
    const struct list_cfg *files = &x->spec->stored->data.train.files;
    for (size_t i = 0; i < files->n; i++)
        if (!present_paths_is_relative(files->v[i])) return false;
    run_dir_path(first, x->run, RUN_HOLDOUT);
    return ckpt_peek_state(x->run, &x->ckpt, &ignored) == ST_OK || ckpt_peek_state(first, &x->ckpt, &ignored) == ST_OK;
}

/* Reads the folder in which the run was started, as the run has recorded it. `out` is empty if it has not. */
static void read_recorded(const char *run, char out[PATH_MAX])
{
    char path[PATH_MAX];
    run_dir_path(path, run, RUN_ENVIRONMENT);
    json_t *doc = json_load_file(path, 0, NULL);
    const char *folder = json_string_value(json_object_get(doc, "directory"));
    snprintf(out, PATH_MAX, "%s", folder ? folder : "");
    json_decref(doc);
}

static bool find(struct search *x)
{
    char recorded[PATH_MAX], by_run[PATH_MAX] = "";
    if (run_home_of_journal(x->run, recorded, &(struct error){0}) == ST_OK && try_folder(x, recorded, exists))
        return true;
    read_recorded(x->run, recorded);
    if (try_near_run(x, has_run)) memcpy(by_run, x->found, sizeof by_run);
    const bool agree = file_is_same(recorded, *by_run ? by_run : x->likely);
    /* The start folder that the run has recorded may differ from the one that its present location implies, as when
     * the run was copied. A folder that has the run's training files is then chosen. The implied one is tried first,
     * so that a copied run uses the data that were copied with it. */
    if (!agree && open_checkpoint(x) &&
        (try_folder(x, by_run, has_same_rows) || try_folder(x, recorded, has_same_rows) ||
         try_near_run(x, has_same_rows)))
        return true;
    return try_folder(x, recorded, exists) || try_folder(x, by_run, exists);
}

enum status run_home_find(const struct run_home_spec *spec, struct run_home *out, struct error *err)
{
    char here[PATH_MAX];
    struct search x = {spec, spec->likely ? spec->likely : here, .found = out->path};
    if (!getcwd(here, sizeof here)) return error_set(err, ST_NOINPUT, "the current folder: %s", strerror(errno));
    if (!realpath(spec->run, x.real_run)) return file_error(ST_NOINPUT, err, "cannot be opened", spec->run);
    if (snprintf(x.run, sizeof x.run, "%s/%s", here, spec->run) >= PATH_MAX || *spec->run == '/')
        snprintf(x.run, sizeof x.run, "%s", *spec->run == '/' ? spec->run : x.real_run);
    out->is_guess = !find(&x);
    ckpt_close(x.ckpt);
    char real[PATH_MAX];
    const char *folder = out->is_guess ? x.likely : out->path;
    if (!realpath(folder, real)) snprintf(real, sizeof real, "%s", folder);
    memcpy(out->path, real, sizeof real);
    return ST_OK;
}

/* Finds the run directory that `path` is, or lies in. For a path in RUN/holdout, where the first training of
 * data.holdout is kept, that is RUN. */
static bool find_run(const char *path, char run[PATH_MAX], char config[PATH_MAX])
{
    if (!realpath(path, run)) return false;
    char *below = NULL;
    for (char *at = run; (at = strstr(at, "/" RUN_CHECKPOINTS)); at++) below = at;
    if (below && !file_exists(run_dir_path(config, run, RUN_CONFIG))) *below = '\0';
    if (raw_text_ends_with(run, "/" RUN_HOLDOUT) && file_exists(run_dir_path(config, run, "../" RUN_CONFIG)))
        *strrchr(run, '/') = '\0';
    return file_exists(run_dir_path(config, run, RUN_CONFIG));
}

/* Finds the folder in which a checkpoint's run was started. A merged checkpoint has no configuration file, but may
 * record that folder of the checkpoint that it was made from. */
static enum status find_for_checkpoint(const char *path, struct run_home *out, struct error *err)
{
    char run[PATH_MAX] = "", config[PATH_MAX], recorded[PATH_MAX] = "";
    struct settings *stored;
    if (find_run(path, run, config) && settings_load(config, NULL, 0, &stored, &(struct error){0}) == ST_OK) {
        const enum status st = run_home_find(&(struct run_home_spec){run, config, stored, NULL}, out, err);
        settings_destroy(stored);
        return st;
    }
    if (file_is_dir(path)) read_recorded(run, recorded);
    out->is_guess = !file_is_dir(recorded);
    memcpy(out->path, recorded, PATH_MAX);
    if (!out->is_guess || getcwd(out->path, PATH_MAX)) return ST_OK;
    return error_set(err, ST_NOINPUT, "the current folder: %s", strerror(errno));
}

enum status run_home_of_checkpoint(const char *path, char out[PATH_MAX], struct error *err)
{
    struct run_home home = {0};
    TRY(find_for_checkpoint(path, &home, err));
    memcpy(out, home.path, PATH_MAX);
    return ST_OK;
}

enum status run_home_pass_on(const char *checkpoint, const char *copy, struct error *err)
{
    char path[PATH_MAX];
    struct run_home home = {0};
    TRY(find_for_checkpoint(checkpoint, &home, err));
    json_t *doc = home.is_guess ? NULL : json_pack("{s:s}", "directory", home.path);
    if (!doc) return ST_OK;
    const bool is_written = json_dump_file(doc, run_dir_path(path, copy, RUN_ENVIRONMENT), 0) == 0;
    json_decref(doc);
    return is_written ? ST_OK : file_error(ST_IO, err, "cannot write it", path);
}

enum status run_home_anchor(struct settings *s, const char *checkpoint, struct error *err)
{
    char home[PATH_MAX];
    TRY(run_home_of_checkpoint(checkpoint, home, err));
    return present_paths_anchor(s, home, err);
}

/* ---- a followed job ---- */

static enum status note_directory(void *directory, const struct journal_record *r, struct error *err)
{
    if (r->kind == RECORD_START && r->start.directory) snprintf(directory, PATH_MAX, "%s", r->start.directory);
    if (r->kind != RECORD_SNAPSHOT) return ST_OK;
    for (size_t i = 0; i < r->snapshot.last.n; i++) TRY(note_directory(directory, &r->snapshot.last.v[i].record, err));
    return ST_OK;
}

enum status run_home_of_journal(const char *run, char out[PATH_MAX], struct error *err)
{
    *out = '\0';
    return journal_read(run, note_directory, out, err);
}

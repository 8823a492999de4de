/* The runs and the links in a folder of runs (runs.h). */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/retrain/runs_impl.h"
#include "cli/retrain/run_note.h"
#include "cli/upgrade/older_run.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "common/store/sha256.h"
#include "serve/versions/destination.h"

#define RUN_PREFIX "run-"

enum { LONGEST_NAME = 1000 };

const char *runs_path(char out[PATH_MAX], const char *dir, const char *name)
{
    snprintf(out, PATH_MAX, "%.*s/%.*s", PATH_MAX - LONGEST_NAME - 2, dir, LONGEST_NAME, name);
    return out;
}

const char *runs_path_of(char out[PATH_MAX], const struct run_series *r, uint64_t number)
{
    snprintf(out, PATH_MAX, "%s/" RUN_PREFIX "%" PRIu64, r->options->runs, number);
    return out;
}

/* Whether `mtps retrain` has created this run directory. It has if the directory has the file `train_bytes`
 * (runs.h), or if a failed lookup leaves that open. */
static bool is_own_run(const char *run)
{
    char path[PATH_MAX];
    return presence_may_exist(runs_path(path, run, "train_bytes")) || older_run_is_of_retrain(run);
}

enum status runs_remove(const struct run_series *r, const char *run, struct error *err)
{
    char aside[PATH_MAX];
    TRY(file_remove_tree(runs_path(aside, r->options->runs, RUNS_REMOVED), err));
    if (shared_file_rename(run, aside) != 0) return file_error(ST_IO, err, "cannot remove it", run);
    return file_remove_tree(aside, err);
}

enum status runs_step_back(const struct run_series *r, uint64_t *number, struct error *err)
{
    const char **names;
    size_t n;
    char run[PATH_MAX];
    uint64_t newest = 0;
    TRY(file_list(r->options->runs, &names, &n, err));
    for (size_t i = 0; i < n; i++) {
        if (strncmp(names[i], RUN_PREFIX, strlen(RUN_PREFIX)) != 0) continue;
        const uint64_t found = bundle_version_of(names[i] + strlen(RUN_PREFIX));
        if (found < *number && found > newest && is_own_run(runs_path_of(run, r, found))) newest = found;
    }
    mem_free(names);
    *number = newest;
    return ST_OK;
}

enum status runs_link_to_current(const struct run_series *r, const char *name, struct error *err)
{
    char path[PATH_MAX];
    unlink(runs_path(path, r->options->runs, name));
    if (symlink(strrchr(r->current, '/') + 1, path) != 0) return file_error(ST_IO, err, "cannot create it", path);
    return file_fsync(r->options->runs, err);
}

void runs_follow_link(const struct run_series *r, const char *name, char out[PATH_MAX])
{
    char path[PATH_MAX], target[LONGEST_NAME] = "";
    *out = '\0';
    if (readlink(runs_path(path, r->options->runs, name), target, sizeof target - 1) <= 0) return;
    if (*target == '/')
        memcpy(out, target, sizeof target);
    else
        runs_path(out, r->options->runs, target);
}

bool runs_is_published_here(const struct run_series *r, const char *run)
{
    char *note = run_note_read(run, "settings");
    const bool is_here = note && run_note_names_place(run, note, r->options->publish);
    mem_free(note);
    return is_here;
}

bool runs_has_todays_note(const struct run_series *r, const char *run)
{
    char hash[SHA256_HEX + 1] = "";
    memcpy(hash, r->settings, SHA256_HEX);
    return run_note_begins_with(run, "settings", hash) && runs_is_published_here(r, run);
}

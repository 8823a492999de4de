#include "cli/retrain/stored_run.h"

#include <string.h>
#include <sys/stat.h>

#include "cli/retrain/runs.h"
#include "common/base/os/presence.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/run_dir.h"
#include "data/prepared/retrieval/catalogue.h"

static bool is_step(const char *name)
{
    return !strncmp(name, "step-", strlen("step-"));
}

bool stored_run_may_have_checkpoint(const char *run_dir)
{
    char folder[PATH_MAX], step[PATH_MAX], manifest[PATH_MAX];
    const char **names;
    size_t n;
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    bool may = presence_list(folder, &names, &n, NULL) != ST_OK;
    while (!may && n--) {
        runs_path(manifest, runs_path(step, folder, names[n]), "MANIFEST.json");
        may = is_step(names[n]) && presence_may_exist(manifest);
    }
    /* If the checkpoints' folder exists but could not be listed, assumes that it has some. It may be a link to a
     * disk that is not mounted. */
    if (!names) may |= lstat(folder, &(struct stat){0}) == 0;
    mem_free(names);
    return may;
}

bool stored_run_is_whole(const char *run)
{
    char *path = NULL;
    struct error why;
    const enum status st = ckpt_resolve(run, NULL, NULL, &path, &why);
    mem_free(path);
    return st != ST_NOINPUT && st != ST_DATA;
}

bool stored_run_leaves_only_rows_to_verify(const char *run)
{
    char *path = NULL;
    struct ckpt *c = NULL;
    struct error why;
    const bool does = ckpt_resolve_to_load(run, NULL, NULL, &path, &why) == ST_OK &&
                      ckpt_open_to_load(path, &c, &why) == ST_OK && ckpt_read_state(c, &why) == ST_OK &&
                      !ckpt_last_erasure(c).mark && !ckpt_find_state(c, CATALOGUE_ARRAY) &&
                      ckpt_check_attached(c, &why) == ST_OK;
    ckpt_close(c);
    mem_free(path);
    return does;
}

bool stored_run_has_erased_ids(const char *run)
{
    char *path = NULL;
    struct ckpt *c = NULL;
    struct error why;
    const bool has = stored_run_may_have_checkpoint(run) && ckpt_resolve(run, NULL, NULL, &path, &why) == ST_OK &&
                     ckpt_open_to_load(path, &c, &why) == ST_OK && ckpt_read_state(c, &why) == ST_OK &&
                     ckpt_erased_ids(c).n;
    ckpt_close(c);
    mem_free(path);
    return has;
}

/* Whether the checkpoint that loading prefers (the run's best, or else its newest) is usable. If not, loading would
 * fall back to an older one, which may still contain ids that were erased since. */
static bool opens_first_choice(const char *run)
{
    char *first = NULL, *usable = NULL;
    struct error why;
    const bool does = ckpt_peek(run, &first, &why) == ST_OK && ckpt_resolve(run, NULL, NULL, &usable, &why) == ST_OK &&
                      !strcmp(first, usable);
    mem_free(first);
    mem_free(usable);
    return does;
}

/* Checks that the run's checkpoints and best.json can be read. Other files in their folder are ignored, since they
 * cannot hold the erased ids that a later run must inherit. */
static enum status check_checkpoints(const char *run, struct error *err)
{
    char folder[PATH_MAX], path[PATH_MAX];
    const char **names;
    size_t n;
    enum status st = presence_list(run_dir_path(folder, run, RUN_CHECKPOINTS), &names, &n, err);
    for (size_t i = 0; st == ST_OK && i < n; i++)
        if (is_step(names[i]) || !strcmp(names[i], RUN_BEST_NAME))
            st = presence_check_readable(runs_path(path, folder, names[i]), err);
    mem_free(names);
    return st;
}

enum status stored_run_check_readable(const char *run, struct error *err)
{
    struct error why = {0};
    const enum status st = check_checkpoints(run, &why);
    if (st == ST_OK || opens_first_choice(run)) return ST_OK;
    *err = why;
    return st;
}

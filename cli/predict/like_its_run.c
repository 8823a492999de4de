#include "cli/predict/like_its_run.h"

#include <limits.h>
#include <string.h>

#include "cli/job/stored/run_home.h"
#include "common/base/os/file.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/run_dir.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/raw.h"

/* Returns the folder in which the bundle's run began, or NULL if the bundle names none. */
static const char *home_of(const struct mtps_model *m)
{
    const char *home;
    return bundle_text(m->bundle, BUNDLE_HOME, &home, &(struct error){0}) == ST_OK ? home : NULL;
}

/* Whether the bundle's run is under the current folder, as in a copied project: its stored run_dir leads from here
 * to the very checkpoint that the bundle was exported from. */
static bool has_run_here(const struct mtps_model *m)
{
    char path[PATH_MAX];
    const char *manifest;
    struct ckpt *ckpt = NULL;
    struct error why;
    run_dir_checkpoint(path, m->settings->run_dir, m->info.step);
    const bool has = bundle_text(m->bundle, "manifest", &manifest, &why) == ST_OK &&
                     ckpt_open(path, false, &ckpt, &why) == ST_OK && !strcmp(ckpt_sha256(ckpt), manifest);
    ckpt_close(ckpt);
    return has;
}

enum status like_its_run_anchor(const struct mtps_model *m, struct settings *s, struct error *err)
{
    const char *home = home_of(m);
    if (!home || file_is_same(home, ".")) return ST_OK;
    if (has_run_here(m)) return run_home_anchor(s, m->settings->run_dir, err);
    return file_is_dir(home) ? present_paths_anchor(s, home, err) : ST_OK;
}

enum status like_its_run_joins_files(const struct mtps_model *m, const struct settings *s, bool *joins_files,
                                     struct error *err)
{
    if (!home_of(m)) return ST_OK;
    *joins_files = true;
    for (const struct join_cfg *join = s->data.joins; join < s->data.joins + s->data.n_joins; join++) {
        const char **files, *origin = join->source.files.at.file;
        size_t n;
        if (!origin || strcmp(origin, "--set") != 0) continue;
        TRY(raw_expand(&join->source, &files, &n, err));
        mem_free((void *)files);
    }
    return ST_OK;
}

bool like_its_run_recounts(const struct mtps_model *m)
{
    return m->counters.n && node_get(m->bundle->header, BUNDLE_RECOUNTS);
}

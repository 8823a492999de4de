#include "cli/retrain/older_run.h"

#include <string.h>

#include "build_id.h"
#include "cli/retrain/runs.h"
#include "common/config/auto_weight.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/config/print/diff.h"
#include "common/config/shape.h"
#include "common/store/ckpt/ckpt.h"

/* The run that --hot has started it from, or NULL. */
static const char *source_of(const struct settings *then, const struct retrain_config *c)
{
    const char *from = then->hot_start.from, *written = c->written->hot_start.from;
    return from && written && !c->lacks_source && !strcmp(from, written) ? NULL : from;
}

/* What the file leaves open is taken from the run, as in a resume. */
static enum status count_differences(const char *run_dir, const struct ckpt_meta *meta,
                                     struct retrain_config *c, size_t *n,
                                     struct error *err)
{
    struct settings *then, *now = NULL;
    struct common_args args;
    const char *config = meta->config, *kept = NULL;
    char *text = NULL;
    TRY(settings_parse(config, run_dir, NULL, 0, &then, err));
    enum status st = retrain_config_of_run(c, run_dir, source_of(then, c), &args, err);
    if (st == ST_OK) st = settings_load(args.config, args.sets, args.n_sets, &now, err);
    if (st == ST_OK) st = settings_inherit(now, config, INHERIT_RUN, err);
    if (st == ST_OK) st = shape_set(now, shape_resumed(now, shape_of(then)), err);
    if (st == ST_OK) st = settings_diff_part(then, now, DIFF_OUTCOME, &text, n, err);
    if (st == ST_OK) st = auto_weight_keep(now, then, &kept, err);
    *n += kept && auto_weight_is_known_to(meta->build);
    mem_free(text);
    settings_destroy(now);
    settings_destroy(then);
    return st;
}

bool older_run_has_settings(const char *run_dir, struct retrain_config *c)
{
    char folder[PATH_MAX], *path = NULL;
    struct ckpt *ckpt = NULL;
    struct error why;
    size_t n = 0;
    runs_path(folder, run_dir, "checkpoints");
    const bool has = ckpt_newest_to_load(folder, NULL, NULL, &path, &why) == ST_OK &&
                     path && ckpt_open(path, false, &ckpt, &why) == ST_OK &&
                     strcmp(ckpt_meta(ckpt)->build, MTPS_BUILD_ID) != 0 &&
                     count_differences(run_dir, ckpt_meta(ckpt), c, &n, &why) == ST_OK &&
                     !n;
    ckpt_close(ckpt);
    mem_free(path);
    return has;
}

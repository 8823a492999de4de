#include "cli/job/inherit.h"

#include <stdio.h>

#include "common/base/mem.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/store/history.h"

enum status inherit_from_checkpoint(struct settings *s, const char *resume,
                                    const struct hot_start *hot, struct error *err)
{
    struct ckpt *ckpt;
    if (!settings_can_inherit(s)) return ST_OK;
    if (!resume) {
        if (!hot->ckpt || s->hot_start.mode == HOT_COLD) return ST_OK;
        return settings_inherit(s, ckpt_meta(hot->ckpt)->config, INHERIT_WEIGHTS, err);
    }
    TRY(ckpt_open(resume, false, &ckpt, err));
    enum status st = settings_inherit(s, ckpt_meta(ckpt)->config, INHERIT_RUN, err);
    ckpt_close(ckpt);
    return st;
}

/* A journal that has lost its newest configuration has a checkpoint of it. */
static enum status inherit_from_newest(struct settings *s, const char *run_dir,
                                       bool *found, struct error *err)
{
    char folder[PATH_MAX], *path = NULL;
    snprintf(folder, sizeof folder, "%s/checkpoints", run_dir);
    TRY(ckpt_newest_to_load(folder, NULL, NULL, &path, err));
    *found = path != NULL;
    enum status st = path ? inherit_from_checkpoint(s, path, NULL, err) : ST_OK;
    mem_free(path);
    return st;
}

static enum status inherit_from_run(struct settings *s, const char *run_dir, bool *found,
                                    struct error *err)
{
    struct history h = {0};
    enum status st = journal_exists(run_dir) ? history_read(run_dir, &h, err) : ST_OK;
    const char *config = st == ST_OK ? history_config(&h) : NULL;
    *found = config != NULL;
    if (config) st = settings_inherit(s, config, INHERIT_RUN, err);
    history_close(&h);
    return st != ST_OK || *found ? st : inherit_from_newest(s, run_dir, found, err);
}

enum status inherit_from_journal(struct settings *s, const char *replay,
                                 struct hot_start *hot, struct error *err)
{
    bool found;
    if (!settings_can_inherit(s)) return ST_OK;
    TRY(inherit_from_run(s, s->run_dir, &found, err));
    if (!found && replay) TRY(inherit_from_run(s, replay, &found, err));
    if (found || replay || !s->hot_start.from) return ST_OK;
    TRY(hot_start_find(s, false, hot, err));
    return inherit_from_checkpoint(s, NULL, hot, err);
}

enum status inherit_share(struct job *j, struct mirror *mirror, struct error *err)
{
    const char *what = "the configuration";
    char *config = NULL;
    if (!settings_can_inherit(j->settings)) return ST_OK;
    enum status st = j->leader ? settings_print(j->settings, false, &config, err) : ST_OK;
    if (st == ST_OK && j->leader) st = mirror_set_config(mirror, config, err);
    st = job_agree(j, st, what, err);
    if (st == ST_OK) st = job_tell(j, &config, err);
    if (st == ST_OK) {
        if (!j->leader) st = settings_inherit(j->settings, config, INHERIT_RUN, err);
        st = job_agree(j, st, what, err);
    }
    mem_free(config);
    return st;
}

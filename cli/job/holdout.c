#include "cli/job/holdout.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/config/print/flat.h"
#include "common/config/table/options.h"
#include "worker/report/report.h"

static const char *path_of(const struct settings *s, const char *name, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%s", s->holdout->run_dir, name);
    return out;
}

bool holdout_has_begun(const struct settings *s)
{
    char path[PATH_MAX];
    return file_exists(path_of(s, "config.yaml", path));
}

/* The folder is renamed first, so that a kill leaves no half of it in its place. */
static enum status discard(const struct settings *s, const char *folder,
                           struct error *err)
{
    char aside[PATH_MAX];
    snprintf(aside, sizeof aside, "%s.discarded", s->holdout->run_dir);
    TRY(file_remove_tree(aside, err));
    if (!file_exists(folder)) return ST_OK;
    if (!file_rename_new(folder, aside))
        return file_error(ST_IO, err, "cannot be removed", folder);
    return file_remove_tree(aside, err);
}

static enum status give_same_result(struct settings *then, const struct settings *now,
                                    bool *out, struct error *err)
{
    struct buffer a = {0}, b = {0};
    enum status st = ST_OK;
    if (settings_lanes_auto(now)) st = settings_set_lanes(then, now->train.lanes, err);
    if (st == ST_OK) st = flat_fingerprint(then, SHAPES_RESULT, &a, err);
    if (st == ST_OK) st = flat_fingerprint(now, SHAPES_RESULT, &b, err);
    *out = st == ST_OK && !strcmp(a.text, b.text);
    buffer_close(&a);
    buffer_close(&b);
    return st;
}

/* An unfinished training of the same rows is left to the rules of resuming, which lose nothing. */
static enum status is_usable(const struct settings *s, bool is_finished, bool *out,
                             struct error *err)
{
    char path[PATH_MAX];
    struct settings *then;
    *out = false;
    enum status st = settings_load(path_of(s, "config.yaml", path), NULL, 0, &then, err);
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    const char *rows = then->data.eval.where.text;
    if (is_finished)
        st = give_same_result(then, s->holdout, out, err);
    else
        *out = rows && !strcmp(rows, s->holdout->data.eval.where.text);
    settings_destroy(then);
    return st;
}

static enum status discard_outdated(const struct settings *s, bool is_finished,
                                    bool *is_kept, struct error *err)
{
    *is_kept = false;
    if (!holdout_has_begun(s)) return ST_OK;
    TRY(is_usable(s, is_finished, is_kept, err));
    if (*is_kept) return ST_OK;
    log_line(LOG_INFO, "train", "%s has other settings, so it starts again",
             s->holdout->run_dir);
    return discard(s, s->holdout->run_dir, err);
}

enum status holdout_find(const struct settings *s, bool run_resumes, json_t **result,
                         struct error *err)
{
    json_t *stored = report_last_result(s->holdout->run_dir);
    bool is_finished = json_object_get(stored, "eval"), is_kept;
    enum status st = discard_outdated(s, is_finished, &is_kept, err);
    bool holds = st == ST_OK && is_finished && is_kept && run_resumes;
    *result = holds ? json_incref(stored) : NULL;
    json_decref(stored);
    return st;
}

void holdout_drop_checkpoints(const struct settings *s)
{
    char path[PATH_MAX];
    struct error why;
    if (discard(s, path_of(s, "checkpoints", path), &why) != ST_OK)
        log_line(LOG_WARN, "train", "%s", why.text);
}

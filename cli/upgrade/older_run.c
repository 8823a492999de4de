#include "cli/upgrade/older_run.h"

#include <string.h>

#include "build_id.h"
#include "cli/retrain/run_note.h"
#include "cli/retrain/runs.h"
#include "common/base/mem.h"
#include "common/base/os/same_place.h"
#include "common/config/auto_weight.h"
#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/config/print/diff.h"
#include "common/config/shape.h"
#include "common/store/ckpt/ckpt.h"
#include "common/upgrade/config.h"
#include "worker/hot/plan/hot_source.h"

/* Returns the path of the model from which `mtps retrain --hot` started the run with the settings `then`. NULL if
 * that run had no hot start, or only the one that the configuration file itself asks for. */
static const char *source_of(const struct settings *then, const struct retrain_config *c)
{
    const char *from = then->hot_start.from, *written = c->written->hot_start.from;
    return from && written && !c->lacks_source && same_place(from, written) ? NULL : from;
}

struct differences {
    size_t in_outcome;
    size_t in_path_text; /* the settings that differ, counting also two spellings of the same path */
};

static bool is_respelt(const char *had, const char *wanted)
{
    return had && wanted && strcmp(had, wanted) != 0 && same_place(had, wanted);
}

static enum status count_other_paths(const struct settings *then, const struct settings *now, struct differences *out,
                                     struct error *err)
{
    const char *source = now->hot_start.from;
    char *text;
    TRY(settings_diff_part(then, now, DIFF_FILES, &text, &out->in_path_text, err));
    mem_free(text);
    out->in_path_text += is_respelt(then->data.cache, now->data.cache);
    if (!is_respelt(then->hot_start.from, source)) return ST_OK;
    out->in_path_text++;
    /* A different path in hot_start.from counts as a change only if it leads to another model than the one that the
     * run began from. A symbolic link, for example, may have been repointed since. */
    out->in_outcome += hot_source_has_changed(now->run_dir, source);
    return ST_OK;
}

/* Whether it counts as a change of settings if publish.with_counters differs between the old run and today. It does
 * not if the model has no counters, or if the configuration file leaves the key out and only the default has changed
 * between the releases. */
static bool may_change_counters(const struct settings *now, const struct ckpt_meta *then)
{
    return now->data.n_counters &&
           (config_given(now, "publish.with_counters") || !upgrade_counters_were_opt_in(then->build));
}

/* Counts the settings that differ between the old run and today's configuration file. Settings that the file leaves
 * for a run to choose, such as the batch size, are taken from the old run, as in a resume. */
static enum status count_differences(const char *run_dir, const struct ckpt_meta *meta, struct retrain_config *c,
                                     struct differences *out, struct error *err)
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
    if (st == ST_OK && !may_change_counters(now, meta)) {
        now->publish.with_counters = then->publish.with_counters;
        now->publish.recounts = then->publish.recounts;
    }
    if (st == ST_OK) st = settings_diff_part(then, now, DIFF_OUTCOME, &text, &out->in_outcome, err);
    if (st == ST_OK) st = count_other_paths(then, now, out, err);
    if (st == ST_OK) st = auto_weight_keep(now, then, &kept, err);
    out->in_outcome += kept && !upgrade_lacks_auto_weight(meta->build);
    mem_free(text);
    settings_destroy(now);
    settings_destroy(then);
    return st;
}

struct settings *older_run_settings(const char *run_dir)
{
    struct ckpt *ckpt = ckpt_newest_of_run(run_dir);
    struct settings *s = NULL;
    struct error why;
    const bool is_parsed = ckpt && settings_parse(ckpt_meta(ckpt)->config, run_dir, NULL, 0, &s, &why) == ST_OK;
    ckpt_close(ckpt);
    return is_parsed ? s : NULL;
}

bool older_run_has_settings(const char *run_dir, struct retrain_config *c)
{
    struct ckpt *ckpt = ckpt_newest_of_run(run_dir);
    struct differences d = {0};
    struct error why;
    const bool has = ckpt && strcmp(ckpt_meta(ckpt)->build, MTPS_BUILD_ID) != 0 &&
                     count_differences(run_dir, ckpt_meta(ckpt), c, &d, &why) == ST_OK && !d.in_outcome;
    ckpt_close(ckpt);
    return has;
}

bool older_run_differs_in_spelling(const char *run_dir, struct retrain_config *c)
{
    struct ckpt *ckpt = ckpt_newest_of_run(run_dir);
    struct differences d = {0};
    struct error why;
    const bool does =
        ckpt && count_differences(run_dir, ckpt_meta(ckpt), c, &d, &why) == ST_OK && !d.in_outcome && d.in_path_text;
    ckpt_close(ckpt);
    return does;
}

bool older_run_is_of_retrain(const char *run_dir)
{
    enum { SHORTEST_CHECKSUM = 4 };
    char *note = run_note_read(run_dir, "settings");
    const size_t n = note ? strspn(note, "0123456789abcdef") : 0;
    const bool is_own = n >= SHORTEST_CHECKSUM && note[n] == ' ';
    mem_free(note);
    return is_own;
}

const char *older_run_end_of_hash(const char *note, size_t hash_length)
{
    const char *space = strchr(note, ' ');
    return space && (size_t)(space - note) < hash_length ? strchr(space + 1, ' ') : space;
}

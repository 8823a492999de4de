/* The configuration as one typed tree: what the YAML file, --set and the
 * defaults say together. Plain data: every string and array
 * lives in the settings' arena and stays valid until settings_destroy().
 * Filled and range-checked by settings_load(); references that need no data
 * (table names, task names) are resolved there; those that need a header line
 * (globs, columns) are resolved by schema_build() in data/.
 *
 * The structs of the sections are in sections/. Read-only after loading; may be read by any thread. */
#ifndef MTPS_CONFIG_SETTINGS_H
#define MTPS_CONFIG_SETTINGS_H

#include "common/config/sections/data.h"
#include "common/config/sections/features.h"
#include "common/config/sections/follow.h"
#include "common/config/sections/hot_start.h"
#include "common/config/sections/model.h"
#include "common/config/sections/scores.h"
#include "common/config/sections/train.h"

#define SETTINGS_HOLDOUT_DIR "holdout"

enum { SETTINGS_VERSION = 2 }; /* the newest version of the configuration format */

struct settings {
    size_t version; /* of the outermost file; it only selects defaults */
    const char *name;
    uint64_t seed;
    const char *run_dir; /* default runs/NAME */
    const char *home;    /* of a stored run that a command reads (present_paths_anchor()); else NULL */
    const struct pretrain_cfg *made_of; /* in the settings of a pretraining; else NULL */
    /* The first training of data.holdout, in RUN_DIR/holdout. Owned by these settings. NULL without
     * that key, with --follow, and in bundles. */
    struct settings *holdout;
    const struct text_cfg *split_by; /* in the settings of a first training: that key; else NULL */
    struct data_cfg data;
    struct feature_cfg *features;
    size_t n_features;
    struct table_cfg *tables; /* [0] is the default */
    size_t n_tables;
    struct task_cfg *tasks;
    size_t n_tasks;
    /* The ranking tasks come first, in their written order, and the model's type covers only
     * them. The retrieval tasks follow. The first of those fills the catalogue and searches it. */
    size_t n_ranking_tasks;
    const struct retrieve_cfg *retrieve; /* of the first retrieval task, or NULL */
    struct score_cfg *scores; /* the tasks in their order, then conditional ones */
    size_t n_scores;
    struct model_cfg model;
    struct train_cfg train;
    struct metrics_cfg metrics;
    struct ranking_cfg ranking;
    struct calibration_cfg calibration;
    struct checkpoint_cfg checkpoint;
    struct publish_cfg publish;
    struct cluster_cfg cluster;
    struct log_cfg log;
    struct pretrain_cfg pretrain;
    struct hot_start_cfg hot_start;
    struct guard_cfg guard;
    struct follow_cfg follow;

    struct arena *arena;  /* owns everything above */
    struct config *tree;  /* the merged tree, for printing and comparing (config.h) */
};

/* Read FILE, merge includes, substitute vars, apply n --set assignments
 * ("KEY=VALUE", value is YAML), check every key, type and range, fill defaults.
 *   sets   borrowed; later ones win
 * ST_USAGE with "file:line:column: ..." for whatever is wrong, with the nearest
 * known key in the hint; ST_NOINPUT when the file cannot be read. Warnings, such as
 * that a feature reads a label's column, are collected: see settings_warnings(). */
enum status settings_load(const char *file, const char *const *sets, size_t n_sets,
                          struct settings **out, struct error *err) MUST_USE;

/* The same for a caller that wants only figures. With data.holdout, it gives the first training
 * in place of the run, with the run's own directory. */
enum status settings_load_to_measure(const char *file, const char *const *sets, size_t n_sets,
                                     struct settings **out, struct error *err) MUST_USE;

/* Loads the config.yaml of a run with the meaning that it had when the run stored it. */
enum status settings_load_of_run(const char *file, struct settings **out, struct error *err) MUST_USE;

/* The same from text in memory (the config kept in a checkpoint); name is used
 * in messages instead of a file name. Relative includes are not allowed. */
enum status settings_parse(const char *text, const char *name, const char *const *sets,
                           size_t n_sets, struct settings **out, struct error *err) MUST_USE;

void settings_destroy(struct settings *s);
/* ST_USAGE if a key that names files or folders holds an address such as s3://bucket. Loading
 * does not check this, so that a stored configuration always opens. */
enum status settings_check_paths(const struct settings *s, struct error *err) MUST_USE;

/* An assignment KEY="VALUE" for sets, in which YAML and variables leave the value alone.
 * out: so many bytes. */
size_t settings_assign_bytes(const char *key, const char *value);
void settings_assign_text(const char *key, const char *value, char *out);

/* The side of each of n features of a two_tower model. ST_USAGE with "file:line:column:
 * ..." when a feature is in neither list or in both, or when a list names something that
 * none of them is. settings_load() has called it when the configuration names all
 * features itself, without patterns. */
enum status settings_sides(const struct settings *s, const char *const *features, size_t n,
                           enum model_side *out, struct error *err) MUST_USE;
/* Does the name stand in the list, or fit a pattern of it? */
bool settings_names_fit(const struct list_cfg *list, const char *name);
/* The error of an entry of the list, which is `key`, that fits none of these names. */
enum status settings_unknown_name(const struct list_cfg *list, const char *key,
                                  const char *entry, const char *const *names, size_t n,
                                  struct error *err);

/* Warnings found while loading, one line each. Valid until settings_destroy. */
const struct list_cfg *settings_warnings(const struct settings *s);

/* The effective configuration as YAML: every key with its value, defaults
 * included, includes and vars resolved, in a fixed order; loading it again gives
 * the same settings. `origins` adds "# file:line" or "# default" comments and
 * marks keys that the model type does not use. Caller frees with mem_free. */
enum status settings_print(const struct settings *s, bool origins, char **out,
                           struct error *err) MUST_USE;

/* The same as one line of flow text (common/config/tree/flow.h), which loads without a YAML
 * library: what bundles carry. It lacks the new keys that scoring does not use. name is used in messages. ST_USAGE when it says what
 * the option table does not allow. */
enum status settings_print_flow(const struct settings *s, char **out, struct error *err) MUST_USE;
enum status settings_parse_flow(const char *text, size_t n, const char *name, struct settings **out,
                                struct error *err) MUST_USE;

/* Is train.lanes left to the training (auto, or not given)? */
bool settings_lanes_auto(const struct settings *s);
/* What auto means for so many workers: one lane each if they are a power of two, and otherwise
 * enough lanes to load them evenly. */
size_t settings_lanes_for(const struct settings *s, size_t workers);

/* The index of K in metrics.top_k when name is "KIND@K", else SIZE_MAX. */
size_t settings_top_index(const struct settings *s, const char *kind, const char *name);

/* The model's type as it is written. */
const char *settings_model_name(const struct settings *s);

/* Compare for resume: keys that may differ
 * are skipped. Appends each differing key as "key: OLD (checkpoint) != NEW
 * (config)" to out (one line, "; " between), n_diff counts them. */
enum status settings_diff_resume(const struct settings *checkpoint, const struct settings *now,
                                 char **out, size_t *n_diff, struct error *err) MUST_USE;

/* The same for scoring (eval, predict -c): only keys that define the model and
 * its features are compared. */
enum status settings_diff_model(const struct settings *checkpoint, const struct settings *now,
                                char **out, size_t *n_diff, struct error *err) MUST_USE;

/* The key under which the user wrote the training rows, for messages. */
static inline const char *settings_train_key(const struct settings *s)
{
    return s->made_of ? "pretrain.data" : "data.train";
}

#endif

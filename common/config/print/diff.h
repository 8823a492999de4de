/* Comparisons of two configurations whose result steers the program. settings.h has those for messages. */
#ifndef MTPS_CONFIG_PRINT_DIFF_H
#define MTPS_CONFIG_PRINT_DIFF_H

#include "common/config/settings.h"

enum model_change {
    CHANGE_NONE,
    CHANGE_ADDS_FEATURES,
    /* The model differs, but all of its weights can be loaded. Examples are a removed feature, and a rename that
     * hot_start.rename declares. */
    CHANGE_KEEPS_WEIGHTS,
    /* The model only grows: it gets more experts, wider layers or a larger dim, and keeps its old weights. A model
     * with retrieval never counts as this. */
    CHANGE_GROWS,
    CHANGE_OTHER
};
/* Classifies how the model of the settings `now` differs from the checkpoint's. It ignores data.one_pass, the seed,
 * and tasks that only one of them has. A task that hot_start.rename gives another name counts as the same task. */
enum status settings_model_change(const struct settings *checkpoint, const struct settings *now, enum model_change *out,
                                  struct error *err) MUST_USE;

/* Whether a hot start could load any embedding table of the checkpoint. Both models must have id features, and
 * either both or neither must be of type `lr`, whose tables hold single weights instead of embeddings. */
bool settings_may_share_tables(const struct settings *checkpoint, const struct settings *now);

struct needed_resize {
    const char *option; /* the option to suggest in a hint, " --set hot_start.resize=VALUE"; "" if none */
    bool is_mixed;      /* the model has both grown and shrunk; no hot_start.resize allows that */
};
/* Finds the value of hot_start.resize with which a hot start can load the checkpoint's embedding tables although
 * sizes have changed. With `loads_layers`, the dense layers must load too. */
enum status settings_needed_resize(const struct settings *checkpoint, const struct settings *now, bool loads_layers,
                                   struct needed_resize *out, struct error *err) MUST_USE;

enum diff_part {
    /* Only the keys that list data files. They are compared apart, because a resume accepts other lists of files if
     * the data has the same hash as before. Together with DIFF_BESIDE_FILES, these are all keys that
     * settings_diff_resume() compares. */
    DIFF_FILES,
    DIFF_BESIDE_FILES,
    DIFF_HOT_START,
    DIFF_RATES,       /* learning rates, each as "KEY from OLD to NEW" */
    DIFF_NEEDS_STEPS, /* keys that may change on resume, but act only on later steps */
    DIFF_OUTCOME      /* all keys that shape the model, its metrics or its published version */
};
/* Lists the differences like settings_diff_resume(), but for the keys of `part`. */
enum status settings_diff_part(const struct settings *checkpoint, const struct settings *now, enum diff_part part,
                               char **out, size_t *n_diff, struct error *err) MUST_USE;

#endif

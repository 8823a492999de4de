/* Comparisons of two configurations whose result steers the program. settings.h has those for messages. */
#ifndef MTPS_CONFIG_PRINT_DIFF_H
#define MTPS_CONFIG_PRINT_DIFF_H

#include "common/config/settings.h"

enum model_change {
    CHANGE_NONE,
    CHANGE_ADDS_FEATURES,
    /* No weight starts anew, as with a removed feature or a declared rename. */
    CHANGE_KEEPS_WEIGHTS,
    /* A model without retrieval gets more experts, wider layers or a larger dim, and otherwise keeps its weights. */
    CHANGE_GROWS,
    CHANGE_OTHER
};
/* How the model differs from the checkpoint's, apart from data.one_pass, the seed and the tasks that only one of them
 * has. A task that hot_start.rename gives another name is still the same task. */
enum status settings_model_change(const struct settings *checkpoint, const struct settings *now, enum model_change *out,
                                  struct error *err) MUST_USE;

/* Whether both models have tables of one kind, embeddings or the weights of `lr`, so that a hot start may load some. */
bool settings_may_share_tables(const struct settings *checkpoint, const struct settings *now);

struct needed_resize {
    const char *option; /* " --set hot_start.resize=VALUE" for a hint, or "" */
    bool is_mixed;      /* one shape grows and another shrinks, so no value fits */
};
/* What a hot start needs to load the checkpoint's tables, and with `loads_layers` its dense layers too. */
enum status settings_needed_resize(const struct settings *checkpoint, const struct settings *now, bool loads_layers,
                                   struct needed_resize *out, struct error *err) MUST_USE;

enum diff_part {
    /* The lists of data files. With DIFF_BESIDE_FILES, they are the keys that settings_diff_resume() compares. A
     * resume accepts other lists of files if their data has the same hash as before. */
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

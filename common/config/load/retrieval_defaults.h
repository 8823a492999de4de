/* The defaults of a model with a retrieval task, for keys that a configuration file leaves out.
 *
 * They are added to the user's YAML tree before it becomes settings. So the effective configuration spells out every
 * value, and a stored one, which settings_parse() reads, never depends on these defaults.
 *
 * A run that continues from a checkpoint takes these keys from the checkpoint instead. So it keeps the settings with
 * which it began, even if a later release has other defaults. */
#ifndef MTPS_CONFIG_LOAD_RETRIEVAL_DEFAULTS_H
#define MTPS_CONFIG_LOAD_RETRIEVAL_DEFAULTS_H

#include "common/config/settings.h"

/* ---- for commands ---- */

enum inheritance {
    INHERIT_RUN,    /* the checkpoint is this run's own, as in a resume, a replay or scoring */
    INHERIT_WEIGHTS /* inherits for a hot start: all but the epochs and the schedule */
};

/* Reloads the settings, taking some keys that the user's file omits from `config`, a checkpoint's stored
 * configuration. These are the keys of retrieval_defaults[], those that would be inferred from the data
 * (open_keys.h), and those whose default has changed between releases (common/upgrade/config.h). With a NULL
 * `config` they get their defaults again. An omitted train.device comes from `config` too, but stays if that is NULL.
 *
 * Changes that the caller has made to `s` are lost, except for s->log. Pointers into the earlier settings stay
 * valid. Nothing is reloaded after a failure, if the file omits no such key, or if `s` was not loaded from a file.
 * With INHERIT_RUN, tasks with `own_dim: auto` get their stored values even if nothing is reloaded (own_dim_keep()). */
enum status settings_inherit(struct settings *s, const char *config, enum inheritance how, struct error *err) MUST_USE;

/* The stored configurations from which a run takes the keys that its file leaves out, one for each kind of key. Each
 * may be NULL. */
struct inherited {
    const char *open_keys; /* source of keys inferred from data; with former_defaults, also of retrieval's keys */
    const char *former_defaults;
};
enum status settings_inherit_apart(struct settings *s, struct inherited from, enum inheritance how,
                                   struct error *err) MUST_USE;

/* ---- inside common/config ---- */

/* Properties of a configuration. A row of retrieval_defaults[] applies if the configuration has all of the row's
 * traits. */
enum retrieval_trait {
    RETRIEVES_ALONE = 1 << 0,
    RETRIEVES_BESIDE_RANKING = 1 << 1,
    RETRIEVES_FINISHED = 1 << 2,
    RETRIEVES_FOLLOWED = 1 << 3,
    /* The conditions from here on test which keys the user's file sets. They matter only for choosing a default.
     * Whether a key takes a checkpoint's value does not depend on them. */
    RETRIEVES_UNTUNED = 1 << 4,
    RETRIEVES_AT_USUAL_RATES = 1 << 5,
    RETRIEVES_WITH_OTHER_OPTIMIZER = 1 << 6,
    RETRIEVES_WITH_FREE_WIDTH = 1 << 7,
    RETRIEVES_IN_EPOCHS = 1 << 8,
    RETRIEVES_WITH_FREE_LANES = 1 << 9,
    RETRIEVES_WITH_BARE_SIDES = 1 << 10,
};

struct retrieval_default {
    /* The key's path, with placeholders. TASK stands for each retrieval task. ITEM_bias stands for the table of the
     * first retrieval task's item biases, and ITEM_bias_TASK for that table of each later retrieval task. */
    const char *key;
    const char *value; /* as flow-style YAML */
    unsigned traits;
};
extern const struct retrieval_default retrieval_defaults[]; /* ends with a NULL key */

/* The name and meaning, for the manual, of one condition under which a default of retrieval applies (enum
 * retrieval_trait). retrieval_traits[] is indexed by the number of the condition's bit, and ends with a NULL name. */
struct retrieval_trait_text {
    const char *name, *meaning;
};
extern const struct retrieval_trait_text retrieval_traits[];

/* Adds the defaults of retrieval to `written`, the user's YAML tree, for the keys that it lacks. If `earlier`, the
 * tree of a checkpoint's configuration, is not NULL, its values may be used instead of the defaults. `written` may
 * still be invalid; that is reported later. */
enum status retrieval_defaults_add(struct arena *a, struct node *written, const struct node *earlier,
                                   enum inheritance how, struct error *err) MUST_USE;

#endif

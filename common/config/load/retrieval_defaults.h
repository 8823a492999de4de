/* The defaults of a model with a retrieval task, for keys that a configuration file leaves out.
 *
 * They are added to the written tree before it is bound. The effective configuration therefore has
 * every value, and a stored one, which settings_parse() reads, never depends on them.
 *
 * A run that continues from a checkpoint takes these keys from the checkpoint instead. So it keeps
 * the settings with which it began, whichever release began it. */
#ifndef MTPS_CONFIG_LOAD_RETRIEVAL_DEFAULTS_H
#define MTPS_CONFIG_LOAD_RETRIEVAL_DEFAULTS_H

#include "common/config/settings.h"

/* ---- for commands ---- */

enum inheritance {
    INHERIT_RUN,    /* inherits from the same run: a resume, a replay, or scoring */
    INHERIT_WEIGHTS /* inherits for a hot start, which has its own epochs and schedule */
};

/* Makes the settings anew, taking from the stored configuration `config` some keys that the file leaves out: those
 * of retrieval_defaults[], those that the data would settle (open_keys.h), and those whose default has changed
 * (common/upgrade/config.h). A NULL `config` gives the defaults back.
 *
 * Of what the caller has changed in `s`, only s->log is kept. Texts and arrays of the earlier settings stay valid.
 * Nothing happens after a failure, without such keys, or to settings that were not loaded from a file. INHERIT_RUN
 * includes own_dim_keep(), for any settings. */
enum status settings_inherit(struct settings *s, const char *config, enum inheritance how, struct error *err) MUST_USE;

/* The stored configurations from which a run takes the keys that its file leaves out, one for each kind of key. Each
 * may be NULL. */
struct inherited {
    const char *open_keys; /* for open_keys.h; with former_defaults, for retrieval's defaults too */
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
    /* The traits from here on describe what the configuration file writes. A value from a checkpoint is inherited
     * without them. */
    RETRIEVES_UNTUNED = 1 << 4,
    RETRIEVES_AT_USUAL_RATES = 1 << 5,
    RETRIEVES_WITH_OTHER_OPTIMIZER = 1 << 6,
    RETRIEVES_WITH_FREE_WIDTH = 1 << 7,
    RETRIEVES_IN_EPOCHS = 1 << 8,
    RETRIEVES_WITH_FREE_LANES = 1 << 9,
    RETRIEVES_WITH_BARE_SIDES = 1 << 10,
};

struct retrieval_default {
    /* The key's path. TASK stands for each retrieval task, ITEM_bias for the table of the first retrieval task's
     * item biases, and ITEM_bias_TASK for that of each later one's. */
    const char *key;
    const char *value; /* as flow-style YAML */
    unsigned traits;
};
extern const struct retrieval_default retrieval_defaults[]; /* ends with a NULL key */

/* The name and meaning of a trait, for the manual. retrieval_traits[] is indexed by the number of a trait's bit, and
 * ends with a NULL name. */
struct retrieval_trait_text {
    const char *name, *meaning;
};
extern const struct retrieval_trait_text retrieval_traits[];

/* Adds the defaults of retrieval to the user's configuration tree, where it lacks those keys. `earlier` is the tree
 * of a stored configuration, or NULL. The tree is not checked yet, and its errors are reported later. */
enum status retrieval_defaults_add(struct arena *a, struct node *written, const struct node *earlier,
                                   enum inheritance how, struct error *err) MUST_USE;

#endif

/* Tests whether a key of a configuration can have an effect, by the conditions in needs.def. */
#ifndef MTPS_CONFIG_NEEDS_CONDITIONS_H
#define MTPS_CONFIG_NEEDS_CONDITIONS_H

#include "common/config/needs/need.h"
#include "common/config/needs/writers.h"

/* Facts about the running command, such as whether it trains or only scores. They decide together with the settings
 * whether a key has an effect. */
struct need_command {
    bool retrains; /* the command is `mtps retrain`, so keys of publishing and hot starts may apply */
    /* Which data the command scores with a stored model: "data.eval", "data.valid" or "data.train". NULL: the
     * command trains. */
    const char *scored;
    struct list_cfg files; /* files that the command line names in place of those of `scored` */
    bool has_config;       /* the command has -c, so its training-only options draw no warning */
};

/* A key of a configuration, with its surroundings, while it is checked for having an effect. */
struct need_site {
    const struct settings *s;
    const struct need_command *command;
    /* The path of the mapping around the key, without the name of any task, feature or table: "tasks.tower". */
    const char *section;
    const char *key;
    const struct node *map, *value; /* the mapping around the key, and the key's value */
    size_t element;                 /* the index of the feature, table, task or side table that the key belongs to */
    unsigned shapes;                /* what the key affects, as bits of enum option_shapes; 0 for a mapping of keys */
};

/* Whether a condition holds under which the key has an effect (need.h). For a command that only scores, all
 * conditions count as met, except those about the command itself. */
bool need_holds(enum need need, const struct need_site *site);
/* Returns where a value must have been set to get a warning, if its key has no effect because the condition `need`
 * is not met. For example, WRITER_IN_FILE warns of values in a configuration file or on the command line, and
 * WRITER_TYPED only of the latter (writers.h). */
enum writer need_least_writer(enum need need, const struct need_site *site);

#endif

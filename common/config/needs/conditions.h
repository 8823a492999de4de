/* Tests whether a key of a configuration can have an effect, by the conditions in needs.def. */
#ifndef MTPS_CONFIG_NEEDS_CONDITIONS_H
#define MTPS_CONFIG_NEEDS_CONDITIONS_H

#include "common/config/needs/need.h"
#include "common/config/needs/writers.h"

/* What the settings do not say about the command that reads them. */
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
    size_t element;                 /* the number of the feature, table, task or side table around the key */
    unsigned shapes;                /* what the key affects, as bits of enum option_shapes; 0 for a mapping of keys */
};

/* Whether a condition holds under which the key has an effect (need.h). For a command that only scores, all
 * conditions count as met, except those about the command itself. */
bool need_holds(enum need need, const struct need_site *site);
/* A key without effect draws a warning only if its value was set deliberately enough. Returns that threshold for a
 * key whose condition `need` is not met: for example, WRITER_TYPED warns only of values from the command line
 * (writers.h). */
enum writer need_least_writer(enum need need, const struct need_site *site);

#endif

/* Evaluates the rows of needs.def for one key of a configuration. */
#ifndef MTPS_CONFIG_NEEDS_CONDITIONS_H
#define MTPS_CONFIG_NEEDS_CONDITIONS_H

#include "common/config/needs/need.h"
#include "common/config/needs/writers.h"

/* What the settings do not say about the command that reads them. */
struct need_command {
    bool retrains; /* the command is `mtps retrain`, which publishes and may start hot on later days */
    /* The source that a stored model scores: "data.eval", "data.valid" or "data.train". NULL: the command trains. */
    const char *scored;
    struct list_cfg files; /* the files that the command line names in place of the scored source's */
    bool has_config;       /* the command has -c, so its options may repeat those of the training */
};

/* A key of a configuration whose needs are being checked, with its surroundings. */
struct need_site {
    const struct settings *s;
    const struct need_command *command;
    /* The path of the mapping around the key, without the names of elements: "tasks.tower". */
    const char *section;
    const char *key;
    const struct node *map, *value; /* the mapping around the key, and the key's value */
    size_t element;                 /* the number of the feature, table, task or side table around the key */
    unsigned shapes;                /* the key's enum option_shapes; 0 for a mapping of keys */
};

/* Whether a key's need (need.h) is met. A command that scores is asked only for the needs that concern commands, so
 * all others hold. */
bool need_holds(enum need need, const struct need_site *site);
/* Returns the lowest enum writer (writers.h) whose value gets a warning if the need does not hold. */
enum writer need_least_writer(enum need need, const struct need_site *site);

#endif

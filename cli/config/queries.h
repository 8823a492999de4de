/* What scripts ask about a configuration. The answers are JSON, which --set also takes. */
#ifndef MTPS_CLI_CONFIG_QUERIES_H
#define MTPS_CLI_CONFIG_QUERIES_H

#include "common/base/containers/buffer.h"
#include "common/config/settings.h"

struct config_query {
    const char *key;   /* such as "data.train"; NULL stands for the whole configuration */
    bool only_written; /* defaults count as not set */
    bool only_names;   /* lists the keys below `key`, one on each line and not as JSON */
};
/* Appends the answer, which is null for a key that is not set. ST_USAGE for an unknown key. */
enum status queries_value(const struct settings *s, struct config_query q, struct buffer *out,
                          struct error *err) MUST_USE;

/* Appends data.optional_columns, extended by the columns of tasks and features that data.train lacks. */
enum status queries_absent_columns(const struct settings *s, struct buffer *out, struct error *err) MUST_USE;

#endif

/* Compares a model with the limits of checkpoints, bundles and servers, which a run would otherwise
 * meet only after it has trained. */
#ifndef MTPS_CLI_CONFIG_MODEL_LIMITS_H
#define MTPS_CLI_CONFIG_MODEL_LIMITS_H

#include <stddef.h>

#include "common/base/status.h"

struct model;
struct model_tables;
struct schema;

/* Checks the model's size and names. Gives ST_USAGE if no checkpoint can store it. What only stands in the way of
 * serving gets a warning, because a run need not export. */
enum status model_limits_check(const struct model *model, const struct schema *schema,
                               const struct model_tables *tables, struct error *err) MUST_USE;

#endif

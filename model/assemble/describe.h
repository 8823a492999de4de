/* Builds and checks a model's graph of blocks from its configuration. That is possible at three stages, with growing
 * detail: from the configuration file alone, once the data's columns are known, and once the statistics of the
 * training rows are. */
#ifndef MTPS_MODEL_ASSEMBLE_DESCRIBE_H
#define MTPS_MODEL_ASSEMBLE_DESCRIBE_H

#include "data/feature/fit.h"
#include "data/feature/schema.h"
#include "model/blocks/graph.h"

/* Fills *out, the input of graph_build(). It is allocated in the arena, and borrows from the other arguments. If
 * `schema` is NULL, the features are taken from the settings, and out->features is NULL if those name features by
 * wildcard patterns. If `fit` is NULL, the numbers of one-hot levels are left unknown. */
enum status assemble_graph_spec(struct arena *a, const struct settings *s, const struct schema *schema,
                                const struct fit *fit, struct graph_spec *out, struct error *err) MUST_USE;

/* Builds the graph of blocks without the numbers of one-hot levels, and checks the model against its features. *out
 * is NULL if the schema is NULL and the features have patterns. */
enum status assemble_graph(const struct settings *s, const struct schema *schema, struct graph **out,
                           struct error *err) MUST_USE;

/* Checks the model's blocks as far as that is possible without the data, warns about features that no block reads,
 * and writes the defaults of the blocks' options into the effective configuration. Every command calls it on a
 * configuration that it has loaded from a user's file. */
enum status assemble_check(struct settings *s, struct error *err) MUST_USE;

#endif

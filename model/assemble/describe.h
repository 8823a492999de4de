/* Builds and checks a model's graph of blocks from its configuration. That is possible at three stages, with growing
 * detail: from the configuration file alone, once the data's columns are known, and once the statistics of the
 * training rows are. */
#ifndef MTPS_MODEL_ASSEMBLE_DESCRIBE_H
#define MTPS_MODEL_ASSEMBLE_DESCRIBE_H

#include "data/feature/fit.h"
#include "data/feature/schema.h"
#include "model/blocks/graph.h"

/* Makes the input of graph_build(), in the arena; it borrows from the other arguments.
 *   schema  NULL: the features are those that the settings name. If they have patterns, then
 *           out->features is NULL.
 *   fit     NULL: the numbers of one-hot levels are not known. */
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

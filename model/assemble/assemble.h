/* The model that settings, the features of a schema and the statistics of the training
 * rows make together: the same for training, scoring and the inference library. */
#ifndef MTPS_MODEL_ASSEMBLE_ASSEMBLE_H
#define MTPS_MODEL_ASSEMBLE_ASSEMBLE_H

#include "data/feature/fit.h"
#include "model/assemble/tables.h"

struct assembly {
    const struct settings *settings; /* of the model and the tasks */
    const struct schema *schema;
    const struct fit *fit;
    const struct model_tables *tables;
    const uint8_t *project; /* [n_features] form of layer 1 in training; NULL: gather */
    size_t most_tensors;    /* as in model_spec */
};

enum status assemble_model(const struct assembly *a, struct model **out,
                           struct error *err) MUST_USE;

/* Completes new statistics with what only the model knows: the derivative of each loss_expression,
 * and the outputs that cannot be standardised, because the graph fixes their unit. */
enum status assemble_settle_units(const struct settings *s, const struct graph *g,
                                  struct fit *fit, struct error *err) MUST_USE;

#endif

/* Builds a model before any row has been read, to find what the compiler refuses in a
 * configuration. Statistics are assumed, so the model is good for its structure alone. */
#ifndef MTPS_MODEL_ASSEMBLE_TRIAL_H
#define MTPS_MODEL_ASSEMBLE_TRIAL_H

#include "model/assemble/assemble.h"

struct model_trial {
    struct model_tables *tables;
    struct fit *fit;
    /* The model built from assumed statistics. It is NULL if the blocks need several one_hot features to have
     * certain widths, since only the data can show whether their numbers of levels fit. */
    struct model *model;
};

/* Builds the trial model. The schema and its settings are borrowed. ST_USAGE if no rows could make the model valid.
 * Close the trial also after a failure. */
enum status model_trial_open(const struct schema *schema, struct model_trial *out, struct error *err) MUST_USE;
void model_trial_close(struct model_trial *t);

#endif

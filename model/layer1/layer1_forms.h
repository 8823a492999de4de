/* Chooses the form of each feature of layer 1 (layer1.h). Only counts enter, never timings or
 * threads, so the choice is the same everywhere. */
#ifndef MTPS_MODEL_LAYER1_LAYER1_FORMS_H
#define MTPS_MODEL_LAYER1_LAYER1_FORMS_H

#include "model/model.h"

struct layer1_form_choice {
    enum input_kind kind;
    /* The next four members describe an id feature. */
    size_t dim;
    bool is_given;
    double distinct_share; /* distinct ids per row of a batch, U_f / B */
    double mean_per_row;   /* occurrences in an example */
    bool project;          /* the result: project the feature, or else gather it */
    double lead;           /* scratch */
};

/* Sets `project` of each feature. The features are those of layer 1's input x, in their order. */
void layer1_choose_forms(struct layer1_form_choice *features, size_t n);

#endif

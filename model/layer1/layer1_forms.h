/* Chooses for each feature of the first layer (layer1.h) whether to gather its embeddings for each example, or to
 * project each distinct one through the weights once. Only counts enter, never timings or threads, so the choice is
 * the same everywhere. */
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
    bool project;          /* the result; true: multiply each distinct embedding once; false: once per example */
    double lead;           /* scratch for layer1_choose_forms() */
};

/* Chooses for each feature whether to multiply its distinct embedding rows once (`project`) or each example's. The
 * features are those of the first layer's input x, in their order. */
void layer1_choose_forms(struct layer1_form_choice *features, size_t n);

#endif

/* Tells whether a loaded model has learnt an embedding for a given item of a list feature. Any thread may ask. */
#ifndef MTPS_SERVE_INFER_LEARNT_ITEMS_H
#define MTPS_SERVE_INFER_LEARNT_ITEMS_H

#include "serve/infer/loaded.h"

/* Whether the feature is a list that splits the text of this input into items, and looks up an embedding for each
 * item's text. */
bool learnt_items_exist(const struct mtps_model *m, size_t feature, const char *input);
/* Whether a list feature has an embedding for the item text[n]. The text is taken as one item, and is not split at
 * the list's separator. If the feature has weights, the text may include one. learnt_items_exist() must be true for
 * the feature. The text is normalized in place. */
bool learnt_items_have(const struct mtps_model *m, size_t feature, char *text, size_t n);

#endif

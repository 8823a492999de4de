/* The items of lists for which an open model has embedding rows. Any thread may ask. */
#ifndef MTPS_SERVE_INFER_LEARNT_ITEMS_H
#define MTPS_SERVE_INFER_LEARNT_ITEMS_H

#include "serve/infer/loaded.h"

/* Whether the feature is a list that splits the text of this input into items, and looks up an embedding for each
 * item's text. */
bool learnt_items_exist(const struct mtps_model *m, size_t feature, const char *input);
/* Whether a feature with learnt_items_exist() has an embedding row for all of text[n] as one item, which may have a
 * weight. The text is normalized in place. */
bool learnt_items_have(const struct mtps_model *m, size_t feature, char *text, size_t n);

#endif

/* An iterator over the elements of a list of numbers. Unlike values_items(), it also gives the
 * missing ones, so "1||3" and "1|2|" have three elements each. Spaces in a row are one separator.
 * A list in brackets may also have the separators of a vector (values_vector()). */
#ifndef MTPS_DATA_FEATURE_VALUES_VALUES_ELEMENTS_H
#define MTPS_DATA_FEATURE_VALUES_VALUES_ELEMENTS_H

#include "data/feature/values/values.h"

struct values_elements {
    struct text rest;  /* the unread text; s is NULL after the last element */
    const char *split; /* the text between elements; NULL if `separator` applies */
    char separator;
    const struct values_cfg *cfg; /* the settings with which values_element() parses an element */
};

struct values_elements values_elements(const struct values_cfg *cfg, struct text t, const char *split);
/* Gives the text of the list's next element, without surrounding spaces and quotes. Returns false after the last
 * one. */
bool values_next_element(struct values_elements *e, struct text *element);
/* Parses an element. A missing one is VALUES_OK and NaN. */
enum values_result values_element(const struct values_cfg *cfg, struct text t, float *out);

#endif

/* The rule for matching the keys of side tables. It applies to the table's own keys and to
 * those that look a row up, in training and in a bundle. */
#ifndef MTPS_DATA_FEATURE_VALUES_SIDE_KEY_H
#define MTPS_DATA_FEATURE_VALUES_SIDE_KEY_H

#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Returns the text by which a key is matched. Blanks around a key never count, and the rest is read as an id, so 7
 * and 7.0 match unless data.values is as_written. A missing key matches nothing, and must not be passed. */
static inline struct text side_key(const struct values_cfg *cfg, struct text t, char buf[VALUES_ID])
{
    return values_id_by(cfg, raw_text_trim(t), buf);
}

#endif

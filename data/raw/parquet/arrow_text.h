/* The text of a typed value: what a CSV or JSON Lines file of the same table would hold.
 * Ids are hashes of this text, so stored models depend on it (docs/reference/values.md). */
#ifndef MTPS_DATA_RAW_PARQUET_ARROW_TEXT_H
#define MTPS_DATA_RAW_PARQUET_ARROW_TEXT_H

#include "common/base/containers/buffer.h"
#include "common/config/settings.h"
#include "data/raw/parquet/arrow_batch.h"

/* Dictionaries and nested values can make a text much longer than its batch. The writers
 * stop soon after this size. */
enum { ARROW_TEXT_LIMIT = 16 << 20 };

struct arrow_writer {
    const struct values_cfg *values;
    /* Spell values as mtps_infer does: 1 for true, 5 for 5.0, and a date for midnight. */
    bool from_frame;
    struct buffer scalar;
};

/* The text of a value that is not nested, valid until the writer's next use. Its `s` is
 * NULL for null, NaN and infinity, and if w->scalar has failed. */
struct text arrow_text(struct arrow_writer *w, struct arrow_value v);
/* Whether a point in the text of such a value is a decimal sign. */
bool arrow_text_may_have_fraction(const struct arrow_column *c);

/* Appends any value as JSON. With `weighted` the value is a list of ids with weights, so
 * a struct of two members in a list is a pair, and a struct's null members are absent. */
void arrow_text_json(struct arrow_writer *w, struct arrow_value v, bool weighted, struct buffer *out);
/* Appends the items of a list with `split` between them. If `pair` is not NULL, it joins
 * ids and weights, and the value may also be a map or a struct. A missing item is written as
 * `gap`, unless that is NULL. */
void arrow_text_joined(struct arrow_writer *w, struct arrow_value v, const char *split, const char *pair,
                       const char *gap, struct buffer *out);

#endif

/* From the fields of one raw row to what a model sees: keys of ids, numbers,
 * labels. The same code serves preparation and scoring.
 *
 * A row that does not fit gives ST_DATA: why is in the error's text, the column
 * at fault (SIZE_MAX: unknown) in the scratch. */
#ifndef MTPS_DATA_FEATURE_H
#define MTPS_DATA_FEATURE_H

#include "data/feature/missing_items.h"
#include "data/feature/schema_plan.h"

/* Keys of one multi-valued feature on one row; memory is kept between rows. */
struct feature_keys {
    uint64_t *v;
    size_t n, max;
    const float *weights; /* [n] of a feature whose items have weights, valid until the next
                             call; NULL: others */
};

/* As written: the first value of a column that normalized is another one. */
struct feature_note {
    uint32_t seen;
    char text
        [200]; /* "column user: '17.0' and '17' are read as two different ids"; "": none was met */
    bool two_ids; /* a number and its plain form: said once for all columns */
};

enum { FEATURE_HEX_NOTE = 320 };
struct feature_scratch {
    struct expr_scratch *expr;
    struct text *inputs; /* of the expression being evaluated */
    struct value *typed; /* the same, if some are typed */
    struct list_item *items; /* of the list at hand */
    struct text *texts;  /* their ids, for feature_texts() */
    float *weights;      /* [max_weights] of these, where items have weights */
    size_t max_items, max_texts, max_weights;
    char *room, *shown; /* bytes of its items: with escapes; as ids */
    size_t max_room, max_shown;
    struct list_gaps gaps; /* of the leader of the list at hand */
    const bool *absent; /* [columns] that the files lack, or NULL. Borrowed */
    size_t bad_column; /* index into the schema's columns */
    struct feature_note *notes; /* [columns]; NULL: values are normalized */
    char hex_note[FEATURE_HEX_NOTE]; /* the first hexadecimal id that was read as a number */
};

enum status feature_scratch_create(const struct schema *s, struct feature_scratch **out,
                                   struct error *err) MUST_USE;
void feature_scratch_destroy(struct feature_scratch *x);
/* What the rows since its creation have to say about data.values, a line a column, and
 * the names in `except` that are no column. */
void feature_tell(const struct schema *s, const struct feature_scratch *x, void (*tell)(void *arg, const char *line),
                  void *arg);

/* Key that stands for a missing single id: that of the text `missing`. */
uint64_t feature_missing_key(void);
/* Key of an integer as an id: that of its decimal text. */
uint64_t feature_integer_key(int64_t i);
/* Key of bucket i of a bucketized feature: that of its decimal text. */
uint64_t feature_bucket_key(size_t bucket);

/* Key of an id with `key: uint64`. False if it is no such number. */
bool feature_number_key(struct text t, uint64_t *out);

/* fields: in the order of the schema's columns. */
enum status feature_id(const struct schema *s, size_t feature,
                       const struct raw_field *fields, struct feature_scratch *x,
                       uint64_t *key, struct error *err) MUST_USE;
/* The kept values of a multi-valued feature; out->n = 0 when missing. */
enum status feature_ids(const struct schema *s, size_t feature,
                        const struct raw_field *fields, struct feature_scratch *x,
                        struct feature_keys *out, struct error *err) MUST_USE;
/* *present is false when missing. */
enum status feature_level(const struct schema *s, size_t feature,
                          const struct raw_field *fields, struct feature_scratch *x,
                          uint64_t *key, bool *present, struct error *err) MUST_USE;
/* out[width]; NaN = missing. */
enum status feature_numbers(const struct schema *s, size_t feature,
                            const struct raw_field *fields, struct feature_scratch *x,
                            float *out, struct error *err) MUST_USE;
/* Key of a row's data.group, which the schema has. */
enum status feature_group(const struct schema *s, const struct raw_field *fields,
                          struct feature_scratch *x, uint64_t *key,
                          struct error *err) MUST_USE;
/* The texts of an id or one_hot feature, as they are hashed, to be shown: *n of
 * them (0 = missing), valid until the next call. A cross gives both its parts. *weights: of
 * the items, NULL where they have none. buf: FEATURE_TEXT bytes. */
enum { FEATURE_TEXT = 128 };
enum status feature_texts(const struct schema *s, size_t feature,
                          const struct raw_field *fields, struct feature_scratch *x,
                          char *buf, const struct text **out, const float **weights,
                          size_t *n, struct error *err) MUST_USE;
/* NaN when absent; weight is 1 by default, 0 when absent. */
enum status feature_label(const struct schema *s, size_t task,
                          const struct raw_field *fields, struct feature_scratch *x,
                          float *label, float *weight, struct error *err) MUST_USE;
/* Of a task with a duration; 0 when it is missing or not above 0. */
enum status feature_duration(const struct schema *s, size_t task,
                             const struct raw_field *fields, struct feature_scratch *x,
                             float *duration, struct error *err) MUST_USE;

/* Reasons of feature_label() for a bad row, which get a hint of their own. */
#define FEATURE_NOT_BINARY "the label is outside [0, 1]"
#define FEATURE_NEGATIVE_TIME "label below 0"

#endif

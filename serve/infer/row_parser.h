/* Reads the raw values of a request, one row at a time: first into fields, with the cells of side tables and the
 * values of counters, then into the features of a chunk.
 *
 * `fields` and `side` describe the last row, and are valid until the next one is read. One parser
 * may fill any number of chunks of its model. */
#ifndef MTPS_SERVE_INFER_ROW_PARSER_H
#define MTPS_SERVE_INFER_ROW_PARSER_H

#include "data/counters/arithmetic/cell.h"
#include "serve/infer/chunk.h"
#include "serve/infer/meter.h"
#include "serve/infer/row_history.h"

/* The buffers that hold one column's parsed value for the current row. The column's raw_field points into them. */
struct row_cell {
    struct field_room room;
    struct datum *items; /* a list's items, and then the ids and weights of its pairs */
    struct text *texts;  /* the text of each item, if the column holds a list that is read as texts */
    size_t max_items, max_texts;
};

struct row_parser {
    const struct mtps_model *model;
    size_t width;                    /* the values in a row: inputs.n, or inputs.n_wide with the optional inputs */
    struct raw_field *fields;        /* [n_columns] the last parsed row's value of each column */
    size_t *side;                    /* [data.n_joins] row of each side table; SIZE_MAX: none */
    bool *needs_side;                /* [data.n_joins] the last row was looked up in this side table */
    struct feature_scratch *scratch; /* for computing features; also records warnings and the column of an error */
    struct row_history history;
    struct meter meter; /* counts the work of the scorer's current request */
    size_t *chosen;     /* [n_columns] scratch for the indexes of the columns to parse */
    size_t *unsent;     /* [n_columns] scratch: the columns to fill from side tables and counters */
    /* The members of this group hold the memory that `fields` point to. */
    struct row_cell *cells;      /* [n_columns] the buffers of each column's value */
    struct counter_cell *counts; /* [n_columns] holds the value of a counter that a request has sent */
    struct arena row_arena;      /* texts that were composed or escaped */
    struct mtps_value *event;    /* [inputs.n_places] the current event as a row */
    /* Scratch for the embedding keys of the feature that is being computed. */
    struct feature_keys list;
    float *numbers;
    struct arena arena;
};

/* Opens a parser of a model's rows. *s is zeroed before. Close it also after a failure. */
enum status row_parser_open(struct row_parser *s, const struct mtps_model *m, struct error *err) MUST_USE;
void row_parser_close(struct row_parser *s);

/* Fills s->fields from a row of raw values and from the bundle. Columns that are not marked in columns[n_columns]
 * are missing; NULL marks all that scoring reads. The marked ones must include the columns of the row's times, and
 * those that the marked counters read (loaded_inputs.h). */
enum status row_parser_read(struct row_parser *s, const struct mtps_value *values, const bool *columns,
                            struct error *err) MUST_USE;

/* Selects the columns and features to parse of a row. A NULL array selects all. The fields of other columns keep
 * stale values. */
struct row_part {
    const size_t *columns; /* [n_columns] the indexes of the columns to read */
    size_t n_columns;
    const bool *features; /* [n_features] marks the features to compute; the others are left without values */
    bool features_only; /* parse only the features, and not what turns logits into scores, such as a video's duration */
    bool keeps_times;   /* the row's time columns equal the previous row's, and are not parsed again */
    /* Do not check whether the counters are stale at the row's time, since the row is an item or a made-up user. */
    bool is_timeless;
};
/* Reads a row like row_parser_read(), but only the columns that `part` lists. */
enum status row_parser_read_part(struct row_parser *s, const struct mtps_value *values, const struct row_part *part,
                                 struct error *err) MUST_USE;
/* Parses a row and adds its features to the chunk: those that `part` selects, or all if that is NULL. ST_DATA says
 * what does not fit. */
enum status row_parser_add(struct row_parser *s, const struct mtps_value *values, const struct row_part *part,
                           struct chunk *to, struct error *err) MUST_USE;

/* Sets the request's events[n][history.events.n], which update the counters of later rows. The parser must have none
 * yet. After a failure it has none, and *at is the one at fault. */
enum status row_parser_set_events(struct row_parser *s, const struct mtps_value *events, size_t n, size_t *at,
                                  struct error *err) MUST_USE;

/* A callback that gets one parsed feature of a row. An id or one-hot feature has keys[n], where n is 0 if it is
 * missing, and numbers[n] if its ids have weights. A feature of the kind MTPS_FEATURE_NUMBERS has numbers[width]
 * before transforms, with NaN for a missing one. */
typedef void row_see(void *arg, size_t feature, const uint64_t *keys, size_t n, const float *numbers);
/* Parses a row, and passes each of its features to the callback `see`. durations[n_tasks] gets each task's duration,
 * such as a video's length. An invalid value gives ST_DATA. Counters that only named scores read are not computed,
 * so their entries in s->fields keep old values. */
enum status row_parser_show(struct row_parser *s, const struct mtps_value *values, row_see *see, void *arg,
                            float *durations, struct error *err) MUST_USE;

/* ---- steps of row_parser_add(), for those who fill s->fields in another way ---- */

/* Trims a column's text as its files would be, and says whether it stands for a missing value. */
static inline bool row_text_is_missing(const struct loaded_column *c, struct text *t)
{
    if (!t->s) return true;
    if (c->trim) *t = raw_text_trim(*t);
    return !field_text_is_present(&c->read, t);
}
/* Computes a feature from s->fields for this row of the chunk. Its keys are appended to those of the earlier rows. */
enum status row_parser_add_feature(struct row_parser *s, size_t feature, size_t row, struct chunk *to,
                                   struct error *err) MUST_USE;

/* ---- steps of row_parser_read(), in row_values.c ---- */

/* Makes the field of a column from the value that a request has for it. */
enum status row_values_fill(struct row_parser *s, size_t column, const struct mtps_value *v,
                            struct error *err) MUST_USE;
/* The text of a value for a side table's key, which may be in digits[VALUES_ID]. Its `s` is NULL if it is missing. */
enum status row_values_key(struct row_parser *s, const struct loaded_column *c, const struct mtps_value *v,
                           char *digits, struct text *out, struct error *err) MUST_USE;

#endif

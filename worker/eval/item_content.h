/* The features by which a model reads the vectors of its items' content (tables.NAME.vectors), and
 * their values for the rows of a batch. The metrics of new items use them. */
#ifndef MTPS_WORKER_EVAL_ITEM_CONTENT_H
#define MTPS_WORKER_EVAL_ITEM_CONTENT_H

#include "worker/eval/scorer.h"

/* The indices of the features that the metrics of new items need. One that the model does not read is SIZE_MAX. */
struct item_content {
    size_t vector;  /* the content vector of the row's item */
    size_t id;      /* the item's id feature, which has trained embeddings */
    size_t user;    /* the id feature of the column data.user */
    size_t history; /* the user tower's longest history feature that reads the content vectors */
};
struct item_content item_content_find(const struct session *s);

/* Fetches one feature's embedding rows from the servers, batch by batch. */
struct feature_rows {
    const struct scorer_spec *spec;
    size_t place, table, dim; /* the feature's index among id features; its table in the model; that table's width */
    float *sums;              /* [SCORE_BLOCK, dim] of each example's embedding rows */
    /* The members from here on are private. */
    struct batch_view view;
    struct wire_keys *wanted;
    float **answers;
    uint64_t *keys;
    size_t max_keys, max_floats;
    struct arena arena;
};
/* Prepares to fetch a feature's rows. Close *out also after a failure. A zeroed struct can be closed. */
enum status feature_rows_open(const struct scorer_spec *spec, size_t feature, struct feature_rows *out,
                              struct error *err) MUST_USE;
void feature_rows_close(struct feature_rows *f);

/* Gives the next batch of a scan as the model sees it, or NULL at the end. */
enum status feature_rows_next(struct feature_rows *f, struct scan *scan, const struct batch **out,
                              struct error *err) MUST_USE;
/* Pulls the feature's embedding rows, and sets f->sums for the examples with is_wanted[example]. The batch must list
 * its keys by the model's tables. */
enum status feature_rows_pull(struct feature_rows *f, const struct batch *b, const bool *is_wanted,
                              struct error *err) MUST_USE;

/* Scales a vector to length 1. Zeros stay zeros. */
void item_content_normalize(size_t dim, float *vector);

#endif

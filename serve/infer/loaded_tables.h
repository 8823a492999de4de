/* The embedding tables of an open model. Their rows stay in the files of the bundle, of its parts
 * and of its bases, which the model keeps open. The arrays here are in the model's arena. */
#ifndef MTPS_SERVE_INFER_LOADED_TABLES_H
#define MTPS_SERVE_INFER_LOADED_TABLES_H

#include "serve/infer/include/mtps.h"
#include "serve/infer/lookup.h"

struct loaded_tables {
    struct lookup *v; /* [kinds->n] each table's rows in the newest file, which link to those in older files */
    /* `export --project` stores embedding rows multiplied by the first layer (projected rows). A delta never has
     * such rows. */
    size_t projected_width;  /* floats of an embedding row multiplied by the first layer; 0: the bundle has none */
    const float **projected; /* [n_features] each feature's rows multiplied by the first layer, or NULL */
    /* [n_features] A bundle may store a feature's embedding rows already multiplied by the first layer's weights.
     * For such a feature, this is the lookup that finds those products and verifies their checksums. */
    struct lookup *of_projected;
    const float **missing; /* [n_features] the embedding of a missing id, multiplied by the first layer */
    uint64_t missing_key;
    /* Whether the bundle is from an older release that did not round tiny weights to 0 (common/math/tiny.h). Such
     * values slow down arithmetic. They also occur in the embedding rows that the bundle stores multiplied by the
     * first layer, so scoring uses cleaned copies of those rows. */
    bool had_tiny_weights;
};

/* Fills m->tables, once the model's network and its base are open. With `check`, the embedding rows are validated
 * too. */
enum status loaded_tables_open(struct mtps_model *m, bool check, struct error *err) MUST_USE;

/* The following functions take a feature's number in the schema. The model's network numbers its inputs otherwise,
 * and has neither an input nor a table for a feature that no block reads. */
struct infer;
struct model_tables;
/* Whether the feature's embedding rows can be multiplied by the first layer ahead of time. */
bool loaded_can_project(const struct model_tables *kinds, const struct infer *infer, size_t feature);
/* Both functions need a feature that passes loaded_can_project(). loaded_embeddings() returns its embedding table.
 * loaded_project() multiplies one of its embedding rows by the first layer's weights. */
const struct lookup *loaded_embeddings(const struct mtps_model *m, size_t feature);
void loaded_project(const struct mtps_model *m, size_t feature, const float *row, float *out);

/* Whether this key of an id feature has no embedding row. A feature that only a cross reads has no
 * table, and so no unknown id. */
enum status loaded_find_id(const struct mtps_model *m, size_t feature, uint64_t key, bool *is_unknown,
                           struct error *err) MUST_USE;
/* Whether a key has no embedding row, as in loaded_find_id(). It does not report a damaged file, and so is for a
 * caller that also scores the id, and learns of damage there. */
bool loaded_is_unknown_id(const struct mtps_model *m, size_t feature, uint64_t key);

#endif

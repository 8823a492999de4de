/* The embedding tables of an open model. Their rows stay in the files of the bundle, of its parts
 * and of its bases, which the model keeps open. The arrays here are in the model's arena. */
#ifndef MTPS_SERVE_INFER_LOADED_TABLES_H
#define MTPS_SERVE_INFER_LOADED_TABLES_H

#include "serve/infer/include/mtps.h"
#include "serve/infer/lookup.h"

struct loaded_tables {
    struct lookup *v; /* [kinds->n] each table's newest layer, which leads to the older ones */
    /* `export --project` stores rows times the first layer. A delta never has such rows. */
    size_t projected_width;  /* floats of a projected row; 0: nothing is projected */
    const float **projected; /* [n_features]; NULL for a feature that is not projected */
    /* [n_features] the table of a projected feature, whose lookups read and check the projected rows instead of its
     * own. */
    struct lookup *of_projected;
    const float **missing; /* [n_features] the projected initial row of a missing value */
    uint64_t missing_key;
    /* Whether the network of an older release had tiny weights (common/math/tiny.h). Rows that it has projected then
     * have tiny values too, and scoring reads flushed copies of them. */
    bool had_tiny_weights;
};

/* Fills m->tables, once the model's network and its base are open. check: look into the rows, too. */
enum status loaded_tables_open(struct mtps_model *m, bool check, struct error *err) MUST_USE;

/* The following functions take a feature's number in the schema. The model's network numbers its inputs otherwise,
 * and has neither an input nor a table for a feature that no block reads. */
struct infer;
struct model_tables;
/* Whether the feature's embedding rows can be multiplied by the first layer ahead of time. */
bool loaded_can_project(const struct model_tables *kinds, const struct infer *infer, size_t feature);
/* Give the embeddings of a feature with loaded_can_project(), and one of their rows times the first layer. */
const struct lookup *loaded_embeddings(const struct mtps_model *m, size_t feature);
void loaded_project(const struct mtps_model *m, size_t feature, const float *row, float *out);

/* Whether this key of an id feature has no embedding row. A feature that only a cross reads has no
 * table, and so no unknown id. */
enum status loaded_find_id(const struct mtps_model *m, size_t feature, uint64_t key, bool *is_unknown,
                           struct error *err) MUST_USE;
/* Whether a key has no embedding row, as in loaded_find_id(). It reports no damage, and so is for a caller that also
 * scores the id, and learns of damage there. */
bool loaded_is_unknown_id(const struct mtps_model *m, size_t feature, uint64_t key);

#endif

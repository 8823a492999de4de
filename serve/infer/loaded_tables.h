/* The embedding tables of an open model. Their rows stay in the files of the bundle, of its parts
 * and of its bases, which the model keeps open. The arrays here are in the model's arena. */
#ifndef MTPS_SERVE_INFER_LOADED_TABLES_H
#define MTPS_SERVE_INFER_LOADED_TABLES_H

#include "serve/infer/include/mtps.h"
#include "serve/infer/lookup.h"

struct loaded_tables {
    struct lookup
        *v; /* [kinds->n] the newest layer of each, which leads to the older ones */
    /* `export --project` stores rows times the first layer. A delta never has such rows. */
    size_t projected_width;  /* 0: nothing is projected */
    const float **projected; /* [n_features]; NULL for a feature that is not projected */
    const float *
        *missing; /* [n_features] the same of a missing value's initial row, which is
                                wanted often */
    uint64_t missing_key;
};

/* Fills m->tables, once the model's network and its base are open. check: look into the rows, too. */
enum status loaded_tables_open(struct mtps_model *m, bool check,
                               struct error *err) MUST_USE;

/* Whether this key of an id feature has no embedding row. A feature that only a cross reads has no
 * table, and so no unknown id. */
bool loaded_is_unknown_id(const struct mtps_model *m, size_t feature, uint64_t key);

#endif

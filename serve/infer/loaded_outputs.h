/* What callers get from an open model: the tasks that are not withheld, then the named scores
 * that read only such tasks. Both keep the order of the settings. The arrays are in the model's
 * arena. */
#ifndef MTPS_SERVE_INFER_LOADED_OUTPUTS_H
#define MTPS_SERVE_INFER_LOADED_OUTPUTS_H

#include "data/feature/feature.h"
#include "data/feature/ranking/ranking.h"
#include "serve/infer/include/mtps.h"

struct loaded_outputs {
    struct mtps_task *tasks; /* [n], at least one */
    size_t *index;           /* [n] each output's index among all tasks, including those withheld from callers */
    size_t n;
};

/* The named scores of an open model. named_load() and named_list() fill the struct (named.h). */
struct loaded_named {
    struct ranking *ranking;         /* all scores, compiled */
    struct mtps_named_score *scores; /* [n] the named scores that callers get */
    size_t *index; /* [n] the index of each of `scores` among all named scores, withheld ones included */
    size_t n;
    struct mtps_param *params; /* [ranking.n_params] */
    /* The following members describe the columns of a row that the named scores read. */
    size_t *columns;        /* [ranking.n_columns] the scores' columns, among the schema's */
    bool *is_column;        /* [columns of the schema] named scores need the column, perhaps as a join's key */
    size_t *number_columns; /* those of ranking.columns that are read as numbers */
    size_t n_number_columns;
    size_t first_own_column;        /* no feature reads the schema's columns from this one on */
    struct schema_expr *term_exprs; /* [ranking.n_terms] the scores' subexpressions that read only columns */
    /* A faster form of the named scores, compiled to take their columns as numbers (ranking_create_numeric()), in
     * the same order as `ranking`. It is NULL unless every such column is a numeric counter whose states the bundle
     * has. */
    struct ranking *of_counters;
};

/* Copies the scores of the tasks that callers get from all[n_rows, n_tasks] to out[n_rows, outputs.n]. */
void loaded_pick_outputs(const struct mtps_model *m, const float *all, size_t n_rows, float *out);

#endif

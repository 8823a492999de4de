/* Which features a model reads, and how, and the tables that it has for them: the same
 * for training, scoring and the inference library.
 *
 * Data has one table per name in the configuration; its batches say which keys of it
 * occur. A model has, of each, the embeddings, or the weights of a wide part, "wide/NAME",
 * with one float per task, or both: then two tables have the same keys. So have a task's own
 * embeddings, "own_dim/TASK/NAME". */
#ifndef MTPS_MODEL_ASSEMBLE_TABLES_H
#define MTPS_MODEL_ASSEMBLE_TABLES_H

#include "data/feature/schema.h"
#include "model/blocks/graph.h"
#include "model/model.h"

/* A feature, as a task reads it from a table of its own. */
struct task_input {
    size_t task, feature, table, input;
    const struct task_input *next; /* of the same feature, or NULL */
};

struct model_tables {
    size_t n;
    const char **name;   /* [n] "user_id", "wide/user_id" */
    size_t *dim;         /* [n] floats of a row's weights, of all members */
    size_t *source;      /* [n] table of the schema whose keys it has */
    bool *is_given;      /* [n] it holds vectors (data/feature/vector_tables.h) */
    bool same;           /* they are the schema's tables, one by one */
    bool *deep, *wide;   /* [n_features] who reads the feature */
    /* [n_features] The feature's place among the model's inputs, or SIZE_MAX. The inputs are the deep
     * features and then the wide ones, so a feature's own number is not that of its input. */
    size_t *deep_input, *wide_input;
    size_t n_inputs;
    struct task_input *task_inputs; /* [n_task_inputs] the last of the inputs */
    size_t n_task_inputs;
    const struct task_input **task_inputs_of; /* [n_features] the first of a chain, or NULL */
    bool *own;           /* [n_features] deep, but an id's rows are a weight for each task */
    bool *side[N_SIDES]; /* [n_features] this side's vectors are computed from the feature */
    struct graph *graph; /* the model's, without the numbers of levels */
    size_t *deep_table;  /* [n tables of the schema] place among these; SIZE_MAX: none */
    size_t *wide_table;
    size_t *floats_of_id; /* [n tables of the schema] the sum of the dims of the tables made from it */
    struct arena *arena; /* owns it all */
};

/* ST_USAGE, with the place in the configuration, when features do not fit the model. */
enum status model_tables_make(const struct settings *s, const struct schema *schema,
                              struct model_tables **out, struct error *err) MUST_USE;
void model_tables_destroy(struct model_tables *t);

/* The schema's table whose keys the model's table of this name has: "user_id" of
 * "wide/user_id" and of "own_dim/like/user_id". */
const char *model_tables_source(const char *name);
/* Whether the table or tensor of this name belongs to a task's own embeddings. */
bool model_tables_is_of_task(const char *name);
/* The table of an id feature's embeddings, or else of its wide weights. SIZE_MAX if the model does
 * not read the feature. */
size_t model_tables_of(const struct model_tables *t, const struct schema *schema, size_t feature);
/* Whether some id feature has wide weights. */
bool model_tables_have_wide(const struct model_tables *t);
/* How the rows of the model's table of this name start and learn. */
struct table_cfg model_tables_cfg(const struct settings *s, const char *name);

/* A batch as the model sees it: with the model's tables. */
struct batch_view {
    struct batch batch;
    struct batch_table *tables; /* [n] */
};
enum status batch_view_make(const struct model_tables *t, struct batch_view *v,
                            struct error *err) MUST_USE;
void batch_view_close(struct batch_view *v);
/* b itself when the tables are the same; else v's batch, good as long as b is. */
const struct batch *batch_view_set(struct batch_view *v, const struct model_tables *t,
                                   const struct batch *b);

#endif

/* The vectors of users and items, for a model with a retrieval task or with two towers.
 *
 * Those of a retrieval task have one number more than its sides give. It is 1 for a user
 * and the bias for an item, so their dot product is the task's score. Those of two towers
 * are the vectors of all tasks, one after another. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_SIDES_H
#define MTPS_SERVE_INFER_RECOMMEND_SIDES_H

#include "serve/infer/row_parser.h"

/* The floats of a vector; 0 if the model has none. */
size_t sides_width(const struct mtps_model *m);
/* ST_USAGE if it has none. */
enum status sides_check(const struct mtps_model *m, struct error *err) MUST_USE;

/* Fills part with the work that a side needs of a row. That of a user includes the seen
 * items. Its arrays are in the arena. */
enum status sides_part(const struct mtps_model *m, enum model_side side,
                       struct arena *arena, struct row_part *part,
                       struct error *err) MUST_USE;
/* The same for all features that the item's columns alone decide. */
enum status sides_whole_item(const struct mtps_model *m, struct arena *arena,
                             struct row_part *part, struct error *err) MUST_USE;
/* Sets is_read[place] for the values of a row that the side's features are made of. */
enum status sides_find_places(const struct mtps_model *m, enum model_side side,
                              bool *is_read, struct error *err) MUST_USE;

/* Writes vectors[n_rows, sides_width()] of the scorer's chunk, and empties it. The rows need
 * only the features of that side. */
enum status sides_run_chunk(struct mtps_scorer *s, enum model_side side, float *vectors,
                            struct error *err) MUST_USE;

#endif

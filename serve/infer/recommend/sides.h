/* Computes the vectors of users and items (model_vectors() in model/model.h) from raw rows. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_SIDES_H
#define MTPS_SERVE_INFER_RECOMMEND_SIDES_H

#include "serve/infer/row_parser.h"

/* Fills `part` with the features and columns to parse for the user's or the item's side. The user's include the seen
 * items. Its arrays are in the arena. */
enum status sides_part(const struct mtps_model *m, enum model_side side, struct arena *arena, struct row_part *part,
                       struct error *err) MUST_USE;
/* Fills `part` with the features that depend only on the item's columns, and with the columns to parse for them. Its
 * arrays are in the arena. */
enum status sides_whole_item(const struct mtps_model *m, struct arena *arena, struct row_part *part,
                             struct error *err) MUST_USE;
/* Sets is_read[i] for each input i that the features of the user's or the item's side are made of. */
enum status sides_find_places(const struct mtps_model *m, enum model_side side, bool *is_read,
                              struct error *err) MUST_USE;

/* Writes vectors[n_rows, mtps_vector_width()] of the scorer's chunk, and empties it. The rows need
 * only the features of that side. */
enum status sides_run_chunk(struct mtps_scorer *s, enum model_side side, float *vectors, struct error *err) MUST_USE;

/* The number of retrieval tasks. */
static inline size_t sides_n_tasks(const struct mtps_model *m)
{
    return m->settings->n_tasks - m->settings->n_ranking_tasks;
}

#endif

/* A request may bring the vector of an item, for example of one that the bundle does not know
 * yet. The column of a table of vectors (data/feature/vector_tables.h) is therefore an optional
 * input. A sent vector replaces the table's row for the features that read the side table's key,
 * and only on its own row. */
#ifndef MTPS_SERVE_INFER_SENT_VECTORS_H
#define MTPS_SERVE_INFER_SENT_VECTORS_H

#include "serve/infer/chunk.h"

/* Adds the columns of the tables of vectors to the schema, and fills inputs.vector_of. */
enum status sent_vectors_add_columns(struct mtps_model *m, struct error *err) MUST_USE;
/* Once the catalogue is linked, marks the vectors of its items as inputs of the item. */
void sent_vectors_mark_items(struct mtps_model *m);
/* Whether this input only replaces the bundle's vectors, so that rows may lack it. */
bool sent_vectors_is_stored(const struct mtps_model *m, size_t input);

/* Gives the feature the vector among a row's fields, if there is one. ST_DATA for a bad one. */
enum status sent_vectors_take(struct chunk *to, size_t feature, size_t row, const struct raw_field *fields,
                              struct error *err) MUST_USE;
/* Writes the mean[dim] of the feature's table. */
enum status sent_vectors_mean(const struct mtps_model *m, size_t feature, float *mean, struct error *err) MUST_USE;

/* ---- prepared keys and ONNX ---- */

/* Whether prepared keys and ONNX take the vector itself for this feature, as for a dense one. */
bool sent_vectors_takes_numbers(const struct mtps_model *m, size_t feature);
/* The feature whose keys stand for this one's. A table of vectors needs no keys of its own if a
 * trained table is looked up by the same ones. Otherwise it is the feature itself. */
size_t sent_vectors_key_feature(const struct mtps_model *m, size_t feature);

/* ST_DATA if a row sends a vector for a feature of which prepared keys and ONNX take only the key. */
enum status sent_vectors_check_keys(const struct mtps_model *m, const struct raw_field *fields,
                                    struct error *err) MUST_USE;
/* Writes numbers[dim] for a row: the vector that it sends, or else one that gives the row of its key. */
enum status sent_vectors_show(const struct mtps_model *m, size_t feature, const struct raw_field *fields, uint64_t key,
                              float *numbers, struct error *err) MUST_USE;
/* Gives the numbers of sent_vectors_show() to a row of the chunk that has its key already. */
enum status sent_vectors_take_numbers(struct chunk *to, size_t feature, size_t row, const float *numbers,
                                      struct error *err) MUST_USE;

#endif

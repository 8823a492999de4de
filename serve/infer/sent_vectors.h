/* A request may bring the vector of an item, for example of one that the bundle does not know
 * yet. The column of a table of vectors (data/feature/vector_tables.h) is therefore an optional
 * input. A sent vector replaces the table's row for the features that read the side table's key,
 * and only on its own row. */
#ifndef MTPS_SERVE_INFER_SENT_VECTORS_H
#define MTPS_SERVE_INFER_SENT_VECTORS_H

#include "serve/infer/chunk.h"

/* Adds the columns of the tables of vectors to the schema, and fills inputs.vector_of. */
enum status sent_vectors_add_columns(struct mtps_model *m, struct error *err) MUST_USE;
/* Marks the vector columns that describe items as inputs of the item, once the catalogue is linked to the inputs. */
void sent_vectors_mark_items(struct mtps_model *m);
/* Whether this input only overrides vectors that the bundle stores, so that rows may lack it. */
bool sent_vectors_is_stored(const struct mtps_model *m, size_t input);

/* If a row's fields have a sent vector for the feature, makes it the feature's embedding in this row of the chunk.
 * ST_DATA for a bad vector. */
enum status sent_vectors_take(struct chunk *to, size_t feature, size_t row, const struct raw_field *fields,
                              struct error *err) MUST_USE;
/* Writes the mean[dim] of the feature's table. */
enum status sent_vectors_mean(const struct mtps_model *m, size_t feature, float *mean, struct error *err) MUST_USE;

/* ---- prepared keys and ONNX ---- */

/* Whether mtps_make_keys() and ONNX graphs represent this feature by the vector itself, as a dense one, and not by a
 * key. */
bool sent_vectors_takes_numbers(const struct mtps_model *m, size_t feature);
/* Returns the feature whose keys serve for this one too, in mtps_make_keys() and ONNX. A table of vectors needs no
 * keys of its own if a trained table is looked up by the same ones. Otherwise it is the feature itself. */
size_t sent_vectors_key_feature(const struct mtps_model *m, size_t feature);

/* Returns ST_DATA if a row sends a vector for a feature that mtps_make_keys() and ONNX represent only by its key. */
enum status sent_vectors_check_keys(const struct mtps_model *m, const struct raw_field *fields,
                                    struct error *err) MUST_USE;
/* Writes numbers[dim] for a vector feature: the vector that the row sends, or else one that converts to the stored
 * embedding row of `key`. */
enum status sent_vectors_show(const struct mtps_model *m, size_t feature, const struct raw_field *fields, uint64_t key,
                              float *numbers, struct error *err) MUST_USE;
/* Makes the vector `numbers`, as from sent_vectors_show(), the feature's embedding in a row of the chunk that has
 * its key already. */
enum status sent_vectors_take_numbers(struct chunk *to, size_t feature, size_t row, const float *numbers,
                                      struct error *err) MUST_USE;

#endif

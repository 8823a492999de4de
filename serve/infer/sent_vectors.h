/* Lets a request send an item's content vector, for example for an item that the bundle does not know yet. The
 * column that fills a table of vectors (data/feature/vector_tables.h) is therefore an optional input. The features
 * that look that table up by the side table's key then use the sent vector instead of the stored one, in that row of
 * the request only. */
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
/* Copies to mean[dim] the mean by which the feature's table of vectors was centred. */
enum status sent_vectors_mean(const struct mtps_model *m, size_t feature, float *mean, struct error *err) MUST_USE;

/* ---- prepared keys and ONNX ---- */

/* Whether mtps_make_keys() and ONNX graphs represent this feature by the vector itself, as a dense one, and not by a
 * key. */
bool sent_vectors_takes_numbers(const struct mtps_model *m, size_t feature);
/* Returns the feature whose keys this feature uses in mtps_make_keys() and in ONNX graphs. That is usually the
 * feature itself. But a feature on a table of vectors shares the keys of a feature that looks up a trained table by
 * the same ids. */
size_t sent_vectors_key_feature(const struct mtps_model *m, size_t feature);

/* Returns ST_DATA if a row sends a content vector that mtps_make_keys() cannot pass on. That is so for a feature
 * which that function and ONNX graphs represent by a key into the stored table, and not by numbers. */
enum status sent_vectors_check_keys(const struct mtps_model *m, const struct raw_field *fields,
                                    struct error *err) MUST_USE;
/* Writes numbers[dim] for a vector feature: the vector that the row sends, or else one that converts to the stored
 * embedding row of `key`. */
enum status sent_vectors_show(const struct mtps_model *m, size_t feature, const struct raw_field *fields, uint64_t key,
                              float *numbers, struct error *err) MUST_USE;
/* Sets the feature's embedding in one row of the chunk from the raw vector `numbers`, in the form that
 * sent_vectors_show() gives. The row must already have the feature's key. */
enum status sent_vectors_take_numbers(struct chunk *to, size_t feature, size_t row, const float *numbers,
                                      struct error *err) MUST_USE;

#endif

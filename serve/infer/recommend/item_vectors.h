/* Computes the retrieval vectors and biases of a model's items (items.h).
 *
 * An item's vector depends only on the weights of the item tower, and on the tower's inputs for that item: embedding
 * rows, one-hot values and numbers. Both are hashed, and a new version copies a vector from the previous version if
 * both hashes are unchanged. So any change of the tower's weights recomputes all vectors.
 *
 * If the tower reads a large table of vectors, its f32 outputs would take about as much memory again, and are not
 * kept. They only go into the int8 search index, and a request recomputes the few that it needs (item_source.h). A
 * new version then reuses the index of the trained items only if none of them has changed. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_ITEM_VECTORS_H
#define MTPS_SERVE_INFER_RECOMMEND_ITEM_VECTORS_H

#include "serve/infer/recommend/items.h"

/* Whether a model with this schema stores the vectors of its n items, or else recomputes those that a request needs.
 * The environment variable MTPS_ITEM_VECTORS may override the answer. */
bool item_vectors_are_kept(const struct schema *s, const struct model_tables *tables, size_t n, size_t width);

/* Computes the vectors of all items, and fills in their index, biases, hashes and `unfit`. If the version only adds
 * side table keys to an earlier one (x->earlier), it reads only the items in x->due. */
enum status item_vectors_compute(struct item_index *items, const struct items_work *work,
                                 const struct item_extension *x, struct error *err) MUST_USE;

#endif

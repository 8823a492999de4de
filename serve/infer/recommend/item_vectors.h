/* Computes the vectors and biases of a model's items (items.h).
 *
 * A vector depends only on the network of the item's side and on what that network reads of the
 * item: its embedding rows, levels and numbers. Both are hashed. So a new version takes a vector
 * from the version before it if both hashes are the same. Once the dense parameters of that side
 * have changed, all vectors are computed again.
 *
 * Vectors that would be a second copy of a large table of vectors are not kept. They only go into the index,
 * and a request computes the few that it needs (item_source.h). A new version then shares the whole index of
 * the trained items, or nothing. */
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

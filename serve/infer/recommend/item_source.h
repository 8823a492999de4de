/* Gives a request the vectors of items (items.h), whether the model keeps them or not. Those that it does
 * not keep are computed again, with the same bits. One thread owns a source. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_ITEM_SOURCE_H
#define MTPS_SERVE_INFER_RECOMMEND_ITEM_SOURCE_H

#include "serve/infer/recommend/items.h"
#include "serve/infer/row_parser.h"

/* A source of item vectors. The caller zeroes it, and sets the first two members. */
struct item_source {
    const struct item_index *items;
    struct mtps_scorer *asking; /* the request's scorer; computing vectors counts against its limit of work */
    /* Private: a separate scorer for computing item vectors. The request's own scorer cannot be used, because it
     * holds that request's time and events. */
    struct mtps_scorer *scorer;
    struct row_part part;
    struct mtps_value *row; /* [n_wide] an item's value for each input, optional ones included */
    float *vectors;         /* [CHUNK_ROWS, retrieval tasks, mtps_vector_width()] */
    struct arena arena;
};
void item_source_close(struct item_source *s);

/* Computes the dot products of a query with the vectors of n items, like scan_dots(). The items must have valid
 * features (item_index.n_unfit). It suits scan_query.dots. */
enum status item_source_dots(void *source, const float *query, const uint32_t *which, size_t n, float *out,
                             struct error *err) MUST_USE;
/* Gives an item's vector, which is valid until the next call. */
enum status item_source_vector(struct item_source *s, uint32_t item, const float **out, struct error *err) MUST_USE;

#endif

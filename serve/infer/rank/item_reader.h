/* Reads the features of many candidates that are sent as bare ids, one column at a time for all of them.
 *
 * It gives the same results as the row parser, by the same functions, in less than half the time. The cache misses
 * of the items' side table rows overlap, and a text that several items have, such as a category, is parsed once. It
 * leaves whatever is unusual to the row parser: counters, ids that are neither integers nor plain texts, and all
 * errors. */
#ifndef MTPS_SERVE_INFER_RANK_ITEM_READER_H
#define MTPS_SERVE_INFER_RANK_ITEM_READER_H

#include "serve/infer/rank/roles.h"

struct item_reader;

/* Creates the fast reader, which computes the features of many candidates at once, column by column. Its memory is
 * in the arena of `roles`. *out is NULL if this model's item features do not allow that, and must be parsed row by
 * row. */
enum status item_reader_create(struct roles *roles, const struct mtps_model *m, struct item_reader **out,
                               struct error *err) MUST_USE;

struct item_ids {
    const struct mtps_value *v[CHUNK_ROWS];
    size_t n;
    double time; /* the time at which dated side tables are read */
};

/* Fills the empty chunk with the items' features, and spans[n] with the period of request times in which each item's
 * features are valid. It uses the parser's fields as scratch. If it returns false, the chunk is empty. */
bool item_reader_fill(struct item_reader *r, struct row_parser *parser, const struct item_ids *ids, struct chunk *to,
                      struct valid_times *spans) MUST_USE;

#endif

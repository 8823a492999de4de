/* The columns of data frames as tensors of texts. Clients send such a column with the shape [n, 1],
 * which is also the shape of lists that are padded to one item. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_CELLS_H
#define MTPS_SERVE_HTTP_PROTOCOL_CELLS_H

#include "serve/http/protocol/ask.h"

/* Adapts a list input whose rows have one text each. A text stays as it is, and so is split as in a file, unless the
 * model has learnt all of it as one item, as it may have learnt "New York". Such an item becomes a list of one, and
 * a missing value becomes an empty list. */
enum ask_status cells_wrap_items(struct ask *a, size_t input, struct error *err) MUST_USE;

/* Decodes an input whose rows have one text of JSON each, in place. MLServer writes a column in this way if it has a
 * list or a missing value. */
enum ask_status cells_decode_json(struct ask *a, size_t input, struct error *err) MUST_USE;

#endif

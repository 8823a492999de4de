/* The columns of data frames as tensors of texts. Clients send such a column with the shape [n, 1],
 * which is also the shape of lists that are padded to one item. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_CELLS_H
#define MTPS_SERVE_HTTP_PROTOCOL_CELLS_H

#include "serve/http/protocol/ask.h"

/* Adapts a list feature's input when each row has a single text. The text is normally left to be split into items,
 * as in a file. But if the model knows the whole text as one item, such as "New York", it becomes a list of that
 * item. A missing value becomes an empty list. */
enum ask_status cells_wrap_items(struct ask *a, size_t input, struct error *err) MUST_USE;

/* Decodes an input whose rows have one text of JSON each, in place. MLServer writes a column in this way if it has a
 * list or a missing value. */
enum ask_status cells_decode_json(struct ask *a, size_t input, struct error *err) MUST_USE;

#endif

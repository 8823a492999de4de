/* Decodes request inputs that a client has made from the columns of a data frame. Such a column arrives as a tensor
 * of texts with the shape [n, 1]. That is ambiguous, because n lists of one item each have the same shape. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_CELLS_H
#define MTPS_SERVE_HTTP_PROTOCOL_CELLS_H

#include "serve/http/protocol/ask.h"

/* Resolves the input of a list feature that a request sends as one text for each row. Normally such a text is later
 * split into items, as a cell of a file would be. But if the model knows the whole text as one item, such as "New
 * York", it is replaced by a list of just that item. A missing value is replaced by an empty list. */
enum ask_status cells_wrap_items(struct ask *a, size_t input, struct error *err) MUST_USE;

/* Decodes an input whose rows have one text of JSON each, in place. MLServer writes a column in this way if it has a
 * list or a missing value. */
enum ask_status cells_decode_json(struct ask *a, size_t input, struct error *err) MUST_USE;

#endif

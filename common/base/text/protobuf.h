/* Writes the binary form of protocol buffers, for ONNX graphs and TensorBoard events.
 * Each call appends one field to a message. A failed allocation shows in b->failed. */
#ifndef MTPS_BASE_TEXT_PROTOBUF_H
#define MTPS_BASE_TEXT_PROTOBUF_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"

void protobuf_int(struct buffer *b, unsigned field, uint64_t v);
void protobuf_float(struct buffer *b, unsigned field, float v);
void protobuf_double(struct buffer *b, unsigned field, double v);
void protobuf_bytes(struct buffer *b, unsigned field, const void *v, size_t n);
void protobuf_text(struct buffer *b, unsigned field, const char *v);

/* Appends a nested message and closes its buffer. */
void protobuf_message(struct buffer *b, unsigned field, struct buffer *nested);

/* The head of a field of n bytes, for contents that the caller writes itself. */
void protobuf_length(struct buffer *b, unsigned field, uint64_t n);

#endif

/* The SHA-256 of bytes that come piece by piece. One thread at a time may use a stream. */
#ifndef MTPS_COMMON_STORE_SHA256_STREAM_H
#define MTPS_COMMON_STORE_SHA256_STREAM_H

#include "common/store/sha256.h"

struct sha256_stream;
/* Begins a hash. `name` is for messages, and is borrowed. */
enum status sha256_stream_create(const char *name, struct sha256_stream **out, struct error *err) MUST_USE;
enum status sha256_stream_add(struct sha256_stream *s, const void *data, size_t bytes, struct error *err) MUST_USE;
enum status sha256_stream_finish(struct sha256_stream *s, char hex[SHA256_HEX], struct error *err) MUST_USE;
void sha256_stream_destroy(struct sha256_stream *s);

#endif

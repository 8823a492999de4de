/* The size of a chunk of activations (chunk.h), for estimates. */
#ifndef MTPS_MODEL_CHUNK_BYTES_H
#define MTPS_MODEL_CHUNK_BYTES_H

#include "model/net.h"

/* The bytes of activations and scratch space that level_chunk_create() allocates. */
uint64_t level_chunk_bytes(const struct net *net, bool backward, size_t rows);

#endif

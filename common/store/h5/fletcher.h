/* The Fletcher32 checksum that HDF5 stores after a chunk. The library computes it one
 * word at a time, under its global lock; this version is vectorised. Internal to
 * common/store. */
#ifndef MTPS_STORE_H5_FLETCHER_H
#define MTPS_STORE_H5_FLETCHER_H

#include <stddef.h>
#include <stdint.h>

uint32_t fletcher32(const void *bytes, size_t n);

#endif

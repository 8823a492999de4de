/* Compresses the records that counters are computed from, losslessly, for temporary files and messages. A *record*
 * is a series of 64-bit words, the first of which is its size in bytes. Successive records share many words, so they
 * shrink to less than half. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PACKING_H
#define MTPS_DATA_COUNTERS_FINISHED_PACKING_H

#include "common/base/containers/buffer.h"
#include "common/base/text/text.h"

/* Returns where to cut off the first `least` bytes of the records without splitting one: the first boundary between
 * records at or after `least`, or else their end. */
size_t records_reaching(struct text records, size_t least);

/* Compresses records, and appends the result, a multiple of 8 bytes, to `out`. The records must be aligned to 8
 * bytes. */
void records_pack(struct text records, struct buffer *out);
/* Unpacks n bytes of records from the trusted output of records_pack(). `out` is aligned to 8. */
void records_unpack(const void *packed, void *out, size_t n);

#endif

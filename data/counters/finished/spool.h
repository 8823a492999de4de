/* A *spool* holds numbered, append-only byte buffers, called *bins*, within a limit on memory. When that is reached,
 * it moves one bin after another to a temporary file (common/base/os/spill_file.h). A bin is therefore read back in
 * pieces, called *chunks*. A chunk never splits a record or, in a spool without records, the bytes of one
 * spool_add().
 *
 * While nobody adds to a spool, any number of threads may read it. A thread may then also load or drop a bin that no
 * other thread reads. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_SPOOL_H
#define MTPS_DATA_COUNTERS_FINISHED_SPOOL_H

#include <stdint.h>

#include "common/base/containers/buffer.h"
#include "common/base/text/text.h"

/* Bins of bytes that spill to disk when their memory is used up. Set the first three members, and zero the rest. */
struct spool {
    uint64_t memory;  /* bytes that the bins may take */
    const char *dir;  /* the fallback folder of the temporary files; borrowed */
    bool has_records; /* the bins hold records, which are compressed on disk (packing.h) */
    bool is_shared;
    struct spool_bin *bins;
    size_t n_bins, max_bins;
    size_t turn; /* the round-robin counter that chooses the next bin to write to disk */
    uint64_t used;
    struct spill_file *files;
    size_t n_files;
};
/* Frees a spool, and leaves it empty and no longer shared between threads. */
void spool_close(struct spool *s);

/* Prepares an empty spool so that up to n_threads threads can call spool_add() at the same time. They may then add
 * only to bins below n_bins. */
enum status spool_share(struct spool *s, size_t n_bins, size_t n_threads, struct error *err) MUST_USE;

/* Appends n bytes to the spool's buffer with the number `bin`. A bin that does not exist yet is created, except
 * after spool_share(), which fixes the number of bins. */
enum status spool_add(struct spool *s, size_t bin, const void *bytes, size_t n, struct error *err) MUST_USE;
/* Empties a bin. Its part of the file is not used again. */
void spool_drop(struct spool *s, size_t bin);

uint64_t spool_bytes(const struct spool *s, size_t bin);
size_t spool_n_chunks(const struct spool *s, size_t bin);
uint64_t spool_chunk_bytes(const struct spool *s, size_t bin, size_t chunk);

/* Read one chunk of a bin, or the whole bin. The bytes lie in the spool or in `room`, and are aligned to 8. */
enum status spool_read_chunk(const struct spool *s, size_t bin, size_t chunk, struct buffer *room, struct text *out,
                             struct error *err) MUST_USE;
enum status spool_read(const struct spool *s, size_t bin, struct buffer *room, struct text *out,
                       struct error *err) MUST_USE;
/* Loads a bin from disk into memory, for a caller that will read it several times. That memory does not count
 * against the spool's limit. */
enum status spool_load(struct spool *s, size_t bin, struct error *err) MUST_USE;

#endif

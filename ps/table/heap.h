/* Memory for the tables of one shard. Look-ups in a large table go to random addresses, so
 * with small pages each costs a walk of the page tables. A heap packs the many small blocks
 * of rows and parts of indexes into a few chunks, which lie on huge pages once the heap is
 * large. The thread that grows a table touches its pages first, which places them on that
 * thread's NUMA node.
 *
 * One thread at a time may use a heap. */
#ifndef MTPS_PS_TABLE_HEAP_H
#define MTPS_PS_TABLE_HEAP_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/compiler.h"

enum { HEAP_BINS = 128 };

/* A zeroed struct is an empty heap. It holds no memory once all its blocks are freed,
 * except for what heap_reserve() took. */
struct heap {
    struct heap_block *bins[HEAP_BINS]; /* free blocks by size, four bins for each doubling */
    size_t bytes;                       /* of all chunks */
    size_t used;                        /* bytes of the blocks in use */
};

/* A 64-byte aligned, uninitialised block, or NULL when out of memory. */
void *heap_alloc(struct heap *h, size_t bytes) MUST_USE;
/* Frees a block. NULL is fine. */
void heap_free(struct heap *h, void *memory);
/* Faults in the pages for the next blocks of so many bytes, up to 32 MiB, ahead of their use. It does nothing to a
 * heap without huge pages, and stops when memory is short. */
void heap_reserve(struct heap *h, size_t bytes);
/* Frees the memory that heap_reserve() has left in a heap. All of its blocks must have been freed. */
void heap_close(struct heap *h);
/* Gives the whole pages within these bytes of a block back to the system. They stay part of the
 * block, but lose their contents. */
void heap_release(void *memory, size_t bytes);

#endif

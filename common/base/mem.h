/* All allocation goes through here, so that tests can count it and make call
 * number k fail. Blocks are 64-byte aligned. Thread-safe. */
#ifndef MTPS_BASE_MEM_H
#define MTPS_BASE_MEM_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

/* NULL when out of memory or when n * size overflows. A zero-byte request gives
 * a valid pointer. Free with mem_free (NULL is fine). */
void *mem_alloc(size_t bytes) MUST_USE;
void *mem_array(size_t n, size_t size) MUST_USE;  /* uninitialised */
void *mem_zeroed(size_t n, size_t size) MUST_USE; /* all bits zero */
/* Grows or shrinks to n * size bytes keeping the contents; on NULL the old
 * block stays valid. */
void *mem_resize(void *block, size_t n, size_t size) MUST_USE;
char *mem_strdup(const char *s) MUST_USE;
char *mem_strndup(const char *s, size_t n) MUST_USE; /* copies n bytes and ends with 0 */
void mem_free(void *block);
/* Ask for large pages where the block is so big that it is worth it: for memory that is used at
 * random, or at once. Before its first use. */
void mem_large(void *block, size_t bytes);
/* mem_zeroed for the few blocks that every step goes through: from 1 MiB on they lie on large
 * pages, which adds up to 1 MiB. */
void *mem_hot(size_t n, size_t size) MUST_USE;
/* mem_hot without the zeros. The thread that first writes to a page places it on its own NUMA
 * node. */
void *mem_huge(size_t n, size_t size) MUST_USE;
enum { MEM_HUGE_PAGE = 2 << 20 };

/* Says "out of memory: WHAT: N bytes" and gives ST_NOMEM. */
enum status mem_error(struct error *err, const char *what, size_t bytes);

/* Test hooks. mem_calls: allocations (and resizes) so far in this process.
 * mem_fail_at(k): the k-th call from now fails, once; 0 switches it off.
 * mem_live_bytes: bytes now allocated. */
uint64_t mem_calls(void);
void mem_fail_at(uint64_t k);
uint64_t mem_live_bytes(void);

/* An arena owns memory with one lifetime and frees it at once. It is not thread-safe. A zeroed
 * struct is an empty arena, which arena_close() ends; arena_create() makes one on the heap.
 *
 * A failure is remembered, so an object with many arrays takes them all and asks once:
 *
 *   ARENA_ARRAY(&t->arena, t->sums, n_tasks);
 *   ARENA_ARRAY(&t->arena, t->keys, n_keys);
 *   TRY(arena_status(&t->arena, "the trainer", err)); */
struct arena {
    struct arena_chunk *head; /* small objects share chunks */
    void **blocks;            /* [n_blocks] allocations of their own */
    size_t n_blocks, capacity;
    size_t failed_bytes; /* of the first request that failed; 0: none has */
};
void arena_close(struct arena *a);
/* ST_NOMEM, naming `what`, when any request so far has failed. */
enum status arena_status(const struct arena *a, const char *what, struct error *err) MUST_USE;
/* Owns a block from mem_array(n, size) or its relatives, and gives it back. NULL is a failure. */
void *arena_own(struct arena *a, void *block, size_t n, size_t size);
/* v = n zeroed elements, 64-byte aligned and on cache lines of their own, or NULL. */
#define ARENA_ARRAY(a, v, n) ARENA_WITH(mem_zeroed, a, v, n)
/* The same from another allocator: mem_array (uninitialised) or mem_hot. */
#define ARENA_WITH(allocate, a, v, n) \
    ((v) = arena_own(a, allocate(n, sizeof *(v)), n, sizeof *(v))) // NOLINT(bugprone-sizeof-expression)

/* Small objects (strings, parsed trees) come back zeroed and 16-byte aligned. */
enum status arena_create(struct arena **out, struct error *err) MUST_USE;
void arena_destroy(struct arena *a);
void *arena_take(struct arena *a, size_t n, size_t size) MUST_USE; /* NULL when out of memory */
char *arena_strdup(struct arena *a, const char *s) MUST_USE;
char *arena_strndup(struct arena *a, const char *s, size_t n) MUST_USE;
char *arena_printf(struct arena *a, const char *fmt, ...) PRINTF_LIKE(2, 3) MUST_USE;

#endif

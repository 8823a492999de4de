/* Arrays that grow. The caller keeps the pointer, the count and the capacity, all zero at
 * first, and frees the pointer with mem_free():
 *
 *   struct host *host = ARRAY_PUSH(h->v, h->n, h->capacity);
 *   if (!host) return mem_error(err, "hosts", sizeof *host);
 *
 * Capacity at least doubles, so appending takes constant time on average. After a failure
 * the array and its capacity are unchanged. The macros evaluate their arguments more than
 * once; count and capacity are size_t variables. */
#ifndef MTPS_BASE_CONTAINERS_ARRAY_H
#define MTPS_BASE_CONTAINERS_ARRAY_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/mem.h"

// NOLINTBEGIN(bugprone-sizeof-expression): elements may be pointers

/* Makes the capacity at least n elements. False when memory is short. */
#define ARRAY_RESERVE(v, capacity, n) ((n) <= (capacity) || array_grow(&(v), &(capacity), (n), sizeof *(v)))

/* Makes the capacity at least n elements. Gives ST_OK, or ST_NOMEM with a message that names `what`. */
#define ARRAY_NEED(v, capacity, n, what, err)                                                                          \
    (ARRAY_RESERVE(v, capacity, n) ? ST_OK : mem_error(err, what, (n) * sizeof *(v)))

/* Appends an uninitialised element and gives its address; NULL when memory is short. */
#define ARRAY_PUSH(v, n, capacity) (ARRAY_RESERVE(v, capacity, (n) + 1) ? &(v)[(n)++] : NULL)

/* Resizes to exactly n elements, for several arrays that share one capacity. False when
 * memory is short. */
#define ARRAY_RESIZE(v, n) array_resize(&(v), (n), sizeof *(v))

// NOLINTEND(bugprone-sizeof-expression)

/* The capacity that follows `capacity` when n elements are needed. */
size_t array_next_capacity(size_t capacity, size_t n);

/* Reallocates an array for the macros of this file. `array` is the address of the array's pointer. */
bool array_grow(void *array, size_t *capacity, size_t n, size_t size) MUST_USE;
bool array_resize(void *array, size_t n, size_t size) MUST_USE;

#endif

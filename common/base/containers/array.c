#include "common/base/containers/array.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

enum { FIRST_CAPACITY = 16 };

size_t array_next_capacity(size_t capacity, size_t n)
{
    size_t doubled = capacity > SIZE_MAX / 2 ? SIZE_MAX : 2 * capacity;
    if (doubled < FIRST_CAPACITY) doubled = FIRST_CAPACITY;
    return n > doubled ? n : doubled;
}

bool array_resize(void *array, size_t n, size_t size)
{
    /* The pointer may have any object type, so it is copied and not cast. */
    void *block;
    memcpy(&block, array, sizeof block);
    block = mem_resize(block, n, size);
    if (block) memcpy(array, &block, sizeof block);
    return block != NULL;
}

bool array_grow(void *array, size_t *capacity, size_t n, size_t size)
{
    assert(n > *capacity);
    size_t next = array_next_capacity(*capacity, n);
    if (!array_resize(array, next, size)) return false;
    *capacity = next;
    return true;
}

/* The memory of the emulated card. It is mapped only while operations run, so the host faults if it touches it. Blocks
 * lie apart and begin as NaNs, and no address is given out twice.
 *
 * To find races, it remembers the last operation that has written each pair of bytes, and the last that has read it. */
#ifndef MTPS_EMULATOR_MEMORY_H
#define MTPS_EMULATOR_MEMORY_H

#include <stdbool.h>
#include <stddef.h>

#include "tests/gpu/emulator/module_abi.h"

enum { POISON = 0xff }; /* bytes that are a NaN in every type */

void memory_start(void);
void memory_unlock(void);
void memory_lock(void);

/* NULL if the card is full. */
void *memory_allocate(size_t bytes);
/* False unless a block begins there. */
bool memory_free(void *at);
size_t memory_used(void);

/* Tell whether an address is the card's, even outside its blocks, and whether a range lies in one block. */
bool memory_is_of_card(const void *at);
bool memory_holds(const void *at, size_t bytes);

/* The running operation must announce each access, with its ACCESS_ bits. False after a violation. */
bool memory_access(const void *at, size_t bytes, unsigned how);

#endif

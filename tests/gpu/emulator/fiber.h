/* Switches between stacks without a system call, on x86-64 and aarch64. A fiber that is not running is its saved stack
 * pointer. */
#ifndef MTPS_EMULATOR_FIBER_H
#define MTPS_EMULATOR_FIBER_H

/* A fiber that will call `start`, which must not return. The stack ends at `top`, a multiple of 16. */
void *fiber_create(void *top, void (*start)(void));

/* Saves the running fiber in *from, and continues another. */
void fiber_switch(void **from, void *to);

#endif

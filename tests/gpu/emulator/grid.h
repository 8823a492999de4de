/* Runs a kernel. Its blocks run one after the other in a drawn order, and so do the threads of a block. A thread runs
 * until it ends or waits at a barrier or a shuffle, and sometimes it lets others go first at an atomic access. */
#ifndef MTPS_EMULATOR_GRID_H
#define MTPS_EMULATOR_GRID_H

#include "tests/gpu/emulator/module_abi.h"

enum { MOST_THREADS = 1024, WARP = 32, MOST_ARGUMENT_BYTES = 4096 };

/* Gives a module that has been loaded the card's functions. */
void grid_connect(struct emulated_module *m);

void grid_run(const struct emulated_kernel *kernel, uint32_t blocks, const void *arguments);

#endif

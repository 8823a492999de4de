/* How many runs of a comparison fit into memory. A run's embedding tables grow while it trains, so
 * its size is measured again and again, and not estimated. */
#ifndef MTPS_CLI_COMPARE_COMPARE_MEMORY_H
#define MTPS_CLI_COMPARE_COMPARE_MEMORY_H

#include <stddef.h>
#include <stdint.h>

/* The measured memory of a comparison's runs and of the machine, in bytes. */
struct runs_memory {
    uint64_t at_start, free;  /* memory available before the first run (0: unknown), and now */
    uint64_t working, paused; /* memory that running and paused trainings hold now */
    uint64_t largest;         /* the most that any run has held so far */
};

/* Returns the bytes that the running trainings of a comparison may hold together. */
uint64_t runs_memory_limit(const struct runs_memory *m);
/* Returns how many runs fit into memory at once, from 1 to `most`, if each is as large as the largest so far. */
size_t runs_memory_jobs(const struct runs_memory *m, size_t most);
/* Returns for how many milliseconds the runs' memory may go unmeasured. In that time, trainings on `cores` cores
 * cannot grow enough to use up the free memory. */
int runs_memory_safe_ms(const struct runs_memory *m, size_t cores);

#endif

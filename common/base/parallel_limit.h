/* A limit for the loops of parallel.h that ask for all cores. It holds for the whole process,
 * because the libraries that run such loops do not know the configuration. */
#ifndef MTPS_BASE_PARALLEL_LIMIT_H
#define MTPS_BASE_PARALLEL_LIMIT_H

#include <stddef.h>

/* Limits the threads of loops that ask for all cores; 0 means no limit. A loop that asks for a number of threads
 * still gets that number. */
void parallel_set_limit(size_t threads);

#endif

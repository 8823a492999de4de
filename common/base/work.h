/* Tells whether the background threads of this process are working, so that a rank whose main thread waits for them
 * is not taken for a hung one. The measure is their CPU time, which grows as long as their file system calls return,
 * and stands still while one hangs.
 *
 * A thread started through background.h is included automatically. Any thread may call these functions. */
#ifndef MTPS_BASE_WORK_H
#define MTPS_BASE_WORK_H

#include <stdint.h>

/* Returns the CPU nanoseconds that the background threads have used so far, including those that have ended. */
uint64_t work_done_ns(void);

/* Adds the calling thread's CPU time to work_done_ns() from now on. The thread must call work_stop_counting() before
 * it ends. */
void work_start_counting(void);
/* Stops adding the calling thread's CPU time to work_done_ns(). An idle thread that wakes by the clock must call
 * this first, or its CPU time would hide every hang. */
void work_stop_counting(void);

#endif

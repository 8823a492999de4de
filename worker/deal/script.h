/* Fixes the proportions in which the workers divide the lanes, which otherwise follow their measured speeds. The
 * leader reads them from the environment variable MTPS_LANE_SHARES:
 *
 *   1                    All workers have the same share, and no lane ever moves.
 *   3,1/20:0,1/35:1      Two workers have 3 : 1 at first, 0 : 1 from step 20 on, and equal shares from step 35 on.
 *
 * If there are more workers than numbers, the numbers repeat. If every worker gets 0, all have equal shares. */
#ifndef MTPS_WORKER_DEAL_SCRIPT_H
#define MTPS_WORKER_DEAL_SCRIPT_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

#define DEAL_SCRIPT_VARIABLE "MTPS_LANE_SHARES"

/* Reads from a value of MTPS_LANE_SHARES the workers' shares[n_workers] of the lanes at a step. *next is the step at
 * which they change, or UINT64_MAX. A malformed text gives ST_USAGE at any step. */
enum status deal_script_read(const char *text, uint64_t step, size_t n_workers, size_t *shares, uint64_t *next,
                             struct error *err) MUST_USE;

#endif

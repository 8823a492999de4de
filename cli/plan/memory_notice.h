/* Lets a command that opens a checkpoint or a bundle say how much memory it needs, before it takes that memory
 * (docs/spec/cluster-rules.md#memory-of-other-commands).
 *
 * The limit of a plan covers only training, whose tables may lie on many hosts. Neither a checkpoint nor a bundle
 * records that limit, so a command speaks once it may exceed the least one that any plan gives. */
#ifndef MTPS_CLI_PLAN_MEMORY_NOTICE_H
#define MTPS_CLI_PLAN_MEMORY_NOTICE_H

#include <stdint.h>

/* A memory_listener (common/base/os/memory_use.h). It logs a line if the process will hold more than it has said so
 * far. That line is a warning if the host or the control group lacks the memory. */
void memory_notice(uint64_t bytes, const char *what, const char *path);
/* Like memory_notice(), but ignores allocations whose `what` is not given. In `mtps serve` these are requests, which
 * have their own limit. */
void memory_notice_named(uint64_t bytes, const char *what, const char *path);
/* Like memory_notice_named(), for a training. Its unnamed allocations are tables and buffers, which `mtps plan`
 * covers. */
void memory_notice_in_training(uint64_t bytes, const char *what, const char *path);

#endif

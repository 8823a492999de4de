/* Lets a command that opens a checkpoint or a bundle log how much memory it needs, before it allocates that
 * (docs/spec/cluster-rules.md#memory-of-other-commands).
 *
 * The memory limit that `mtps plan` advises covers only training, whose tables may be spread over many hosts, so
 * such a command may be killed under it. The command cannot know that limit. So it logs its need once that may
 * exceed the smallest limit that `mtps plan` ever advises. */
#ifndef MTPS_CLI_PLAN_MEMORY_NOTICE_H
#define MTPS_CLI_PLAN_MEMORY_NOTICE_H

#include <stdint.h>

/* A memory_listener (common/base/os/memory_use.h). It logs a line if the process will hold more than it has said so
 * far. That line is a warning if the host or the control group lacks the memory. */
void memory_notice(uint64_t bytes, const char *what, const char *path);
/* Like memory_notice(), but ignores allocations whose `what` is not given. In `mtps serve` these are requests, which
 * have their own limit. */
void memory_notice_named(uint64_t bytes, const char *what, const char *path);
/* The memory listener for a training. Like memory_notice_named(), it ignores allocations without a `what`: here
 * those are the tables and buffers, which `mtps plan` already covers. */
void memory_notice_in_training(uint64_t bytes, const char *what, const char *path);

#endif

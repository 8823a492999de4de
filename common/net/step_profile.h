/* If MTPS_PROFILE names a folder, each rank appends one line of JSON for each step to a file
 * there. It has the processor time of the rank's threads, which tells what limits a step even on a
 * machine with fewer cores than threads (docs/internals/step.md). At its end, each process also
 * appends its whole account (common/base/cpu_account.h) to HOST.processes.
 *
 * A profile only observes: a failure gives a warning, and training goes on. */
#ifndef MTPS_NET_STEP_PROFILE_H
#define MTPS_NET_STEP_PROFILE_H

#include "common/base/threads.h"
#include "common/net/transport.h"

struct step_profile;

/* Opens a rank's profile, the file ROLE-INDEX.jsonl. Gives NULL without MTPS_PROFILE, which the other functions
 * accept. The threads and the transport, which may be NULL, are borrowed. */
struct step_profile *step_profile_open(const char *role, size_t index, struct threads *threads, struct transport *net);
/* Writes what the rank has done since the previous call. */
void step_profile_write(struct step_profile *p, uint64_t step);
void step_profile_close(struct step_profile *p);

/* Begin and write the account of the whole process's processor time. Call them at its start and its end. */
void step_profile_begin_process(void);
void step_profile_end_process(const char *command);

#endif

/* Shows the progress of a phase once it has proved long, so that a short one stays silent. */
#ifndef MTPS_BASE_PHASE_H
#define MTPS_BASE_PHASE_H

#include <stdint.h>

enum { PHASE_EVERY_S = 5 };

struct phase {
    const char *topic, *what; /* the log lines' topic, and the phase's description in them; borrowed */
    uint64_t total;           /* all of the work, in any unit; 0 keeps the phase silent */
    double began, told;
};

struct phase phase_begin(const char *topic, const char *what, uint64_t total);
/* Logs "WHAT  40%  2 min left" if that is due. It reads the clock, so call it for a block of rows and
 * not for each row, from one thread at a time. */
void phase_tell(struct phase *p, uint64_t done);

#endif

/* Passes on what a job prints to stderr, and keeps why it says that it failed. */
#ifndef MTPS_CLI_LAUNCH_STDERR_RELAY_H
#define MTPS_CLI_LAUNCH_STDERR_RELAY_H

#include <stddef.h>

enum { HEARD_SIZE = 600 };

struct hearing {
    int from, to; /* descriptors: a pipe that does not block, and stderr */
    char line[HEARD_SIZE];
    size_t n;
    char error[HEARD_SIZE]; /* the last line that began with "error: ", without that */
};

/* For so long, or (0) as long as there is something. What `to` does not take yet waits in the
 * pipe. */
void hear(struct hearing *h, int ms);

#endif

/* The parts of an imported model that the draft lacks. The draft lists them among all settings that
 * were not imported, but they change the results, so the terminal shows them too. */
#ifndef MTPS_CLI_INIT_IMPORT_LOST_PARTS_H
#define MTPS_CLI_INIT_IMPORT_LOST_PARTS_H

#include "cli/init/guess.h"

/* Does what guess_unsupported() does, and remembers the part. The name may be NULL. */
void import_lose(struct guess *g, const char *what, const char *name, const char *why);

/* Logs a warning for each reason, with the parts that it applies to. */
void import_tell_lost(const struct guess *g);

#endif

/* Changes to a run's stored configuration, for a command that runs later or in another folder. */
#ifndef MTPS_CLI_JOB_STORED_STORED_KEYS_H
#define MTPS_CLI_JOB_STORED_STORED_KEYS_H

#include "cli/job/stored/key_changes.h"

/* Makes the relative patterns of all sources start at `folder`, and likewise the scripts of their commands. */
void stored_keys_anchor_sources(const struct settings *s, const char *folder, struct key_changes *out);
/* Appends keys that resolve the relative paths from the command line against `folder`, so that they keep their
 * meaning after a change of the working folder. */
void stored_keys_anchor_typed(const struct settings *s, const char *folder, struct key_changes *out);

/* A stored configuration has the fixed time that its run has computed for each newest() in a row filter. This
 * appends to `out` the changes that make a later run compute these cutoffs again, from its own files. */
void stored_keys_unresolve(const struct settings *s, struct key_changes *out);

#endif

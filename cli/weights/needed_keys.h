/* The keys that a search of weights needs, and that a draft may lack. */
#ifndef MTPS_CLI_WEIGHTS_NEEDED_KEYS_H
#define MTPS_CLI_WEIGHTS_NEEDED_KEYS_H

#include "cli/hints/valid_rows.h"
#include "cli/weights/goal.h"

/* Gives ST_USAGE for the first key that the search needs and lacks. Where it can, the hint has a command that
 * supplies all of them. */
enum status needed_keys_check(struct model_command command, const char *checkpoint, const struct goal_args *goal,
                              const struct settings *s, struct error *err) MUST_USE;

#endif

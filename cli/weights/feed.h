/* `mtps weights` for a feed. Its rows are all positive, so there is no GAUC to search by. The weights are
 * fitted on whole lists instead (serve/score/blend/blend_fit.h). */
#ifndef MTPS_CLI_WEIGHTS_FEED_H
#define MTPS_CLI_WEIGHTS_FEED_H

#include "cli/job/scoring.h"
#include "cli/weights/goal.h"

/* Whether the goal is a retrieval task, or the model has no other kind. Without a goal, it is the first one. */
bool weights_are_of_feed(const struct goal_args *goal, const struct settings *s);

/* Fits a feed's weights, and returns the command's exit code. `s` and `ckpt` are what scoring_settings() has found. */
int weights_fit_feed(const struct scoring_args *scoring, const struct goal_args *goal, struct settings *s,
                     const char *ckpt);

#endif

/* `mtps weights` for a retrieval task. Its rows are all positive, so there is no GAUC for a search to maximise. The
 * named score's weights are instead fitted on each user's list of candidates (serve/score/blend/blend_fit.h). */
#ifndef MTPS_CLI_WEIGHTS_FEED_H
#define MTPS_CLI_WEIGHTS_FEED_H

#include "cli/job/scoring.h"
#include "cli/weights/goal.h"

/* Whether `mtps weights` fits the weights for a feed: the goal names a retrieval task, or the model has no ranking
 * task. Without a goal, the first retrieval task is used. */
bool weights_are_of_feed(const struct goal_args *goal, const struct settings *s);

/* Fits a feed's weights, and returns the command's exit code. `s` and `ckpt` are what scoring_settings() has found. */
int weights_fit_feed(const struct scoring_args *scoring, const struct goal_args *goal, struct settings *s,
                     const char *ckpt);

#endif

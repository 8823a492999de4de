/* Measures what scoring costs, on the first training rows and with an untrained model. */
#ifndef MTPS_CLI_PLAN_SCORING_TRIAL_H
#define MTPS_CLI_PLAN_SCORING_TRIAL_H

#include "cli/plan/step_model.h"
#include "worker/session/session.h"

/* Measures the cost of scoring, except out->byte_s, for a worker with so many threads. The measurement itself uses
 * one thread. The settings are the session's, and must have a ranking task. */
enum status scoring_trial(struct session *session, struct settings *settings, size_t threads, struct scoring_cost *out,
                          struct error *err) MUST_USE;

#endif

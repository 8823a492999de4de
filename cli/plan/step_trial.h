/* Measures the cost of a step on this machine for step_model.h, by training for about
 * a second. */
#ifndef MTPS_CLI_PLAN_STEP_TRIAL_H
#define MTPS_CLI_PLAN_STEP_TRIAL_H

#include "cli/plan/step_model.h"
#include "worker/session/session.h"

/* Trains one host's lanes against a temporary server. It uses a thread for each
 * planned core. If this process has fewer cores, the time of a step is its critical path
 * (worker/bench/bench_phases.h). Call it after
 * session_model(), with the session's settings. */
enum status step_trial(struct session *session, struct settings *settings,
                       const struct step_setup *setup, struct step_cost *out,
                       struct error *err) MUST_USE;

#endif

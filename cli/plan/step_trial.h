/* What a step costs on this machine, for step_model.h: about a second of real steps. */
#ifndef MTPS_CLI_PLAN_STEP_TRIAL_H
#define MTPS_CLI_PLAN_STEP_TRIAL_H

#include "cli/plan/step_model.h"
#include "worker/session/session.h"

/* Trains the lanes of one host with a server of its own that is gone afterwards, on as many of the
 * host's cores as this process has: they share caches and memory. After session_model; settings are
 * the session's. */
enum status step_trial(struct session *session, struct settings *settings,
                       const struct step_setup *setup, struct step_cost *out,
                       struct error *err) MUST_USE;

#endif

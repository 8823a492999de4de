/* Measures the cost of a step on this machine for step_model.h, by training some steps. */
#ifndef MTPS_CLI_PLAN_STEP_TRIAL_H
#define MTPS_CLI_PLAN_STEP_TRIAL_H

#include "cli/plan/step_model.h"
#include "common/config/shape.h"
#include "worker/session/session.h"

struct step_trial_spec {
    const struct session *session; /* a session whose model has been built */
    struct settings *settings;     /* the session's; their batch settings are changed during the measurement */
    struct run_shape shape;
    size_t hosts, threads;
};

struct step_trial {
    struct step_cost cost;       /* the measured cost of a step; byte_s is not set */
    uint64_t steps, fresh_steps; /* all steps, and those without staleness, of a run with these batch settings */
};

/* Measures a step by training the lanes of the busiest host against a temporary server, with all of that host's
 * threads. The time of a step is its critical path (worker/bench/bench_phases.h), so this machine may have fewer
 * cores. */
enum status step_trial(const struct step_trial_spec *spec, struct step_trial *out, struct error *err) MUST_USE;
/* Measures the seconds for copying a byte, which is step_cost.byte_s. */
enum status step_trial_copies(double *byte_s, struct error *err) MUST_USE;

#endif

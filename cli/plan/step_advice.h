/* Settings that make a job faster by step_model.h, for `mtps plan`. */
#ifndef MTPS_CLI_PLAN_STEP_ADVICE_H
#define MTPS_CLI_PLAN_STEP_ADVICE_H

#include <jansson.h>
#include <stdint.h>

#include "cli/plan/step_model.h"

enum { STEP_ADVICE_FEWEST_STEPS = 1000 };

/* The job as configured, then changes that build on each other, each a tenth faster at least.
 * Those that cost the model least come first: servers, wire, staleness, batch. */
struct step_advice {
    struct step_option {
        char set[64]; /* KEY=VALUE; empty for the first */
        struct step_time time;
        double rows_per_s;
    } options[5];
    size_t n;
    double one_host; /* rows a second of the configured job on one of the hosts */
};

/* steps: of the whole training. One of fewer than the fewest loses too much by late updates, and no
 * larger batch is advised that would leave fewer. */
struct step_advice step_advice(struct step_cost cost, struct step_setup setup,
                               size_t batch, uint64_t steps);

void step_advice_print(const struct step_advice *a);
/* [{"set", "compute_ms", "serve_ms", "copy_ms", "wire_ms", "step_ms", "rows_per_s"}]; new reference. */
json_t *step_advice_json(const struct step_advice *a);

#endif

/* Finds settings that make a job faster according to step_model.h, for `mtps plan`. */
#ifndef MTPS_CLI_PLAN_STEP_ADVICE_H
#define MTPS_CLI_PLAN_STEP_ADVICE_H

#include <jansson.h>
#include <stdint.h>

#include "cli/plan/step_model.h"

enum { STEP_ADVICE_MIN_STALE_STEPS = 1000 };

/* The job as configured, followed by cumulative changes that each make it at least 10
 * % faster. Changes that affect the model least come first: servers, wire format,
 * staleness, batch size. */
struct step_advice {
    struct step_option {
        char set[64]; /* KEY=VALUE; empty for the first */
        struct step_time time;
        double rows_per_s;
    } options[5];
    size_t n;
    size_t batch;    /* the batch size of the last option */
    double one_host; /* rows per second if the configured job ran on one host */
};

/* `steps` is the length of the whole run. A run shorter than STEP_ADVICE_MIN_STALE_STEPS
 * loses too much quality to stale updates, so it gets no such advice. The batch size stays
 * within larger_batch_limit(). */
struct step_advice step_advice(struct step_cost cost, struct step_setup setup,
                               size_t batch, uint64_t steps);

void step_advice_print(const struct step_advice *a);
/* A new JSON array with one object for each option: its setting, its times in
 * milliseconds, and its rows per second. */
json_t *step_advice_json(const struct step_advice *a);

#endif

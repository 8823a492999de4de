/* Finds settings that make a job faster according to step_model.h, and the number of hosts that
 * pays, for `mtps plan`. */
#ifndef MTPS_CLI_PLAN_STEP_ADVICE_H
#define MTPS_CLI_PLAN_STEP_ADVICE_H

#include <jansson.h>
#include <stdint.h>

#include "cli/plan/step_model.h"
#include "common/base/status.h"

/* The fewest steps for which staleness is advised, since a shorter run loses too much quality. Nor is it advised
 * with a raised batch. */
enum { STEP_ADVICE_MIN_STALE_STEPS = 1000 };

/* The changes that may speed a job up, in the order in which they are tried. The automatic batch brings its own
 * message precision and staleness, unless the configuration names them. */
enum step_change {
    STEP_CHANGE_NONE,
    STEP_CHANGE_SERVERS,
    STEP_CHANGE_BATCH,
    STEP_CHANGE_WIRE,
    STEP_CHANGE_STALENESS,
    STEP_CHANGES
};

/* A job on some number of hosts. */
struct step_job {
    struct step_cost cost;
    struct step_setup setup;
    size_t rows;    /* rows in a step */
    uint64_t steps; /* steps in the whole run */
};

struct step_advice_spec {
    size_t hosts;
    const char *sets[STEP_CHANGES]; /* KEY=VALUE of each change, or NULL if it is not possible */
    /* Gives the job as configured, or with the automatic batch. No job is asked for twice. */
    enum status (*measure)(void *arg, size_t hosts, bool auto_batch, struct step_job *out, struct error *err);
    void *arg;
};

struct step_speed {
    const char *set; /* the change's KEY=VALUE from the spec, or "" */
    size_t hosts;
    struct step_time time;
    double rows_per_s;
    double speedup; /* over one process with the same batch */
};

enum { STEP_ADVICE_MOST_DOUBLINGS = 10 };

struct step_advice {
    /* The job as configured, followed by cumulative changes that each make it at least 10 % faster. */
    struct step_speed options[STEP_CHANGES];
    size_t n;
    bool takes[STEP_CHANGES];
    /* The speeds with all changes of `options` on 1, 2, 4, ... hosts, until more no longer pay, and on the hosts
     * that were asked for. */
    struct step_speed by_hosts[STEP_ADVICE_MOST_DOUBLINGS + 2];
    size_t n_by_hosts;
    /* The entry of `by_hosts` with the most hosts that are 10 % faster than fewer, and keep half of each host's
     * speed. */
    struct step_speed pays;
};

enum status step_advice(const struct step_advice_spec *spec, struct step_advice *out, struct error *err) MUST_USE;

/* Returns how many of the hosts that were asked for to use: no more than still speed the job up. */
size_t step_advice_hosts(const struct step_advice *a);
/* Whether the change a->options[i], with i > 0, also makes a single process clearly faster. */
bool step_advice_helps_one(const struct step_advice *a, size_t i);

void step_advice_print(const struct step_advice *a);
/* A new JSON object with "speed", which lists the options, "by_hosts" and "hosts_that_pay". */
json_t *step_advice_json(const struct step_advice *a);

#endif

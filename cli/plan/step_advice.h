/* Finds settings that make a job faster according to step_model.h, and the number of hosts that
 * pays, for `mtps plan`. */
#ifndef MTPS_CLI_PLAN_STEP_ADVICE_H
#define MTPS_CLI_PLAN_STEP_ADVICE_H

#include <jansson.h>
#include <stdint.h>

#include "cli/plan/step_model.h"
#include "common/base/status.h"

/* Staleness is advised only for runs of at least this many steps, because it costs a shorter run too much quality.
 * It is also not advised if the batch is larger than the base batch. */
enum { STEP_ADVICE_MIN_STALE_STEPS = 1000 };

/* The changes of settings that may speed a job up, in the order in which they are tried. `train.batch_size: auto`
 * also changes the message precision and the staleness, unless the configuration sets those. */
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
    /* A callback that measures the job on so many hosts, as configured or with `train.batch_size: auto`. It is never
     * called twice with the same arguments, so it need not cache. */
    enum status (*measure)(void *arg, size_t hosts, bool auto_batch, struct step_job *out, struct error *err);
    void *arg;
};

struct step_speed {
    const char *set; /* the KEY=VALUE of the setting that this entry adds, or "" */
    size_t hosts;
    struct step_time time;
    double rows_per_s;
    double speedup; /* the speed relative to one process with the same batch size */
};

enum { STEP_ADVICE_MOST_DOUBLINGS = 10 };

struct step_advice {
    /* The speed of the job as configured, and then its speed after each advised change of a setting. Each entry
     * includes the changes before it, and is at least 10 % faster than the previous entry. */
    struct step_speed options[STEP_CHANGES];
    size_t n;
    bool takes[STEP_CHANGES];
    /* The speeds with all changes of `options` on 1, 2, 4, ... hosts, until more no longer pay, and on the hosts
     * that were asked for. */
    struct step_speed by_hosts[STEP_ADVICE_MOST_DOUBLINGS + 2];
    size_t n_by_hosts;
    /* The entry of `by_hosts` with the largest number of hosts that is worth using. N hosts are worth using if they
     * are at least 10 % faster than the last smaller number that was, and at least N / 2 times as fast as one
     * process. */
    struct step_speed pays;
};

enum status step_advice(const struct step_advice_spec *spec, struct step_advice *out, struct error *err) MUST_USE;

/* Returns the number of hosts to advise: those that the user asked for, or fewer if the others would not speed the
 * job up. */
size_t step_advice_hosts(const struct step_advice *a);
/* Whether the change a->options[i], with i > 0, also makes a single process clearly faster. */
bool step_advice_helps_one(const struct step_advice *a, size_t i);

void step_advice_print(const struct step_advice *a);
/* A new JSON object with "speed", which lists the options, "by_hosts" and "hosts_that_pay". */
json_t *step_advice_json(const struct step_advice *a);

#endif

/* The memory that scoring and the metrics take on a worker. */
#ifndef MTPS_CLI_PLAN_SCORING_MEMORY_H
#define MTPS_CLI_PLAN_SCORING_MEMORY_H

#include "cli/plan/memory_facts.h"
#include "cli/plan/step_memory.h"

/* The bytes of each kind of evaluation. One that the job does not have takes 0. */
struct scoring_memory {
    uint64_t sample; /* bytes for the sample that the leader scores before each checkpoint */
    uint64_t valid, test;
    /* The bytes that the leader needs to measure two things on the test rows: the baseline that scores each item by
     * its recent rate of positives, and the recommendations that `mtps serve` would give. */
    uint64_t baseline, served_lists;
};

enum status scoring_memory(const struct session *s, const struct table_ids *ids, const struct memory_facts *facts,
                           const struct memory_layout *layout, struct scoring_memory *out, struct error *err) MUST_USE;

#endif

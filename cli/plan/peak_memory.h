/* The peak of a host's memory over all phases of a job (docs/spec/cluster-rules.md#memory-of-a-job). It
 * counts anonymous and shared pages, and not those of files. */
#ifndef MTPS_CLI_PLAN_PEAK_MEMORY_H
#define MTPS_CLI_PLAN_PEAK_MEMORY_H

#include <jansson.h>

#include "cli/plan/estimate.h"
#include "cli/plan/memory_layout.h"

enum {
    /* The bytes that the advised memory limit adds for the programs' code, the launcher, page tables and sockets. */
    PEAK_MEMORY_HOST_MARGIN = 128 << 20,
    /* The advised memory limit adds the peak divided by this, for the estimate's error. */
    PEAK_MEMORY_MARGIN_DIVISOR = 5
};

enum job_phase {
    JOB_PREPARING,
    JOB_LOADING,
    JOB_STEPS,
    JOB_SAVING,
    JOB_VALIDATION,
    JOB_FINAL_SCORES,
    JOB_PUBLISHING,
    JOB_PHASES
};

/* The estimated peaks of a job's memory, in bytes. */
struct peak_memory {
    uint64_t phases[JOB_PHASES];     /* the host's peak in each phase; 0 for one that the job lacks */
    uint64_t host;                   /* the largest of the phases */
    uint64_t leader, worker, server; /* the peak of one rank of each kind */
    uint64_t limit;                  /* for a scheduler, in whole MiB: `host` with a margin */
    /* `host` and `limit` once the tables have grown to train.table_memory; 0 without that key. */
    uint64_t full_host, full_limit;
    uint64_t stale, traffic; /* bytes that staleness adds to a checkpoint; bytes sent in one step */
};

/* Estimates the host's peak memory for the batch settings that the session has now. */
enum status peak_memory(const struct estimate *e, const struct memory_layout *layout, struct peak_memory *out,
                        struct error *err) MUST_USE;

/* Raises the figures of the leader's host to those of another host of the job, where these are larger. */
void peak_memory_add_host(struct peak_memory *m, const struct peak_memory *other);

void peak_memory_print(const struct peak_memory *m, const struct estimate *e);
json_t *peak_memory_json(const struct peak_memory *m, const struct estimate *e);

#endif

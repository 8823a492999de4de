/* What a job needs besides its steps: the time of each phase, the peak of memory, and the disk.
 *
 * `mtps plan` prepares the data as training does, so that phase is measured. The others follow from the
 * speeds of a step and of scoring. The shared disk's time is added to theirs,
 * as if no work went on meanwhile. */
#ifndef MTPS_CLI_PLAN_WHOLE_JOB_H
#define MTPS_CLI_PLAN_WHOLE_JOB_H

#include "cli/plan/peak_memory.h"
#include "cli/plan/step_advice.h"
#include "common/base/cpu_account.h"

/* The size of one of a job's trainings: the main one, the pretraining, or the first training of data.holdout. It is
 * zeroed if the job lacks that training. */
struct planned_training {
    uint64_t steps, epoch_steps;
    double rows;                    /* the rows of all the training's steps */
    uint64_t valid_rows, test_rows; /* the rows that one evaluation scores */
    uint64_t taught_rows;           /* the rows that a hot start's source scores */
    uint64_t score_bytes;           /* the file of those scores, which the checkpoints share */
};

struct whole_job {
    /* The job's trainings: the main one, data.holdout's first training, and the pretraining. These and the following
     * members up to `pretraining` are measured in this process. */
    struct planned_training own, holdout, pretrain;
    struct cpu_account prepare_cpu;
    uint64_t log_bytes, side_bytes; /* the sizes of the raw files, and of the side tables */
    uint64_t spilled_bytes;         /* bytes of temporary files that found no room on this host */
    uint64_t row_bytes;             /* bytes of the prepared rows, without the states of counters */
    bool was_cached;                /* most of the data had been prepared before */
    bool lacks_tests;               /* some files to evaluate on were not read */
    uint64_t cache_bytes;           /* bytes of the prepared data */
    uint64_t temporary_bytes;
    struct memory_facts facts;
    struct session *pretraining; /* the pretraining whose ids the run will load, or NULL; the caller closes it */

    /* Set by the caller: the seconds in which all hosts evaluate the ranking tasks on one row. */
    double scoring_row_s;

    /* whole_job_estimate() sets this and the following members. */
    double prepare_s, pretrain_s, holdout_s, teach_s, train_s, evaluate_s;
    double serial_s; /* the part of prepare_s that more cores do not shorten */
    double disk_s;
    uint64_t traffic;                  /* the whole job's bytes to and from the shared disk */
    uint64_t n_checkpoints, run_bytes; /* the most checkpoints and bytes on the disk at a time */
    uint64_t checkpoint_bytes, host_memory;
};

struct job_hosts {
    size_t cores;
    uint64_t memory;
    double disk_speed; /* bytes a second, for all hosts together */
};

/* Begins to measure the job. Call it before the run's data is opened. */
void whole_job_begin(struct whole_job *w, const struct settings *s);
/* Prepares and measures the job's test data, and the data of its pretraining and first training. Call it once the
 * run's model is made. */
enum status whole_job_measure(struct whole_job *w, struct session *run, size_t hosts, struct error *err) MUST_USE;
/* Estimates the job's times and its use of the disk. `peak` and `speed` are those of the job as configured. */
void whole_job_estimate(struct whole_job *w, const struct settings *s, const struct estimate *e,
                        const struct peak_memory *peak, const struct step_speed *speed, struct job_hosts host);

void whole_job_print(const struct whole_job *w);
json_t *whole_job_json(const struct whole_job *w);

#endif

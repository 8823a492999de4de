/* The data side of a training job on several workers, which are threads: each opens the
 * data set, computes the statistics and builds the batches of its lanes. */
#ifndef MTPS_TESTS_UNIT_PREPARED_JOB_H
#define MTPS_TESTS_UNIT_PREPARED_JOB_H

#include "data/prepared/stream/stream.h"
#include "tests/lib/team_run.h"
#include "tests/unit/prepared/data_sample.h"

enum { JOB_LANES = 4, JOB_BATCH = 64, JOB_STEPS = 128 };

struct job_batch {
    uint64_t hash;
    size_t n;
    float first_dense[JOB_BATCH / JOB_LANES]; /* of each row */
};

struct job_worker {
    struct bad_rows bad;
    uint64_t rows, rows_all, expected_rows, fit_hash;
    size_t n_segments, n_owned;
    char digest[DATASET_DIGEST];
};

struct job {
    /* The sample has the settings, the schema and the data set's options. */
    const struct data_sample *s;
    uint64_t start, end;       /* steps; without any there is no stream */
    struct pass_position from; /* for data.one_pass */
    /* The outcome. */
    struct job_worker workers[TEAM_RUN_MOST];
    uint64_t n_steps; /* the step at which the stream stopped */
    struct job_batch batches[JOB_STEPS][JOB_LANES];
    struct pass_position positions[JOB_STEPS + 1]; /* for data.one_pass */
};

/* The team_body of a job. */
enum status job_work(const struct team *team, void *job, struct error *err);
/* Reads the configuration, as data_sample_config() does, and builds the schema. */
void job_config(struct data_sample *s, const char *body, const char *const *sets);
/* A job that has not run yet; free() it. */
struct job *job_new(const struct data_sample *s, uint64_t start, uint64_t end);
/* Runs it. It must succeed, and all workers must learn the same. */
void job_run(struct job *j, size_t n_workers);
/* Runs it. All workers must fail in this way; gives the leader's error. */
struct error job_fail(struct job *j, size_t n_workers, enum status status);
/* The jobs have the same rows and statistics, and got's batches are those of want. */
void job_expect_same(const struct job *want, const struct job *got);

#endif

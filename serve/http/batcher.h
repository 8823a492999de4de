/* Micro-batches: requests that arrive within a short window are scored together, which
 * costs less than one by one; a row's scores are the same either way. A job's rows and
 * scores belong to its owner, who gets it back through `done`.
 *
 * A server without batches also has these threads, for the requests that would keep a thread of
 * the transport from its other connections. */
#ifndef MTPS_SERVE_HTTP_BATCHER_H
#define MTPS_SERVE_HTTP_BATCHER_H

#include <stdbool.h>

#include "serve/http/served.h"

struct batch_job {
    struct served *served; /* held by the owner */
    const struct mtps_value *rows;
    size_t n_rows;
    const double *params; /* of named scores, which each job gets by itself; or NULL */
    float *scores;        /* [n_rows, n_outputs] */
    struct ask *alone;    /* a request that is not plain (ask.h), and so a batch of its own; or NULL */
    void (*done)(struct batch_job *job); /* in a thread of the batcher, once */
    /* NULL, or fills `alone` first, in a thread of the batcher. After false, nothing is scored. */
    bool (*read)(struct batch_job *job);
    /* the outcome */
    enum mtps_status status;
    struct mtps_error error; /* rows counted from the job's first */
    /* inside */
    struct batch_job *next;
    int64_t arrived;
};

/* Scores one job in the calling thread and sets its outcome, but does not call `done`. */
void batcher_score_alone(struct batch_job *job);

struct batcher_spec {
    size_t n_threads;
    size_t max_rows;  /* a batch ends before it has more, unless one job has */
    size_t window_us; /* a batch waits that long for more, from its first job on */
    size_t max_jobs;  /* that wait */
};

struct batcher_counts {
    uint64_t batches, rows;
    size_t waiting; /* jobs */
};

struct batcher;
enum status batcher_create(const struct batcher_spec *spec, struct batcher **out, struct error *err) MUST_USE;
/* Scores what waits, and takes no further job. NULL is fine. */
void batcher_stop(struct batcher *b);
/* Stops it if that has not happened. */
void batcher_destroy(struct batcher *b);
/* False: max_jobs wait already, or the batcher has stopped. Any thread. */
bool batcher_submit(struct batcher *b, struct batch_job *job) MUST_USE;
void batcher_count(struct batcher *b, struct batcher_counts *out);

#endif

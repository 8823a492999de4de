/* The servers' answers that steps compute with. Where updates come late (staleness.h) rows are asked
 * for steps ahead, so an answer waits here until its step comes. The trainer sends the messages;
 * this file says what each asks for, and finds what has come.
 *
 * One thread calls it. */
#ifndef MTPS_WORKER_STEP_REPLY_QUEUE_H
#define MTPS_WORKER_STEP_REPLY_QUEUE_H

#include "worker/step/stale_state.h"
#include "worker/step/staleness.h"

#define NO_STEP UINT64_MAX

/* An answer and what it is for. */
struct kept {
    uint64_t updates; /* it has those of the steps before this one */
    uint64_t rows_of; /* the step whose rows it has, or NO_STEP */
    bool pushed;      /* its message had the gradients of step updates - 1 */
    struct wire_answer answer;
};

struct answers;
struct answers_spec {
    struct client *client; /* borrowed, as all here */
    struct stale stale;
    uint64_t start, end; /* steps to compute */
    size_t n_tables, n_params;
    const size_t *dim;       /* [n_tables] */
    const struct late *late; /* of the checkpoint that the run goes on from; NULL: none */
};
enum status answers_create(const struct answers_spec *spec, struct answers **out,
                           struct error *err) MUST_USE;
void answers_destroy(struct answers *a);

/* The step whose rows the next message asks for, after the updates of the steps before `updates`;
 * NO_STEP: none. They go beyond the last step as far as a longer run would need them. */
uint64_t answers_next(const struct answers *a, uint64_t updates);
/* Behind the last step whose batches are needed when that message is sent. */
uint64_t answers_ahead(const struct answers *a, uint64_t updates);
/* This message is on its way; rows_of as answers_next said. */
void answers_sent(struct answers *a, const struct wire_step *m, uint64_t rows_of);
/* Waits for the next answer, in the order of the messages. */
bool answers_wait(const struct answers *a); /* is one on its way? */
enum status answers_take(struct answers *a, const struct kept **out,
                         struct error *err) MUST_USE;

/* Steps at the start whose rows the checkpoint has: [start, end). Their keys are to be named;
 * NULL: a worker without lanes. */
uint64_t answers_late_end(const struct answers *a);
enum status answers_late(struct answers *a, uint64_t step, const struct wire_keys *keys,
                         struct error *err) MUST_USE;

/* What a step computes with; NULL while it is on its way. The dense part, and rows per table in the
 * order asked. */
const float *answers_dense(const struct answers *a, uint64_t step);
const float *const *answers_rows(const struct answers *a, uint64_t step);

/* Updates that its rows lack, and its dense part. */
uint64_t answers_lack(const struct answers *a, uint64_t step, uint64_t *network);

/* With nothing on its way, after the steps before `step`: what a checkpoint needs of this worker
 * beside the servers' state. keys(arg, step): those of its rows. *out NULL: nothing. */
enum status answers_cut(const struct answers *a, uint64_t step,
                        const struct wire_keys *(*keys)(void *arg, uint64_t step),
                        void *arg, struct late **out, struct error *err) MUST_USE;

#endif

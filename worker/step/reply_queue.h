/* Holds the servers' replies until a step needs them. With staleness (staleness.h)
 * embedding rows are pulled several steps ahead, so a reply may arrive long before it is
 * used. The trainer sends the messages; the queue tells it what each one should pull and
 * finds the replies that have arrived.
 *
 * A queue is used by one thread. */
#ifndef MTPS_WORKER_STEP_REPLY_QUEUE_H
#define MTPS_WORKER_STEP_REPLY_QUEUE_H

#include "worker/step/stale_state.h"
#include "worker/step/staleness.h"

#define NO_STEP UINT64_MAX

/* A reply, with what its message asked for. */
struct step_reply {
    uint64_t updates;   /* how many steps' updates the parameters in the reply include */
    uint64_t pull_step; /* the step whose embedding rows the reply holds, or NO_STEP */
    bool pushed;        /* the message that this answers had gradients, those of step `updates` - 1 */
    struct wire_answer answer;
};

struct reply_queue;
struct reply_queue_spec {
    struct client *client; /* borrowed, like every pointer here */
    struct staleness staleness;
    uint64_t start, end; /* the steps [start, end) are to be computed */
    size_t n_tables, n_params;
    const size_t *dim; /* [n_tables] */
    /* The older parameters that the resumed checkpoint stores for staleness, or NULL. The queue frees their arrays
     * once the steps have used them. */
    struct stale_state *restored;
};
enum status reply_queue_create(const struct reply_queue_spec *spec, struct reply_queue **out,
                               struct error *err) MUST_USE;
void reply_queue_destroy(struct reply_queue *q);
/* Makes the run end earlier, so that only the steps before `end` are computed. The embedding rows of step `end` must
 * not have been pulled yet. */
void reply_queue_end_at(struct reply_queue *q, uint64_t end);

/* Returns the step whose embedding rows the next message should pull, given that its reply will include the updates
 * of `updates` steps; NO_STEP when there is none. Pulls continue past the last step as far as a longer run would
 * need them, so that the final checkpoint can be resumed. */
uint64_t reply_queue_next_pull(const struct reply_queue *q, uint64_t updates);
/* The next message may pull the embedding rows of coming steps, whose batches must be built first to know their
 * keys. Returns one past the last such step. `updates` is the number of steps whose gradients the servers will have
 * applied when they answer that message. */
uint64_t reply_queue_prefetch_end(const struct reply_queue *q, uint64_t updates);
/* Records a message that is about to be sent. pull_step comes from reply_queue_next_pull(). */
void reply_queue_push(struct reply_queue *q, const struct wire_step *m, uint64_t pull_step);
/* Whether a reply is still in flight. */
bool reply_queue_pending(const struct reply_queue *q);
/* Waits for the next reply. Replies arrive in the order of their messages. */
enum status reply_queue_receive(struct reply_queue *q, const struct step_reply **out, struct error *err) MUST_USE;

/* Returns the end of the first steps after a resume, which take their stale embedding rows from the checkpoint
 * instead of pulling them. The caller passes the keys of each such step to reply_queue_restore(), or NULL on a
 * worker without lanes. */
uint64_t reply_queue_restored_end(const struct reply_queue *q);
enum status reply_queue_restore(struct reply_queue *q, uint64_t step, const struct wire_keys *keys,
                                struct error *err) MUST_USE;

/* These return what a step computes with: the dense parameters, and for each table the pulled embedding rows, in the
 * order of their keys in the pull. Each is NULL until the servers' reply that holds it has arrived. */
const float *reply_queue_dense(const struct reply_queue *q, uint64_t step);
const float *const *reply_queue_rows(const struct reply_queue *q, uint64_t step);

/* Returns the staleness of the embedding rows that `step` uses: the number of earlier steps whose updates they lack.
 * *network gets that number for the step's dense parameters. */
uint64_t reply_queue_lag(const struct reply_queue *q, uint64_t step, uint64_t *network);

/* For a checkpoint that is taken before `step`: gives the embedding rows that this worker has already pulled for the
 * coming steps, which a resume needs to give the same bits. They are borrowed until the next message, and no reply
 * may be in flight. keys(arg, step) must give the keys that were pulled for a step. *out is NULL if the checkpoint
 * needs no such state. */
enum status reply_queue_snapshot(const struct reply_queue *q, uint64_t step,
                                 const struct wire_keys *(*keys)(void *arg, uint64_t step), void *arg,
                                 struct stale_state **out, struct error *err) MUST_USE;
/* Adds to `state`, the result of reply_queue_snapshot(), copies of the stale versions of the dense parameters that
 * the coming steps will use. These are the same on all workers. */
enum status reply_queue_copy_network(const struct reply_queue *q, uint64_t step, struct stale_state *state,
                                     struct error *err) MUST_USE;

#endif

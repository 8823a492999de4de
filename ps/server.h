/* One parameter server: embedding rows of a range of buckets and a range of
 * dense blocks. Knows rows, states and steps; knows no model.
 *
 * The core is free of transport. Work of a step is split over shards (a bucket
 * sub-range and a dense sub-range each), which the threads of a server rank, or the
 * computing threads of the one process, do in parallel. Nothing numeric
 * depends on the number of shards, servers or workers (docs/internals/reasons.md).
 *
 * One step, for all workers w:   server_accept(w, message)  (any order)
 *                                server_update()            (all shards, in parallel)
 *                                server_answer(w)           -> pieces to send back
 */
#ifndef MTPS_PS_SERVER_H
#define MTPS_PS_SERVER_H

#include "common/base/partition.h"
#include "common/base/threads.h"
#include "common/config/settings.h"
#include "common/net/port.h"
#include "common/net/topology.h"
#include "common/net/transport.h"
#include "common/net/wire.h"
#include "common/store/listed_rows.h"

/* A pull for scoring gets a thread for each so many keys. Fewer take no longer than waking it. */
enum { PULL_THREAD_KEYS = 1024 };

struct table_spec {
    const char *name;
    size_t dim;
    bool bf16; /* weights are kept so */
    /* Its rows come from WIRE_PUT_ROWS. They have no optimiser state, and no limit evicts them. */
    bool is_given;
    struct init_cfg init;
    struct optimizer_cfg optimizer;
    float l2; /* a used row's gradient gains this times its weights */
    uint64_t admit; /* occurrences with which an id gets a row; 0 and 1: the first */
    uint64_t max_rows; /* of all servers; as many ids may wait for a row. 0: any number */
    /* The table is emptied before the updates of steps n, 2 n, ..., unless it is frozen or its
     * wire_rate restores it. Its learning rate follows no schedule. 0: never. */
    uint64_t empty_every;
};

/* Floats of the dense vector with an optimiser of their own: this range of each `every` floats;
 * none when it is empty. */
struct dense_part {
    struct range floats;
    size_t every;
    struct optimizer_cfg optimizer;
};

struct server_spec {
    size_t index, n_servers, n_workers, n_lanes, n_shards;
    uint64_t seed;
    const struct table_spec *tables; /* borrowed during create, copied */
    size_t n_tables;
    size_t n_dense; /* floats in the whole dense vector */
    struct optimizer_cfg dense_optimizer;
    struct dense_part dense_part;
    struct schedule_cfg schedule; /* of dense and sparse learning rates alike */
    uint64_t total_steps;         /* planned; for cosine decay */
    /* After a change of the batch size, the schedule and empty_every count shifted steps
     * (common/base/step_shapes.h), and no table is emptied before the step first_epoch. */
    int64_t step_shift;
    uint64_t first_epoch;
    double later_rate; /* if above 0, it multiplies the network's learning rate ... */
    uint64_t later_step; /* ... from this update on */
    double clip_norm;
    bool averages; /* it keeps a running mean of the dense weights, which scoring gets */
    /* It takes no steps and saves nothing, so it keeps only weights, without optimiser state. */
    bool only_scores;
    uint64_t table_memory; /* bytes of all tables on all servers; 0: no limit */
    bool increments; /* checkpoints may hold changes alone: removed keys are noted */
    bool ahead; /* workers send the next step's message before they have the answer */
    size_t staleness; /* a pull's keys are pushed so many steps late; it only saves look-ups */
    /* For a worker in this process that copies no answer: the embedding rows of so many answers stay valid, and the
     * dense parameters of the last one are floats even with bf16. 0: answers are sent or copied. */
    size_t kept_answers;
    /* The threads that will update the shards, or NULL. Each makes its own shards, so that their
     * memory is on its NUMA node. They are borrowed, and also copy the rows to publish. */
    struct threads *threads;
    bool bf16; /* gradients come and answers go rounded (common/base/bfloat16.h) */
    /* Answers WIRE_VERSION_FILES for the server with this index. NULL: that request is refused. */
    enum status (*version_files)(const struct listed_rows *rows, size_t index, struct wire_reader *r,
                                 struct buffer *reply, struct error *err);
};

struct server;
enum status server_create(const struct server_spec *spec, struct server **out,
                          struct error *err) MUST_USE;
void server_destroy(struct server *s);
/* Calls `notify` whenever all dense parameters have been put, which is the last part of loading a model. */
void server_notify_loaded(struct server *s, void (*notify)(void *arg), void *arg);

/* A step message of worker w; the view stays borrowed until server_answer(w) of
 * the same step has been sent. */
enum status server_accept(struct server *s, size_t worker, const struct wire_step *m,
                          struct error *err) MUST_USE;
bool server_step_ready(const struct server *s); /* all workers' messages are here */

/* Does the step whose messages are all here; the threads share out the shards. With clipping,
 * global_norm() gives the norm of the dense gradient over all servers, and only its failure is
 * returned. NULL: this is the only server. */
enum status server_update(struct server *s, struct threads *threads,
                          enum status (*global_norm)(void *arg, double *norm, struct error *err),
                          void *arg, struct error *err) MUST_USE;

/* The phases of server_update, for tests that choose the order of shards.
 *
 * Apply: join the workers' parts up the lane tree, apply the optimiser once per key and
 * per dense float, then copy the rows asked for next. Called once per shard in a step. */
void server_apply(struct server *s, size_t shard);
/* With clip_norm > 0 (and a step that is not skipped), server_join(shard) of all shards and
 * server_set_norm come first. Joining leaves sums of squares per dense block, in double; the
 * norm is the root of the sum of all servers' blocks, in block order. When clip_norm is 0 the
 * join is done inside apply. */
bool server_clips(const struct server *s);
void server_join(struct server *s, size_t shard);
void server_set_norm(struct server *s, double norm);
/* Of this server's blocks alone: right when there is one server. */
double server_norm(const struct server *s);

/* After all shards: answer for worker w, ready to send; pieces borrowed until the
 * next accept. Flags of all workers are ORed into it. *status of the step: ST_INTERNAL
 * when a joined gradient is not finite. */
enum status server_answer(struct server *s, size_t worker, struct wire_answer *out,
                          struct error *err) MUST_USE;

/* Run as a server rank: serve steps and control messages of all workers until
 * every worker has said goodbye. The threads share out the shards of a step; only
 * the caller, thread 0, uses the transport. Collective with the workers' clients.
 * requests (or NULL) gives what this rank itself is asked for, as wire_flags: it is
 * ORed into the answer of every worker of a step. */
enum status server_run(struct server *s, struct transport *t,
                       const struct topology *topology, struct threads *threads,
                       uint32_t (*requests)(void), struct error *err) MUST_USE;

/* This server as a client in the same process sees it. */
struct server_port server_port(struct server *s);

/* Control messages, also used directly in one process: decode, act, encode the
 * reply (see wire.h for the kinds: read-only pull, dense get/put, save, load,
 * stats). */
enum status server_control(struct server *s, const struct message *request,
                           struct buffer *reply, struct error *err) MUST_USE;

/* For reports: rows held per table, bytes of memory. */
uint64_t server_rows(const struct server *s, size_t table);
uint64_t server_bytes(const struct server *s);

#endif

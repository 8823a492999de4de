/* The memory of a training step. */
#ifndef MTPS_MODEL_TRAIN_WORK_H
#define MTPS_MODEL_TRAIN_WORK_H

#include "common/base/threads.h"
#include "model/layers/row_grads.h"
#include "model/level.h"
#include "model/retrieval/softmax.h"
#include "model/train/steal.h"
#include "model/train/surgery.h"

/* What only one thread uses. */
struct work_thread {
    _Alignas(64) struct level_chunk *view; /* a view of the rows that the thread works on */
    uint64_t *keys;                        /* [chunk_rows] the rows' random keys for dropout */
    double *factor;                        /* [K] what multiplies a task's gradient */
    uint32_t *scratch;                     /* scratch for summing weight gradients in bf16 (sums.h); NULL in f32 */
    float *gemm_scratch;                   /* scratch for matrix products; NULL if they are small */
    bool moderate;                         /* the thread's gradients in this step are all finite and below 2^50 */
};

/* The memory of one lane at a time, which a group of threads shares. */
struct lane_work {
    const struct model *m; /* the model, or an ensemble's first member; all members use this memory */
    struct arena arena;
    struct thread_group group;
    struct work_thread *thread;          /* [group.n] */
    struct steal tiles, examples, by_id; /* work stealing among the threads, for each kind of work item */
    size_t max_rows, round_rows,
        chunk_rows; /* the most rows in a lane, with stored activations, and in one forward pass */
    /* A lane's examples are computed some at a time, in *rounds*, and the threads meet at a barrier after each.
     * `round` has the activations and their gradients for one round. `lane` has what is needed for all rounds. That
     * is the model's inputs, which are later overwritten by their gradients. It also has the first layer's output,
     * if embedding rows are multiplied by that layer before they are summed. */
    struct level_chunk *round, *lane;
    /* Whether each thread overwrites one small buffer of activations for all its examples, so that the buffer stays
     * in the cache. That is possible only in a model without dense parameters, since their gradients would need the
     * activations later. All of the lane's examples are then computed without a barrier in between. */
    bool reuses_chunks;
    struct weights *weights;
    struct layer1_work *layer1;    /* the memory of layer 1, or NULL */
    struct item_grads *item_grads; /* [net.n_attentions] */
    struct row_grads *row_grads;
    struct surgery_lane *surgery; /* NULL: loss balancing needs no gradient surgery */
    struct softmax *softmax;      /* the retrieval loss's memory; NULL before model_work_reserve() */
    float *list_scratch;          /* scratch for list_loss.h; NULL if no task has that loss */
    double *block_loss;           /* [blocks of a lane, K] */
    float **member_logits;        /* for each member of an ensemble, its logits [max_rows, K]; else NULL */
    /* A copy of the parameters that has red zones (model/param_zones.h), or NULL. */
    float *zoned_params;
};

/* The step of one member of an ensemble, or of the only model, on one lane. */
struct member_step {
    struct lane_work *w;
    const struct model *m;
    const struct model_lane *lane;
    size_t member;
    const float *params;
    const double *scale, *weight;
    float *grad;
    const struct batch *b;
    struct model_rows rows; /* the lane's embedding rows; in an ensemble, this member's columns */
    size_t rounds;
    bool packs; /* this step must repack the weights for the matrix products */
};

struct model_work {
    struct arena arena;
    struct threads *threads, *own_threads;
    size_t n_lanes;
    size_t n_groups;                    /* lanes that are computed at the same time */
    struct lane_work *groups;           /* [n_groups] the memory of each group of threads */
    struct member_step *steps;          /* [n_groups] what each group of threads is working on */
    const struct member_step **step_of; /* [threads] the step of each thread's group; NULL if it is in none */
};

/* Like model_step(), for further lanes with the same parameters. It reuses the weights that the previous call has
 * packed for the matrix products. */
bool model_step_more(const struct model *m, const struct model_step *step, struct model_work *w);

/* Roughly the bytes that model_work_create() and model_work_reserve() take: their large arrays, in f32. */
uint64_t work_bytes(const struct model *m, const struct model_caps *caps, size_t n_lanes, size_t n_threads,
                    size_t negatives);

#endif

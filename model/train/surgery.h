/* Where the gradients of several tasks meet on the way back, and what pcgrad and mgda do
 * there. z is what several tasks read:
 *
 *   towers   the buffer before the towers, when it is one for all (share_bottom, omoe):
 *            g_k = dL_k/dz
 *   mixes    the outputs of the experts that the gates of several tasks mix (mmoe; the
 *            shared experts of cgc and of every level of ple): what the gate of task k
 *            sends to expert e, g_k = gate weight_ke * dL/d(mixture of k)
 *   forks    any other computed value that only blocks of single tasks read: each task reads a
 *            copy of its own (model/plan/sharing.c), and g_k is the gradient of that
 *
 * With L the sum of the tasks' weighted losses of a lane, and z of all its rows one long
 * vector, the gradient sum_k g_k of z becomes sum_k coef_k g_k, coef from the inner
 * products of the lane (balance.h). Nothing else changes: towers, the tasks' gates and own
 * experts learn as ever, and what a shared gate of ple sends down, a combination made a
 * level above, is added as it is.
 *
 * Each thread has one chunk of the lane. At every such place the threads meet at a barrier, and
 * each adds up the inner products of all blocks of NET_BLOCK rows, in order. */
#ifndef MTPS_MODEL_TRAIN_SURGERY_H
#define MTPS_MODEL_TRAIN_SURGERY_H

#include "common/base/threads.h"
#include "model/ops/op.h"

/* What the random order of pcgrad follows from: balance_order(). */
struct surgery_turn {
    uint64_t seed, step, row;
};

/* One thread's part. */
struct surgery {
    const struct surgery_lane *lane;
    size_t thread;
    struct surgery_turn turn;
    size_t first, rows; /* its chunk's first row, and the rows of the lane */
    size_t place;       /* places met so far on the way back */
    float **d;       /* [K] -> [rows, widest src] gradients of each task at towers */
    double *gram;    /* [K, K] */
    double *coef;    /* [K] */
    double *scratch; /* [K] */
    uint32_t *order; /* [K, K - 1] */
};

struct surgery_spec {
    enum balance_kind kind;
    size_t n_tasks;
    size_t lane_rows, chunk_rows; /* at most */
    struct thread_group group;
};
struct surgery_lane;
enum status surgery_create(const struct net *net, const struct surgery_spec *spec,
                           struct surgery_lane **out, struct error *err) MUST_USE;
void surgery_destroy(struct surgery_lane *lane);
struct surgery *surgery_of(struct surgery_lane *lane, size_t thread);
/* The way back starts. */
void surgery_begin(struct surgery *s, const struct surgery_turn *turn, size_t first, size_t rows);

/* gram[K, K] += inner products over the chunk's rows, with a stride of `step` doubles between
 * the gram matrices of its blocks; 0 adds all to one. grad of the tower's first layers,
 * or of the mixtures, must be there; d: scratch as in struct surgery. */
void surgery_gram_towers(const struct net *net, const struct net_block *b,
                         const float *params, const struct level_chunk *c, size_t K,
                         float *const *d, double *gram, size_t step);
void surgery_gram_mixes(const struct net *net, const struct net_level *level,
                        const struct level_chunk *c, size_t K, double *gram, size_t step);

/* A meeting block's gradient of its source: overwritten, or added to (b->add). */
void surgery_towers(const struct net *net, const struct net_block *b, const float *params,
                    struct level_chunk *c);
/* c->surgery->coef for the experts of a meeting level. */
void surgery_mixes(const struct net *net, const struct net_level *level,
                   struct level_chunk *c);

/* Gives each task a copy of its input, and balances their gradients. Its spec is size_t[n_out]: the
 * task of each copy. */
extern const struct op_kind op_fork;

#endif

/* How parameters of a hot-started run learn: what is frozen and until when, factors of
 * learning rates, columns of gates that open, tasks whose loss weight rises. Made from the
 * plan of a hot start, kept in checkpoints by name, so that a resumed run needs neither the
 * plan nor its source.
 *
 * In train_state.h5, below /state/rates/:
 *   values f64[n], steps u64[n, 2]   factor of changes; step from which it learns, steps in
 *                                    which it opens
 *   opened u64[n]                    steps of opening that runs before have done; or absent
 *   epoch_start u8[n]                an enum wire_epoch_start; or absent
 *   dense/NAME u8 as the tensor, table/NAME u8[1]   which of these n, where it is not 0
 *   ramp u64[2], task/NAME u8[1]     first step and steps in which the loss of new tasks
 *                                    rises; which they are
 *   ramp_done u64[1]                 steps of that rise before its first step; or absent
 * All steps are those of the checkpoint's batch size. */
#ifndef MTPS_WORKER_HOT_PLAN_RATES_H
#define MTPS_WORKER_HOT_PLAN_RATES_H

#include "worker/client/client.h"
#include "worker/hot/plan/hot_plan.h"

struct rates {
    struct wire_rate v[WIRE_MAX_RATES]; /* 0: learns plainly */
    size_t n;
    uint8_t *dense;  /* [n_dense] place in v */
    uint8_t *tables; /* [n_tables] */
    uint8_t *ramped; /* [n_tasks] 1: its loss weight rises */
    size_t n_dense, n_tables, n_tasks;
    uint64_t ramp_from, ramp, ramp_done;
    bool silences_frozen; /* only the losses of rates_sole_tasks() count */
    struct named_array *arrays; /* as checkpoints hold them */
    size_t n_arrays;
    struct arena *arena; /* owns all of it */
};

/* What a model is to this file. */
struct rates_model {
    const char *const *tables;
    size_t n_tables;
    const struct model_tensor *tensors;
    size_t n_tensors, n_params;
    const struct settings *settings;
    uint64_t epoch_rows; /* 0: unknown, or the run has no epochs */
};

/* An fm block leaves out the weights of its only task, which are 1. Beside a second task they appear, and
 * count as loaded. */
bool rates_was_implied(const struct hot_plan *plan, const struct hot_target *t);

/* What evict.each_epoch does to a table. It is EPOCH_EMPTIES without that key or without epochs, too. */
enum wire_epoch_start rates_epoch_start(const struct hot_plan *plan, const struct hot_target *table);

/* The steps before a table or tensor begins to learn; UINT64_MAX if it never does. */
uint64_t rates_frozen_steps(const struct hot_plan *plan, const struct hot_target *t);

/* Whether a table must keep its loaded rows: it does not learn in this run, or the run spares the old tasks. */
bool rates_keep_rows(const struct hot_plan *plan, const struct hot_target *table);

/* The factor on the learning rate of the layers that only an added task has. It is above 1 if the run has
 * too few steps to train them from their random start. */
double rates_of_new_layers(const struct hot_plan *plan, uint64_t epoch_rows);

/* *out NULL when everything learns plainly. */
enum status rates_make(const struct hot_plan *plan, const struct rates_model *m,
                       struct rates **out, struct error *err) MUST_USE;
/* From a checkpoint of the run (ckpt_read_state done); *out NULL when it has none. */
enum status rates_read(struct ckpt *ckpt, const struct rates_model *m, struct rates **out,
                       struct error *err) MUST_USE;
void rates_destroy(struct rates *r);

enum status rates_put(const struct rates *r, struct client *client, struct error *err) MUST_USE;
/* [n_tasks] 1 for the tasks that learn, if all others are frozen for the whole run; else NULL. r may be NULL. */
const uint8_t *rates_sole_tasks(const struct rates *r);
/* Factor of a task's loss in a step; r may be NULL. */
double rates_loss(const struct rates *r, size_t task, uint64_t step);

#endif

/* Keeps the servers' tables of vectors equal to the side tables of a followed job.
 *
 * Training, the guard and checkpoints always see the vectors of the newest learnt pass, so that a replay gives the
 * same bits. But a version may publish side tables that are newer than that pass (early_tables.h). It then *borrows*
 * the servers' tables: its vectors are put there, are published with the changed embedding rows, and are replaced by
 * the learnt ones again before the next pass or checkpoint.
 *
 * Call these functions between steps. They do nothing for a model without vectors. */
#ifndef MTPS_WORKER_FOLLOW_HELD_VECTORS_H
#define MTPS_WORKER_FOLLOW_HELD_VECTORS_H

#include "worker/follow/follow_run.h"

/* Sets up f->vectors, which tracks what the servers' tables of vectors hold. The leader calls it before the first
 * pass of each stage, that is, whenever the job begins with a configuration. */
enum status held_vectors_open(struct follow_run *f, struct error *err) MUST_USE;
/* Collective. Updates the tables of vectors on the servers, so that they match the side tables of the pass that is
 * about to be learnt. */
enum status held_vectors_learn(struct follow_run *f, struct error *err) MUST_USE;
/* For publishing a version whose side tables, `tables`, are newer than the last learnt pass: puts their vectors on
 * the servers for the time being, until held_vectors_take_back(). Only the leader calls it. */
enum status held_vectors_borrow(struct follow_run *f, const struct data_cfg *tables, struct error *err) MUST_USE;
/* Collective. Restores the vectors of the newest learnt pass on the servers, after held_vectors_borrow() has
 * replaced them for publishing. */
enum status held_vectors_take_back(struct follow_run *f, struct error *err) MUST_USE;
void held_vectors_close(struct follow_run *f);

#endif

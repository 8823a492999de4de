/* Keeps an erased id's old rows out of training. The files may still have them, and they must not bring the id back. */
#ifndef MTPS_WORKER_ERASE_OLD_ROWS_H
#define MTPS_WORKER_ERASE_OLD_ROWS_H

#include "worker/erase/erasure.h"
#include "worker/session/session.h"

/* Collective. Makes s->train leave out the rows that erased ids had before their erasure, so that training does not
 * bring their embeddings back. Call it once the number of epochs is known: it must tell whether a resumed run has
 * finished, since such a run keeps the rows that it has learnt. */
enum status old_rows_skip(struct session *s, struct ckpt *resumed, struct error *err) MUST_USE;

/* Counts the rows of a data set that have an id of this erasure. */
enum status old_rows_count(const struct dataset *d, const struct erasure *e, uint64_t *n, struct error *err) MUST_USE;

#endif

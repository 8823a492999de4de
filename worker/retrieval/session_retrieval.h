/* The catalogue and the histories of a session. A new model gets them from its training rows, on
 * top of those of a hot start. Any other has those of its checkpoint. */
#ifndef MTPS_WORKER_RETRIEVAL_SESSION_RETRIEVAL_H
#define MTPS_WORKER_RETRIEVAL_SESSION_RETRIEVAL_H

#include "common/store/ckpt/ckpt.h"
#include "worker/session/session.h"

/* Collective. Updates the catalogue from the side tables of `data`. Only the leader needs that argument. It may
 * replace s->catalogue. */
enum status session_join_items(struct session *s, const struct data_cfg *data, struct error *err) MUST_USE;
/* Rebuilds s->items after the catalogue has changed. No stream of batches may be open. */
enum status session_renew_items(struct session *s, struct error *err) MUST_USE;

#endif

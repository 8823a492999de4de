/* Opens a session's item catalogue and users' histories. A new training collects them from its training rows, and
 * adds them to those of the hot start's checkpoint, if there is one. Any other session, such as a resume or an
 * evaluation, loads them from its checkpoint. */
#ifndef MTPS_WORKER_RETRIEVAL_SESSION_RETRIEVAL_H
#define MTPS_WORKER_RETRIEVAL_SESSION_RETRIEVAL_H

#include "common/store/ckpt/ckpt.h"
#include "worker/session/session.h"

/* Collective. Updates the catalogue from the side tables of `data`. Only the leader needs that argument. It may
 * replace s->catalogue. */
enum status session_join_items(struct session *s, const struct data_cfg *data, struct error *err) MUST_USE;
/* Rebuilds s->items, the model's inputs for each item of the catalogue, after the catalogue has changed. No stream
 * of batches may be open. */
enum status session_renew_items(struct session *s, struct error *err) MUST_USE;

#endif

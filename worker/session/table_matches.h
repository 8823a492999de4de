/* Warns of side tables that give a data set far less than they gave the training rows
 * (data/feature/side_gaps.h). Only the leader should call this. */
#ifndef MTPS_WORKER_SESSION_TABLE_MATCHES_H
#define MTPS_WORKER_SESSION_TABLE_MATCHES_H

#include "worker/session/session.h"

/* Warns if side tables match far fewer rows of `d` than of the training rows. `what` names `d`, which may be NULL.
 * The training is that of `ckpt`, whose state has been read, or without one the session's own. */
void table_matches_warn(const struct session *s, const struct dataset *d, const char *what, struct ckpt *ckpt);

#endif

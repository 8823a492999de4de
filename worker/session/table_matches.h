/* Warns if far fewer rows of a data set, such as the test rows, find their key in a side table than training rows
 * did (data/feature/side_gaps.h). Only the leader should call this. */
#ifndef MTPS_WORKER_SESSION_TABLE_MATCHES_H
#define MTPS_WORKER_SESSION_TABLE_MATCHES_H

#include "worker/session/session.h"

/* Warns if the side tables match a far smaller share of the rows in `d`, which may be NULL, than of the training
 * rows. `what` names `d` in the message. The training rows are those of `ckpt`, whose state must have been read, or
 * the session's own if it is NULL. */
void table_matches_warn(const struct session *s, const struct dataset *d, const char *what, struct ckpt *ckpt);

#endif

/* Keeps the catalogue and the histories of a followed job up to date, at every worker. They depend
 * only on the learnt passes and their side tables, and checkpoints have them, so a resume, a replay
 * and a rollback need nothing else. Both functions are collective. */
#ifndef MTPS_WORKER_FOLLOW_PASS_ITEMS_H
#define MTPS_WORKER_FOLLOW_PASS_ITEMS_H

#include "worker/follow/follow_run.h"

/* Before a pass is learnt: adds its items and those of its side tables to the catalogue, so that they can be drawn
 * as its negatives. */
enum status pass_items_before(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;
/* After the guard has reviewed a learnt pass: adds its rows to the users' histories. A row thus sees only earlier
 * passes, as a request does. Expired items and histories are then removed. */
enum status pass_items_after(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;

#endif

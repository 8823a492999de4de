/* Keeps the catalogue and the histories of a followed job up to date, at every worker. They depend
 * only on the learnt passes and their side tables, and checkpoints have them, so a resume, a replay
 * and a rollback need nothing else. Both functions are collective. */
#ifndef MTPS_WORKER_FOLLOW_PASS_ITEMS_H
#define MTPS_WORKER_FOLLOW_PASS_ITEMS_H

#include "worker/follow/follow_run.h"

/* Before a pass is learnt: takes up its items and its side tables, so that they are among its
 * negatives. */
enum status pass_items_before(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;
/* After a pass's review: adds its rows to the histories, so that a row has seen only earlier passes, as a request
 * has. Old items and groups then leave. */
enum status pass_items_after(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;

#endif

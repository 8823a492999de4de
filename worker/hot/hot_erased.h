/* Keeps the ids that were erased from a run out of the imported vectors that it starts from. */
#ifndef MTPS_WORKER_HOT_HOT_ERASED_H
#define MTPS_WORKER_HOT_HOT_ERASED_H

#include "worker/hot/hot_start.h"

/* Leader. If the source has only imported vectors, and the plan would load some of erased ids, this copies it into the
 * run directory without those, and gives the copy's path (mem_free). Otherwise *path is NULL. The copy is deleted by
 * hot_start_discard_fetched(). */
enum status hot_erased_leave_out(const struct hot_start *h, const struct session *s, char **path,
                                 struct error *err) MUST_USE;

#endif

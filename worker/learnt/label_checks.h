/* Refuses labels that would ruin a task of a hot start, and that the rule of learning_rule.h cannot set aside. All
 * functions fail with ST_DATA. */
#ifndef MTPS_WORKER_LEARNT_LABEL_CHECKS_H
#define MTPS_WORKER_LEARNT_LABEL_CHECKS_H

#include "data/prepared/learnt/tally.h"
#include "worker/session/session.h"

/* Refuses a task of `tasks` whose label seems not to have been logged at first, because it is 0 in the early rows of
 * the tally. */
enum status label_checks_early_zeros(const struct settings *s, const struct tally *t, uint64_t tasks,
                                     struct error *err) MUST_USE;
/* Collective. Makes that check in a training from scratch, for the tasks that the run at `path` lacks. Only the
 * leader has `path`, which may be NULL. */
enum status label_checks_new_tasks(struct session *s, const char *path, struct error *err) MUST_USE;
/* Checks the labels of a new followed job's first pass, which may be nearly all positive. The guard cannot catch that,
 * since it has no earlier pass to compare with. The session's statistics must have been computed. */
enum status label_checks_first_pass(const struct session *s, struct error *err) MUST_USE;

#endif

/* Checks on a sample of the training rows that columns are what the model takes them for: the roles
 * of columns in retrieval (column_roles.h), lists that stand side by side (list_lengths.h), the
 * groups of a loss within lists (list_runs.h), and the indexes of libsvm files (unread_indexes.h).
 *
 * Only the leader reads the sample, which depends on the selected rows alone. The findings are
 * warnings, because a sample proves nothing, and each is given once. */
#ifndef MTPS_WORKER_SESSION_ROW_CHECKS_H
#define MTPS_WORKER_SESSION_ROW_CHECKS_H

#include "worker/session/session.h"

/* Collective. Checks a sample of the training rows, or of the next pass of a followed log, and warns of columns that
 * do not fit their use. Passes that are too small by themselves are collected into one sample. The session must have
 * set up its embedding tables. */
enum status row_checks_run(struct session *s, const struct dataset *rows, struct error *err) MUST_USE;
void row_checks_destroy(struct row_checks *c);

#endif

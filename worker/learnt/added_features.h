/* Decides whether the new rows suffice for the features that a hot start adds. */
#ifndef MTPS_WORKER_LEARNT_ADDED_FEATURES_H
#define MTPS_WORKER_LEARNT_ADDED_FEATURES_H

#include "worker/session/session.h"

/* Tells whether a hot start needs learnt rows too for an added feature: its ids recur, but seldom among the new
 * rows. The log then names the feature. Collective, before any of the `n_rows` training rows is skipped. */
enum status added_features_need_old_rows(const struct session *s, uint64_t n_rows, uint64_t n_learnt, bool *out,
                                         struct error *err) MUST_USE;

#endif

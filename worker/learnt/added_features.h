/* Decides whether the new rows suffice for the features that a hot start adds. */
#ifndef MTPS_WORKER_LEARNT_ADDED_FEATURES_H
#define MTPS_WORKER_LEARNT_ADDED_FEATURES_H

#include "worker/session/session.h"

/* Whether the session has a feature that the source's settings `then` lack. */
bool added_features_exist(const struct session *s, const struct settings *then);

/* Tells whether a hot start must also train on the rows that it has learnt already, for the sake of an added
 * feature. That is so if the feature's ids recur in the data, but have too few of the new rows each to be learnt
 * from those. The log then names the feature. Collective; call it before any of the `n_rows` training rows is
 * skipped. */
enum status added_features_need_old_rows(const struct session *s, const struct settings *then, uint64_t n_rows,
                                         uint64_t n_learnt, bool *out, struct error *err) MUST_USE;

#endif

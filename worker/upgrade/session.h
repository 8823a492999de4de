/* Upgrades those parts of an earlier release's checkpoint that need the run's data, after that data has been opened. */
#ifndef MTPS_WORKER_UPGRADE_SESSION_H
#define MTPS_WORKER_UPGRADE_SESSION_H

#include "worker/session/session.h"

/* If the checkpoint's digest has format 1, replaces `out` by the digest of the run's data in that format, to check
 * that it resumes on the same data. That digest cannot be computed for Parquet files. The checkpoint's own digest is
 * then given, so that the check passes, if the number of training rows agrees. */
enum status upgrade_data_digest(const struct session *s, struct ckpt *ckpt, bool has_valid_files,
                                char out[SESSION_DIGEST], struct error *err) MUST_USE;

/* Whether more rows may have labels today than the checkpoint has counted. Releases up to 0.11.0 took the quiet
 * nights of an event log for outages, and left the rows of those hours without labels. */
bool upgrade_may_have_gained_labels(const struct session *s, const struct ckpt *from);
/* Recounts which share of the rows has a label for each task, and raises the checkpoint's stored share if an earlier
 * release undercounted it. A task's loss is divided by that share, so too low a share would let the task outweigh
 * the others. All workers call it. */
enum status upgrade_recount_labels(struct session *s, const struct fit_source *stored, struct error *err) MUST_USE;

#endif

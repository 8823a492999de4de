/* Lets the other workers help the leader to verify a checkpoint's large files, while the leader alone searches for a
 * sound checkpoint.
 *
 * They can only confirm that a file is sound. One that they cannot open, or find damaged, is read by the leader
 * itself. So the outcome and the messages are the same as with one process, even if the hosts do not share the
 * folder. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_TEAM_H
#define MTPS_COMMON_STORE_CKPT_CKPT_TEAM_H

#include "common/base/team.h"
#include "common/store/ckpt/manifest.h"

typedef enum status ckpt_team_work(void *arg, struct error *err);
/* Runs `work` at the leader, and returns its outcome, while the other workers verify checkpoint files for it. All
 * workers call it. `work` must not use the team. The other workers fail only if a worker is lost. */
enum status ckpt_team_lead(const struct team *team, ckpt_team_work *work, void *arg, struct error *err) MUST_USE;

/* Has the other workers verify a checkpoint's files from the index `first` on; those that are sound are marked
 * `hashed` in the manifest. It does nothing outside ckpt_team_lead(), and for small files. */
void ckpt_team_verify(const char *folder, struct manifest *m, size_t first);

/* Whether this process, or another worker on its behalf, has found this hash in the open file as it is now. */
bool ckpt_team_has_verified(int fd, const char *sha256);

#endif

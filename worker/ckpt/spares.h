/* Copies the files of the counters' states in the background, ahead of the checkpoint that needs them. Checkpoints
 * hard-link these files, but two consecutive ones never share a file, so a run needs a second copy of each. Without
 * hard links, every checkpoint needs a copy. Each worker copies its share of the files
 * (common/store/ckpt/ckpt_spares.h) while training goes on, and the next checkpoint only renames them.
 *
 * A failure here costs only time: the checkpoint then copies that file itself, and reports what is wrong. */
#ifndef MTPS_WORKER_CKPT_SPARES_H
#define MTPS_WORKER_CKPT_SPARES_H

#include "common/store/ckpt/ckpt_spares.h"
#include "worker/session/session.h"

/* One worker's background copying of counter files. All functions accept NULL, and then do nothing. */
struct spares;

/* Collective. Prepares the copying. *out is NULL if the counters' states are small, or the job follows a log. */
enum status spares_create(const struct session *session, const char *run_dir, struct spares **out,
                          struct error *err) MUST_USE;
/* Stops the copying, and removes the copies of counter files that no checkpoint has used. */
void spares_destroy(struct spares *s);

/* Collective. Begins to copy the counter files that the next checkpoint will need. `unfinished` is the step of a
 * checkpoint that may still be being saved, or CKPT_NO_STEP. */
enum status spares_begin(struct spares *s, uint64_t unfinished, struct error *err) MUST_USE;
/* Whether this worker is still copying counter files for the next checkpoint. */
bool spares_are_on_their_way(const struct spares *s);
/* Collective. Waits until all workers have copied their counter files. */
enum status spares_end(struct spares *s, struct error *err) MUST_USE;
/* At the leader: returns the folder with the copies of counter files, or NULL. It is valid until the next
 * spares_begin(). */
const char *spares_folder(const struct spares *s);

#endif

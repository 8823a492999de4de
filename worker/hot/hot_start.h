/* A hot start from beginning to end (docs/train/hot-start.md):
 *
 *   hot_start_find    leader: the checkpoint, before all else
 *   hot_start_open    other workers: the same one
 *   (session->hot, session_model: statistics and model)
 *   hot_start_plan    every worker: what is taken from where (worker/hot/plan/hot_plan.h)
 *   hot_start_load    leader: rows and tensors to the servers, which check the rows as they read
 *
 * Between these, the state beside the weights is inherited (worker/state/parts.h).
 * Nothing depends on the number of servers, workers or threads. */
#ifndef MTPS_WORKER_HOT_HOT_START_H
#define MTPS_WORKER_HOT_HOT_START_H

#include <limits.h>

#include "worker/client/client.h"
#include "worker/hot/plan/hot_plan.h"
#include "worker/session/session.h"
#include "worker/state/train_state.h"

struct hot_start {
    char *path;         /* of the checkpoint; NULL: mode cold without one */
    struct ckpt *ckpt;
    struct ckpt_hold *hold; /* on every rank of a job, or NULL (common/store/ckpt/ckpt_hold.h) */
    bool is_fallback; /* the checkpoint replaces a damaged one, and only the leader holds it */
    struct hot_plan *plan;
    struct state_notes state; /* a part of the plan */
    /* Set by a job that holds its run directory, and kept by hot_start_close(). An address is then
     * fetched to there, where all ranks can read it, and otherwise to a temporary folder. */
    bool in_run_dir;
    bool precedes_move; /* --fresh has yet to move the old run (earlier_run.h) */
};

/* ST_NOINPUT when there is no checkpoint, or a damaged or foreign one. Without `hashes` damage in
 * large files shows only when rows are read. */
enum status hot_start_find(const struct settings *s, bool hashes, struct hot_start *h,
                           struct error *err) MUST_USE;
enum status hot_start_open(const char *path, struct hot_start *h, struct error *err) MUST_USE;
/* Opens the checkpoint again if it was replaced before h->hold was taken. */
enum status hot_start_match_hold(struct hot_start *h, struct error *err) MUST_USE;
/* Closes the checkpoint's files once the model is loaded, so that removing them frees their space. What has been read
 * from them stays valid. */
void hot_start_release(struct hot_start *h);
void hot_start_close(struct hot_start *h);
/* The folder in a run directory to which a source is fetched or imported. */
void hot_start_fetched_folder(const char *run_dir, char out[PATH_MAX]);
/* Deletes what has been fetched to the run directory. */
void hot_start_discard_fetched(const char *run_dir);

enum status hot_start_plan(struct hot_start *h, struct session *s,
                           struct error *err) MUST_USE;
/* Leader, when the checkpoint has turned out to be damaged: the newest valid one of the same
 * training takes its place, with a new plan. */
enum status hot_start_replace(struct hot_start *h, struct session *s, struct error *err) MUST_USE;
/* Whether there is a plan, and it leaves no table or tensor untrained. */
bool hot_start_is_whole(const struct hot_start *h);
/* Gives the counters that training starts from. */
enum status hot_start_load(const struct hot_start *h, const struct session *s,
                           struct client *client, struct train_state *start,
                           struct error *err) MUST_USE;

#endif

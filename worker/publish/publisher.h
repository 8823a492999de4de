/* Publishes the model of a running job as versions that `mtps serve` reads
 * (docs/serve/follow.md). Between two steps, the leader copies the dense parameters from the servers,
 * and the changed embedding rows if they are few. Otherwise each server writes its own. A thread
 * then completes the version while training continues. No checkpoint is involved.
 *
 * After a start, a new configuration, a loaded checkpoint or moved buckets, the servers find the
 * changes by comparing their rows with the published ones. A rollback therefore only needs to load
 * its checkpoint and publish again. After an erasure, a version is a full one.
 *
 * Only the leader has a publisher, and only its main thread calls the functions that take one. */
#ifndef MTPS_WORKER_PUBLISH_PUBLISHER_H
#define MTPS_WORKER_PUBLISH_PUBLISHER_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "data/feature/skew.h"
#include "serve/export/packing_team.h"
#include "serve/publish/served.h"
#include "worker/client/client.h"
#include "worker/session/session.h"

struct publisher;
/* Opens a publisher on a folder or an address, and removes what a killed job has left. The local copy of an address
 * lies in run_dir. `mirror` is the job's checkpoint.mirror, or NULL. build is borrowed. */
enum status publisher_open(const char *place, const char *run_dir, const char *mirror, const char *build,
                           struct publisher **out, struct error *err) MUST_USE;
/* Waits for the version that is being written, and frees the publisher. NULL is fine. */
void publisher_close(struct publisher *p);

/* publisher_await_mirror() makes each later version wait until the journal's record of it has been uploaded to the
 * mirror. The version is not written if a later start of the job has taken the mirror over. The mirror is borrowed,
 * and may be NULL. */
struct mirror;
void publisher_await_mirror(struct publisher *p, struct mirror *mirror);

/* Finds errors in the keys under `publish` before any time is spent on training. */
enum status publisher_check(struct publisher *p, const struct session *session, struct error *err) MUST_USE;

/* A number above all versions in the folder and all that were requested. */
uint64_t publisher_next_version(const struct publisher *p);
/* The newest complete version in the folder, as of the last one written or the last
 * publisher_tidy(); 0: none. Any thread. */
uint64_t publisher_newest(const struct publisher *p);
/* Waits for the version that is being written, and returns the one that the folder now serves. The result is valid
 * until the next request to the publisher. */
const struct served_version *publisher_served(struct publisher *p);

/* The model to publish. Everything is borrowed only during the call. */
struct publish_request {
    struct session *session; /* not const: publishing notes which of the users' histories it has written */
    struct client *client;
    /* The number of the new version, or 0 for the next free one. If the folder already has a version with this
     * number or a higher one, nothing is published. */
    uint64_t version;
    uint64_t step;
    const struct skew_profile *skew; /* statistics of the training rows, for detecting skew; or NULL */
    const char *run_uuid;            /* the run id that new checkpoints get, or NULL */
    const char *job;                 /* the id of a followed job, or NULL */
    uint64_t erasure;                /* identifies the followed job's newest erasure of ids, or 0 */
    bool is_tried_again;             /* the caller retries a failure, so do not wait long for an object store */
    bool is_staged;                  /* the version is written whole, but waits for publisher_commit() */
    /* [n_tasks] tasks that clients do not get, never all; or NULL. */
    const bool *withheld;
    /* Data settings whose joins name the files of the side tables; NULL: the session's. */
    const struct data_cfg *side_tables;
    bool takes_uploads,
        has_same_model; /* side tables may gain files during the job; the model equals the last version's */
    /* The counters of a followed job; NULL: they are computed from the session's files. */
    struct followed_counts *counts;
    bool has_packers; /* the call is within publisher_lead(), so other workers help to pack the counters */
};
/* Collective over all workers. The leader calls `work`, which may publish a version. Meanwhile the other workers
 * wait, and on its request serialise the counter states that they hold, for that version. */
enum status publisher_lead(const struct session *session, packing_work *work, void *arg, struct error *err) MUST_USE;
/* Begins to publish the model as a version. Call it while the servers have no step to do (trainer_settle). It fails
 * only if a server is lost. Any other failure is a notice, which lasts until a version is written. */
enum status publisher_publish(struct publisher *p, const struct publish_request *r, struct error *err) MUST_USE;
/* Writes the model to a temporary version, scores the rows of `c` with it and with the served version, and returns
 * when that is done. Nothing is published. The next real version reuses the embedding rows that were written for it. */
enum status publisher_compare(struct publisher *p, const struct publish_request *r, const struct served_comparison *c,
                              struct error *err) MUST_USE;
/* For an idle job: frees the in-memory copies of a version that has been written, and finishes merging published
 * parts. It does not wait, and returns false while a version is being written. */
bool publisher_tidy(struct publisher *p);
/* Waits until the last requested version is on disk, and gives its outcome. */
enum status publisher_wait(struct publisher *p, struct error *err) MUST_USE;

/* These three are for a version that was requested with is_staged, and so is written but not yet served. They
 * describe it, delete it, or put it into service. Call them after a successful publisher_wait(). */
const struct staged_version *publisher_staged(const struct publisher *p);
void publisher_discard(struct publisher *p); /* frees the version's number again */
enum status publisher_commit(struct publisher *p, struct error *err) MUST_USE;

#endif

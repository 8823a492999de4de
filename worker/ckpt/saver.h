/* Checkpoints of a run as the leader makes and loads them. At the edge of a step the servers
 * cut their tables and the leader copies dense parameters and state; then training goes on,
 * while threads write the files and the leader's commits them. */
#ifndef MTPS_WORKER_CKPT_SAVER_H
#define MTPS_WORKER_CKPT_SAVER_H

#include "common/store/ckpt/ckpt.h"
#include "common/base/os/file.h"
#include "common/store/lock.h"
#include "common/store/mirror/mirror.h"
#include "common/store/sha256.h"
#include "worker/client/client.h"
#include "worker/step/stale_state.h"
#include "worker/session/session.h"
#include "worker/state/train_state.h"

/* What the next checkpoint may build on: the newest one of this run. Zeroed: none. */
struct saver_base {
    char name[32]; /* of its folder */
    char sha256[SHA256_HEX];
    uint64_t step;
    size_t increments;         /* it and its bases hold, down to the full one; */
    uint64_t bytes, full_bytes; /* of their rows' files, and of the full one's */
    /* For base_check.h. */
    uint64_t all_bytes;  /* of all files of the chain */
    uint64_t stamp;      /* ckpt_stamp() of the chain when it was last sound */
    double read_at;      /* clock_seconds() when all of it was last read or written */
    bool is_only_loaded; /* the bytes between its rows are not verified yet */
};
/* ckpt: the one that the run goes on from. */
void saver_base_make(const struct ckpt *ckpt, struct saver_base *out);

struct saver_spec {
    const struct session *session;
    struct client *client;
    const char *run_dir;
    struct lock *lock; /* of the run directory */
    struct mirror *mirror; /* or NULL */
    const char *run_uuid;
    const char *build; /* id of this program */
    struct run_parts parts; /* saver_begin() sets its `progress`, and takes its `stale` over */
    struct saver_base *base; /* renewed by saver_end */
    const char *spares;      /* the folder with copies of the files of counters (spares.h), or NULL */
    bool full;               /* all rows are written, whatever the configuration says */
};

struct saving; /* a checkpoint on its way; one at a time */
enum status saver_begin(const struct saver_spec *s, const struct train_state *state, struct saving **out,
                        struct error *err) MUST_USE;
/* Is there nothing left to wait for? servers_write: the last step's flags had WIRE_SAVING. */
bool saver_is_over(struct saving *g, bool servers_write);
/* Waits until the checkpoint is committed, the best one named and old ones deleted; logs
 * "committed ...". Gives its path (mem_free) once it is committed, else NULL: then older
 * checkpoints are as they were. Frees g. */
enum status saver_end(struct saving *g, char **path, struct error *err) MUST_USE;
/* The same without the servers, when one of them is lost: nothing is committed. */
void saver_drop(struct saving *g);
/* Name the best checkpoint (best.json), which retention keeps. */
enum status saver_mark_best(const struct saver_spec *s, const struct train_state *state, struct error *err) MUST_USE;

/* Load a checkpoint into the servers: rows, dense parameters
 * and their state, counters. state may be NULL. */
enum status saver_load(const struct session *session, struct client *client, const char *path,
                       struct ckpt *ckpt, struct train_state *state, struct error *err) MUST_USE;
/* The same for scoring alone, with the rows of keys[n_tables] (client_load_keys). */
enum status saver_load_keys(const struct session *session, struct client *client, struct ckpt *ckpt,
                            const struct wire_keys *keys, struct error *err) MUST_USE;
/* After such a failure of saver_load an older checkpoint is worth a try. */
bool saver_may_be_damage(enum status st);
/* ST_MISMATCH unless it can be loaded into a session that was made from the damaged one. */
enum status saver_check_fallback(const struct ckpt *damaged, struct ckpt *older, struct error *err) MUST_USE;
/* Fresh start: initial dense parameters to the servers. */
enum status saver_init(const struct session *session, struct client *client, struct error *err) MUST_USE;

#endif

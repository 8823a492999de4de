/* Where a training starts: from a checkpoint of its own run, by a hot start, or from scratch.
 * The leader decides, and puts that state on the servers. */
#ifndef MTPS_WORKER_RESUME_H
#define MTPS_WORKER_RESUME_H

#include "common/config/shape.h"
#include "worker/hot/hot_start.h"

/* The values of `mtps train --resume`. */
enum resume_mode { RESUME_AUTO, RESUME_REQUIRE, RESUME_NEVER };

/* Leader. Gives the newest valid checkpoint of the run (mem_free), or NULL for a new run. If all
 * checkpoints are damaged, that is an error, so that no run starts afresh over somebody's work. */
enum status resume_find(const char *run_dir, enum resume_mode mode, char **path, struct error *err) MUST_USE;

/* What resume_check_settings() finds out about a checkpoint and the settings that resume it. */
struct resume_facts {
    struct run_shape shape; /* the checkpoint's batch settings */
    bool is_finished;       /* under these settings, the checkpoint is at or past the last step */
    bool keeps_settings;    /* the run is finished, so it keeps its stored settings in place of the changed ones */
};
/* Checks that the checkpoint can be resumed with the settings `now`. The message of ST_MISMATCH lists each changed
 * setting that forbids it, and a change that will have no effect gets a warning. The lists of data files are not
 * compared here, since the data's digest is checked later.
 *
 * It also copies the checkpoint's hot_start and task weights into `now`, so that the run's config.yaml still shows
 * how the run began. */
enum status resume_check_settings(struct settings *now, const char *path, struct resume_facts *out,
                                  struct error *err) MUST_USE;

/* Keeps the automatic task weights with which the run began (auto_weight_keep()), and warns if the user may have
 * asked for others. */
enum status resume_keep_weights(struct settings *now, const struct ckpt *ckpt, struct error *err) MUST_USE;

/* What a training starts from. Everything that this points to is borrowed. At most one of *ckpt and hot->plan is
 * set. */
struct resume_spec {
    struct session *session; /* a session whose model has been built */
    struct client *client;
    const struct crew *crew;
    struct ckpt **ckpt; /* the checkpoint, which is open on every worker */
    struct hot_start *hot;
    /* Whether the checkpoint is a followed job's own, with a position in its journal. Such a checkpoint is never
     * replaced by an older one if it proves damaged while it is loaded, as any other is. */
    bool from_journal;
    /* Whether all workers get the error, and not only the leader, if a hot start's checkpoint is damaged. The caller
     * can then try another one. */
    bool shares_damage;
};

/* Every worker. Plans the hot start, and writes nothing. */
enum status resume_plan_hot(const struct resume_spec *spec, struct error *err) MUST_USE;
/* Leader. Reports the plan of the hot start in the log and the run directory, if there is one. */
enum status resume_report_hot(const struct resume_spec *spec, struct error *err) MUST_USE;
/* Collective. Loads the starting parameters onto the servers. Every worker gets the step and the other progress
 * counters that training starts from. */
enum status resume_load(const struct resume_spec *spec, struct train_state *start, struct error *err) MUST_USE;

/* Leader. Handles the failure `st` to read the checkpoint that a hot start loads. If that checkpoint is damaged, the
 * hot start is planned again from another checkpoint of the same source run. Otherwise `st` is returned. */
enum status resume_replace_damaged_source(const struct resume_spec *spec, enum status st, struct error *err) MUST_USE;

#endif

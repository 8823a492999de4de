/* What the next stage of a followed job (stage.h) has to do. The decision is a pure function of
 * the journal, the checkpoints and the user's wishes: it reads no file and changes nothing. */
#ifndef MTPS_WORKER_FOLLOW_START_H
#define MTPS_WORKER_FOLLOW_START_H

#include "common/store/history.h"

struct start_facts {
    const struct history *history;
    bool has_undone_checkpoint; /* a checkpoint has learnt from a pass that was rolled back */
    /* The newest checkpoint that is whole, and where it lies in the journal. */
    enum checkpoint_kind {
        CHECKPOINT_NONE,
        CHECKPOINT_OWN,
        CHECKPOINT_REPLAYED,  /* the oldest checkpoint of the run that is replayed */
        CHECKPOINT_UNFOLLOWED /* the checkpoint was not trained with --follow */
    } checkpoint;
    uint64_t position;
    uint64_t erasure; /* the journal's first erasure of ids that the checkpoint lacks; 0: none */

    /* How the configuration that the user gives now compares with the newest one that the run has trained with. */
    enum config_change {
        CONFIG_SAME,
        CONFIG_CHANGED,
        CONFIG_UNDONE /* a rollback has undone the change to the user's configuration */
    } config;
    bool hot_start;   /* the configuration has `hot_start`, without which a changed one cannot take effect */
    bool postponed;   /* the changed configuration cannot be used yet, since the log's next file lacks its columns */
    bool rolled_back; /* a rollback has undone a change of configuration since the last start_decide() */

    bool follows;    /* the job goes on to new files after replaying the journal (--follow) */
    bool can_replay; /* another run is replayed, and may have a checkpoint to start from */
    /* A user's request, such as a rollback, is waiting, or the job was started only to answer requests. */
    bool has_request;

    size_t lanes, batch_size;
    /* The user has not set `lanes`, so it applies only to a new job, or if the workers outnumber the lanes so far. */
    bool lanes_auto;
    size_t n_workers; /* the number of workers; given as 0 unless the job's previous start ended in an orderly stop */
};

/* What a followed job does when it starts, or between two stages. The first outcome whose rule holds is taken. */
enum start_state {
    /* Outcomes for which the caller must first do something, such as deleting a checkpoint, and then call
     * start_decide() again. */

    /* A checkpoint has learnt from passes that were rolled back, and must be deleted. */
    START_ROLL_BACK,
    /* This job replays another run's journal, whose oldest records have been deleted. So it cannot start from
     * scratch, and must first take a checkpoint of that run. */
    START_REPLAY,
    /* An erasure of ids comes next in the journal, after all of the checkpoint's passes. The checkpoint must be
     * rewritten without those ids. */
    START_ERASE,

    /* Outcomes that end the job. */

    /* The checkpoint belongs to a run that did not follow a log. */
    START_REFUSE_UNFOLLOWED,
    /* Records between the checkpoint (or the beginning) and the journal are lost. */
    START_REFUSE_GAP,
    /* The configuration has changed, without a hot start or without --follow. */
    START_REFUSE_CHANGE,
    /* The job has nothing to do: the run has no checkpoint and no pass to repeat, and it is not to follow new files. */
    START_REFUSE_IDLE,

    /* Outcomes that begin to train. */

    /* The journal's next pass was the first with a new configuration. So the model for that configuration is built
     * again, just as it was when the pass was first learnt. */
    START_REBUILD,
    /* The journal has passes after the checkpoint, and they are learnt again. */
    START_REPEAT,
    /* A model for a new configuration comes next, but the checkpoint's guard has not seen the last passes that were
     * set aside, and so could never accept them. It sees them again, and the checkpoint is replaced. */
    START_UPDATE_GUARD,
    /* Nothing has been learnt, so the first new pass builds the model. */
    START_NEW_RUN,
    /* The configuration has changed, but training must go on with the earlier one for now. */
    START_POSTPONE,
    /* The configuration has changed, so the next new pass builds a model by a hot start. */
    START_RECONFIGURE,
    /* The model goes on with another number of lanes. */
    START_NEW_LANES,
    /* The checkpoint is up to date, and nothing has changed. */
    START_RESUME
};

/* What start_decide() has decided. The members after `state` are set only if training begins. */
struct start {
    enum start_state state;
    bool builds_model; /* the stage builds a new model, from scratch or by a hot start, instead of resuming one */
    enum { USE_USER_CONFIG, USE_RECORDED_CONFIG, USE_CHECKPOINT_CONFIG } config;
    bool postpones;        /* the stage keeps the earlier configuration, although the user's has changed */
    bool precedes_erasure; /* the stage stops at the journal's next erasure of ids */
    size_t lanes;
    size_t first, end; /* the range of the journal's events that the stage goes through */
    enum { THEN_FOLLOW, THEN_NEXT_STAGE, THEN_FINISH } then; /* what comes after the journal's passes */
};

struct start start_decide(const struct start_facts *f);

#endif

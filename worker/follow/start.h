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

    /* The user's configuration, compared with the run's newest. */
    enum config_change {
        CONFIG_SAME,
        CONFIG_CHANGED,
        CONFIG_UNDONE /* a rollback has undone the change to the user's configuration */
    } config;
    bool hot_start;   /* a hot start allows a change of the configuration */
    bool postponed;   /* the changed configuration waits for a file with its columns */
    bool rolled_back; /* a rollback has undone a change of configuration since the last start_decide() */

    bool follows;     /* new files are wanted after the journal's end */
    bool can_replay;  /* another run is replayed, and may have a checkpoint to start from */
    bool has_request; /* a command such as a rollback is waiting, or the job runs only for those */

    size_t lanes, batch_size;
    bool lanes_auto;  /* `lanes` is only a default: for a new job, or if workers outnumber lanes */
    size_t n_workers; /* the job's workers; 0 unless its last process stopped in good order */
};

/* What a followed job does when it starts, or between two stages. The first outcome whose rule holds is taken. */
enum start_state {
    /* Outcomes that ask for a preparation, such as deleting a checkpoint. start_decide() is then called again. */

    /* A checkpoint has learnt from passes that were rolled back, and must be deleted. */
    START_ROLL_BACK,
    /* Another run's journal is replayed, but its first records are gone. So the stage must start from a checkpoint
     * of that run. */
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
    /* There is no pass to repeat, no model, and no new file is wanted. */
    START_REFUSE_IDLE,

    /* Outcomes that begin to train. */

    /* The journal's next pass was the first with a new configuration. The model is built from that pass again, as it
     * was then. */
    START_REBUILD,
    /* The journal has passes after the checkpoint, and they are learnt again. */
    START_REPEAT,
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
    bool builds_model; /* a new model is built: from scratch, or by a hot start from the checkpoint */
    enum { USE_USER_CONFIG, USE_RECORDED_CONFIG, USE_CHECKPOINT_CONFIG } config;
    bool postpones;        /* the user's configuration has to wait */
    bool precedes_erasure; /* the stage stops at the journal's next erasure of ids */
    size_t lanes;
    size_t first, end; /* the range of the journal's events that the stage goes through */
    enum { THEN_FOLLOW, THEN_NEXT_STAGE, THEN_FINISH } then; /* what comes after the journal's passes */
};

struct start start_decide(const struct start_facts *f);

#endif

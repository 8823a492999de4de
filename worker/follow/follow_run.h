/* A worker's state during one stage of a followed job (stage.h), which the files of this folder share. */
#ifndef MTPS_WORKER_FOLLOW_FOLLOW_RUN_H
#define MTPS_WORKER_FOLLOW_FOLLOW_RUN_H

#include "data/prepared/read/store.h"
#include "worker/follow/follow.h"
#include "worker/train_run.h"

/* The pass that a followed job is processing. The members from `number` to `aside` are equal on all workers. `data`
 * is each worker's own, and the members after it are set only at the leader. */
struct follow_pass {
    uint64_t number;
    double time;            /* the time of the pass's journal record, in Unix seconds */
    double modified;        /* when the pass's newest file was written, in Unix seconds */
    struct backlog backlog; /* the log's files that were still waiting when this pass was made */
    bool replayed;          /* the pass is repeated from the journal, and not new */
    bool accepted;          /* the pass was set aside or rolled back, and is trained on after all */
    bool aside;
    struct dataset *data;          /* the session's training data; a replayed pass may have no rows */
    struct journal_record *record; /* the pass's journal record, at the leader; free with mem_free() */
    struct buffer bytes;           /* at the leader, the bytes of a new pass's file */
    /* At the leader, for a replayed pass: the journal's newest records about this pass. `contest` is the model's
     * comparison with the served version, `review` the guard's judgement of the model, and `version` the published
     * version. Each may be NULL. */
    const struct journal_record *contest, *review, *version;
    size_t first_version; /* the index, among the journal's versions, of the first one after this pass */
};

/* What the leader tells the workers to do next. */
struct order {
    enum order_kind {
        ORDER_WAIT,
        ORDER_PASS,
        ORDER_CAUGHT_UP, /* all passes in the journal have been replayed */
        ORDER_CHECKPOINT,
        ORDER_ROLL_BACK,
        /* The remaining kinds end the stage (stage.h) with a checkpoint. */
        ORDER_NEXT_STAGE,
        ORDER_FINISH,
        ORDER_STOP
    } kind;
    struct follow_pass pass;
};

struct follow_run {
    const struct follow_spec *follow;
    const struct run_spec *spec;
    const struct settings *settings;
    struct verdicts *verdicts;
    struct renewal *renewal;    /* the state of refitting the calibration during the job; or NULL */
    struct train_run run;       /* the training run; run.state has the current step */
    uint32_t asked;             /* requests that any rank has raised and the job has yet to carry out, as wire_flags */
    uint64_t passes;            /* the passes since the last checkpoint */
    bool first_taken;           /* a pass has been taken since this stage (stage.h) began */
    struct store_spares spares; /* the last pass's memory, kept for reuse while passes follow without a pause */

    /* Only the leader has the members below. */
    struct journal *journal;
    uint64_t mirrored; /* the journal's end when the mirror was last told of it */
    struct stage *stage;
    struct held_vectors *vectors; /* which side table files the servers' tables of vectors hold; or NULL */
    struct buffer pass_bytes;     /* the current pass's file in memory, which the session borrows; or empty */
    struct versions {
        uint64_t pass;    /* the last pass trained on since this stage (stage.h) began, or 0 */
        uint64_t tried;   /* the version that this stage has last tried to publish, or 0 */
        bool has_failed;  /* the newest version could not be written */
        bool is_last_try; /* the job is finishing, so a failure to publish will not be retried */
        /* When to retry publishing after a failure, by clock_seconds(); and the length of that wait in seconds. */
        double retry_at, retry_s;
        /* At the last check (contest_read()), the model needed no comparison with the served version. */
        bool is_uncontested;
        bool has_same_model;       /* the version being published changes only side tables, and no weights */
        struct table_watch *watch; /* watches the side tables' files for changes (early_tables.c); or NULL */
        double look_at;            /* when to check the side tables next, by clock_seconds() */
    } versions;
    bool caught_up, is_idle, has_new_files, retention_due;
    /* A verdict may accept passes that were set aside earlier; this counts those that the job has taken up so far. */
    size_t n_accepts_tried;
    char granted[NAME_MAX + 1]; /* the user's request that the next journal record answers, or "" */
};

/* At the leader: chooses what the workers do next (orders.c). It waits for at most FOLLOW_TICK_S. */
enum status order_next(struct follow_run *f, struct order *out, struct error *err) MUST_USE;
/* Tells the mirror if the journal has grown. */
void order_update_mirror(struct follow_run *f);
/* Writes a new pass to the journal. */
enum status order_record(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;

#endif

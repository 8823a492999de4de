/* A job that follows a log runs in *stages*. A stage has one configuration and one number of
 * lanes, and starts from a checkpoint or from scratch. It first repeats the passes that the
 * journal has after that checkpoint. Then it follows the folder, or it ends with a
 * checkpoint because the next pass needs another stage.
 *
 * So recovery, replay, a rollback, a new task and new lanes are all the same thing: the
 * journal and the checkpoints say which stage is next (start.h). Only the leader plans stages. */
#ifndef MTPS_WORKER_FOLLOW_STAGE_H
#define MTPS_WORKER_FOLLOW_STAGE_H

#include "data/prepared/follow/intake.h"
#include "worker/follow/start.h"
#include "worker/follow/log_state.h"

/* What the user asks for. Everything that this points to is borrowed. */
struct follow_request {
    const struct settings *settings;
    size_t lanes;
    bool lanes_auto; /* `lanes` is only a default: a job keeps its lanes unless workers outnumber them */
    size_t n_workers;
    const char *build;               /* identifies the build of this program */
    const char *replay;              /* the run directory whose journal is replayed, or NULL */
    struct postponed_change *change; /* a postponed change of the configuration, which outlives a stage */
    bool follows;                    /* new files are wanted after the journal's end */
    bool requests_only;              /* the job only carries out the pending requests of `mtps passes`, and then ends */
    struct first_file_check first_file; /* checks whether the log's first file changes a new run's inferred settings */
};

/* Opens the run's journal. For a replay, a run without one gets a copy. */
enum status stage_open_journal(const struct follow_request *r, struct journal **out, struct error *err) MUST_USE;

struct stage {
    struct start start;
    char *checkpoint; /* the path of the checkpoint that the stage starts from, or NULL */
    bool borrowed;    /* the checkpoint belongs to the other run whose journal is being replayed */
    char *config;     /* the stage's configuration as text; NULL: the user's */
    bool changes;     /* the stage switches the run to the user's changed configuration */
    struct history history;
    struct journal_position at; /* the journal position of the model as it is now */
    size_t next;                /* the index in `history` of the next recorded pass to repeat */
    struct arena arena;

    /* The members below are valid from stage_start() on. */
    struct log_state log;
    struct intake *intake;
    struct raw_columns columns;
    struct text_list column_texts; /* `columns` as a list of texts, the form that the journal stores */
    /* For a stage that builds a new model: the pass from which the feature statistics are computed. stage_await()
     * sets it. */
    uint64_t first_pass;
    struct intake_item first_item;
    struct held_rows held; /* why rows were waiting, when stage_idle_reason() was last called */
};

/* Plans the next stage, a stretch of passes with one configuration and one number of lanes. Deletes the checkpoints
 * that a rollback has undone. ST_MISMATCH if the configuration has changed without a hot start. Close the stage also
 * after a failure. */
enum status stage_plan(const struct follow_request *r, struct stage *out, struct error *err) MUST_USE;
void stage_close(struct stage *s);

/* Makes settings from a recorded configuration, for a stage that does not use the user's. Where and how the job runs
 * stays as `wanted` says. Any rank may call this. */
enum status stage_settings(const char *config, const struct settings *wanted, struct settings **out,
                           struct error *err) MUST_USE;

/* Parses the input columns as a pass's journal record or a stage lists them. Close *out with raw_columns_close().
 * ST_DATA if the texts are no columns. */
enum status stage_columns(struct text_list texts, struct raw_columns *out, struct error *err) MUST_USE;

/* Starts the thread that turns arriving files into passes (the intake). */
enum status stage_start(struct stage *s, const struct follow_request *r, const struct settings *settings,
                        struct state_origin origin, const struct journal *journal, size_t threads,
                        struct error *err) MUST_USE;
/* Waits up to `seconds` for the first pass, whose rows are needed to build the model. *ready means that s->columns
 * and the prepared rows of s->first_pass are available, or that no pass will come (s->first_item is INTAKE_END). */
enum status stage_await(struct stage *s, struct journal *journal, double seconds, bool *ready,
                        struct error *err) MUST_USE;
/* Reports the guard's verdict on a pass to the joins and counters. `trained` says that the pass will be trained on.
 * The caller must then call stage_count_pass() later, which adds the pass's rows to the counters. No further pass is
 * prepared until that call. */
enum status stage_note_pass(struct stage *s, const struct journal_record *record, bool trained,
                            struct error *err) MUST_USE;
enum status stage_count_pass(struct stage *s, struct error *err) MUST_USE;
/* After its configuration has changed, a job waits for the first new pass. Returns whether it should stop waiting,
 * because a request of `mtps passes` is pending (requests.h). The job then carries out that request under its old
 * configuration. */
bool stage_yields(const struct stage *s, const char *run_dir);
/* Whether the checkpoint from which a new configuration is to start has been damaged or deleted while the job waited
 * for its first pass. The stage must then be planned anew. */
bool stage_has_lost_checkpoint(const struct stage *s);
/* Says why an idle job has rows but no pass yet, or gives "". Returns whether that has changed since the last call. */
bool stage_idle_reason(struct stage *s, char out[PATH_MAX]);
/* Whether follow.stop_when_idle asks for the end. */
bool stage_is_over(struct stage *s, const struct follow_cfg *cfg);

/* If the settings `s` differ from those of the job's checkpoint `own` only in the batch settings, overrides
 * s->hot_start so that all weights, optimiser states and statistics are kept. The user's hot_start settings are
 * meant for changes of the model, and might discard some of these. */
enum status stage_adapt_hot_start(const struct ckpt *own, struct settings *s, struct error *err) MUST_USE;

/* Whether a job whose stored configuration is `config` can continue under the settings `now` without a hot start. */
enum status stage_is_same_config(const char *config, const struct settings *now, bool *out, struct error *err) MUST_USE;

#endif

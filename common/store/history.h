/* What a run directory says about the past of a job that follows a log: the passes in its
 * journal, the files that were read, and where in the journal each checkpoint lies. */
#ifndef MTPS_STORE_HISTORY_H
#define MTPS_STORE_HISTORY_H

#include <limits.h>

#include "common/store/ckpt/ckpt.h"
#include "common/store/journal.h"

/* A pass of a followed job, and what became of it. It comes from the journal's `pass` record, or from an `accept`
 * record, which repeats that of a pass that was left out at first. */
struct pass_event {
    const struct journal_record *record;
    uint64_t n, pass; /* the number of the pass's record in the journal, and the pass's own number */
    size_t lanes;
    bool accepted, aside;
    bool dropped;    /* a later rollback has dropped the pass */
    bool configures; /* the pass is the first with a new configuration, which no rollback has undone */
    /* The newest journal records about the pass, or NULL: its comparison with the served version, the guard's
     * finding, and its published version. */
    const struct journal_record *contest, *review, *version;
    size_t first_version; /* the index in `versions` of the first version after the pass */
};

static inline bool pass_event_trains(const struct pass_event *e)
{
    return !e->aside && !e->dropped;
}

/* Whether a pass has affected the model. It has if it was trained on. The first pass under a new configuration
 * always has, even if it was not trained on, because the features' statistics are computed from its rows. */
static inline bool pass_event_shapes_model(const struct pass_event *e)
{
    return pass_event_trains(e) || e->configures;
}

struct history {
    struct pass_event *events;
    size_t n_events, max_events;
    struct rollback {
        uint64_t n, before; /* the record numbers of the rollback, and of the first pass that it undid */
    } * rollbacks;
    size_t n_rollbacks, max_rollbacks;
    const struct journal_record **copies; /* the journal's `skip` records of files that duplicate another file */
    size_t n_copies, max_copies;
    const struct journal_record **versions; /* all `version` records */
    size_t n_versions, max_versions;
    const struct journal_record **erasures;
    size_t n_erasures, max_erasures;
    uint64_t first_record; /* above 1 if the journal has been trimmed */
    struct arena records;
};

/* Reads a run's history from its journal. Close the history also after a failure. */
enum status history_read(const char *run_dir, struct history *out, struct error *err) MUST_USE;
void history_close(struct history *h);
/* Marks in the history the passes that the rollback in journal record n drops. */
enum status history_roll_back(struct history *h, uint64_t n, const struct rollback_record *drops,
                              struct error *err) MUST_USE;
/* Returns the newest entry in h->events for this pass, or NULL. */
struct pass_event *history_find(const struct history *h, uint64_t pass);
/* Returns the entry in h->events of the latest pass that is trained on, or NULL. A pass that the guard accepted
 * later counts at its original position in the log. */
const struct pass_event *history_newest_learnt(const struct history *h);
/* The first `erasure` record after record n, or NULL. */
const struct journal_record *history_next_erasure(const struct history *h, uint64_t n);
/* Returns the text of the newest configuration that no rollback has undone, or NULL if the journal no longer has it. */
const char *history_config(const struct history *h);
/* If a rollback has undone the newest configuration, returns its text; otherwise NULL. */
const char *history_undone_config(const struct history *h);

/* ---- files ---- */

/* Entries that say how far a followed job has read each file. A later entry for a file supersedes an earlier one.
 * There may be very many, so they are not part of struct history, and are read only where needed. */
struct history_files {
    struct file_entries entries;
    size_t capacity;
    struct arena paths;
    bool is_within_snapshot;
};
/* Reads from the journal what a job has read of which files. Close the result also after a failure. */
enum status history_files_read(const char *run_dir, struct history_files *out, struct error *err) MUST_USE;
void history_files_close(struct history_files *f);

/* ---- checkpoints ---- */

/* A checkpoint's position in the journal. A followed job's checkpoint stores this in place of a digest of its data. */
struct journal_position {
    uint64_t record;   /* the number of the journal's record of the checkpoint's last pass */
    uint64_t rollback; /* the record number of the newest rollback before the checkpoint was saved; 0: none */
};
void journal_position_text(struct journal_position at, char *out, size_t size);
/* Gives a checkpoint's place in the journal. False for a run that does not follow a log. */
bool journal_position_of(const struct ckpt *c, struct journal_position *out);

struct kept_checkpoint {
    char path[PATH_MAX];
    struct journal_position at;
};
/* The run's checkpoints that can be opened, the oldest first (mem_free). */
enum status history_checkpoints(const char *run_dir, struct kept_checkpoint **out, size_t *n,
                                struct error *err) MUST_USE;
/* Whether the checkpoint has learnt from a pass that was rolled back afterwards. */
bool history_undoes(const struct history *h, struct journal_position at);

/* Finds the journal's first `erasure` record (`mtps forget`) whose ids the checkpoint of a followed job still has,
 * or NULL. */
enum status history_lacked_erasure(const struct history *h, struct ckpt *c, const struct journal_record **out,
                                   struct error *err) MUST_USE;

/* How the checkpoint differs from the model that the job serves. */
enum ckpt_currency {
    CKPT_CURRENT, /* it has the served model, or belongs to a run that follows no log */
    CKPT_HELD,    /* the guard has found its model unfit */
    CKPT_BEHIND,  /* since this checkpoint, the job has learnt more or has erased ids */
    CKPT_UNDONE   /* the checkpoint has learnt from passes that were rolled back */
};
/* Tells how a checkpoint differs from the model that the job serves. Unless it is current, `why` says so to the
 * user. */
enum ckpt_currency history_currency(const struct history *h, struct ckpt *c, struct error *why);

#endif

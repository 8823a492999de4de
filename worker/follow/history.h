/* What a run directory says about the past of a job that follows a log: the passes in its
 * journal, the files that were read, and where in the journal each checkpoint lies. */
#ifndef MTPS_WORKER_FOLLOW_HISTORY_H
#define MTPS_WORKER_FOLLOW_HISTORY_H

#include <limits.h>

#include "common/store/ckpt/ckpt.h"
#include "common/store/journal.h"

/* A `pass` record, or an `accept` record, which repeats one. */
struct pass_event {
    uint64_t n, pass; /* the numbers of the record and of the pass */
    size_t lanes;
    bool accepted, aside;
    bool dropped;    /* by a later rollback */
    bool configures; /* it is the first pass of a configuration that is not undone */
    json_t *config;  /* the text of that configuration, also if it is undone; or NULL */
    /* Only if the query asks for them: the record, and the later ones about it by kind. */
    json_t *record, *notes;
};

static inline bool pass_event_trains(const struct pass_event *e)
{
    return !e->aside && !e->dropped;
}

/* The paths of the files that gave a pass its rows, as a new array; NULL without memory. Its
 * record also lists the files without rows that preceded it. */
json_t *pass_record_paths(const json_t *record);

struct history_query {
    uint64_t after; /* the records of later events are kept, ... */
    uint64_t pass;  /* ... and those of this pass */
    bool files;
};

struct history {
    struct pass_event *events;
    size_t n_events, max_events;
    struct rollback {
        uint64_t n, before; /* its record, and that of the first event that it undoes */
    } * rollbacks;
    size_t n_rollbacks, max_rollbacks;
    uint64_t first_record; /* above 1 if the journal has been trimmed */
    json_t *files;         /* the newest log_file_json() of each file, by its path */
};

/* Close the history also after a failure. */
enum status history_read(const char *run_dir, struct history_query query,
                         struct history *out, struct error *err) MUST_USE;
void history_close(struct history *h);
/* The newest event of a pass, or NULL. */
struct pass_event *history_find(const struct history *h, uint64_t pass);
/* The text of the newest configuration that is not undone, or NULL if the journal has lost it. */
const char *history_config(const struct history *h);
/* The text of the newest configuration if a rollback has undone it, or NULL. */
const char *history_undone_config(const struct history *h);

/* ---- checkpoints ---- */

/* A checkpoint has this in place of a digest of its data. */
struct journal_position {
    uint64_t record;   /* that of the last pass in it */
    uint64_t rollback; /* the newest rollback that was known; 0: none */
};
void journal_position_text(struct journal_position at, char *out, size_t size);
/* False for a checkpoint of a run that does not follow a log. */
bool journal_position_of(const struct ckpt *c, struct journal_position *out);

struct kept_checkpoint {
    char path[PATH_MAX];
    struct journal_position at;
};
/* The run's checkpoints that can be opened, the oldest first (mem_free). */
enum status history_checkpoints(const char *run_dir, struct kept_checkpoint **out,
                                size_t *n, struct error *err) MUST_USE;
/* Whether the checkpoint has learnt from a pass that was rolled back afterwards. */
bool history_undoes(const struct history *h, struct journal_position at);

#endif

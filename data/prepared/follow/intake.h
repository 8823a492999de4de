/* The thread that prepares passes, one ahead of training: first those that the journal has,
 * then new ones from the followed folder.
 *
 * A new pass is one delivery (watch.h), cut at follow.pass_rows and extended to
 * follow.min_rows. So passes depend on the files and their order, not on when they arrive.
 *
 * Rows count as read only once the journal has their pass, so no failure here loses any. A file
 * that cannot be read is left out for now, and a pass that cannot be written waits. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_INTAKE_H
#define MTPS_DATA_PREPARED_FOLLOW_INTAKE_H

#include "common/base/containers/sets.h"
#include "data/feature/schema.h"
#include "data/prepared/follow/joins/join_state.h"
#include "data/prepared/follow/watch.h"

/* A followed job's new configuration that has not taken effect yet. It is postponed while the next files lack its
 * columns, and the job reads those with the old configuration. It is also postponed while the old one handles a
 * user's request or a rollback; `why` is empty then. */
struct postponed_change {
    bool active;
    const struct settings *settings; /* the new configuration */
    struct text_set files;           /* the files that lacked the new configuration's columns, the current one last */
    struct error why;
    uint64_t rollback; /* the journal record of the last rollback that has undone this configuration, or 0 */
};

/* A callback that tells whether the log's first file would change the job's settings, for example by having a column
 * of vectors. It is called for each new file until one has been parsed. If it returns true, the file stays unread,
 * and intake_next() gives INTAKE_END. */
struct first_file_check {
    bool (*changes_settings)(void *arg, const char *path); /* or NULL */
    void *arg;
};

/* The inputs of the intake, the thread that restores recorded passes and makes new ones from arriving files.
 * Everything that this points to is borrowed, and must not change meanwhile. */
struct intake_spec {
    const struct settings *settings;
    const struct raw_columns *columns; /* the log's columns; NULL: those of the first file */
    size_t threads;
    const struct pass_record *recorded; /* the journal's passes, whose parsed rows may need rebuilding */
    size_t n_recorded;
    const char *replayed_run; /* in a replay, the old run's folder, from which such files are copied; or NULL */
    /* The state of the side tables, event logs and counters that rows are joined with. The caller advances this
     * state over each pass with join_state_pass(): after the guard has judged the pass, and before asking for the
     * next one. */
    struct join_state *joins;
    const struct pass_record *later; /* [n_later] passes in the journal over which `joins` has not advanced yet */
    size_t n_later;
    const struct journal_record *last_wait; /* the journal's newest record of a wait for an event log, or NULL */
    /* The members from here on are for new passes. */
    bool has_readers; /* the passes' files must be readable by other workers */
    /* The log's files that the job has read in earlier passes. Only intake_open() reads this list. If it is NULL, no
     * new passes are made. */
    const struct file_entries *files;
    uint64_t next_pass, next_part;   /* the next pass's number, and its index in its delivery */
    struct postponed_change *change; /* a new configuration that is not in effect yet, or NULL; the thread updates it */
    const bool *new_tasks;           /* [n_tasks] tasks whose labels the first pass must have; or NULL */
    struct first_file_check first_file;
};

struct intake;
enum status intake_open(const struct intake_spec *spec, struct intake **out, struct error *err) MUST_USE;
void intake_close(struct intake *in);

enum intake_kind {
    INTAKE_NOTHING,  /* the time ran out before anything was ready */
    INTAKE_RESTORED, /* the file of the next recorded pass is ready */
    INTAKE_MISSING,  /* a recorded pass's rows are lost, but are not needed: the guard had set it aside */
    INTAKE_END,      /* the next file of the log needs another configuration */
    INTAKE_PASS,     /* a new pass is ready, and its file is written */
    INTAKE_SKIP      /* only a record for the journal: a file gives no pass, or rows wait for events */
};
struct intake_item {
    enum intake_kind kind;
    struct journal_record *record; /* with INTAKE_PASS and INTAKE_SKIP (mem_free) */
    struct buffer bytes;           /* the contents of a new pass's file; free with buffer_close() */
};
/* Waits up to `seconds` for the next pass or other result of the intake's thread; less if that becomes idle or busy.
 * A failure is final. */
enum status intake_next(struct intake *in, double seconds, struct intake_item *out, struct error *err) MUST_USE;

/* The columns of the followed log, once intake_next() has given a pass. */
struct raw_columns intake_columns(const struct intake *in);
struct backlog intake_backlog(struct intake *in);
/* For how many seconds there has been nothing to do; below 0 if there is something. */
double intake_idle_s(struct intake *in);

/* Why rows that have arrived are in no pass yet, although the intake's thread is idle. Zeroed if there are no such
 * rows. */
struct held_rows {
    const struct join_cfg *join; /* the join whose files the rows wait for, if any */
    uint64_t rows;               /* if `join` is NULL: how many rows wait because they are too few for a pass */
};
struct held_rows intake_held_rows(struct intake *in);

#endif

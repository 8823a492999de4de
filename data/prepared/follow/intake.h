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

/* A new configuration waits while the next files lack its columns, and the old one takes them.
 * It also waits while the old one serves a request or the model of a rollback; `why` is empty then. */
struct postponed_change {
    bool active;
    const struct settings *settings; /* the new configuration */
    struct text_set files;           /* the files that the change has waited for; the last is the current one */
    struct error why;
    uint64_t rollback; /* the record of the newest rollback that has postponed it, or 0 */
};

/* A callback that the intake's thread asks about each new file until one has given the columns. If the file would
 * change the settings, it stays unread, and the intake gives INTAKE_END. */
struct first_file_check {
    bool (*changes_settings)(void *arg, const char *path); /* or NULL */
    void *arg;
};

/* What the intake restores and follows. Everything that this points to is borrowed, and must not change meanwhile. */
struct intake_spec {
    const struct settings *settings;
    const struct raw_columns *columns; /* the log's columns; NULL: those of the first file */
    size_t threads;
    const struct pass_record *recorded; /* the passes to restore */
    size_t n_recorded;
    const char *replayed_run;        /* the run that is replayed, as in pass_maker_restore() */
    struct join_state *joins;        /* the owner of this state judges each pass before the next is needed */
    const struct pass_record *later; /* all passes after the last that `joins` has */
    size_t n_later;
    const struct journal_record *last_wait; /* the journal's newest record of a wait, or NULL */
    /* The members from here on are for new passes. */
    bool has_readers; /* other workers read the files of the passes */
    /* The files that were read before, which only intake_open() looks at; NULL: no new passes are wanted. */
    const struct file_entries *files;
    uint64_t next_pass, next_part;   /* the next pass's number, and its index in its delivery */
    struct postponed_change *change; /* may be NULL; the intake's thread updates it before INTAKE_END */
    const bool *new_tasks;           /* [n_tasks] the first pass must have their labels; or NULL */
    struct first_file_check first_file;
};

struct intake;
enum status intake_open(const struct intake_spec *spec, struct intake **out, struct error *err) MUST_USE;
void intake_close(struct intake *in);

enum intake_kind {
    INTAKE_NOTHING,  /* no item came in time */
    INTAKE_RESTORED, /* the file of the next recorded pass is ready */
    INTAKE_MISSING,  /* the next recorded pass was set aside, and its rows are gone */
    INTAKE_END,      /* the next file is for another configuration */
    INTAKE_PASS,     /* a new pass has its file */
    INTAKE_SKIP      /* a record that is no pass: a file gives no pass, or rows wait */
};
struct intake_item {
    enum intake_kind kind;
    struct journal_record *record; /* with INTAKE_PASS and INTAKE_SKIP (mem_free) */
    struct buffer bytes;           /* the contents of a new pass's file; free with buffer_close() */
};
/* Waits up to so long for the next item; less if the intake becomes idle or busy. A failure
 * is final. */
enum status intake_next(struct intake *in, double seconds, struct intake_item *out, struct error *err) MUST_USE;

/* The columns of the passes, once one has been given. */
struct raw_columns intake_columns(const struct intake *in);
struct backlog intake_backlog(struct intake *in);
/* For how many seconds there has been nothing to do; below 0 if there is something. */
double intake_idle_s(struct intake *in);

/* Why an idle intake does not give the rows that have arrived. Zeroed if there are none. */
struct held_rows {
    const struct join_cfg *join; /* the join whose files the rows wait for, if any */
    uint64_t rows;               /* otherwise, the rows that are too few for a pass */
};
struct held_rows intake_held_rows(struct intake *in);

#endif

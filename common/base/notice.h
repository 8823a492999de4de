/* Notices: whatever a job that nobody watches waits for, skips or accepts by itself.
 *
 * A notice is a warning in the log and a series in metrics.prom, made by one call so that
 * neither can be forgotten. docs/spec/follow-rules.md lists the kinds, and launch/alerts.yaml has an alert
 * for each. Like the log, the counts belong to the process. Any thread may call these. */
#ifndef MTPS_BASE_NOTICE_H
#define MTPS_BASE_NOTICE_H

#include <stdint.h>

#include "common/base/compiler.h"

enum notice_kind {
    /* Notices about files. */
    NOTICE_FOLDER_UNAVAILABLE, /* a followed folder cannot be listed */
    NOTICE_FILE_INCOMPLETE,    /* a file has lacked its done file for long */
    NOTICE_FILE_SKIPPED,       /* a file cannot be read, or lacks a column */
    NOTICE_BAD_ROWS,
    NOTICE_WRITE_FAILED,      /* the run directory cannot be written, as on a full disk */
    NOTICE_STORE_UNAVAILABLE, /* requests to an object store keep failing */
    NOTICE_MIRROR_BEHIND,     /* the mirror in object storage cannot be written */

    /* Notices about joins and time. */
    NOTICE_SIDE_TABLE_REFUSED,
    NOTICE_JOIN_AWAITED,   /* rows wait for a side table, or unusually long for events */
    NOTICE_LABELS_UNKNOWN, /* rows are learnt although their late labels are unavailable */
    NOTICE_EVENTS_DELAYED, /* events come after their rows have been learnt */
    NOTICE_WRONG_TIME,     /* some times are far from the clock of the log */
    NOTICE_CLOCK_JUMPED,   /* times far from the log's clock have kept coming, and the clock follows them */
    NOTICE_COUNTERS_FULL,  /* counters forget groups for lack of memory */

    /* Notices about passes. */
    NOTICE_PASS_SET_ASIDE,
    NOTICE_PASS_SUSPECT,    /* a pass breaks a rule of the guard, but is learnt */
    NOTICE_CHANGE_ACCEPTED, /* passes kept breaking a rule of the guard, which now takes that as normal */
    NOTICE_STEP_SKIPPED,
    NOTICE_CONFIG_POSTPONED,

    /* Notices about published versions. */
    NOTICE_MODEL_HELD,
    NOTICE_VERSION_HELD,     /* a version is not published: new side tables or a rollback made it worse */
    NOTICE_OTHER_JOB_SERVED, /* another job's version stays in service until this model is as good */
    NOTICE_NOT_COMPARED,     /* a model was not compared with the served version, although it should have been */
    NOTICE_PUBLISH_FAILED,
    NOTICE_INTERFACE_CHANGED, /* a new version changes the inputs, outputs or name that clients rely on */

    N_NOTICE_KINDS
};

/* Returns the label of the kind's series in metrics.prom, such as "file_skipped". */
const char *notice_name(enum notice_kind kind);

/* Warns of something that has happened once. */
void notice(enum notice_kind kind, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Warns of a state that lasts until notice_end(). It may be called again and again: only the
 * call that begins the state warns. */
void notice_begin(enum notice_kind kind, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Ends the state that notice_begin() began. Does nothing if there is none. */
void notice_end(enum notice_kind kind);

/* The history of one kind of notice. Times are Unix seconds, or 0 for never. */
struct notice_count {
    uint64_t total; /* warnings so far */
    double last;    /* when the last warning was given */
    double since;   /* when the state began, while it lasts */
};
struct notice_count notice_count(enum notice_kind kind);

#endif

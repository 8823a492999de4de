/* Finds whether the training files of a hot start still hold all that its source has learnt. Only then may it give way
 * to a training from scratch, in `mtps train` (give_way.h) or `mtps retrain` (cli/retrain/from_scratch.h). The
 * checkpoint stores a sample of the learnt rows, which is looked up in the prepared data. The leader calls these
 * functions once the hot start has chosen its rows. */
#ifndef MTPS_CLI_JOB_HELD_ROWS_H
#define MTPS_CLI_JOB_HELD_ROWS_H

#include "common/base/log.h"
#include "worker/session/session.h"

/* The share of the learnt rows that may be missing from the files before a training from scratch is ruled out. It is
 * not 0, because a row whose first label was corrected looks like one that is gone. */
#define HELD_ROWS_MOST_MISSING 0.05

/* How many of the learnt rows are still in the files, as estimated from the samples. */
struct found_rows {
    double n_learnt, n_found;
    double n_unknown;        /* rows that are in the files and as old as the learnt ones, but were never learnt */
    double n_inserted;       /* new rows that precede a learnt row in the files, and so change its row number */
    uint64_t labelled_tasks; /* a learnt_task_bit() for each task with labels */
    double first_learnt, first_found; /* time of the earliest learnt row; of the earliest still in the files */
};
/* With `only_trained`, it looks only among the rows that the hot start trains on. */
enum status held_rows_find(const struct session *session, bool only_trained, struct found_rows *out,
                           struct error *err) MUST_USE;

struct held_rows_spec {
    bool keeps_old_files; /* the old files are known to have their rows, so only their labels are checked */
    bool accepts_deleted; /* a few rows may have been deleted, and not only corrected */
    bool checks_counters; /* the files must also reach back to the first row that the counters hold */
    bool is_self_made;    /* the job has trained the source from nothing, so only a mark could show an import */
    enum log_level level; /* of the lines on lost labels and imported vectors */
    const char *remedy;   /* how the user trains from scratch anyway */
};
/* Tells whether a training from scratch would lose nothing: the files have the learnt rows and labels, the source
 * cannot have imported vectors, and no part of the model is frozen. */
enum status held_rows_survey(const struct session *s, const struct held_rows_spec *spec, bool *out,
                             struct error *err) MUST_USE;

#endif

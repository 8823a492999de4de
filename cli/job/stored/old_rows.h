/* Compares the training rows of a hot start with those that its old model was trained on. If the old rows also have
 * the label of an added task, the user should train on them too: that improves the task more than any choice of
 * which weights to load. */
#ifndef MTPS_CLI_JOB_STORED_OLD_ROWS_H
#define MTPS_CLI_JOB_STORED_OLD_ROWS_H

#include "common/base/mem.h"
#include "common/config/settings.h"

/* How the rows of a hot start's old run relate to those of the new run. All texts are in the caller's arena. */
struct old_rows {
    bool are_gone;        /* the old run names files that cannot be listed any more */
    bool are_left_out;    /* the new run omits some old training rows; else the members below are unset */
    struct list_cfg old;  /* the patterns of the old files, as seen from the current folder */
    struct list_cfg both; /* the patterns of the old and the new files */
    const char *where;    /* chooses the old and the new rows in `both`; NULL for all rows */
    bool is_loose;        /* the filter `where` may pass rows that neither the old nor the new run uses */
    const char *labelled; /* an added task that has positive labels in the old rows, or NULL */
};

/* Finds the rows that the old model of a hot start was trained on. `now` has the settings of the new run. A source
 * that is no run directory, or has read a stream, has no rows. */
enum status old_rows_find(const struct settings *now, struct arena *arena, struct old_rows *out,
                          struct error *err) MUST_USE;

/* Logs a note if the run leaves out old rows that have the label of an added task. */
void old_rows_tell(const struct settings *now);

/* Whether the files of `test` exist, and have positive labels of each task that the hot start adds. */
bool old_rows_can_test(const struct settings *now, const struct source_cfg *test);

/* Whether a file of `b` is one of `a` too. */
bool old_rows_share_files(const struct source_cfg *a, const struct source_cfg *b);

#endif

/* Tells the user which rows and labels a hot start learns, and records that among the run's decisions. */
#ifndef MTPS_WORKER_LEARNT_ROW_REPORT_H
#define MTPS_WORKER_LEARNT_ROW_REPORT_H

#include "worker/learnt/comparison.h"
#include "worker/learnt/learning_rule.h"

/* What choosing the rows has found. It waits until the model is made, because a retraining may still give up its hot
 * start, and train from scratch. A zeroed one is empty. */
struct row_notes {
    struct row_note *warnings; /* in the settings' arena */
    bool hides_learnt;         /* learnt rows cannot be told from the new ones, so the run is refused */
    bool seems_all_learnt;     /* next to none of those rows is new */
    const char *untaught;      /* NULL, or why a changed model has nothing to learn from, which is refused too */
};
void row_notes_add(const struct settings *s, struct row_notes *notes, const char *format, ...) PRINTF_LIKE(3, 4);
/* Logs the warnings, and forgets them. */
void row_notes_warn(struct row_notes *notes);
/* ST_DATA if the notes refuse the run. */
enum status row_notes_check(const struct settings *s, const struct row_notes *notes, struct error *err) MUST_USE;

/* In both, `obstacle` says why the source cannot score the rows, or is NULL. The first fails with ST_DATA, for a
 * verdict that refuses. The second notes the warnings of any other. */
enum status row_report_refuse(const struct settings *s, const struct learning_verdict *v, const char *obstacle,
                              struct error *err) MUST_USE;
void row_report_verdict(const struct settings *s, const struct learning_verdict *v, const char *obstacle,
                        struct row_notes *notes);
/* Collective. Names the old task that learns most known rows again for their changed labels, if any does. */
enum status row_report_changed_labels(struct row_comparison *c, const struct learning_facts *f,
                                      const struct learning_verdict *v, struct row_notes *notes,
                                      struct error *err) MUST_USE;
/* Reports the rows that have been chosen. `may_skip` says whether the run has looked for rows to skip. */
void row_report_choice(const struct row_comparison *c, bool may_skip, struct row_notes *notes);
/* Warns that the session's run takes no step. */
void row_report_idle(const struct session *s);
/* Collective. Adds a warning if the tasks beyond the first MOST_RULED_TASKS learn some of their labels again. */
enum status row_report_later_tasks(struct row_comparison *c, struct row_notes *notes, struct error *err) MUST_USE;

#endif

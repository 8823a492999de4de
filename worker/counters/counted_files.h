/* Keeps the list of the files whose rows are in the counters, for incremental training with `mtps retrain`. As long
 * as data.train still has them all, the next run can read only its new files, or count all from zero. Otherwise it
 * must merge its rows with the stored counter states. file_changes.h decides which. All functions are for the
 * leader. */
#ifndef MTPS_WORKER_COUNTERS_COUNTED_FILES_H
#define MTPS_WORKER_COUNTERS_COUNTED_FILES_H

#include "data/prepared/fit/carried.h"
#include "worker/counters/file_changes.h"

struct counted_files {
    struct buffer stored;   /* the list of counted files, for carried_set_counted(); empty if the run keeps none */
    struct buffer left_out; /* the files that stay unread, for left_out_set() */
    bool starts_at_zero;
};
void counted_files_close(struct counted_files *c);

/* Decides which files a new run reads and counts; none may be left out yet. `hot`, the checkpoint of its hot start,
 * may be NULL. `keeps_settings`: the new run has the user's settings of that checkpoint's run. Files that cannot be
 * read are left for the training to report. */
enum status counted_files_plan(const struct settings *s, struct ckpt *hot, bool keeps_settings,
                               struct counted_files *out, struct error *err) MUST_USE;
/* Fills out->left_out for a resume: the files that the run has left unread, unless they have changed since. */
enum status counted_files_recall(const struct settings *s, struct ckpt *resumed, struct counted_files *out,
                                 struct error *err) MUST_USE;
/* Returns how the run whose stored state is `c` has read its files for the counters, such as all from zero. If it
 * kept no list of counted files, no file is assumed lost. `c` may be NULL. */
struct file_decision counted_files_decision(const struct data_cfg *data, const struct carried *c);

#endif

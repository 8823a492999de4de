/* Keeps the list of the files whose rows the counters have counted, for incremental training with `mtps retrain`. If
 * data.train still has all those files unchanged, the next run has a choice: it continues the stored counter states
 * with only the new files, or it counts all files from zero. If some are gone, it must read all present files and
 * merge their rows with the stored states. file_changes.h decides. All functions are for the leader. */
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

/* Decides which training files a new run reads, and how it counts them. Call it before any files are excluded
 * (left_out.h). `hot` is the checkpoint that the run starts from, or NULL. `keeps_settings` says that the user's
 * settings are the same as for that checkpoint's run. A file that cannot be read is no error here, since the
 * training reports it. */
enum status counted_files_plan(const struct settings *s, struct ckpt *hot, bool keeps_settings,
                               struct counted_files *out, struct error *err) MUST_USE;
/* Fills out->left_out for a resume: the files that the run has left unread, unless they have changed since. */
enum status counted_files_recall(const struct settings *s, struct ckpt *resumed, struct counted_files *out,
                                 struct error *err) MUST_USE;
/* Returns how a run has computed its counters, such as by counting all files from zero, or by reading only the new
 * ones. `c` is the state that the run's checkpoint stores, and may be NULL. If that has no list of counted files,
 * the result assumes that none of them has been deleted. */
struct file_decision counted_files_decision(const struct data_cfg *data, const struct carried *c);

#endif

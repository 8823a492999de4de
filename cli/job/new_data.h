/* Opens a run's data again, in the cases that show only once all rows are parsed. For a new run, these are:
 *
 * - A training file is a copy of another. It is left out, with a warning.
 * - A number such as 3,456 needs data.decimal. A new model gets the sign that the row's file proves, and is refused
 *   if it proves none. A hot start skips the row as a bad one.
 * - The source of a hot start has skipped the words in a column of ids and numbers. The run does so too. */
#ifndef MTPS_CLI_JOB_NEW_DATA_H
#define MTPS_CLI_JOB_NEW_DATA_H

#include "cli/job/decide.h"

/* Collective. Gives the job a session with the files that are listed now. `more_uses` is added to its uses. */
typedef enum status new_data_open_fn(struct job *j, struct run_start *start, unsigned more_uses, struct error *err);

/* Leaves out the copies among the files that data.valid or data.eval lists itself, with a warning. Collective. */
enum status new_data_skip_eval_copies(struct job *j, const struct run_start *start, const struct source_cfg *source,
                                      struct error *err) MUST_USE;

/* Opens the data of a run that has no checkpoint yet. Collective. */
enum status new_data_open(struct job *j, struct run_start *start, new_data_open_fn *open, struct error *err) MUST_USE;

/* Keeps the rows of a resumed run, whose own files are open. If it has begun with fewer, it has skipped those with a
 * word in a column of ids and numbers, and goes on doing so. Collective. */
enum status new_data_keep_rows(struct job *j, struct run_start *start, new_data_open_fn *open,
                               struct error *err) MUST_USE;

#endif

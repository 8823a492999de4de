/* Chooses the rows of a run with data.one_pass. Its rows are parsed only during training, so it can leave out whole
 * time spans and files, but cannot apply the rule of learning_rule.h to single labels. It freezes the tasks that the rows
 * would harm instead. Comparing the rows costs a reading of all files, so it is done only where it may pay. */
#ifndef MTPS_WORKER_LEARNT_ONE_PASS_ROWS_H
#define MTPS_WORKER_LEARNT_ONE_PASS_ROWS_H

#include "worker/learnt/comparison.h"
#include "worker/learnt/row_report.h"

/* Collective. Does what new_rows_select() does for a new run. */
enum status one_pass_rows_choose(struct row_comparison *c, struct row_notes *notes, struct error *err) MUST_USE;

#endif

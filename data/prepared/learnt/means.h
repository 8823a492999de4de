/* The sample of release 0.7.0 knows rows, but only the first of their labels. Its checkpoint also has each
 * task's mean target on the rows of the last run. If those rows still have that mean, the task's labels do
 * not arrive late, and the rows that the sample knows can count as learnt. */
#ifndef MTPS_DATA_PREPARED_LEARNT_MEANS_H
#define MTPS_DATA_PREPARED_LEARNT_MEANS_H

#include "data/prepared/learnt/record.h"

/* Collective, and only the leader needs the record and the checkpoint that has it. Gives the tasks
 * (learnt_task_bit()) whose means are unchanged. There are none if the data set lacks those rows. */
enum status learnt_find_steady_tasks(const struct learnt *l, struct ckpt *ckpt,
                                     struct dataset *d, uint64_t *out,
                                     struct error *err) MUST_USE;

#endif

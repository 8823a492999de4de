/* Warns if libsvm files have indexes above all that the model reads. Such files have no header in which the user would
 * see that columns were added. */
#ifndef MTPS_WORKER_CHECKS_UNREAD_INDEXES_H
#define MTPS_WORKER_CHECKS_UNREAD_INDEXES_H

#include "data/feature/schema.h"

/* Looks at a sample of data.train, and returns whether it has warned. An index with one value in all sampled rows
 * says nothing, and does not count. Files that cannot be read are left for training to report. */
bool unread_indexes_warn(const struct schema *schema);

#endif

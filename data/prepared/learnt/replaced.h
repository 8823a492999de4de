/* Whether a chain of hot starts has had a file in two versions.
 *
 * Release 0.7.0 skipped the known rows of a rewritten file, and so missed their late labels. Such a
 * chain must learn its files once more. Any other chain must not, because that would overfit. */
#ifndef MTPS_DATA_PREPARED_LEARNT_REPLACED_H
#define MTPS_DATA_PREPARED_LEARNT_REPLACED_H

#include "data/prepared/learnt/record.h"

/* The record has no names, so a file that the last run lacks may be deleted or replaced. It counts as
 * deleted only if it is older than all remaining files, and none of those has its beginning or its
 * number of rows. At least one earlier file must remain. */
enum status learnt_has_replaced_files(const struct learnt *l, bool *out,
                                      struct error *err) MUST_USE;

#endif

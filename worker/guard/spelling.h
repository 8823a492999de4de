/* How the ids of a column are spelt. Prepared rows have only hashes, in which a new catalogue or a
 * wave of new users looks like ids that a broken pipeline writes in another way. Their texts tell
 * the two apart, so the raw files are read when a pass has unusually many new ids. */
#ifndef MTPS_WORKER_GUARD_SPELLING_H
#define MTPS_WORKER_GUARD_SPELLING_H

#include "common/config/settings.h"
#include "common/store/records.h"

enum spelling {
    SPELLING_UNKNOWN, /* the files are gone, or lack the column */
    SPELLING_SAME,
    SPELLING_CHANGED
};

/* Tells whether a column's ids in the files `now` are spelt like those in the files `earlier`. They are if most of
 * them begin with the common prefix of the earlier ids, use the same kinds of characters, and have about the same
 * length. */
enum spelling spelling_compare(const struct data_cfg *data, const char *column, struct file_entries earlier,
                               struct file_entries now);

#endif

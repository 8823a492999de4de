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

/* Compares the spelling of a column's ids in two sets of files. Those of `now` are spelt like those of `earlier` if
 * most have the text with which all of these begin, no other kinds of characters, and about their length. */
enum spelling spelling_compare(const struct data_cfg *data, const char *column, struct file_entries earlier,
                               struct file_entries now);

#endif

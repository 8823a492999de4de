/* What `where` means in a side table with `replace`.
 *
 * Usually the last file gives a key's row, and `where` judges that row, so an upload can hide an item. But in a
 * folder of daily snapshots, `day <= 2` is meant to leave the later files out, and these must hide nothing.
 * A stored model may have only one of these meanings. */
#ifndef MTPS_DATA_RAW_JOIN_REPLACE_RULE_H
#define MTPS_DATA_RAW_JOIN_REPLACE_RULE_H

#include "data/raw/raw.h"

enum replace_rule {
    REPLACE_NEVER_HIDES, /* a row that fails `where` hides no older row; also without both `where` and `replace` */
    REPLACE_ALWAYS_HIDES,
    REPLACE_SKIPS_SNAPSHOTS
};

enum replace_rule replace_rule_of(const struct join_cfg *join);

/* Gives how many of the rows that have a key and fail `where` belong to later snapshots, and so do not hide their
 * keys' older rows. They are the first ones when the last file is read first. Usually this reads only one row. */
enum status replace_rule_count_harmless(const struct join_cfg *join, uint64_t *out, struct error *err) MUST_USE;
/* Warns if a side table's last files are taken for later snapshots that `where` leaves out, or if the current rule
 * and a stored model's disagree on that. */
void replace_rule_warn(const struct join_cfg *join);

#endif

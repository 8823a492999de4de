/* Decides how `where` acts on a side table with `replace`, in which a key's newest row replaces its older ones.
 *
 * Usually `where` is tested on the key's newest row. If that row fails, the key has no row at all, so an upload can
 * hide an item. But in a folder of daily snapshots, `day <= 2` is meant to ignore the later files, and the older
 * rows must stay valid. A stored model may be fixed to one of these two rules. */
#ifndef MTPS_DATA_RAW_JOIN_REPLACE_RULE_H
#define MTPS_DATA_RAW_JOIN_REPLACE_RULE_H

#include "data/raw/raw.h"

enum replace_rule {
    REPLACE_NEVER_HIDES, /* a row that fails `where` leaves older rows valid; also if `where` or `replace` is unset */
    REPLACE_ALWAYS_HIDES,
    REPLACE_SKIPS_SNAPSHOTS
};

enum replace_rule replace_rule_of(const struct join_cfg *join);

/* Counts the rows of a side table that fail `where` only because their files are later snapshots, as with `day <=
 * 2`. Any other row that fails `where` also hides the older rows of its key, but these do not. A reader that goes
 * from the last file to the first must therefore ignore the first *out rows that have a key and fail. Usually this
 * function reads only one row to find the answer. */
enum status replace_rule_count_harmless(const struct join_cfg *join, uint64_t *out, struct error *err) MUST_USE;
/* Warns if `where` keeps no row of a side table's last files, and these are therefore taken for later snapshots that
 * leave the older rows valid. It also warns if a stored model has another rule for that than the current one. */
void replace_rule_warn(const struct join_cfg *join);

#endif

/* Warns of side tables without matches. An empty table is named as the cause, because the advice about keys would
 * mislead. */
#include "data/raw/join/join_warnings.h"

#include "common/base/log.h"
#include "data/raw/join/raw_join.h"
#include "data/raw/join/replace_rule.h"

enum { MIN_ROWS = 20 }; /* fewer rows may lack a match by chance */

static void warn_empty_table(const struct join_cfg *join, const char *what)
{
    const struct source_cfg *table = &join->source;
    log_line(LOG_WARN, "data",
             "%s: the side table %s%s has no rows with a value in its key %s%s, so all of "
             "its columns are missing",
             what, table->files.v[0], table->files.n > 1 ? " (and its other files)" : "", join->key.text,
             table->where.text ? " that pass its `where`" : "");
}

void join_warn_unmatched(const struct join_cfg *join, uint64_t n_matched, uint64_t n_rows, const char *what)
{
    replace_rule_warn(join);
    if (!join_hardly_matches(n_matched, n_rows) || (join->events.given && n_matched)) return;
    if (join->events.given)
        log_line(LOG_WARN, "data",
                 "%s: none of the %llu rows has an event in %s; check that the key is "
                 "formatted the same way in both logs, and that their times agree",
                 what, (unsigned long long)n_rows, join->source.files.v[0]);
    else if (n_matched == 0 && raw_join_is_empty(join))
        warn_empty_table(join, what);
    else if (n_rows >= MIN_ROWS)
        log_line(LOG_WARN, "data",
                 "%s: only %llu of %llu rows have a matching %s in the joined file %s; "
                 "the keys may be new to that table; otherwise "
                 "check that the key is formatted the same way in both tables%s",
                 what, (unsigned long long)n_matched, (unsigned long long)n_rows, join->key.text,
                 join->source.files.v[0],
                 join->as_of.text ? ", and that the rows' times are later than its as_of" : "");
}

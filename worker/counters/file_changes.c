#include "worker/counters/file_changes.h"

#include <math.h>

/* Up to one row in so many may lie outside the span of time that its file covers, as late rows do. */
enum { STRAY_ONE_IN = 100 };
/* Correcting a file's time zone shifts its times by at most ZONE_S. A file that is shifted by more, such as a day,
 * is taken for a later export. */
enum { ZONE_S = 15 * 3600, DAY_S = 24 * 3600 };
/* Files that replace counted ones may be smaller by at most this factor, as after removing duplicates. If they are
 * smaller still, they probably hold only the late rows of that span of time, whose own files are gone. */
enum { MOST_SHRINKING = 4 };

static bool has_only_old_rows(const struct present_file *f)
{
    return f->is_read_whole && f->rows.n_later <= f->rows.n / STRAY_ONE_IN;
}

/* Whether a changed file still covers the span of time that it did when it was counted, and so is a repaired version
 * of itself. A rolling export, or today's file under yesterday's name, does not: it begins later and has the new
 * day's rows. A repaired file may begin with other rows too, but keeps its place in time among the other files. */
static bool keeps_period(const struct file_facts *c, const struct present_file *f)
{
    const double latest_start = f->stored->head_last + ZONE_S;
    if (f->keeps_head || c->n_stored < 2) return f->keeps_head;
    if (c->n_unchanged && f->now.head_last <= c->latest &&
        f->rows.head_middle <= (c->n_new ? latest_start : f->stored->head_last))
        return true;
    /* The file's rows may have been reordered, so that its first rows say little. It then still covers its period if
     * nearly all its rows are old, and its earliest is not much later than the first rows that it had when it was
     * counted. */
    return has_only_old_rows(f) && f->rows.first <= latest_start;
}

enum file_change file_changes_classify(const struct file_facts *c, const struct present_file *f)
{
    if (!f->stored) return FILE_IS_NEW;
    if (f->is_unchanged) return FILE_IS_UNCHANGED;
    if (!f->now.bytes || f->stored->outcomes & ~f->rows.outcomes) return FILE_HAS_LOST_DATA;
    return keeps_period(c, f) ? FILE_IS_REWRITTEN : FILE_HAS_LOST_DATA;
}

/* ---- periods that have moved to files with other names ---- */

static bool may_replace(const struct present_file *f)
{
    return !f->stored && has_only_old_rows(f);
}

/* Whether f is the vanished file `gone` under a new name, with its times shifted by a repair of the time zone. The
 * shift may make the newest file end after the last counted row, but that file must still begin before that row. */
static bool is_shifted(const struct file_facts *c, const struct present_file *f, const struct counted_entry *gone)
{
    return !f->stored && f->is_read_whole && f->now.head_last <= c->latest && f->rows.last <= c->latest + ZONE_S &&
           fabs(f->rows.head_middle - gone->head_last) <= ZONE_S && gone->bytes <= MOST_SHRINKING * f->now.bytes;
}

/* Whether the start of the counted log is still there, in the files that may replace old ones. The last run sampled
 * the first GLANCE_HEAD_ROWS rows of its oldest file, and these files together must have more than half as many rows
 * from that time. A single row with the earliest time would be no proof: it may be a late row, have only a date, or
 * come from a wrong clock. */
static bool has_oldest_head(const struct file_facts *c)
{
    uint64_t n = 0;
    for (const struct present_file *f = c->files; f < c->files + c->n; f++) n += may_replace(f) ? f->rows.n_opening : 0;
    return 2 * n > GLANCE_HEAD_ROWS && c->origin < c->earliest_head_end && c->earliest_head_end < c->origin + DAY_S;
}

/* Whether f begins where the log that the last run counted began. The times prove nothing if all rows have one date,
 * and little if the log was a single file. */
static bool begins_log(const struct file_facts *c, const struct present_file *f, const struct counted_entry *gone)
{
    if (c->n_stored < 2 || c->origin == c->latest) return f->now.head == gone->head;
    return f->rows.first == c->origin && (f->rows.head_middle <= gone->head_last + ZONE_S || has_oldest_head(c));
}

/* Whether the rows of a counted file that is gone are now in other files, as after compaction or renaming. The
 * checkpoint stores the time of one of its first rows, and some replacing file must span that time. */
static bool is_replaced(const struct file_facts *c, const struct counted_entry *gone, uint64_t *gone_bytes)
{
    bool is_spanned = false, has_moved = false, has_start = false;
    uint32_t outcomes = 0;
    for (const struct present_file *f = c->files; f < c->files + c->n; f++) {
        /* If retention has deleted the oldest days, a later file may span the vanished file's time only because it
         * has a few late rows. So there must also be a sign that the log's start is still there, such as an older
         * counted file. */
        has_start |= f->stored && f->stored->head_last < gone->head_last;
        has_moved |= is_shifted(c, f, gone) && !(gone->outcomes & ~f->rows.outcomes);
        if (!may_replace(f)) continue;
        has_start |= begins_log(c, f, gone);
        if (f->rows.first <= gone->head_last && gone->head_last <= f->rows.last) {
            is_spanned = true;
            outcomes |= f->rows.outcomes;
        }
    }
    is_spanned &= !(gone->outcomes & ~outcomes);
    if (is_spanned) *gone_bytes += gone->bytes;
    return has_start && (is_spanned || has_moved);
}

static bool holds_all_rows(const struct file_facts *c)
{
    uint64_t gone_bytes = 0, replacing_bytes = 0;
    for (const struct present_file *f = c->files; f < c->files + c->n; f++) {
        if (f->stored && !c->is_kept[f->stored - c->stored_entries] &&
            file_changes_classify(c, f) == FILE_HAS_LOST_DATA)
            return false;
        if (may_replace(f)) replacing_bytes += f->now.bytes;
    }
    for (size_t i = 0; i < c->n_stored; i++)
        if (!c->is_named[i] && !c->is_kept[i] && !is_replaced(c, &c->stored_entries[i], &gone_bytes)) return false;
    return gone_bytes <= MOST_SHRINKING * replacing_bytes;
}

/* ---- the decision ---- */

bool file_changes_only_add(const struct file_facts *c)
{
    return c->can_skip && c->was_complete && c->n_stored && c->n_unchanged == c->n_stored;
}

/* Whether the new files' rows come after those already counted, but for a few late ones. With more late rows, the
 * old files must be read too, because training learns those rows' days again as a whole. */
static bool new_rows_come_last(const struct file_facts *c)
{
    uint64_t n_rows = 0, n_late = 0;
    for (const struct present_file *f = c->files; f < c->files + c->n; f++) {
        if (f->rows.n && !(f->rows.first > c->folded)) return false;
        n_rows += f->rows.n;
        n_late += f->rows.n_earlier;
    }
    return n_rows && n_late <= n_rows / STRAY_ONE_IN;
}

struct file_decision file_changes_decide(const struct file_facts *c)
{
    if (file_changes_only_add(c) && new_rows_come_last(c)) return (struct file_decision){READ_NEW_FILES, true};
    const bool is_complete = c->was_complete && holds_all_rows(c);
    return (struct file_decision){is_complete && c->can_recount ? READ_ALL_FROM_ZERO : READ_ALL_AND_MERGE, is_complete};
}

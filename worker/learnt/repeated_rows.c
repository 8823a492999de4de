#include "worker/learnt/repeated_rows.h"

#include <inttypes.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/config/seen.h"

void repeated_rows_warn(const struct settings *s, struct repeated_rows repeats)
{
    const uint64_t n_learnt = repeats.n_learnt, n_rows = repeats.n_rows;
    const char *where = s->data.train.where.text;
    if (s->split_by) return; /* the first training of data.holdout is silent: the second has all rows, and warns */
    if (repeats.is_all)
        log_line(LOG_WARN, "hot",
                 "hot start: none of the %" PRIu64 " training rows is new to the checkpoint, so the model may overfit; "
                 "to learn them only once, %s; to train on newer rows, %s%s%s",
                 n_rows, log_remedy("COLD_START", "start without hot_start.from"),
                 log_remedy("NEW_ROWS", "list their files in data.train.files"),
                 where ? " and change data.train.where, which is: " : "", where ? where : "");
    else if (2 * n_learnt > n_rows || repeats.is_for_change)
        log_line(LOG_WARN, "hot",
                 "hot start: about %" PRIu64 " of the %" PRIu64 " training rows are learnt "
                 "a second time, which may overfit; %s, %s"
                 "or set hot_start.relearn: true if that is intended",
                 n_learnt, n_rows, log_remedy("ONLY_NEW_ROWS", "list only the new files in data.train"),
                 seen_clock(&s->data) ? "" : log_remedy("SET_TIME", "set data.time if the files are rewritten, "));
    else if (repeats.is_unknown)
        log_line(LOG_WARN, "hot",
                 "hot start: a feature by which learnt rows were recognised is gone, "
                 "so this run learns any rewritten file a second time, which may overfit; "
                 "list only the new rows in data.train until the older ones have left the log");
    if (repeats.n_unchecked)
        log_line(LOG_WARN, "hot",
                 "hot start: a feature by which learnt rows were recognised is gone, so %" PRIu64
                 " skipped rows were compared only by their numbers of labels and of positive labels; "
                 "if you have also corrected their labels, set hot_start.relearn: true for this run",
                 repeats.n_unchecked);
}

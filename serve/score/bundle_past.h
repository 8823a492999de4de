/* Makes the counters on files that are scored start from the states stored in a bundle, as
 * data/prepared/learnt/stand_in.h does for a checkpoint. A bundle and its run then give the same metrics. */
#ifndef MTPS_SERVE_SCORE_BUNDLE_PAST_H
#define MTPS_SERVE_SCORE_BUNDLE_PAST_H

#include "common/config/settings.h"
#include "serve/infer/include/mtps.h"

/* Whether the rows that are no later than a bundle's counters are under 1 % of all. Daily files often overlap by so
 * few. The other rows are then measured with these counters. */
static inline bool bundle_past_covers_few(uint64_t n_covered, uint64_t n_rows)
{
    return 100 * n_covered < n_rows;
}

/* Makes the counters on the rows of `source` start from the states in the bundle instead of from zero. It sets
 * data.counter_past, which the settings' arena owns. The states are copied to a temporary file, one counter at a
 * time. */
enum status bundle_past_attach(const struct mtps_model *model, struct settings *settings,
                               const struct source_cfg *source, struct error *err) MUST_USE;
/* Makes counters start from the bundle's states instead of counting data.train and data.valid, which are then not
 * read at all. */
enum status bundle_past_replace_log(const struct mtps_model *model, struct settings *settings,
                                    struct error *err) MUST_USE;

#endif

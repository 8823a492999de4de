/* Fits the weights of a blend (summands.h) on held-out rows, with the very candidates that a server ranks.
 *
 * Each user gives one list, however many rows the user has. It is asked for by the id alone, as of the
 * bundle's end, and its targets are all of the user's held-out items. Early targets weigh more, because
 * a feed is renewed long before a tenth of its log has passed. Users whom the model does not know are
 * left out. If most are new, as sessions are, each is asked at one of its later times instead, with its
 * earlier rows as events.
 *
 * A weight that is configured as 0 or more stays so, unless its term is of the pair. Demand at one
 * half-life would otherwise cancel that at another, which fits one period and one model, but not the next. */
#ifndef MTPS_SERVE_SCORE_BLEND_BLEND_FIT_H
#define MTPS_SERVE_SCORE_BLEND_BLEND_FIT_H

#include "serve/score/blend/summands.h"
#include "serve/score/list_recall.h"

struct blend_fit {
    double weights[CHOICE_MOST_TERMS];
    size_t n_users;
    /* The weighted recall of the users' lists at the first of metrics.top_k, with the configured and with the fitted
     * weights. For `fitted`, each half of the users gets weights that were fitted on the other half. `error` is the
     * standard error of the difference. */
    double configured, fitted, error;
    double repeats; /* the share of `fitted` that is due to items which the user has had before */
    double early;   /* the share of held-out rows that are older than the end of the bundle's counters */
};

/* Fits the weights of a named score that is a weighted sum of terms (a blend), on held-out rows. spec->model was
 * opened with blend->ranking. ST_DATA if too few users have a held-out item among their candidates. The result does
 * not depend on the threads. */
enum status blend_fit(const struct list_recall_spec *spec, const struct summands *blend, struct blend_fit *out,
                      struct error *err) MUST_USE;

#endif

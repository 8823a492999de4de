/* Fits the weights of a *blend*, a named score that is a weighted sum of terms (summands.h). It uses held-out rows,
 * and the same candidates that `mtps serve` would rank.
 *
 * One list is recommended for each user, however many rows the user has, and should contain all of the user's
 * held-out items. The request has only the user's id, and the time at which the bundle's data ends. Items from early
 * in the held-out period weigh more, because in production the model is renewed long before that period is over.
 *
 * Users whom the model does not know are left out. If most are unknown, as when users are sessions, each request
 * instead has the time of one of the user's later rows, and sends the user's earlier rows as events.
 *
 * A weight that is configured as 0 or more never becomes negative, unless its term is about the user-item pair.
 * Otherwise two popularity terms with different half-lives could cancel each other, which would suit this period and
 * model, but not the next. */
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
    double repeats; /* the share of `fitted` that is due to items the user has had before */
    double early;   /* the share of held-out rows older than the newest row in the bundle's counters */
};

/* Fits the weights of a named score that is a weighted sum of terms (a blend), on held-out rows. spec->model was
 * opened with blend->ranking. ST_DATA if too few users have a held-out item among their candidates. The result does
 * not depend on the threads. */
enum status blend_fit(const struct list_recall_spec *spec, const struct summands *blend, struct blend_fit *out,
                      struct error *err) MUST_USE;

#endif

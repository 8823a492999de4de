/* Fits the weights of a *blend*, a named score that is a weighted sum of terms (summands.h). It uses held-out rows,
 * and the same candidates that `mtps serve` would rank.
 *
 * Each user gives one list, however many rows the user has. The list is requested by the user's id alone, at the
 * time where the bundle's data ends, and should find all of the user's held-out items. Early items weigh more,
 * because in production the model is renewed long before the held-out period is over. Users whom the model does not
 * know are left out. If most users are unknown, as with sessions, each is asked for at the time of one of its later
 * rows instead, with its earlier rows as events.
 *
 * A weight that is configured as 0 or more never becomes negative, unless its term is about the user-item pair.
 * Otherwise the popularity at one half-life could cancel that at another, which fits one period and one model, but
 * not the next. */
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
    double repeats; /* the share of the fitted recall that comes from items the user has had before */
    double early;   /* the share of held-out rows that are older than the end of the bundle's counters */
};

/* Fits the weights of a named score that is a weighted sum of terms (a blend), on held-out rows. spec->model was
 * opened with blend->ranking. ST_DATA if too few users have a held-out item among their candidates. The result does
 * not depend on the threads. */
enum status blend_fit(const struct list_recall_spec *spec, const struct summands *blend, struct blend_fit *out,
                      struct error *err) MUST_USE;

#endif

#include "worker/step/label_shares.h"

#include "data/prepared/learnt/stand_in.h"
#include "data/prepared/read/dataset_stats.h"

/* A task's loss is divided by the share of rows that have its label, normally as measured in the job's first pass. A
 * later pass uses its own share instead if that is at least LEAST_FACTOR times as large, and the pass has at least
 * LEAST_LABELS such labels. With that many, the share hardly ever doubles by chance. */
enum { LEAST_FACTOR = 2, LEAST_LABELS = 50 };

enum status label_shares_find(const struct session *s, double *shares, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    bool may_rise = false;
    for (size_t k = 0; k < settings->n_tasks; k++) {
        shares[k] = fit_presence(s->fit, k);
        may_rise |= k < settings->n_ranking_tasks && LEAST_FACTOR * shares[k] <= 1;
    }
    if (!may_rise || !session_follows(s) || !stand_in_may_lack_events(&settings->data)) return ST_OK;
    struct dataset_stats pass;
    TRY(dataset_label_stats(s->train, &pass, err));
    for (size_t k = 0; k < settings->n_ranking_tasks; k++) {
        if (pass.tasks[k].present < LEAST_LABELS || LEAST_FACTOR * shares[k] > 1) continue;
        const double share = pass.tasks[k].weight / (double)pass.rows;
        if (share >= LEAST_FACTOR * shares[k]) shares[k] = share;
    }
    dataset_stats_close(&pass);
    return ST_OK;
}

#include "worker/eval/recall_warnings.h"

#include <math.h>

#include "common/base/log.h"
#include "data/feature/ranking/ranking.h"

static const double MOST_SEEN = 0.2, MOST_NEW = 0.5; /* shares of the targets */
static const double LEAST_KEPT = 0.97; /* share of the recall that ranking must keep */

static void warn_of_targets(const struct settings *s, const struct metric_retrieval *r,
                            const char *what)
{
    const char *task = s->tasks[s->n_ranking_tasks].name;
    if (r->seen > MOST_SEEN)
        log_line(
            LOG_WARN, "eval",
            "%s: %.0f %% of the targets are items that their users have seen, which are "
            "never recommended; if users come back to items, set tasks.%s.retrieve.seen: none",
            what, 100 * r->seen, task);
    if (r->unreachable - r->seen > MOST_NEW)
        log_line(
            LOG_WARN, "eval",
            "%s: %.0f %% of the targets are not in the catalogue, so they cannot be "
            "recommended; train on newer rows, or use --follow if items are short-lived",
            what, 100 * (r->unreachable - r->seen));
}

/* Whether it reads any of the tasks from `first` on. */
static bool default_score_reads(const struct settings *s, size_t first)
{
    struct ranking *r;
    bool reads = false;
    if (ranking_create(s, NULL, 0, &r, NULL) != ST_OK) return false;
    for (size_t k = first; k < s->n_tasks; k++) reads |= ranking_uses_task(r, 0, k);
    ranking_destroy(r);
    return reads;
}

static void warn_of_ranking(const struct settings *s, size_t k, double alone,
                            double served, const char *what)
{
    /* A score with another behaviour is meant to trade this recall for that behaviour's. */
    if (default_score_reads(s, s->n_ranking_tasks + 1)) return;
    bool reads = default_score_reads(s, s->n_ranking_tasks);
    log_line(LOG_WARN, "eval",
             "%s: ranking by the score %s lowers the recall at %zu from %.4f to %.4f; "
             "%s the task %s %s, or rank fewer candidates",
             what, s->ranking.scores.key[0], k, alone, served,
             reads ? "give" : "let that score read", s->tasks[s->n_ranking_tasks].name,
             reads ? "more weight in that score" : "too");
}

void recall_warn(const struct settings *s, const struct metric_result *results,
                 const char *what)
{
    if (!s->retrieve || !results[s->n_ranking_tasks].retrieval.users) return;
    const struct metric_result *m = &results[s->n_ranking_tasks];
    const struct metric_retrieval *r = &m->retrieval;
    size_t k = m->top[0].k;
    double alone = m->top[0].recall, served = r->served[0].recall;
    double feed = isnan(served) ? alone : served;
    bool is_lately_better = r->lately[0].recall > r->popular[0].recall;
    double simple = is_lately_better ? r->lately[0].recall : r->popular[0].recall;
    warn_of_targets(s, r, what);
    if (s->ranking.scores.n && served < LEAST_KEPT * alone)
        warn_of_ranking(s, k, alone, served, what);
    if (feed < simple)
        log_line(
            LOG_WARN, "eval",
            "%s: the model's lists have a lower recall than %s: %.4f against %.4f at %zu; docs/retrieval.md says what helps",
            what,
            is_lately_better ? "the items that are popular lately"
                             : "the most popular items",
            feed, simple, k);
}

/* The sums are added in the order of the queries, whichever thread has asked them. */
#include "serve/score/list_recall.h"

#include <math.h>

#include "common/config/ranking_limits.h"
#include "common/math/fmath.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/list_queries.h"

struct measuring {
    struct list_queries queries;
    struct list_recall *hits; /* [queries.n, MOST_TOP_K] each times n_targets */
};

static struct list_recall hits_of(const struct measuring *m, const struct list_query *q,
                                  const struct mtps_recommendations *list, size_t k)
{
    struct list_recall hits = {0};
    double ideal = 0;
    for (size_t rank = 0; rank < k; rank++) {
        double gain = 1 / fmath_log2((double)rank + 2);
        bool is_hit =
            rank < list->n && list_queries_is_target(&m->queries, q, &list->items[rank]);
        hits.recall += is_hit;
        hits.ndcg += is_hit ? gain : 0;
        ideal += rank < q->n_targets ? gain : 0;
    }
    hits.ndcg *= (double)q->n_targets / ideal;
    return hits;
}

/* A shorter list need not be the beginning of a longer one, so each length is a request. */
static enum status ask(void *measuring, const struct list_turn *turn, struct error *err)
{
    const struct measuring *m = measuring;
    const struct sizes_cfg *top_k = &m->queries.spec->settings->metrics.top_k;
    for (size_t j = 0; j < top_k->n; j++) {
        const struct mtps_query query = {.user = turn->query->request,
                                         .top_k = top_k->v[j]};
        struct mtps_recommendations list;
        TRY(recommender_run(turn->scorer, &query, &list, err));
        m->hits[turn->index * MOST_TOP_K + j] =
            hits_of(m, turn->query, &list, query.top_k);
    }
    return ST_OK;
}

static struct list_recall mean_over_users(const struct measuring *m, size_t j)
{
    const struct list_queries *q = &m->queries;
    struct list_recall all = {0}, user = {0};
    double n_users = 0, n_targets = 0;
    for (size_t i = 0; i < q->n; i++) {
        user.recall += m->hits[i * MOST_TOP_K + j].recall;
        user.ndcg += m->hits[i * MOST_TOP_K + j].ndcg;
        n_targets += (double)q->v[i].n_targets;
        if (i + 1 < q->n && q->v[i + 1].user == q->v[i].user) continue;
        all.recall += user.recall / n_targets;
        all.ndcg += user.ndcg / n_targets;
        n_users++;
        user = (struct list_recall){0};
        n_targets = 0;
    }
    if (!q->n) return (struct list_recall){NAN, NAN};
    return (struct list_recall){all.recall / n_users, all.ndcg / n_users};
}

static enum status measure(struct measuring *m, struct list_recall *out,
                           struct error *err)
{
    ARENA_ARRAY(&m->queries.arena, m->hits, m->queries.n * MOST_TOP_K);
    TRY(arena_status(&m->queries.arena, "the lists of the evaluation", err));
    TRY(list_queries_ask(&m->queries, ask, m, err));
    for (size_t j = 0; j < m->queries.spec->settings->metrics.top_k.n; j++)
        out[j] = mean_over_users(m, j);
    return ST_OK;
}

enum status list_recall_measure(const struct list_recall_spec *spec,
                                struct list_recall *out, struct error *err)
{
    struct measuring m = {0};
    enum status st = list_queries_open(spec, &m.queries, err);
    if (st == ST_OK) st = measure(&m, out, err);
    list_queries_close(&m.queries);
    return st;
}

/* The threads take the queries in rounds, and the sums are then added in the order of the queries. */
#include "serve/score/list_recall.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "common/config/ranking_limits.h"
#include "common/math/fmath.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/list_requests.h"

#define WHAT "the lists of the evaluation"

enum { MOST_EVENTS = 1000, QUERIES_OF_ROUND = 1024 };

/* Rows [first, end) have one request, and rows [first_event, end_event) come before them. */
struct list_query {
    size_t first, end, first_event, end_event;
    double n_targets;
    struct list_recall hits[MOST_TOP_K]; /* each times n_targets */
};

struct asking_thread {
    struct mtps_scorer *scorer;
    struct mtps_value *events; /* [MOST_EVENTS, mtps_n_event_inputs] */
};

struct measuring {
    const struct list_recall_spec *spec;
    struct list_requests rows;
    struct list_query *queries;
    size_t n_queries, max_queries, first_of_round;
    struct asking_thread *threads;
    size_t n_threads;
    struct arena arena;
};

/* ---- the queries ---- */

static bool is_same_query(const struct logged_row *a, const struct logged_row *b)
{
    return a->user == b->user && a->time == b->time && a->request_hash == b->request_hash;
}

static enum status find_queries(struct measuring *m, struct error *err)
{
    const struct logged_row *rows = m->rows.v;
    size_t first_of_user = 0, first_of_time = 0;
    for (size_t i = 0; i < m->rows.n; i++) {
        bool is_new_user = !i || rows[i].user != rows[i - 1].user;
        if (is_new_user) first_of_user = i;
        if (is_new_user || rows[i].time != rows[i - 1].time) first_of_time = i;
        if (!rows[i].request) continue;
        bool is_new =
            !i || !rows[i - 1].request || !is_same_query(&rows[i - 1], &rows[i]);
        if (is_new) {
            size_t n_events = smaller(first_of_time - first_of_user, MOST_EVENTS);
            TRY(ARRAY_NEED(m->queries, m->max_queries, m->n_queries + 1, WHAT, err));
            m->queries[m->n_queries++] =
                (struct list_query){.first = i,
                                    .first_event = first_of_time - n_events,
                                    .end_event = first_of_time};
        }
        m->queries[m->n_queries - 1].end = i + 1;
        m->queries[m->n_queries - 1].n_targets +=
            is_new || rows[i].item != rows[i - 1].item;
    }
    return ST_OK;
}

/* ---- one query ---- */

static enum status send_events(const struct measuring *m, const struct asking_thread *t,
                               const struct list_query *q, struct error *err)
{
    size_t n_inputs = mtps_n_event_inputs(m->spec->model),
           n = q->end_event - q->first_event;
    struct mtps_error why;
    if (!n_inputs) return ST_OK;
    for (size_t i = 0; i < n; i++)
        memcpy(t->events + i * n_inputs, m->rows.v[q->first_event + i].event,
               n_inputs * sizeof *t->events);
    enum mtps_status st = mtps_scorer_set_events(t->scorer, t->events, n, &why);
    /* After a refusal the scorer has no events, like a client that asks again without them. */
    return st == MTPS_NOMEM ? error_set(err, ST_NOMEM, "%s", why.text) : ST_OK;
}

static bool is_target(const struct measuring *m, const struct list_query *q,
                      const struct mtps_value *id)
{
    uint64_t item = list_item_key(m->spec->model, (struct text){id->u.text, id->n});
    const struct logged_row *low = m->rows.v + q->first;
    for (size_t left = q->end - q->first; left > 1; left -= left / 2)
        if (low[left / 2].item <= item) low += left / 2;
    return low->item == item;
}

static struct list_recall hits_of(const struct measuring *m, const struct list_query *q,
                                  const struct mtps_recommendations *list, size_t k)
{
    struct list_recall hits = {0};
    double ideal = 0;
    for (size_t rank = 0; rank < k; rank++) {
        double gain = 1 / fmath_log2((double)rank + 2);
        bool is_hit = rank < list->n && is_target(m, q, &list->items[rank]);
        hits.recall += is_hit;
        hits.ndcg += is_hit ? gain : 0;
        ideal += (double)rank < q->n_targets ? gain : 0;
    }
    hits.ndcg *= q->n_targets / ideal;
    return hits;
}

/* A shorter list need not be the beginning of a longer one, so each length is a request. */
static enum status ask(void *measuring, size_t thread, size_t i, struct error *err)
{
    const struct measuring *m = measuring;
    const struct sizes_cfg *top_k = &m->spec->settings->metrics.top_k;
    struct list_query *q = &m->queries[m->first_of_round + i];
    TRY(send_events(m, &m->threads[thread], q, err));
    for (size_t j = 0; j < top_k->n; j++) {
        const struct mtps_query query = {.user = m->rows.v[q->first].request,
                                         .top_k = top_k->v[j]};
        struct mtps_recommendations list;
        TRY(recommender_run(m->threads[thread].scorer, &query, &list, err));
        q->hits[j] = hits_of(m, q, &list, query.top_k);
    }
    return ST_OK;
}

/* ---- all of them ---- */

static enum status open_threads(struct measuring *m, struct error *err)
{
    size_t n = parallel_threads(m->spec->n_threads, QUERIES_OF_ROUND);
    ARENA_ARRAY(&m->arena, m->threads, n);
    TRY(arena_status(&m->arena, WHAT, err));
    for (; m->n_threads < n; m->n_threads++) {
        struct asking_thread *t = &m->threads[m->n_threads];
        struct mtps_error why;
        ARENA_ARRAY(&m->arena, t->events,
                    MOST_EVENTS * mtps_n_event_inputs(m->spec->model));
        if (mtps_scorer_create(m->spec->model, &t->scorer, &why) != MTPS_OK)
            return error_set(err, ST_NOMEM, "%s", why.text);
        mtps_scorer_set_wide_rows(t->scorer, true);
    }
    return arena_status(&m->arena, WHAT, err);
}

static uint64_t user_of(const struct measuring *m, size_t query)
{
    return m->rows.v[m->queries[query].first].user;
}

static struct list_recall mean_over_users(const struct measuring *m, size_t j)
{
    struct list_recall all = {0}, user = {0};
    double n_users = 0, n_targets = 0;
    for (size_t i = 0; i < m->n_queries; i++) {
        user.recall += m->queries[i].hits[j].recall;
        user.ndcg += m->queries[i].hits[j].ndcg;
        n_targets += m->queries[i].n_targets;
        if (i + 1 < m->n_queries && user_of(m, i + 1) == user_of(m, i)) continue;
        all.recall += user.recall / n_targets;
        all.ndcg += user.ndcg / n_targets;
        n_users++;
        user = (struct list_recall){0};
        n_targets = 0;
    }
    if (!m->n_queries) return (struct list_recall){NAN, NAN};
    return (struct list_recall){all.recall / n_users, all.ndcg / n_users};
}

static enum status measure(struct measuring *m, struct list_recall *out,
                           struct error *err)
{
    TRY(loaded_catalogue_check(m->spec->model, err));
    TRY(list_requests_read(m->spec, &m->rows, err));
    TRY(find_queries(m, err));
    TRY(open_threads(m, err));
    for (; m->first_of_round < m->n_queries; m->first_of_round += QUERIES_OF_ROUND) {
        size_t n = smaller(m->n_queries - m->first_of_round, QUERIES_OF_ROUND);
        TRY(parallel_for(m->n_threads, n, ask, m, err));
        TRY(m->spec->goes_on(m->spec->arg, err));
    }
    for (size_t j = 0; j < m->spec->settings->metrics.top_k.n; j++)
        out[j] = mean_over_users(m, j);
    return ST_OK;
}

enum status list_recall_measure(const struct list_recall_spec *spec,
                                struct list_recall *out, struct error *err)
{
    struct measuring m = {.spec = spec};
    enum status st = measure(&m, out, err);
    for (size_t i = 0; i < m.n_threads; i++) mtps_scorer_destroy(m.threads[i].scorer);
    list_requests_close(&m.rows);
    mem_free(m.queries);
    arena_close(&m.arena);
    return st;
}

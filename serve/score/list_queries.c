#include "serve/score/list_queries.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/order.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "data/feature/values/values.h"
#include "serve/infer/recommend/items.h"

#define WHAT "the queries of the evaluation"

enum { MOST_EVENTS = 1000, QUERIES_OF_ROUND = 1024 };
enum { QUERIES_OF_ANY_USER = 200, TIMES_THE_MEDIAN = 10 };

struct asking_thread {
    struct mtps_scorer *scorer;
    struct mtps_value *events; /* [MOST_EVENTS, mtps_n_event_inputs] */
};

/* ---- finding the queries ---- */

static enum status find_queries(struct list_queries *q, struct error *err)
{
    const struct logged_row *rows = q->rows.v;
    size_t first_of_user = 0, first_of_time = 0;
    for (size_t i = 0; i < q->rows.n; i++) {
        bool is_new_user = !i || rows[i].user != rows[i - 1].user;
        if (is_new_user) first_of_user = i;
        if (is_new_user || rows[i].time != rows[i - 1].time) first_of_time = i;
        if (!rows[i].request) continue;
        bool is_new = !i || !list_is_same_query(&rows[i - 1], &rows[i]);
        if (is_new) {
            size_t n_events = smaller(first_of_time - first_of_user, MOST_EVENTS);
            TRY(ARRAY_NEED(q->v, q->capacity, q->n + 1, WHAT, err));
            q->v[q->n++] = (struct list_query){.user = rows[i].user,
                                               .request = rows[i].request,
                                               .first = i,
                                               .first_event = first_of_time - n_events,
                                               .end_event = first_of_time};
        }
        q->v[q->n - 1].end = i + 1;
        q->v[q->n - 1].n_targets += rows[i].tasks != 0;
    }
    return ST_OK;
}

size_t list_queries_next_user(const struct list_queries *q, size_t i)
{
    uint64_t user = q->v[i].user;
    while (i < q->n && q->v[i].user == user) i++;
    return i;
}

static enum status find_median(const struct list_queries *q, size_t *out, struct error *err)
{
    size_t *counts = mem_array(q->n, sizeof *counts), n_users = 0;
    if (!counts) return mem_error(err, WHAT, q->n * sizeof *counts);
    for (size_t i = 0; i < q->n; i += counts[n_users++]) counts[n_users] = list_queries_next_user(q, i) - i;
    qsort(counts, n_users, sizeof *counts, order_sizes);
    *out = counts[n_users / 2];
    mem_free(counts);
    return ST_OK;
}

static enum status thin_queries(struct list_queries *q, struct error *err)
{
    size_t median = 0, n_kept = 0;
    TRY(find_median(q, &median, err));
    size_t most = TIMES_THE_MEDIAN * median;
    if (most < QUERIES_OF_ANY_USER) most = QUERIES_OF_ANY_USER;
    for (size_t first = 0; first < q->n;) {
        size_t n = list_queries_next_user(q, first) - first, kept = smaller(n, most);
        for (size_t i = 0; i < kept; i++) q->v[n_kept++] = q->v[first + i * n / kept];
        q->n_thinned += kept < n;
        first += n;
    }
    q->n = n_kept;
    return ST_OK;
}

struct mtps_scorer *list_queries_scorer(const struct list_queries *q)
{
    mtps_scorer_set_events(q->threads[0].scorer, NULL, 0, NULL);
    return q->threads[0].scorer;
}

static enum status open_threads(struct list_queries *q, struct error *err)
{
    size_t n = parallel_threads(q->spec->n_threads, QUERIES_OF_ROUND);
    ARENA_ARRAY(&q->arena, q->threads, n);
    TRY(arena_status(&q->arena, WHAT, err));
    for (; q->n_threads < n; q->n_threads++) {
        struct asking_thread *t = &q->threads[q->n_threads];
        struct mtps_error why;
        ARENA_ARRAY(&q->arena, t->events, MOST_EVENTS * mtps_n_event_inputs(q->spec->model));
        if (mtps_scorer_create(q->spec->model, &t->scorer, &why) != MTPS_OK)
            return error_set(err, ST_NOMEM, "%s", why.text);
        mtps_scorer_set_wide_rows(t->scorer, true);
    }
    return arena_status(&q->arena, WHAT, err);
}

enum status list_queries_open(const struct list_recall_spec *spec, struct list_queries *out, struct error *err)
{
    *out = (struct list_queries){.spec = spec};
    TRY(loaded_catalogue_check(spec->model, err));
    TRY(list_requests_read(spec, &out->rows, err));
    TRY(find_queries(out, err));
    if (out->n) TRY(thin_queries(out, err));
    TRY(open_threads(out, err));
    return items_get(out->threads[0].scorer, &out->items, err);
}

void list_queries_close(struct list_queries *q)
{
    for (size_t i = 0; i < q->n_threads; i++) mtps_scorer_destroy(q->threads[i].scorer);
    list_requests_close(&q->rows);
    mem_free(q->v);
    arena_close(&q->arena);
    *q = (struct list_queries){0};
}

const struct logged_row *list_queries_target(const struct list_queries *q, const struct list_query *query,
                                             const struct mtps_value *id)
{
    uint64_t item = list_item_key(q->spec->model, (struct text){id->u.text, id->n});
    const struct logged_row *low = q->rows.v + query->first;
    for (size_t left = query->end - query->first; left > 1; left -= left / 2)
        if (low[left / 2].item <= item) low += left / 2;
    return low->item == item ? low : NULL;
}

bool list_queries_is_target(const struct list_queries *q, const struct list_query *query, const struct mtps_value *id)
{
    return list_queries_target(q, query, id) != NULL;
}

/* ---- asking ---- */

struct round {
    const struct list_queries *queries;
    size_t first;
    list_asker *ask;
    void *arg;
};

static enum status send_events(const struct list_queries *q, const struct asking_thread *t,
                               const struct list_query *query, struct error *err)
{
    size_t n_inputs = mtps_n_event_inputs(q->spec->model);
    size_t n = query->end_event - query->first_event;
    struct mtps_error why;
    if (!n_inputs) return ST_OK;
    for (size_t i = 0; i < n; i++)
        memcpy(t->events + i * n_inputs, q->rows.v[query->first_event + i].event, n_inputs * sizeof *t->events);
    enum mtps_status st = mtps_scorer_set_events(t->scorer, t->events, n, &why);
    /* If the events are refused, the scorer goes on without any, like a client that asks again without them. */
    return st == MTPS_NOMEM ? error_set(err, ST_NOMEM, "%s", why.text) : ST_OK;
}

static enum status take_turn(void *round, size_t thread, size_t i, struct error *err)
{
    const struct round *r = round;
    const struct asking_thread *t = &r->queries->threads[thread];
    const struct list_turn turn = {&r->queries->v[r->first + i], r->first + i, thread, t->scorer};
    TRY(send_events(r->queries, t, turn.query, err));
    return r->ask(r->arg, &turn, err);
}

enum status list_queries_ask(const struct list_queries *q, list_asker *ask, void *arg, struct error *err)
{
    for (struct round r = {q, 0, ask, arg}; r.first < q->n; r.first += QUERIES_OF_ROUND) {
        size_t n = smaller(q->n - r.first, QUERIES_OF_ROUND);
        TRY(parallel_for(q->n_threads, n, take_turn, &r, err));
        TRY(q->spec->goes_on(q->spec->arg, err));
    }
    return ST_OK;
}

/* Returns the share of the rows that are older than the end of the bundle's counters. Times that are too small to be
 * timestamps never count, because they are positions in a sequence, which may start again with each user. */
double list_queries_early_share(const struct list_queries *q)
{
    const double end = q->spec->model->counters.until;
    size_t n = 0;
    for (size_t i = 0; i < q->rows.n; i++) n += q->rows.v[i].time >= VALUES_EARLIEST_TIME && q->rows.v[i].time < end;
    return n ? (double)n / (double)q->rows.n : 0;
}

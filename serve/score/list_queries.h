/* Turns the rows of test files into requests for recommendations (*queries*), and runs them against a bundle on
 * several threads. Internal to serve/score.
 *
 * One query stands for a user's positive rows that have the same time and the same request inputs. The distinct
 * items of those rows are its *targets*, which the recommended list should contain. It sends the user's earlier rows
 * in the files as events.
 *
 * A bot or a shared guest id must not take most of the running time. So a user's queries are thinned evenly to at
 * most 200, or to ten times as many as the median user has if that is more. */
#ifndef MTPS_SERVE_SCORE_LIST_QUERIES_H
#define MTPS_SERVE_SCORE_LIST_QUERIES_H

#include "serve/score/list_requests.h"

struct list_query {
    uint64_t user;                    /* a hash of the user */
    const struct mtps_value *request; /* [n_wide] the user's input values, as mtps_query.user takes them */
    size_t n_targets;
    size_t first, end;             /* the query's positive rows in list_queries.rows, sorted by item */
    size_t first_event, end_event; /* the range of the user's earlier rows, which are sent as events */
};

struct list_queries {
    const struct list_recall_spec *spec;
    struct list_requests rows;
    struct list_query *v; /* [n] the queries, sorted by user and time */
    size_t n, capacity;
    size_t n_thinned; /* how many users had too many queries, and lost some */
    const struct item_index *items;
    struct asking_thread *threads; /* [n_threads] private */
    size_t n_threads;
    struct arena arena;
};

/* Reads the test files, and groups their rows into requests for recommended lists (queries). The spec is borrowed.
 * Close the result also after a failure. */
enum status list_queries_open(const struct list_recall_spec *spec, struct list_queries *out,
                              struct error *err) MUST_USE;
void list_queries_close(struct list_queries *q);

/* Whether the item with this id, as a recommended list gives it, is in one of the query's positive rows. */
bool list_queries_is_target(const struct list_queries *q, const struct list_query *query, const struct mtps_value *id);

/* Returns the query's row for the item with this id, whose `tasks` say for which tasks it is positive; or NULL. */
const struct logged_row *list_queries_target(const struct list_queries *q, const struct list_query *query,
                                             const struct mtps_value *id);

/* The first query after query i that has another user, or q->n. */
size_t list_queries_next_user(const struct list_queries *q, size_t i);
/* Lends a scorer that has no events. It may be used until list_queries_ask() is called. */
struct mtps_scorer *list_queries_scorer(const struct list_queries *q);

/* Returns the share of the test rows that are older than the newest row in the bundle's counters, and so may be
 * counted there already. */
double list_queries_early_share(const struct list_queries *q);

/* One test request for a recommended list, with the scorer that is ready to answer it. */
struct list_turn {
    const struct list_query *query;
    size_t index, thread;       /* the query's index (below n), and the asking thread (below n_threads) */
    struct mtps_scorer *scorer; /* already holds the user's earlier events; its rows include optional inputs */
};
typedef enum status list_asker(void *arg, const struct list_turn *turn, struct error *err);

/* Calls `ask` once for each query, on several threads and in any order. It may be repeated. */
enum status list_queries_ask(const struct list_queries *q, list_asker *ask, void *arg, struct error *err) MUST_USE;

#endif

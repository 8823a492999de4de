/* The metrics of a retrieval task. For each K of metrics.top_k, each test query (data/prepared/items/queries.h) gets
 * the best K items of the whole catalogue that its user has not seen. The lists follow the rules of
 * data/feature/list_rules.h, and are ordered by the retrieval task's score.
 *
 * model/metrics/list_hits.h defines recall@K and ndcg@K. coverage@K is the share of the catalogue that some query
 * gets. A test item that the catalogue lacks, or that the user has seen, is *unreachable* and counts as a miss. Two
 * baselines are measured in the same way: the most popular items of all training rows, and those that are popular
 * lately.
 *
 * `mtps serve` gives the same lists, unless the model has named scores, or a bundle would have other values of
 * counters or item columns. worker/publish/served_recall.h measures its lists in those cases.
 *
 * The workers divide the users. The results have the same bits for any number of workers. */
#ifndef MTPS_WORKER_EVAL_RECALL_H
#define MTPS_WORKER_EVAL_RECALL_H

#include "data/prepared/items/queries.h"
#include "model/metrics/metric.h"
#include "worker/eval/scorer.h"

/* The recall of each user at the first K of metrics.top_k. A zeroed struct is empty. */
struct user_recalls {
    struct user_recall {
        uint64_t user; /* the user's hash, by which the entries are sorted */
        float model, popular;
        float when_known; /* the model's recall on the queries in which it knows the user, or NaN */
    } * v;
    size_t n, capacity;
    bool is_finite; /* all vectors and biases are finite */
};
void user_recalls_close(struct user_recalls *u);

/* Collective. Measures a retrieval task; `task` is its index among the retrieval tasks. Only 1 in `one_in` users of
 * spec->data is measured, chosen by hash. At the leader, `users` gets each user's recall in place of its old
 * contents. It must be NULL at all workers or at none. */
enum status recall_measure(const struct scorer_spec *spec, size_t task, uint64_t one_in, struct metric_result *out,
                           struct user_recalls *users, struct error *err) MUST_USE;

/* Collective. Measures every retrieval task on all users, and puts task k into results[k]. With `rows`, only the
 * chosen rows count. */
enum status recall_measure_tasks(const struct scorer_spec *spec, const struct row_choice *rows,
                                 struct metric_result *results, struct error *err) MUST_USE;

/* The result of a retrieval task without any metric. */
struct metric_result recall_unmeasured(uint64_t rows);

#endif

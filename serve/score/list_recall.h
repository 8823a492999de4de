/* Measures the lists of a bundle on the rows of raw files, by asking for them as an application would.
 *
 * Each positive row of the retrieval task is a request with the row's user and context. Its events are
 * the user's earlier rows of the files, without their late labels. Equal requests are one query, and the metrics are
 * defined as in worker/eval/recall.h. */
#ifndef MTPS_SERVE_SCORE_LIST_RECALL_H
#define MTPS_SERVE_SCORE_LIST_RECALL_H

#include "common/config/settings.h"
#include "serve/infer/include/mtps.h"

struct list_recall_spec {
    struct mtps_model *model;
    const struct settings
        *settings; /* how the files are read, labels and metrics.top_k */
    size_t task;   /* whose positive rows are the requests, among all tasks */
    const struct source_cfg *source;
    uint64_t one_in; /* only the users whose hash is divisible by this are measured */
    size_t n_threads;
    /* Is called now and then by the calling thread, and may end the work with an error. */
    enum status (*goes_on)(void *arg, struct error *err);
    void *arg;
};

struct list_recall {
    double recall, ndcg; /* NaN if no user was measured */
};

/* Fills out[metrics.top_k.n]. The result does not depend on the threads. */
enum status list_recall_measure(const struct list_recall_spec *spec,
                                struct list_recall *out, struct error *err) MUST_USE;

#endif

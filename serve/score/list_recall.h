/* Measures the lists of a bundle on the rows of raw files, by asking for them as an application would.
 *
 * Each positive row of a retrieval task is a request with the row's user and context. Its events are
 * the user's earlier rows of the files, without their late labels. Equal requests are one query, whose list is
 * judged for all tasks (model/metrics/list_hits.h).
 *
 * Where users repeat, it also measures two kinds of lists for the first task, each beside a simple one:
 *
 *   buy again  lists with repeats, on all targets, beside the user's own items
 *   discover   lists without the user's items, on the other targets, beside the items that are popular lately */
#ifndef MTPS_SERVE_SCORE_LIST_RECALL_H
#define MTPS_SERVE_SCORE_LIST_RECALL_H

#include "common/config/settings.h"
#include "model/metrics/metric.h"
#include "serve/infer/include/mtps.h"

enum { LIST_MOST_TASKS = 64 };

/* Users count as repeating items if at least this share of their test items are ones that they have had before. With
 * retrieve.keep_seen, any repeat is enough. */
#define LIST_LEAST_REPEATS 0.05

/* If a larger share of the test rows than this is older than the newest training row, a warning says that the test
 * overlaps with the training. A smaller share may just have been logged late. */
#define LIST_MOST_EARLY 0.1

struct list_recall_spec {
    struct mtps_model *model;
    /* How the files are read, the labels, retrieve.keep_seen and metrics.top_k. */
    const struct settings *settings;
    size_t task; /* the task whose positive rows are the requests, among all tasks */
    const struct source_cfg *source;
    uint64_t one_in; /* only the users whose hash is divisible by this are measured */
    /* The number of further retrieval tasks, following `task`, whose recall is measured too. Their positive rows
     * become requests as well, but for the i-th of them only those of one in later_one_in[i] users. */
    size_t n_later;
    uint64_t later_one_in[LIST_MOST_TASKS - 1];
    /* The settings of the run that trained the model. Its training files tell which items each user has had before,
     * so that recall can be measured separately for repeated and first-time items. With NULL, it is not.
     * trained_until is the time up to which the model has seen the log, though its counters may include later rows. */
    const struct settings *trained;
    double trained_until;
    size_t n_threads;
    /* Is called now and then by the calling thread, and may end the work with an error. */
    enum status (*goes_on)(void *arg, struct error *err);
    void *arg;
};

struct list_recall {
    /* The served lists' metrics, for each task from spec.task on, and each of metrics.top_k. NaN if no user was
     * measured. */
    struct metric_top served[LIST_MOST_TASKS][MOST_TOP_K];
    double error; /* the standard error of the recall in served[0][0] */
    struct metric_repeats repeats;
    double early; /* the share of the test rows that are older than the last row in the bundle's counters */
};

enum status list_recall_measure(const struct list_recall_spec *spec, struct list_recall *out,
                                struct error *err) MUST_USE;

#endif

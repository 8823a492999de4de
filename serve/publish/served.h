/* The version that is being served, which is the newest of its folder, and how a candidate
 * for its place differs from it. Both are read with the scoring library, as a server reads
 * them, so it does not matter who has made the served one. */
#ifndef MTPS_SERVE_PUBLISH_SERVED_H
#define MTPS_SERVE_PUBLISH_SERVED_H

#include "common/base/containers/buffer.h"
#include <jansson.h>

#include "serve/infer/loaded.h"

enum { SERVED_JOB = 40, SERVED_MOST_ROWS = 8192 };

struct served_version {
    uint64_t number;      /* the version's number; 0: the folder has none, or the newest is damaged */
    uint64_t step;        /* the training step of its model */
    char id[BUNDLE_ID];   /* identifies the version's contents */
    char job[SERVED_JOB]; /* the followed job that has published it, or "" */
    bool is_exported;     /* written by `mtps export` and not published by a job; also true if it is unreadable */
    double written;       /* when the version was written, in Unix seconds */
};
/* Describes the served version of a folder. `number` is the highest there, or 0. */
void served_read(const char *dir, uint64_t number, struct served_version *out);

/* Gives a notice for each way in which the candidate model would fail a request that the folder's served version
 * answers today. If the server is to accept and ignore some inputs of earlier versions, *retired, which is NULL at
 * first, becomes a list of their names. Gives false if memory is short. */
bool served_check_clients(const char *dir, const struct mtps_model *candidate, json_t **retired) MUST_USE;

/* The scores that the served model and a candidate to replace it give to the rows that have a label for one task.
 * For a retrieval task a score is 1 if the row's item is in the list that mtps_recommend() gives its user by
 * default, and else 0. The lists have as many items as the first K of metrics.top_k. */
struct paired_scores {
    bool is_served; /* the task can be compared: the served model has it too, and the rows suit it */
    size_t n;
    struct paired_row {
        float label, weight, duration, candidate, served;
    } rows[SERVED_MOST_ROWS];
};

/* The raw rows on which two models are compared; the first SERVED_MOST_ROWS are scored. Each model uses its own side
 * tables. Labels, counters and other columns are those that `settings` gives the rows. */
struct served_comparison {
    const struct settings *settings; /* the candidate model's settings */
    const struct source_cfg *source;
    uint64_t first_row;
    const struct followed_counts *counts; /* the counters' states, as in score_rows_spec; NULL: they start from zero */
    struct paired_scores *tasks;          /* [n_tasks], zeroed; receives the result */
    /* If set, the served model is scored with the side tables of `settings`, like the candidate to replace it,
     * instead of with its own. Rows whose item only the candidate knows are then left out. */
    bool has_same_tables;
};
enum status served_compare(const char *dir, const char *candidate, const struct served_comparison *c,
                           struct error *err) MUST_USE;

#endif

/* What the verdicts on passes (guard.c) and on models (review.c) share. */
#ifndef MTPS_WORKER_GUARD_GUARD_IMPL_H
#define MTPS_WORKER_GUARD_GUARD_IMPL_H

#include "data/feature/ranking/ranking.h"
#include "model/metrics/progressive.h"
#include "worker/guard/guard.h"
#include "worker/guard/pass_groups.h"
#include "worker/guard/profile.h"
#include "worker/guard/retrieval.h"

struct guard {
    struct scorer_spec spec;
    const struct settings *settings;
    size_t n_tasks;
    unsigned shift; /* one in 2^shift rows of the current pass is sampled */
    struct progressive *progressive;
    struct pass_groups groups;
    struct metric_result *metrics;
    struct retrieval_check retrieval;
    struct buffer late_rows; /* own rows of the pass's second half: a sample index and n_tasks logits each */
    /* Only the leader uses the members below. */
    struct baseline baseline;
    struct pass_search search; /* looks for the pass in the session's record of learnt rows */
    struct periods periods;
    struct demand demand;        /* the items of the rows that were learnt last */
    const char **new_ids;        /* [n_features] the array behind verdict.new_ids */
    struct buffer census;        /* the pass's checksums of rows (its census), to recognise learnt rows */
    struct task_record *records; /* [n_tasks] */
    bool has_served;             /* some model of this job has been found fit to be served */
    struct ranking *ranking;
    bool *offered; /* [ranking.n_scores] the last fit model had a score of this name */
    struct profile *profile;
    struct sample *sample;
    float *before, *late, *after; /* [SAMPLE_ROWS, n_tasks] logits before the pass, late in it and after it */
    float *raw_before;            /* with train.average_weights: like `before`, but by the unaveraged weights */
    struct scored_row *rows;      /* [SAMPLE_ROWS] the sample's rows, for one task */
    bool *withheld, *released;
    struct review review;
    struct arena arena;
};

static inline bool is_leader(const struct guard *g)
{
    return g->spec.crew->worker == 0;
}

enum status guard_score_sample(struct guard *g, float *logits, struct error *err) MUST_USE;
size_t guard_collect_rows(struct guard *g, size_t task, const float *before);
void guard_conclude(struct guard *g);
/* Looks for harmless causes of a pass's unusual measurements, such as a gap in time or new users, and notes them in
 * each measurement's `gap`, `replacement` and `is_explained`. Returns the features whose unknown ids look like new
 * users or items. */
struct text_list guard_explain_readings(struct guard *g, const struct pass_files *files, uint32_t gap,
                                        struct readings *all);

#endif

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
    /* This worker's logits for the sampled rows that it trains on late in the pass. Each entry is a row's index and
     * n_tasks logits. */
    struct buffer late_rows;
    /* Only the leader uses the members below. */
    struct baseline baseline;
    struct pass_search search; /* tests whether the model has learnt the pass's rows before */
    struct periods periods;
    struct demand demand; /* the items of the rows that were learnt last */
    const char **new_ids; /* [n_features] storage for the feature names in verdict.new_ids */
    /* The memory for the current pass's checksums of rows (struct census), by which the guard recognises rows that
     * the model has already learnt. */
    struct buffer census;
    struct task_record *records; /* [n_tasks] */
    bool has_served;             /* some model of this job has been found fit to be served */
    struct ranking *ranking;
    bool *offered; /* [ranking.n_scores] whether the last publishable model had this named score */
    struct profile *profile;
    struct sample *sample;
    float *before, *late, *after; /* [SAMPLE_ROWS, n_tasks] sampled logits before, late in and after the pass */
    /* With train.average_weights: the sampled rows' logits before the pass, computed with the unaveraged weights. */
    float *raw_before;
    struct scored_row *rows; /* [SAMPLE_ROWS] the sample's rows, for one task */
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
void guard_unpack_periods_and_demand(struct guard *g, struct unpacker *u);
/* Looks for harmless causes of the unusual measurements of a pass, such as a gap in the log or a wave of new users.
 * It records them in the members `gap`, `replacement` and `is_explained` of each measurement. Returns the features
 * whose unknown ids look like real new users or items. */
struct text_list guard_explain_readings(struct guard *g, const struct pass_files *files, uint32_t gap,
                                        struct readings *all);

#endif

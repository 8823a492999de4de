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
    unsigned shift; /* sample_shift() of the current pass */
    struct progressive *progressive;
    struct pass_groups groups;
    struct metric_result *metrics;
    struct retrieval_check retrieval;
    struct buffer late_rows; /* this worker's rows, each an index in the sample and then n_tasks logits */
    /* Only the leader uses the members below. */
    struct baseline baseline;
    struct pass_search search; /* looks for the pass in the session's record of learnt rows */
    struct periods periods;
    struct demand demand;        /* of the learnt passes */
    const char **new_ids;        /* [n_features] for the verdict */
    struct buffer census;        /* the bytes of the pass's census */
    struct task_record *records; /* [n_tasks] */
    bool has_served;             /* some model has been fit */
    struct ranking *ranking;
    bool *offered; /* [ranking.n_scores] the last fit model had a score of this name */
    struct profile *profile;
    struct sample *sample;
    float *before, *late, *after; /* [SAMPLE_ROWS, n_tasks] logits (fitness.h) */
    float *raw_before;            /* with train.average_weights: `before` of the raw weights */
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
/* Sets `gap`, `replacement` and `is_explained` of the readings, and returns the verdict's new_ids. */
struct text_list guard_explain_readings(struct guard *g, const struct pass_files *files, uint32_t gap,
                                        struct readings *all);

#endif

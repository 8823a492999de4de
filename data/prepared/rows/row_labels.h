/* The labels and weights of a row, for training, for the metrics of runs and bundles, and for the
 * comparison of two models.
 *
 * They are made in two steps, because prepared data serves all models. The first step needs only
 * the row, and its result is cached. The second applies the model's funnel and the sampling of
 * negatives. */
#ifndef MTPS_DATA_PREPARED_ROWS_ROW_LABELS_H
#define MTPS_DATA_PREPARED_ROWS_ROW_LABELS_H

#include <math.h>
#include <string.h>

#include "data/feature/feature.h"
#include "data/feature/fit_impl.h"
#include "data/raw/raw.h"

/* Whether one of the task's expressions reads a column of this entry of data.joins. */
static inline bool row_labels_use_join(const struct schema_plan *plan, size_t task, size_t join)
{
    const struct task_plan *t = &plan->tasks[task];
    const struct schema_expr *all[] = {&t->label, &t->present, &t->weight, &t->duration};
    for (size_t e = 0; e < sizeof all / sizeof all[0]; e++)
        for (size_t i = 0; i < all[e]->n; i++)
            if (plan->columns[all[e]->inputs[i]].owner == (int)join) return true;
    return false;
}

/* Whether the task's label is unknown for this row, because it comes from an event log that does not cover the row's
 * time. */
static inline bool row_labels_are_unknown(const struct schema *s, size_t task, const struct raw_row *row)
{
    for (size_t join = 0; join < s->settings->data.n_joins; join++)
        if (row_labels_use_join(s->plan, task, join) && row->side[join] == RAW_UNKNOWN) return true;
    return false;
}

/* Reads one task's label and weight from a raw row, before row_labels_finish(). An absent label is NaN, with the
 * weight 0. A row that its event log does not cover has no label, since it must not pass for a row without events. */
static inline enum status row_labels_read(const struct schema *s, size_t task, const struct raw_row *row,
                                          struct feature_scratch *x, float *label, float *weight, struct error *err)
{
    TRY(feature_label(s, task, row->fields, x, label, weight, err));
    if (row_labels_are_unknown(s, task, row)) {
        *label = LABEL_UNKNOWN;
        *weight = 0;
    }
    return ST_OK;
}

/* The bits of the NaN that replaces a label 1 with the weight 0. */
#define LABEL_MASKED_ONE UINT32_C(0x7fc00001)

/* Whether a step of a funnel has happened, also if its weight is 0. `label` is from row_labels_finish(). */
static inline bool row_labels_have_reached(const float *label)
{
    uint32_t bits;
    memcpy(&bits, label, sizeof bits);
    return *label == 1 || bits == LABEL_MASKED_ONE;
}

/* Makes the labels with the weight 0 missing. */
static inline void row_labels_mask(size_t n_tasks, char *labels, const char *weights)
{
    for (size_t at = 0; at < n_tasks * sizeof(float); at += sizeof(float)) {
        float label, weight;
        memcpy(&label, labels + at, sizeof label);
        memcpy(&weight, weights + at, sizeof weight);
        if (weight != 0 || isnan(label)) continue;
        memcpy(labels + at, label == 1 ? (void *)&(uint32_t){LABEL_MASKED_ONE} : &(float){NAN}, sizeof label);
    }
}

/* Adjusts one row's labels[n_tasks] and weights[n_tasks] for the funnel and for sampled negatives. In a funnel, each
 * task's label becomes the product of the labels up to it. Only then does a label with the weight 0 become missing. A
 * row without a positive label in any task that decides the sampling also stands for the dropped negatives, so it is
 * weighted up. Returns that factor of the weights. Both arrays hold floats, in memory of any type, and `weights` may
 * be NULL. */
static inline float row_labels_finish(const struct settings *s, const struct fit *fit, void *labels, void *weights,
                                      float negative_weight)
{
    const struct sizes_cfg *decisive = &s->data.negatives.decisive, *steps = &s->model.steps;
    char *const bytes = labels;
    float factor = negative_weight, reached = 1, label;
    for (size_t i = 0; i < decisive->n; i++) {
        memcpy(&label, bytes + decisive->v[i] * sizeof label, sizeof label);
        if (label > 0) factor = 1;
    }
    if (steps->n) funnel_fill(s, fit->funnel_fills, labels, weights);
    for (size_t i = 0; i < steps->n; i++) {
        memcpy(&label, bytes + steps->v[i] * sizeof label, sizeof label);
        reached *= label;
        memcpy(bytes + steps->v[i] * sizeof label, &reached, sizeof reached);
    }
    if (weights) row_labels_mask(s->n_tasks, labels, weights);
    return factor;
}

#endif

/* Labels of the tasks of model.funnel. A step counts only where all before it happened:
 * its label is the product of the labels up to it ("and", where they are 0 or 1), and
 * absent (NaN) where one of them is. A log may leave a step empty wherever the one before
 * did not happen, as a left join does. Training finds that out, and funnel_fill() writes the zeros.
 *
 * Prepared files hold labels as their columns say; whoever reads a block takes them
 * from here. labels: [n_tasks] of a row, of its columns. */
#ifndef MTPS_DATA_FUNNEL_H
#define MTPS_DATA_FUNNEL_H

#include <math.h>
#include <string.h>

#include "common/config/settings.h"

/* The label of a row that could have none: its file lacks the column, `present` is false, or its events are not
 * known. The NaN of an empty cell has no sign. */
#define LABEL_UNKNOWN (-NAN)

static inline bool label_is_empty(float label)
{
    return isnan(label) && !signbit(label);
}

/* Place of a task in the funnel, from 0; SIZE_MAX: it is in none. */
static inline size_t funnel_step(const struct settings *s, size_t task)
{
    const struct sizes_cfg *steps = &s->model.steps;
    for (size_t i = 0; i < steps->n; i++)
        if (steps->v[i] == task) return i;
    return SIZE_MAX;
}

/* Label of steps 0 .. step, NaN when one is absent. */
static inline float funnel_reached(const struct settings *s, const float *labels,
                                   size_t step)
{
    float y = 1;
    for (size_t i = 0; i <= step; i++) y *= labels[s->model.steps.v[i]];
    return y;
}

/* Label of a task as training and metrics take it. */
static inline float funnel_label(const struct settings *s, const float *labels, size_t task)
{
    size_t step = funnel_step(s, task);
    return step == SIZE_MAX ? labels[task] : funnel_reached(s, labels, step);
}

/* Turns the empty labels of the tasks with fills[n_tasks] into 0 where an earlier step did not happen. A task with a
 * row_weight gets that of the step before. The floats may lie in memory of any type, and `weights` may be NULL. */
static inline void funnel_fill(const struct settings *s, const bool *fills, void *labels, void *weights)
{
    const struct sizes_cfg *steps = &s->model.steps;
    bool has_ended = false;
    for (size_t i = 0; i < steps->n; i++) {
        const size_t k = steps->v[i];
        float label, weight = 1;
        memcpy(&label, (char *)labels + k * sizeof label, sizeof label);
        if (has_ended && fills[k] && label_is_empty(label)) {
            memset((char *)labels + k * sizeof label, 0, sizeof label);
            if (weights && s->tasks[k].row_weight.text)
                memcpy(&weight, (char *)weights + steps->v[i - 1] * sizeof weight, sizeof weight);
            if (weights) memcpy((char *)weights + k * sizeof weight, &weight, sizeof weight);
        }
        has_ended |= label == 0;
    }
}

/* Rows of a later step that say something about the data. */
struct funnel_rows {
    uint64_t violations; /* it happened without the step before: counts as 0 */
    uint64_t ended;      /* the step before did not happen */
    uint64_t unlabelled; /* ... and this one has no label */
    /* The rows whose cell has a label or is empty, where all earlier steps happened and where one did not. */
    struct funnel_cells {
        uint64_t n, empty;
    } after, without;
};

static inline void funnel_count(const struct settings *s, const float *labels, size_t task,
                                struct funnel_rows *out)
{
    size_t step = funnel_step(s, task);
    if (step == SIZE_MAX || step == 0) return;
    const float reached = funnel_reached(s, labels, step - 1);
    bool has_ended = false;
    for (size_t i = 0; i < step; i++) has_ended |= labels[s->model.steps.v[i]] == 0;
    struct funnel_cells *cells = has_ended ? &out->without : &out->after;
    if (has_ended || reached > 0) {
        cells->n += !isnan(labels[task]) || label_is_empty(labels[task]);
        cells->empty += label_is_empty(labels[task]);
    }
    if (!(reached == 0)) return;
    out->ended++;
    out->violations += labels[task] > 0;
    out->unlabelled += isnan(labels[task]) != 0;
}

#endif

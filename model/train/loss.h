/* Losses of one task over rows: value in double, gradient by the logit. The formulas are in
 * common/kinds/losses.
 *
 * A row whose label is NaN has no loss and a zero gradient. */
#ifndef MTPS_MODEL_TRAIN_LOSS_H
#define MTPS_MODEL_TRAIN_LOSS_H

#include <stddef.h>

#include "common/config/settings.h"
#include "common/kinds/loss.h"
#include "common/math/label_scale.h"

struct loss_rows {
    size_t n;
    const float *z; /* logits, stride ldz */
    size_t ldz;
    const float *label;  /* stride ld */
    const float *weight; /* stride ld */
    size_t ld;
    const float *duration; /* stride ld; NULL when the loss is not completion */
    struct label_scale label_scale; /* gives z the unit of the labels */
    const uint64_t *taught; /* [n] or NULL; a row with the bit `task_bit` has a model's score as its label */
    uint64_t task_bit;
};

/* Adds weight * loss * scale to *sum, row after row, and writes
 * dz = weight * dloss/dz * scale * task_weight (stride ldz). */
void loss_forward_backward(enum loss_kind kind, double parameter,
                           const struct loss_rows *rows, double scale, double task_weight,
                           double *sum, float *dz);

/* The same for a loss that is written as a formula (loss_formula.h). A taught row has the plain loss, which is least
 * where the output gives the taught score. A formula need not be. */
struct loss_formula;
void loss_formula_forward_backward(const struct loss_formula *f, enum loss_kind kind, double parameter,
                                   const struct loss_rows *rows, double scale, double task_weight,
                                   double *sum, float *dz);

/* AITM's label constraint: a step of a funnel is not more likely than the one before.
 * Adds weight * alpha * max(p - p_before, 0) * scale to *sum for the rows that have the
 * later step's label, and its derivatives, with task_weight, to dz and dz_before. z_before
 * and dz_before have strides of their own. */
void loss_constraint(double alpha, const struct loss_rows *rows, const float *z_before,
                     size_t ld_before, double scale, double task_weight, double *sum,
                     float *dz, float *dz_before);
/* max(p - p_before, 0) of one row, and its derivatives by both logits. */
double loss_constraint_value(double z, double z_before, double *dz, double *dz_before);

#endif

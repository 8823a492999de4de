#include "model/train/loss.h"

#include <math.h>

#include "common/kinds/loss.h"
#include "common/kinds/losses/bce.h"
#include "common/math/fmath.h"
#include "common/math/target.h"
#include "common/math/tiny.h"
#include "model/train/loss_formula.h"

double loss_constraint_value(double z, double z_before, double *dz, double *dz_before)
{
    double p = fmath_sigmoid(z), before = fmath_sigmoid(z_before);
    *dz = *dz_before = 0;
    if (!(p > before)) return p - p; /* 0, or NaN */
    *dz = p * (1 - p);
    *dz_before = -before * (1 - before);
    return p - before;
}

void loss_constraint(double alpha, const struct loss_rows *rows, const float *z_before,
                     size_t ld_before, double scale, double task_weight, double *sum,
                     float *dz, float *dz_before)
{
    for (size_t r = 0; r < rows->n; r++) {
        if (isnan(rows->label[r * rows->ld])) continue;
        double w = alpha * (double)rows->weight[r * rows->ld] * scale, d, d_before;
        *sum += w * loss_constraint_value((double)rows->z[r * rows->ldz],
                                          (double)z_before[r * ld_before], &d, &d_before);
        dz[r * rows->ldz] += tiny_flush((float)(w * task_weight * d));
        dz_before[r * ld_before] += tiny_flush((float)(w * task_weight * d_before));
    }
}

/* Outputs of the next rows; for a cross entropy also its terms, which vectors compute. */
enum { TERMS = 64 };
struct terms {
    double z[TERMS], e[TERMS], log1p_e[TERMS];
};

static void next_terms(const struct loss_rows *rows, size_t first, bool is_entropy, struct terms *t)
{
    size_t n = rows->n - first < TERMS ? rows->n - first : TERMS;
    for (size_t i = 0; i < n; i++)
        t->z[i] = label_scale_apply(rows->label_scale, rows->z[(first + i) * rows->ldz]);
    if (is_entropy) fmath_logistic_terms(n, t->z, t->e, t->log1p_e);
}

void loss_forward_backward(enum loss_kind kind, double parameter,
                           const struct loss_rows *rows, double scale, double task_weight,
                           double *sum, float *dz)
{
    const bool is_entropy = loss_entries[kind]->is_entropy;
    const double factor = task_weight * label_scale_slope(rows->label_scale);
    struct terms t;
    for (size_t r = 0; r < rows->n; r++) {
        size_t i = r % TERMS;
        if (i == 0) next_terms(rows, r, is_entropy, &t);
        float label = rows->label[r * rows->ld];
        double d = 0;
        if (!isnan(label)) {
            double w = (double)rows->weight[r * rows->ld] * scale;
            double duration = rows->duration ? (double)rows->duration[r * rows->ld] : 0;
            double y = target_of_label(kind, (double)label, duration);
            *sum += w * (is_entropy ? loss_cross_entropy_of_terms(t.z[i], y, t.e[i], t.log1p_e[i], &d)
                                    : loss_value(kind, parameter, t.z[i], y, &d));
            d *= w * factor;
        }
        dz[r * rows->ldz] = tiny_flush((float)d);
    }
}

void loss_formula_forward_backward(const struct loss_formula *f, enum loss_kind kind, double parameter,
                                   const struct loss_rows *rows, double scale, double task_weight,
                                   double *sum, float *dz)
{
    for (size_t r = 0; r < rows->n; r++) {
        double y = (double)rows->label[r * rows->ld], d = 0;
        double w = (double)rows->weight[r * rows->ld] * scale;
        if (!isnan(y)) {
            const bool is_taught = rows->taught && rows->taught[r] & rows->task_bit;
            if (is_taught || loss_has_duration(kind))
                y = target_of_label(kind, y, rows->duration ? (double)rows->duration[r * rows->ld] : 0);
            double z = label_scale_apply(rows->label_scale, rows->z[r * rows->ldz]);
            *sum += w * (is_taught ? loss_value(kind, parameter, z, y, &d) : loss_formula_value(f, kind, z, y, &d));
            d *= w * task_weight * label_scale_slope(rows->label_scale);
        }
        dz[r * rows->ldz] = tiny_flush((float)d);
    }
}

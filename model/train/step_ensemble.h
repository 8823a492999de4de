/* The training step of an ensemble (model/ensemble.h) on one lane, for step.c. The members
 * run one after another on the same batch. */
#ifndef MTPS_MODEL_TRAIN_STEP_ENSEMBLE_H
#define MTPS_MODEL_TRAIN_STEP_ENSEMBLE_H

#include "model/ensemble.h"

/* The memory that a lane needs in addition to `first`, the model_work of member 0. */
struct ensemble_work;
enum status ensemble_work_create(const struct ensemble *e, const struct model_caps *caps,
                                 struct model_work *first, struct ensemble_work **out,
                                 struct error *err) MUST_USE;
void ensemble_work_destroy(struct ensemble_work *w);

/* model_work_weigh() and model_work_same_params() for the members after the first. The
 * second returns false if the members share `first`: it then holds the packed weights of
 * the last member, which member 0 must not reuse. */
void ensemble_work_weigh(struct ensemble_work *w, const double *weight);
bool ensemble_work_same_params(struct ensemble_work *w);

/* Like model_step(). Each loss is the mean over the members. */
bool ensemble_step(const struct ensemble *e, const float *params, const struct batch *b,
                   const struct model_rows *rows, const double *scale,
                   struct ensemble_work *w, float *grad, float *const *row_grad,
                   double *loss);

#endif

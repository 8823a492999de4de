/* Several models in one: they differ by their seed, learn from the same batches, and score
 * with their mean (common/math/target.h). Each is a model of its own, which model.c makes;
 * here their parameters, rows and outputs are taken apart and put together:
 *
 *   parameters   [member 0 | member 1 | ...], as many floats each
 *   tensors      of the first member as if it were alone, then "member1/..." and so on
 *   a row        [member 0 | member 1 | ...], dim floats each
 *   gradients    each member's own, as if it were alone
 *
 * model.c, step.c and infer.c hand on what a model with members is asked. */
#ifndef MTPS_MODEL_MEMBERS_H
#define MTPS_MODEL_MEMBERS_H

#include "model/net.h"

enum { MOST_MEMBERS = 64 }; /* of model.members */

struct members {
    struct model **model;     /* [n] */
    size_t n, n_params;       /* floats of each in the vector */
    struct model_part **part; /* [n] -> [n_tables] */
};

enum status members_create(const struct model_spec *spec, struct model **out,
                           struct error *err) MUST_USE;
void members_destroy(struct members *m);

/* A member's rows among those of all. */
static inline struct model_rows members_rows(const struct members *m, size_t member,
                                             const struct model_rows *rows)
{
    struct model_rows own = *rows;
    own.part = m->part[member];
    return own;
}

/* out[n] = outputs of a task whose values are the means of each row's members:
 * z[n_members] -> [rows, ld], n_rows of them. */
void members_mean(const struct model *m, const float *const *z, size_t n_rows,
                  float *logits);

/* Memory of a lane. */
struct members_work;
enum status members_work_create(const struct model *m, const struct model_caps *caps,
                                struct members_work **out, struct error *err) MUST_USE;
void members_work_destroy(struct members_work *w);
void members_work_weigh(struct members_work *w, const double *weight);
void members_work_same_params(struct members_work *w);
/* As model_step; losses are means over the members. */
bool members_step(const struct model *m, const float *params, const struct batch *b,
                  const struct model_rows *rows, const double *scale,
                  struct members_work *w, float *grad, float *const *row_grad,
                  double *loss);

#endif

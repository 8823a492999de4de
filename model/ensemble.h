/* An ensemble (model.members > 1): models of one shape that differ by their seed. They
 * train on the same batches, and a score is the mean of theirs (common/math/target.h).
 *
 *   parameters      [member 0 | member 1 | ...], `stride` floats each
 *   tensors         those of member 0 under their usual names, then "member1/..." etc.
 *   embedding row   [member 0 | member 1 | ...], dim floats each; given rows are shared
 *   gradients       each member gets the ones that it would get alone
 *
 * Every member is a complete struct model whose fields describe that member only. Callers
 * hold member 0, which owns the ensemble: the functions of model.h see its `ensemble` and
 * act on all members. train/step.c and infer/infer_ensemble.c run the passes. */
#ifndef MTPS_MODEL_ENSEMBLE_H
#define MTPS_MODEL_ENSEMBLE_H

#include "model/net.h"

enum { ENSEMBLE_MAX_MEMBERS = 64 }; /* the limit of model.members */

struct ensemble {
    struct arena arena;
    size_t n;
    struct model **members;       /* [n] */
    size_t stride;                /* floats of a member in the parameter vector, padded */
    struct model_part **slices;   /* [n][n_tables] a member's columns of an embedding row */
    struct model_tensor *tensors; /* [n_tensors] the tensors of all members */
    size_t n_tensors;
};

/* Creates all members. *out is member 0; model_destroy() of it frees everything. */
enum status ensemble_create(const struct model_spec *spec, struct model **out, struct error *err) MUST_USE;
/* Frees the ensemble and all members but member 0, which owns it. NULL is fine. */
void ensemble_destroy(struct ensemble *e);

/* A view of the embedding rows in which a member sees only its own columns. */
static inline struct model_rows ensemble_rows(const struct ensemble *e, size_t member, const struct model_rows *rows)
{
    struct model_rows own = *rows;
    own.part = e->slices[member];
    return own;
}

/* Combines the members' logits z[n][n_rows, K] into logits[n_rows, K], whose scores are
 * the means of the members' scores. */
void ensemble_mean(const struct ensemble *e, const float *const *z, size_t n_rows, float *logits);

#endif

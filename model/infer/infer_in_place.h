/* Scores with the caller's dense parameters, which saves a copy of them. */
#ifndef MTPS_MODEL_INFER_INFER_IN_PLACE_H
#define MTPS_MODEL_INFER_INFER_IN_PLACE_H

#include "model/model.h"

/* As infer_create(), but params[P] are borrowed until infer_destroy(). Scoring may overwrite them, so the caller can
 * only free them afterwards. */
enum status infer_create_in_place(const struct model *m, float *params, struct infer **out, struct error *err) MUST_USE;
/* Returns the bytes of the borrowed dense parameters, and of the weights that scoring lays out anew. */
uint64_t infer_in_place_bytes(const struct model *m);

#endif

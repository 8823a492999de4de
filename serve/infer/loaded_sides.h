/* Finds a side table in the sections of a bundle (docs/internals/bundle-format.md). */
#ifndef MTPS_SERVE_INFER_LOADED_SIDES_H
#define MTPS_SERVE_INFER_LOADED_SIDES_H

#include "serve/infer/loaded.h"

/* Fills *t, whose n_cells is set already, with the table of data.joins[join]. It borrows
 * from the model. With `check`, whatever no other model has checked is read through. */
enum status loaded_side_open(const struct mtps_model *m, size_t join, bool check,
                             struct side_table *t, struct error *err) MUST_USE;

#endif

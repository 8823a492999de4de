/* Finds a side table in the sections of a bundle (docs/spec/bundle-format.md). */
#ifndef MTPS_SERVE_INFER_LOADED_SIDES_H
#define MTPS_SERVE_INFER_LOADED_SIDES_H

#include "serve/infer/loaded.h"

/* Fills *t, whose n_cells is set already, with the side table of data.joins[join]. It borrows from the model. With
 * `check`, the table's contents are validated, except in shared files that another open model has validated. */
enum status loaded_side_open(const struct mtps_model *m, size_t join, bool check, struct side_table *t,
                             struct error *err) MUST_USE;

/* Fills *t, whose n_cells is set already, with those rows of the side table data.joins[join] that this one file has. */
enum status loaded_side_layer(const struct bundle *file, size_t join, bool is_dated, struct side_table *t,
                              struct error *err) MUST_USE;

/* The part of a published version that has this section, or else the model's own file. */
const struct bundle *loaded_part_with(const struct mtps_model *m, const char *section);

#endif

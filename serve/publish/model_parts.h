/* Moves the catalogue and the dense parameters out of a version's own file, so that the versions of
 * one model share them (side_parts.h). */
#ifndef MTPS_SERVE_PUBLISH_MODEL_PARTS_H
#define MTPS_SERVE_PUBLISH_MODEL_PARTS_H

#include "serve/publish/side_parts.h"

/* Brings the stacks of the catalogue and of the dense parameters up to date. A stack is empty if its contents stay
 * in the version's own file. With `is_same`, they are as at the last call, and only an empty stack is written. */
enum status model_parts_update(struct side_parts *p, const struct dense_arrays *dense, bool is_same,
                               struct error *err) MUST_USE;
/* Leaves out of the own file what the parts have. */
void model_parts_leave_out(const struct side_parts *p, struct contents *own);

#endif

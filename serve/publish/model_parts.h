/* Moves the catalogue and the dense parameters out of a version's own file, so that the versions of
 * one model share them (side_parts.h). */
#ifndef MTPS_SERVE_PUBLISH_MODEL_PARTS_H
#define MTPS_SERVE_PUBLISH_MODEL_PARTS_H

#include "serve/publish/side_parts.h"

/* Writes the catalogue and the dense parameters, where needed, as files that several versions share (parts). Either
 * may instead stay in each version's own file, and then has no part. `is_same` says that neither has changed since
 * the last call, so each is written only if it has no part yet. */
enum status model_parts_update(struct side_parts *p, const struct dense_arrays *dense, bool is_same,
                               struct error *err) MUST_USE;
/* Removes from `own`, the contents of a version's own file, the catalogue and the dense parameters if shared parts
 * hold them. */
void model_parts_leave_out(const struct side_parts *p, struct contents *own);

#endif

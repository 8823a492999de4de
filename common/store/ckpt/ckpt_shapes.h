/* The list `shapes` of a manifest: the batch settings that a run has had. It exists once a resume has changed them. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_SHAPES_H
#define MTPS_COMMON_STORE_CKPT_CKPT_SHAPES_H

#include <jansson.h>

#include "common/base/mem.h"
#include "common/base/step_shapes.h"
#include "common/store/ckpt/ckpt.h"

/* Returns a run's list of batch settings as JSON, or NULL when memory is short. */
json_t *ckpt_shapes_json(const struct step_shapes *shapes);
/* Parses a manifest's list of batch settings into meta->shapes. It gives ST_NOINPUT, without a message, unless the
 * list is sound and leads to the step, the lanes and the batch size of `meta`. */
enum status ckpt_shapes_read(json_t *list, struct arena *arena, struct ckpt_meta *meta, struct error *err) MUST_USE;

/* The batch size, lanes and other batch settings as text for messages. It omits the step from which they apply. */
struct step_shape_text {
    char text[160];
};
struct step_shape_text ckpt_shape_text(const struct step_shape *s);

#endif

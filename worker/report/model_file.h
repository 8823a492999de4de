/* RUN/model.json: the blocks of the model that a run trains, for `mtps report`.
 *
 *   {"members": 1,
 *    "blocks": [{"name": "tower/click", "entry": "tower", "kind": "mlp", "shape": "[1]",
 *                "parameters": 145, "blocks": ["gate/click"], "features": []}, ...],
 *    "tasks": [{"name": "click", "blocks": ["tower/click"]}, ...]}
 *
 * A block comes after the `blocks` that it reads. Parameters are the dense ones of one member. */
#ifndef MTPS_WORKER_REPORT_MODEL_FILE_H
#define MTPS_WORKER_REPORT_MODEL_FILE_H

#include "model/model.h"

/* Writes RUN/model.json. A failure is only a warning. */
void model_file_write(const struct model *m, const char *run_dir);

#endif

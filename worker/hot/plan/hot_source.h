/* Identifies the model that a hot start began from, by the members of RUN/hot_start.json. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_SOURCE_H
#define MTPS_WORKER_HOT_PLAN_HOT_SOURCE_H

#include <jansson.h>

#include "common/config/settings.h"
#include "common/store/ckpt/ckpt.h"

/* Adds to the JSON of a hot start's plan the members that identify the checkpoint it began from: step, sha256,
 * run_uuid and digest, and for a folder of vectors its digest as `vectors`. */
void hot_source_describe(const struct ckpt *source, json_t *plan);

/* Reads RUN/hot_start.json, the record of what the run's hot start has loaded. Returns a new reference, or NULL. */
json_t *hot_source_read_plan(const char *run_dir);
/* Deletes the hot-start plans that a run without a checkpoint has left, so that the next run is a new one. */
enum status hot_source_forget_plans(const char *run_dir, struct error *err) MUST_USE;

/* Whether the path `from` now leads to another model than the one from which the run's hot start began. A model from
 * which ids were erased since counts as the same, and so does a new training with the same bits. It is false if
 * `from` cannot be read, or leads to the run itself. */
bool hot_source_has_changed(const char *run_dir, const char *from);

#endif

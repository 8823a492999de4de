/* events.out.tfevents.*: the numbers of metrics.jsonl for TensorBoard, which shows every run
 * below the folder that `tensorboard --logdir` names. A file has records
 *
 *   u64 length | u32 check of the length | protobuf Event | u32 check of the Event
 *
 * little-endian, each check a masked CRC-32C; it begins with one that names the version. */
#ifndef MTPS_WORKER_REPORT_TENSORBOARD_H
#define MTPS_WORKER_REPORT_TENSORBOARD_H

#include <jansson.h>
#include <stdint.h>

#include "common/config/settings.h"
#include "model/metrics/metric.h"

struct events;

/* A new file in this folder: TensorBoard joins those of a run that was resumed. NULL when it
 * cannot be written; every call accepts that and does nothing. */
struct events *events_open(const char *run_dir, double time);
void events_close(struct events *e);

/* All numbers of a line of metrics.jsonl, as scalars at its step. A tag is the kind and the keys
 * on the way: "train/loss/click", "valid/tasks/click/auc"; places of a list count from 0. */
void events_add(struct events *e, const json_t *line, const char *kind, uint64_t step,
                double time);

/* The settings of model, tables and training, for TensorBoard's table of hyperparameters. */
void events_settings(struct events *e, const struct settings *s, double time);

/* A histogram "KIND/scores/TASK" of predictions, from the means of their tenths. */
void events_scores(struct events *e, const struct metric_result *m, const char *kind,
                   const char *task, uint64_t step, double time);

#endif

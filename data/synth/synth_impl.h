/* Writing generated data, inside data/. */
#ifndef MTPS_DATA_SYNTH_IMPL_H
#define MTPS_DATA_SYNTH_IMPL_H

#include <stdio.h>

#include "common/base/compiler.h"
#include "common/store/output.h"
#include "data/synth/synth.h"

/* DIR/NAME, which appears when output_close() completes it. */
enum status synth_file_open(const char *dir, const char *name, struct output **out,
                            struct error *err) MUST_USE;

/* DIR/config.yaml. */
enum status synth_write_config(const struct synth_options *o, struct error *err) MUST_USE;
/* DIR/train.csv and so on. */
enum status synth_write_rows(const struct synth_options *o, struct error *err) MUST_USE;

/* "train", "eval", "valid" with the ending of the format. */
const char *synth_part_file(const struct synth_options *o, enum synth_part part);
/* Names of a task's label and of the column with its probability. */
void synth_task_names(const struct synth_options *o, size_t task, char label[32],
                      char truth[32]);

#endif

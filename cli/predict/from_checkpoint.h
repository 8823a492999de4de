/* A checkpoint as the source of a file of scores. Its rows are a prepared data set, which keeps the
 * columns that the file and the named scores read. */
#ifndef MTPS_CLI_PREDICT_FROM_CHECKPOINT_H
#define MTPS_CLI_PREDICT_FROM_CHECKPOINT_H

#include "cli/predict/score_file.h"
#include "worker/eval/scorer.h"

/* Scores the rows, and writes the file. Collective over the workers. Each scores and formats its own rows, in memory
 * that does not grow with the data. */
enum status from_checkpoint_write(const struct scorer_spec *scorer, const struct score_file_spec *file,
                                  struct error *err) MUST_USE;

#endif

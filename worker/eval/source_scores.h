/* Makes and keeps the file with the scores that the source of a hot start gives the training rows
 * (data/prepared/read/label_uses.h).
 *
 * Every checkpoint of the run has the file as an attachment, because the source may be deleted before a resume. Old
 * checkpoints are deleted too, so while the run trains, its workers read RUN/hot_start_scores.bin. */
#ifndef MTPS_WORKER_EVAL_SOURCE_SCORES_H
#define MTPS_WORKER_EVAL_SOURCE_SCORES_H

#include "worker/eval/scorer.h"

/* Whether some task of the session's run learns scores. */
bool source_scores_are_needed(const struct session *run);
/* These return the number of rows that the source has to score for that, and the size of the file. */
uint64_t source_scores_n_rows(const struct session *run);
uint64_t source_scores_bytes(const struct session *run);

/* Collective. Restricts `rows`, the run's training files as the source reads them, to those that need a score. */
enum status source_scores_select(const struct session *run, struct dataset *rows, struct error *err) MUST_USE;
/* Collective. Scores those rows with the source, and writes the file. A score does not depend on the other rows of its
 * block, so the file is the same on any layout. */
enum status source_scores_write(const struct session *run, const struct scorer_spec *source,
                                struct error *err) MUST_USE;
/* Leader. Takes the file from the checkpoint that the run resumes, or else from another one, if any has it. */
enum status source_scores_restore(const struct session *run, struct ckpt *resumed, bool *is_found,
                                  struct error *err) MUST_USE;
/* Opens the file for the run's training and checkpoints. */
enum status source_scores_open(struct session *run, struct error *err) MUST_USE;
/* Collective. ST_DATA if the opened scores are far from the labels that the source has learnt, as when a column has
 * another unit now. */
enum status source_scores_check(const struct session *run, struct error *err) MUST_USE;
/* Lets the run read its true labels instead, for timing steps without the file. */
void source_scores_forgo(const struct session *run);
/* Removes the file from the run directory, once no worker trains any more. */
void source_scores_discard(const char *run_dir);

#endif

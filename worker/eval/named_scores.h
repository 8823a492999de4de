/* The named scores (data/feature/ranking/ranking.h) of the rows of a data set. Their input
 * columns are among its kept columns. A text that should be a number but is none counts as
 * missing.
 *
 * Each thread needs an object of its own, which is fastest in the order of the rows. */
#ifndef MTPS_WORKER_EVAL_NAMED_SCORES_H
#define MTPS_WORKER_EVAL_NAMED_SCORES_H

#include "data/feature/ranking/ranking.h"
#include "data/prepared/read/kept.h"
#include "data/prepared/rows/layout.h"
#include "worker/session/session.h"

/* Appends the columns that the scores read to `keep`. The new list is in the arena. */
enum status named_scores_keep(const struct settings *s, struct arena *arena, struct keep_request *keep,
                              struct error *err) MUST_USE;
/* Makes the session keep the raw text of the columns that the named scores' formulas read, by adding them to those
 * that `spec` keeps. */
enum status named_scores_keep_in(struct session_spec *spec, struct arena *arena, struct error *err) MUST_USE;

struct named_scores {
    struct ranking *ranking; /* the compiled formulas of the named scores */
    struct ranking_work *work;
    struct kept_reader kept;
    struct text *texts;    /* [n_columns] the input texts of one row */
    double *terms, *exact; /* scratch for some rows: their formulas' terms, and their scores as doubles */
    struct arena arena;
};

/* Prepares the named scores of a data set. Close *out also after a failure. */
enum status named_scores_open(struct dataset *d, struct named_scores *out, struct error *err) MUST_USE;
void named_scores_close(struct named_scores *s);

/* Warns if a formula has met a text where it needs a number, and names the first such text. It warns only if
 * *has_warned is false, and then sets it, so that several objects can share one warning. */
void named_scores_warn(const struct named_scores *s, bool *has_warned);

/* Writes terms[n, n_terms]: the parts of the scores' formulas that depend on the rows' columns. rows[n] are numbers
 * in the data set, as in batch.row. */
enum status named_scores_terms(struct named_scores *s, const uint64_t *rows, size_t n, double *terms,
                               struct error *err) MUST_USE;
/* Computes the named scores out[n, n_scores] for the data set's rows with the numbers rows[n]. Their formulas read
 * the model's task scores, with which each row of tasks[n, stride] begins, and the configured parameters. */
enum status named_scores_of(struct named_scores *s, const uint64_t *rows, size_t n, const float *tasks, size_t stride,
                            double *out, struct error *err) MUST_USE;
/* Appends the named scores of rows[n] to their tasks' scores, for output. Each row of values[n, stride] begins with
 * settings->n_scores scores, and gets the named ones after them. */
enum status named_scores_append(struct named_scores *s, const uint64_t *rows, size_t n, float *values, size_t stride,
                                struct error *err) MUST_USE;

#endif

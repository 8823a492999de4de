/* The named scores (data/feature/ranking/ranking.h) of an open model. The columns that they
 * read are columns of its schema, which requests and side tables fill like all others. A
 * score that reads a withheld task is withheld too. Inside serve/. */
#ifndef MTPS_SERVE_INFER_NAMED_H
#define MTPS_SERVE_INFER_NAMED_H

#include "data/feature/ranking/ranking.h"
#include "serve/infer/loaded.h"

/* Compiles the expressions of the model's named scores, and adds the columns that they read to m->schema. */
enum status named_load(struct mtps_model *m, struct error *err) MUST_USE;
/* Builds the list of the named scores that the model offers to callers. The model's list of offered tasks must be
 * built first. */
enum status named_list(struct mtps_model *m, struct error *err) MUST_USE;

/* Returns the name of a task that is withheld from callers but read by ranking.scores[score], or NULL. */
const char *named_withheld_task(const struct mtps_model *m, size_t score);

/* The part of a scorer that named scores use. */
struct named_work {
    struct ranking_work *work;
    struct text *texts; /* [ranking.n_columns] the current row's cells that the scores read */
    char *digits;       /* [ranking.n_columns, COUNTER_DIGITS] room to print counters' values as text */
    double *terms;      /* [CHUNK_ROWS, n_terms] the scores' subexpressions that read only a row's columns */
    float *tasks;       /* [CHUNK_ROWS, n_tasks] the tasks' scores, including withheld ones */
    double *exact;      /* [CHUNK_ROWS, n_named] the results of named_compute_exact() */
    /* Scratch for the fast path that applies if the named scores read no columns other than counters
     * (named.of_counters). */
    struct ranking_work *counted_work;
    double *counts; /* [ranking.n_columns, CHUNK_ROWS] room for the counters' values */
};
enum status named_work_open(struct mtps_scorer *s, struct error *err) MUST_USE;
void named_work_close(struct named_work *w);

/* ST_USAGE unless all of params[n_params] are finite. NULL is fine. */
enum status named_check_params(const struct mtps_model *m, const double *params, struct error *err) MUST_USE;

/* Returns the texts of the columns that named scores read (ranking.columns), on the row that is in s->parser.fields. */
const struct text *named_texts(struct mtps_scorer *s);

/* Computes the named scores of at most CHUNK_ROWS rows as doubles, and returns them as [n, n_named]. They stay in
 * s->named.exact until the next call. Each row of rows->tasks begins with the scores of the n_outputs tasks that
 * callers get. */
const double *named_compute_exact(struct mtps_scorer *s, const struct ranking_rows *rows, const double *params);
/* Runs named_compute_exact(), and writes the named scores of row i as floats from out[i * out_stride] on. `out` may
 * point into the array of the tasks' scores, so that each row has both side by side. */
void named_compute(struct mtps_scorer *s, const struct ranking_rows *rows, const double *params, float *out,
                   size_t out_stride);

/* Fills keys[n] with each row's score number `by`, as a key for sorting. scores[n, mtps_n_scores] must be the
 * scorer's latest result, because for a named score the key is the unrounded double that the scorer still holds. */
void named_sort_keys(const struct mtps_scorer *s, size_t by, const float *scores, size_t n, double *keys);

/* Two functions for a model whose named scores read only counters (named.of_counters). named_counter() returns the
 * counter behind one of the scores' columns. named_has_sent_counter() tells whether a request's row, which may be
 * NULL, sends its own value for any of these counters. */
const struct loaded_counter *named_counter(const struct mtps_model *m, size_t column);
bool named_has_sent_counter(const struct mtps_scorer *s, const struct mtps_value *row);
/* Like named_compute(), for named scores whose only columns are counters. It reads the counters' values from
 * s->named.counts[n_columns, rows->n], and not from rows->terms. */
void named_compute_counted(struct mtps_scorer *s, const struct ranking_rows *rows, const double *params, float *out,
                           size_t out_stride);

/* Implements mtps_combine(). Each row of scores[n_rows, n_outputs + n_named] begins with the tasks' scores, and this
 * computes the named scores that follow them. */
enum mtps_status named_complete(struct mtps_scorer *s, const struct mtps_value *rows, size_t n_rows,
                                const double *params, float *scores, struct mtps_error *error);

#endif

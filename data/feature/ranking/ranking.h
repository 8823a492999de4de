/* The named scores of `ranking.scores` (docs/serve/ranking.md): expressions over the scores of
 * tasks, parameters and input columns. A name means a task or a parameter if there is
 * one, and otherwise a column.
 *
 *   click * pow(like, a) * if(tab == "feed", log1p(duration_ms), 1)
 *                          ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^ a term
 *
 * A score is computed in two stages. Its *terms* are the largest parts that read columns
 * but no task and no parameter. They may use the whole expression language, are evaluated
 * row by row, and can be stored. The rest is arithmetic on doubles, which is done for
 * many rows at once. The result has the same bits on every processor and in every batch.
 * Whatever orders rows uses that double, and only outputs are rounded by ranking_float().
 *
 * NaN stands for missing, in terms and in results, and follows the rules of
 * docs/reference/expressions.md. Whatever is not finite is missing too, so no result is infinite.
 * A row whose score is missing ranks last.
 *
 * A ranking is read-only and may be used by any thread, each with its own work. */
#ifndef MTPS_DATA_FEATURE_RANKING_RANKING_H
#define MTPS_DATA_FEATURE_RANKING_RANKING_H

#include <float.h>

#include "common/base/mem.h"
#include "data/feature/expr/expr.h"

struct ranking {
    const struct settings *settings; /* borrowed */
    size_t n_scores, n_params;       /* as in settings->ranking, which has their names */
    const char **columns;            /* [n_columns] the input columns that the scores read, each once */
    size_t n_columns;
    struct ranking_term *terms; /* [n_terms] the parts of all scores that read only columns, and no task or parameter */
    size_t n_terms;
    struct ranking_program *programs; /* [n_scores] (ranking_program.h) */
    struct arena arena;
};

struct ranking_term {
    struct expr *expr;
    size_t *columns; /* for each column of expr, its index in ranking.columns */
    size_t score;    /* the index of the named score that contains this subexpression */
};

/* Compiles the scores; there may be none. `known` lists the columns that exist, and NULL
 * accepts any name. ST_USAGE, with the place in the configuration, for a mistake in an
 * expression and for a parameter that no score uses. */
enum status ranking_create(const struct settings *s, const char *const *known, size_t n_known, struct ranking **out,
                           struct error *err) MUST_USE;
/* Compiles the named scores for a graph that takes columns as numbers, so that no subexpression is computed from
 * their texts. ST_USAGE as in ranking_create(), and if a score needs a column as a string or a time. */
enum status ranking_create_numeric(const struct settings *s, struct ranking **out, struct error *err) MUST_USE;
void ranking_destroy(struct ranking *r);

/* Adds a warning to the settings for each list counter that a score reads as a number. It leaves
 * other mistakes to ranking_create(), and fails only for lack of memory. */
enum status ranking_warn_of_lists(struct settings *s, struct error *err) MUST_USE;

bool ranking_uses_task(const struct ranking *r, size_t score, size_t task);
bool ranking_uses_param(const struct ranking *r, size_t score, size_t param);

/* One thread's memory for computing scores. It borrows the ranking. */
struct ranking_work;
enum status ranking_work_create(const struct ranking *r, struct ranking_work **out, struct error *err) MUST_USE;
void ranking_work_destroy(struct ranking_work *w);

/* Computes terms[n_terms], the subexpressions of the scores that read only columns, for one row. `columns` has its
 * n_columns texts; one whose s is NULL is missing. ST_DATA names the score, the column and a text that is no number. */
enum status ranking_terms(struct ranking_work *w, const struct text *columns, double *terms,
                          struct error *err) MUST_USE;
/* Computes just one of the results of ranking_terms() for a row. It reads only the columns that this one needs. */
enum status ranking_term(struct ranking_work *w, size_t term, const struct text *columns, double *out,
                         struct error *err) MUST_USE;
/* Like ranking_terms(), but a text that is no number makes the term missing instead of giving an error, because one
 * bad row should not end the scoring of a file. ranking_warning() describes the first such text, or returns NULL. */
enum status ranking_terms_of_file(struct ranking_work *w, const struct text *columns, double *terms,
                                  struct error *err) MUST_USE;
const char *ranking_warning(const struct ranking_work *w);

struct ranking_rows {
    size_t n;
    const float *tasks; /* [n, stride] each row begins with the scores of settings->tasks */
    size_t stride;
    const double *terms; /* [n, n_terms] from ranking_terms(); may be NULL if n_terms is 0 */
};

/* Writes one score of row i to out[i * out_stride]. params[n_params] are the values of
 * the parameters, and NULL stands for those of the settings. */
void ranking_compute(struct ranking_work *w, size_t score, const struct ranking_rows *rows, const double *params,
                     double *out, size_t out_stride);

/* Computes one score as ranking_compute() does, for a ranking of ranking_create_numeric(). rows->terms are then the
 * values of its columns, as [n_columns, n]. */
void ranking_compute_columns(struct ranking_work *w, size_t score, const struct ranking_rows *rows,
                             const double *params, double *out, size_t out_stride);
/* Whether scores compiled by ranking_create_numeric() give the same results as by ranking_create(). They do not if
 * they convert times or take remainders, which ranking_terms() computes on integers. */
bool ranking_is_plain_arithmetic(const struct ranking *r);

/* A score as files, responses and the C API show it. Beyond the range of float it is the
 * largest float, so that rounding never reverses the order of two scores. */
static inline float ranking_float(double score)
{
    const double most = (double)FLT_MAX;
    return (float)(score > most ? most : score < -most ? -most : score);
}

#endif

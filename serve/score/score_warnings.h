/* Counts how much of the scored rows a bundle can use, and warns of inputs that give it
 * nothing: empty columns, unknown ids, and keys that its side tables lack. */
#ifndef MTPS_SERVE_SCORE_SCORE_WARNINGS_H
#define MTPS_SERVE_SCORE_SCORE_WARNINGS_H

#include "data/raw/vectors/vector_changes.h"
#include "serve/infer/scorer.h"

struct score_warnings {
    const struct mtps_model *model;
    uint64_t rows;
    bool *filled;                  /* [n_inputs] some row has a value */
    uint64_t *asked, *matched;     /* [n_joins] rows that need a side table of the bundle, and those with a match */
    uint64_t *not_in_files;        /* [n_joins] rows without a match in the files of a side table */
    uint64_t *ids, *known;         /* [n_ids] lookups, and those that found an embedding row */
    struct vector_counts *vectors; /* [n_ids] how the rows' vectors compare with the bundle's */
};

/* Allocates the counts in the arena. The caller checks the arena for a failed allocation. */
void score_warnings_init(struct score_warnings *w, const struct mtps_model *model, struct arena *arena);
/* Counts a row, after the scorer has accepted it. */
void score_warnings_add_row(struct score_warnings *w, const struct mtps_scorer *scorer, const struct mtps_value *row);
/* Counts the lookups of a chunk, after scorer_run_chunk(). */
void score_warnings_add_chunk(struct score_warnings *w, const struct mtps_scorer *scorer);

/* Logs the warnings about the rows so far. `what` names them, such as "--data". */
void score_warnings_log(const struct score_warnings *w, const char *what);
/* Warns if one of the model's side tables, which the bundle contains, matches hardly any row. `what` names the rows. */
void score_warnings_log_join(const struct score_warnings *w, size_t join, const char *what);
/* Warns if far more scored rows lack a match in side table `join` than training rows did. It uses the matches in the
 * bundle's copy of the table if there is one, and otherwise those in the table's files. */
void score_warnings_log_gaps(const struct score_warnings *w, size_t join, const char *what);
/* Warns if the scorer has computed counters for rows that the bundle's states may have counted already, and
 * names the run that can score them. */
void score_warnings_log_early(const struct mtps_scorer *scorer, const char *what);

#endif

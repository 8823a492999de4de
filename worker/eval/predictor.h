/* Scores as a file: a header, then for every row in input order the kept
 * columns' text and one column per task (probability, or value) and per named score, or a
 * vector per task (scorer.vectors). The data set keeps the columns that named scores read. */
#ifndef MTPS_WORKER_EVAL_PREDICTOR_H
#define MTPS_WORKER_EVAL_PREDICTOR_H

#include "worker/eval/score_text.h"
#include "worker/eval/scorer.h"

struct predict_spec {
    struct scorer_spec scorer;
    const char *const *keep;
    const char *const *keep_as; /* their names in the output, which are unique in it */
    size_t n_keep;
    enum score_format format;
    bool escape_formulas;
    bool every_row;   /* rows that cannot be read have a line, too, with empty scores */
    const char *path; /* common/store/output.h; "-" is stdout */
};

/* Collective over the workers. Each scores and formats its own rows, in memory that does not
 * grow with the data, and the leader writes the text. */
enum status predict(const struct predict_spec *spec, struct error *err) MUST_USE;

#endif

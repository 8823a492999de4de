/* Holds a record of scores and labels for each example of a data set, on which `mtps weights` searches the weights
 * of a named score. The examples are scored once, and the records are cached in a file for later searches.
 *
 * The file has the records as they lie in memory, and a checksum that is seeded with a hash of what they depend on.
 * It has no header. If its size or checksum is not the expected one, the examples are scored again. */
#ifndef MTPS_CLI_WEIGHTS_STORED_SCORES_H
#define MTPS_CLI_WEIGHTS_STORED_SCORES_H

#include "data/feature/ranking/ranking.h"
#include "worker/eval/scorer.h"

struct stored_scores {
    size_t n_rows, n_terms, n_scores;
    uint64_t key;
    char *records; /* a record for each row, in the data's order; NULL until read or scored */
};

/* One example. The pointers are into the records. */
struct stored_row {
    uint64_t *group;
    double *terms;                    /* [n_terms] the terms of the named scores */
    float *scores, *labels, *weights; /* [n_scores] a value for each output in settings.scores */
};
struct stored_row stored_scores_row(const struct stored_scores *s, size_t row);

/* Sets the sizes, and a key that names the checkpoint (by ckpt_sha256), the data and the
 * settings on which the records depend. The weights of the named scores are not among them. */
enum status stored_scores_open(const struct ranking *r, const struct dataset *data, const char *ckpt_sha256,
                               struct stored_scores *out, struct error *err) MUST_USE;
void stored_scores_close(struct stored_scores *s);

/* Reads the examples' cached scores from a file. Returns false if the file is missing or damaged, or was written for
 * another checkpoint, data set or settings. */
bool stored_scores_read(struct stored_scores *s, const char *path);
enum status stored_scores_write(const struct stored_scores *s, const char *path, struct error *err) MUST_USE;

/* Scores the examples. Collective over the workers, which all have opened s. Only the leader gets the records. */
enum status stored_scores_compute(struct stored_scores *s, const struct scorer_spec *spec, struct error *err) MUST_USE;

#endif

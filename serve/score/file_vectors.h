/* Reads content vectors from a side table's current files, for scoring rows with a bundle that does not contain its
 * joins. An ordinary join would hold all vectors in memory as text, although the bundle has most of them already. So
 * the files are streamed, and only the vectors that differ from the bundle's are kept. */
#ifndef MTPS_SERVE_SCORE_FILE_VECTORS_H
#define MTPS_SERVE_SCORE_FILE_VECTORS_H

#include "common/base/containers/sets.h"
#include "serve/infer/scorer.h"

/* The vectors that the side files give one input of a bundle. A zeroed struct holds no vectors.
 * After the files have been read, any thread may look a vector up. */
struct file_vectors {
    const struct mtps_model *model;
    size_t feature, dim;
    struct key_set keys;
    float *numbers; /* [keys.n, dim] the vectors as the files have them */
    size_t max_numbers;
};

/* A feature that gets its vectors from this input. SIZE_MAX unless exactly one table reads the input. */
size_t file_vectors_feature(const struct mtps_model *m, size_t input);
/* Reads the vectors that differ from the bundle's. ST_DATA for a bad vector or id, and ST_MISMATCH for the vectors
 * of another encoder. After a failure, *out is zeroed. */
enum status file_vectors_read(const struct mtps_model *m, size_t feature, const struct join_cfg *files,
                              struct file_vectors *out, struct error *err) MUST_USE;
void file_vectors_close(struct file_vectors *v);

/* Returns the files' vector for this id as an input value for the model, using room[dim] for its numbers. It returns
 * a missing value if the files have no vector that differs from the bundle's, which is then used. */
struct mtps_value file_vectors_find(const struct file_vectors *v, struct text id, struct mtps_value *room);

#endif

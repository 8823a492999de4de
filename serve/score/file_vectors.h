/* A bundle without its joins scores rows with the side table as it is now. Joining a column of
 * vectors would hold all of them as text, although the bundle has most. So the files are read as a
 * stream, and only the vectors that differ from the bundle's stay in memory. */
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

/* Returns the vector to send for this id, as a list in room[dim]. It is missing if the bundle's own vector is still
 * valid. */
struct mtps_value file_vectors_find(const struct file_vectors *v, struct text id, struct mtps_value *room);

#endif

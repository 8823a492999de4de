/* Compares the vectors of files with those that a model has, and recognises a new encoder. */
#ifndef MTPS_DATA_RAW_VECTORS_VECTOR_CHANGES_H
#define MTPS_DATA_RAW_VECTORS_VECTOR_CHANGES_H

#include "data/raw/vectors/vector_reader.h"

/* A sketch is a small summary of an embedding row, so that a whole table of vectors can be compared in little
 * memory. That of "no vector" is all zeros. */
enum { VECTOR_SKETCH_SUMS = 8 };
struct vector_sketch {
    uint64_t hash;
    float sums[VECTOR_SKETCH_SUMS]; /* a random projection, which roughly keeps distances */
};
struct vector_sketch vector_sketch_of(const float *row, size_t dim);

/* The numbers of ids by how their vectors have changed. */
struct vector_counts {
    uint64_t added, changed, same;
    uint64_t empty;   /* ids that the files list without a vector */
    uint64_t removed; /* ids that had a vector, and have none now */
    uint64_t unlike;  /* changed ids that differ by more than rounding explains */
};

/* Counts one id by how its vector has changed from the stored one to the one just read, and returns whether its
 * embedding row must be replaced. */
bool vector_counts_note(struct vector_counts *c, struct vector_sketch stored, struct vector_sketch read);
void vector_counts_add(struct vector_counts *to, const struct vector_counts *more);

/* Checks that the files' vectors come from the same encoder as the model's. ST_MISMATCH if the vectors of most known
 * ids differ by more than rounding. If the files are only an update and not the whole table (`is_whole`), a few
 * changed ids are accepted as corrections. */
enum status vector_counts_check(const struct vector_counts *c, const struct vector_source *source, bool is_whole,
                                struct error *err) MUST_USE;

#endif

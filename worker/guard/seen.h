/* A memory of fixed size of the rows and ids that the job has learnt. It recognises a pass
 * that is delivered again, whatever the names of its files and the order of its rows, and it
 * tells new ids from known ones. Everything here is plain data, which starts as zeros. */
#ifndef MTPS_WORKER_GUARD_SEEN_H
#define MTPS_WORKER_GUARD_SEEN_H

#include "data/prepared/rows/packed.h"

enum { SKETCH_ROWS = 256, SEEN_ROWS = 64, SEEN_PASSES = 2048, SEEN_IDS = 1 << 19 };

/* Describes the rows of a pass, and does not depend on their order. */
struct row_sketch {
    uint64_t rows, checksum;
    size_t n;
    uint64_t hashes[SKETCH_ROWS]; /* the smallest distinct ones, ascending */
    bool repeated[SKETCH_ROWS];
};

/* Adds a row, given a hash of its features and one that includes its labels. */
void row_sketch_add(struct row_sketch *s, uint64_t features, uint64_t whole);
/* The share of the distinct rows that occur more than once. */
double row_sketch_repeated(const struct row_sketch *s);

struct seen_pass {
    uint64_t pass, checksum;
    float repeated;
    uint32_t n;
    uint64_t hashes[SEEN_ROWS];
};

struct seen {
    uint64_t n_passes;
    struct seen_pass passes[SEEN_PASSES]; /* the newest replaces the oldest */
    uint16_t ids[SEEN_IDS]; /* fingerprints; an id replaces the one in its slot */
};

void seen_add_pass(struct seen *m, uint64_t pass, const struct row_sketch *s);

struct overlap {
    uint64_t pass; /* the earlier pass that has most of the rows */
    double share; /* of the distinct rows; 0 unless it is far more than chance explains */
    bool same;    /* both have exactly the same rows and labels */
};
struct overlap seen_overlap(const struct seen *m, const struct row_sketch *s);

/* `subject` tells the ids of different features apart. */
void seen_add_id(struct seen *m, uint64_t subject, uint64_t id);
bool seen_has_id(const struct seen *m, uint64_t subject, uint64_t id);

void seen_pack(const struct seen *m, struct buffer *out);
/* Fills an empty memory. Damaged bytes set u->bad. */
void seen_unpack(struct seen *m, struct unpacker *u);

#endif

/* The vectors that side tables have got since a checkpoint. An export takes its side tables
 * and its catalogue from today's files, so it needs today's vectors too. */
#ifndef MTPS_SERVE_EXPORT_NEWER_VECTORS_H
#define MTPS_SERVE_EXPORT_NEWER_VECTORS_H

#include "serve/export/export_impl.h"

struct newer_vector {
    uint64_t key;
    const float *row; /* NULL: the id has lost its vector */
};

/* The vectors of one table that have changed in its side table since the checkpoint. They replace the checkpoint's
 * rows. */
struct newer_vectors {
    struct newer_vector *v; /* in (bucket, key) order */
    size_t n, capacity;
    struct arena rows;
};

/* Fills e->newer_vectors with the vectors that have changed in the side tables since the checkpoint. If the files
 * are gone or come from another encoder, it warns, and the checkpoint's vectors stay. */
enum status newer_vectors_read(struct export *e, struct error *err) MUST_USE;
void newer_vectors_close(struct export *e);

#endif

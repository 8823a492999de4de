/* Writes the tables of a bundle that are looked up by key: embedding rows and the states of
 * counters. They come from a checkpoint, from a running job or from parts that are merged. They
 * are streamed, and the lookup index is built while their keys go by. */
#ifndef MTPS_SERVE_EXPORT_TABLE_WRITE_H
#define MTPS_SERVE_EXPORT_TABLE_WRITE_H

#include "common/base/text/text.h"
#include "common/config/settings.h"
#include "serve/export/bundle_write.h"

/* Describes the embedding tables and the counters that a bundle stores. */
struct row_shape {
    size_t n_tables;
    const char *const *name; /* [n_tables] */
    const size_t *dim;       /* [n_tables] */
    enum section_type type;
    size_t n_counters;                         /* the counters whose states the bundle has */
    const struct counter_cfg *const *counters; /* [n_counters] */
};

/* Consecutive rows of an embedding table, in the order of hash_mix(key). */
struct row_piece {
    size_t n;
    const uint64_t *keys;
    const uint8_t *removed; /* marks the removed keys, if table_source.has_removed is set */
    const void *rows;       /* [n, dim] numbers of the type row_shape.type */
    const float *scales;    /* the scale of each row, with SECTION_I8 */
};

/* The states of consecutive groups of a counter, in the order of hash_mix(key). An empty state hides the group's
 * state in older files. */
struct state_piece {
    size_t n;
    const uint64_t *keys;
    const struct text *states;
};

struct table_output;
enum status table_write_rows(struct table_output *t, const struct row_piece *piece, struct error *err) MUST_USE;
/* Writes a piece of f32 rows, which are converted to the table's type. ST_DATA if a weight is not finite. */
enum status table_write_floats(struct table_output *t, const struct row_piece *piece, struct error *err) MUST_USE;
/* Writes a second copy of the frequent rows of a large table, in the order of hash_mix(key) (table_source.frequent). */
enum status table_write_frequent(struct table_output *t, const struct row_piece *piece, struct error *err) MUST_USE;
enum status table_write_states(struct table_output *t, const struct state_piece *piece, struct error *err) MUST_USE;
/* Whether a table of this size is written with the index that lets it be searched on disk (serve/infer/paged.h). */
bool table_write_is_large(enum section_type type, size_t dim, uint64_t n_rows);
/* The number of rows that are still to be written. */
uint64_t table_write_left(const struct table_output *t);

/* Writes all rows of one table, or all states of one counter. It is called for each in turn. */
typedef enum status row_feed(void *arg, size_t table, struct table_output *out, struct error *err);

struct state_size {
    uint64_t groups, bytes;
};
struct state_source {
    const struct state_size *sizes; /* [n_counters] */
    row_feed *feed;
    void *arg;
};

struct table_source {
    const struct row_shape *shape;
    const uint64_t *counts; /* [n_tables] the number of each table's rows */
    bool has_removed;       /* a row can mark its key as removed from older files */
    row_feed *feed;
    void *arg;
    struct state_source states; /* gives the counters' states, if the shape has counters */
    const uint64_t *frequent;   /* [n_tables] the number of frequent rows, which are written twice; NULL: none */
};
enum status table_write_plan(const struct table_source *s, struct bundle_plan *plan, struct error *err) MUST_USE;
enum status table_write_all(const struct table_source *s, struct bundle_writer *file, struct error *err) MUST_USE;

#endif

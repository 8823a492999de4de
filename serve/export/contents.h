/* The writer of a bundle file. An export, a published version and each of its parts differ
 * only in which contents they have. */
#ifndef MTPS_SERVE_EXPORT_CONTENTS_H
#define MTPS_SERVE_EXPORT_CONTENTS_H

#include "common/base/dtype.h"
#include "data/feature/values/side_table.h"
#include "serve/export/packed_write.h"
#include "serve/export/table_write.h"

/* The named arrays of a checkpoint that go into a bundle: the run's state, such as statistics, and the dense
 * tensors. State that serving does not need is left out. */
struct dense_arrays {
    const struct named_array *state, *tensors;
    size_t n_state, n_tensors;
};

/* The rows and statistics of one side table of data.joins that are to be written into a bundle file. */
struct side_contents {
    size_t join;
    const struct side_table *table; /* the side table's rows, or NULL */
    const void *lists;              /* statistics of the table's list columns (stored_stats.h), or NULL */
    size_t lists_bytes;
};

/* A copy of the catalogue, as serve/infer/recommend/loaded_catalogue.h describes it. */
struct catalogue_contents {
    size_t n, n_columns; /* the items and their columns; no columns means no catalogue */
    uint32_t *counts;    /* [n] the number of each item's rows */
    float *lately;       /* [n] each item's recent popularity; NULL if the checkpoint has none */
    uint64_t *offsets;   /* [n * n_columns + 1] where each cell begins in `bytes` */
    uint32_t *places;    /* [n] each item's index in the whole catalogue; NULL unless only changes are stored */
    uint64_t *erased;    /* [n_erased] hashes of erased ids, which must not become items */
    size_t n_erased;
    struct buffer bytes;
    struct json_t *member; /* the description of the catalogue for the bundle's JSON header */
    struct arena arena;
};

struct contents {
    const char *head; /* members of the bundle's JSON header, without the braces */
    bool shares;      /* the file is a part that versions share, or refers to such parts */
    struct dense_arrays dense;
    const struct side_contents *sides; /* [n_sides] the side tables to store */
    size_t n_sides;
    const struct table_source *rows; /* the embedding rows, or NULL */
    const struct packed_source *packed;
    const double *counters_until;               /* the time of the latest counted row; NULL without counters */
    const struct catalogue_contents *catalogue; /* the retrievable items to store, or NULL */
};

/* Creates and syncs the file. After a failure there is none. */
enum status contents_write(const struct contents *c, const char *path, struct stored_part *out,
                           struct error *err) MUST_USE;

#endif

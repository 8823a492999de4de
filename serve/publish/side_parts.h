/* The parts that hold a published model's side tables, one for each join that has columns
 * for the features or statistics of lists. A side table is read again only when the names,
 * sizes or times of its files change. */
#ifndef MTPS_SERVE_PUBLISH_SIDE_PARTS_H
#define MTPS_SERVE_PUBLISH_SIDE_PARTS_H

#include "serve/export/export_impl.h"
#include "serve/versions/version_folder.h"

struct side_part {
    struct stored_part stored; /* an empty id: none */
    uint64_t files;            /* the hash of their state when they were last read */
};

struct side_source {
    const struct data_cfg *data;     /* its joins name the files */
    const struct named_array *lists; /* statistics of lists; those missing are counted */
    size_t n_lists;
};

/* Brings parts[n_joins] up to date; they are zeroed for a new model. A failure must fail
 * the version, because the model was checked with these tables and no others. */
enum status side_parts_update(struct side_part *parts, struct export *model,
                              const struct side_source *source,
                              const struct version_folder *folder,
                              struct error *err) MUST_USE;

#endif

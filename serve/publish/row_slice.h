/* What a server does with the files of a version. It compares its own embedding rows with those
 * that are published, and writes them as a *slice*: a part that holds only the server's range of
 * buckets (docs/spec/bundle-format.md). */
#ifndef MTPS_SERVE_PUBLISH_ROW_SLICE_H
#define MTPS_SERVE_PUBLISH_ROW_SLICE_H

#include "common/store/listed_rows.h"
#include "serve/publish/row_merge.h"

/* The name of the file with one server's embedding rows, in the version's temporary folder. */
#define ROW_SLICE_FILE "slice-%zu"

/* Writes one server's embedding rows as a part of their own, and syncs the file. After a failure there is none. */
enum status row_slice_write(const struct listed_rows *rows, enum section_type type, const char *path,
                            struct chain_part *out, struct error *err) MUST_USE;

/* The parts that hold a published model's rows. */
struct row_chain {
    const struct version_folder *folder;
    const struct row_shape *shape;
    const struct chain_part *parts; /* [n] newest first */
    size_t n;                       /* at most PARTS_MAX_OF_ROWS */
};
/* Reduces a server's lists of all keys to those whose rows differ from the published ones in `chain`, are new, or
 * are gone. ST_STOPPED if these are more than half of all, since a full version is then the better one. After any
 * failure the lists are as they were.
 *
 * It also verifies the parts that begin in the server's hash buckets. The lists can therefore be trusted only if all
 * servers succeed. */
enum status row_slice_subtract(const struct listed_rows *rows, const struct row_chain *chain,
                               struct error *err) MUST_USE;

#endif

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
/* `rows` lists all of a server's keys. This reduces the lists to the keys whose embedding rows are changed, new or
 * deleted, compared with the published files in `chain`. It returns ST_STOPPED if over half of the keys remain,
 * since a full version is then better. After any failure the lists are unchanged.
 *
 * It also verifies the checksum of each published file whose first hash bucket belongs to this server. The other
 * servers verify the other files, so the result can be trusted only if all servers succeed. */
enum status row_slice_subtract(const struct listed_rows *rows, const struct row_chain *chain,
                               struct error *err) MUST_USE;

#endif

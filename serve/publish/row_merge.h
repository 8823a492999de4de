/* Merges parts that hold embedding rows and states of counters into one. Both are streamed, and one
 * byte of memory is needed for each row or state of the inputs. */
#ifndef MTPS_SERVE_PUBLISH_ROW_MERGE_H
#define MTPS_SERVE_PUBLISH_ROW_MERGE_H

#include "serve/export/contents.h"
#include "serve/versions/version_folder.h"

#define ROW_PART_HEAD "\"part\": \"rows\""

/* A file with embedding rows that belongs to a published version, and the range of hash buckets that its keys lie
 * in. If each server has written a file of its own, these files are listed in the order of their ranges. */
struct chain_part {
    struct stored_part file;
    struct range buckets;
};

struct row_merge {
    const struct version_folder *folder;
    const struct row_shape *shape;
    const struct chain_part *inputs; /* [n_inputs] the parts to merge, newest first */
    size_t n_inputs;                 /* at most PARTS_MAX_OF_ROWS */
    bool is_oldest;                  /* the inputs include the oldest part, so marks of removed keys are dropped */
    const atomic_bool *cancel;
};
/* Writes the newest row of each key to path. The inputs' checksums are verified first:
 * ST_DATA or ST_NOINPUT if one is damaged or missing. ST_STOPPED if cancelled. */
enum status row_merge_write(const struct row_merge *m, const char *path, struct stored_part *out,
                            struct error *err) MUST_USE;

#endif
